#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""The reader without Kembar reads the frozen export of each release. It notices damage, and writes nothing outside its
directory. pg_reader_test.py gives it an export of today's programs, and pg_last_copy_test.py one with gaps."""
import datetime
import hashlib
import json
import os
import random
import struct
import tarfile

from cluster import ClusterTest, main
from documents_case import read, snapshot
from freeze import HERE
from reader_case import json_lines, read_export

RELEASES = sorted(name.removesuffix(".json") for name in os.listdir(HERE) if name.endswith(".json"))
MARKER = ("transaction/postgres/epns", b"{}")


def sized(data):
    return struct.pack(">I", len(data)) + data


def frame(index, item, payload, package="-", source="postgres/epns"):
    def text(data):
        return (bytes([len(data) & 127 | 128, len(data) >> 7]) if len(data) > 127 else bytes([len(data)])) + data

    texts = [source.encode(), package.encode(), item.encode(), b"", b"", b"", b"", payload]
    return struct.pack("<BQQqBBB", 1, index, 1, 0, 1, 1, 1) + b"".join(map(text, texts))


def root_of(frames):
    """By the definition in RFC 6962."""
    if len(frames) == 1:
        return hashlib.sha256(b"\0" + frames[0]).digest()
    half = 1 << (len(frames) - 1).bit_length() - 1
    return hashlib.sha256(b"\1" + root_of(frames[:half]) + root_of(frames[half:])).digest()


def document(path, **changes):
    digest = hashlib.sha256(b"isi").hexdigest()
    fields = {"path": path, "size": 3, "mode": "6755", "mtime_ns": "5", "sha256": digest, "chunks": [digest]}
    return f"document/{path}", json.dumps(fields | changes).encode(), "-", "documents/uji"


class ReaderTest(ClusterTest):
    def unpack(self, release):
        with tarfile.open(os.path.join(HERE, f"{release}.tar.xz")) as archive:
            archive.extractall(self.path(release), [one for one in archive if one.name.startswith("./export")])
        return self.path(f"{release}/export")

    def make_export(self, *records):
        frames = [frame(index, *record) for index, record in enumerate(records, 1)]
        os.mkdir(self.path("made"))
        self.path("made/tebo.records", b"".join(map(sized, frames)))
        self.path("made/tebo.chunks", sized(b"isi"))
        self.path("made/tebo.end", f"{len(frames)} {root_of(frames).hex()}\nformat 2\n")
        return self.path("made")

    def assert_moment(self, out, moment):
        files = {os.fsdecode(path): list(facts) for path, facts in snapshot(f"{out}/files").items()
                 if not path.startswith((b"manual/", b".kembar-"))}
        self.assertEqual(files, moment["files"])
        wanted = [json.loads(row, parse_float=str, parse_int=str) for row in moment["rows"]["paket"]]
        got = json_lines(out, "rows", "public.paket.jsonl")
        for row in wanted + got:
            row["dibuat"] = row["dibuat"] and datetime.datetime.fromisoformat(row["dibuat"])
        self.assertCountEqual(got, wanted)
        rows = dict(moment["rows"])
        self.assertEqual(hashlib.md5(read(f"{out}/large-object/4242")).hexdigest(), rows.pop("large object"))
        for table in rows:
            self.assertEqual(len(json_lines(out, "rows", f"public.{table}.jsonl")), len(rows[table]), table)

    def test_each_frozen_export_at_each_moment(self):
        exports = {release: export for release in RELEASES if os.path.exists(export := self.unpack(release))}
        self.assertIn("b027521b", exports)
        for release, export in exports.items():
            said = json.loads(read(os.path.join(HERE, f"{release}.json")))
            for number, moment in enumerate(said["moments"]):
                time = datetime.datetime.fromisoformat(moment["time"]).timestamp()
                index = max(version[0] for version in said["versions"] if version[1] <= time)
                done = read_export(export, "--as-of", index, "--to", out := self.path(f"{release}/{number}"))
                self.assertEqual((done.code, done.err), (0, ""), str(done))
                self.assert_moment(out, moment)
            self.assertIn("Meja kantor", [item["title"] for item in json_lines(out, "items.jsonl")])

    def test_no_damage_passes(self):
        export, rng = self.unpack("b027521b"), random.Random(40)
        for name in ("tebo.records", "tebo.chunks", "tebo.end"):
            whole = read(path := os.path.join(export, name))
            places = [0, 3, len(whole) - 1] + [rng.randrange(len(whole)) for _ in range(4)]
            for damaged in [whole[:-1], b""] + [whole[:at] + bytes([whole[at] ^ 4]) + whole[at + 1:] for at in places]:
                self.path(path, damaged)
                done = read_export(export)
                self.assertEqual(done.code, 1, f"{name}: {done}")
                self.assertIn("NOT WHOLE", done.out)
            self.path(path, whole)

    def test_a_damaged_chunk_costs_one_file(self):
        export = self.unpack("b027521b")
        self.assertEqual(read_export(export, "--to", self.path("whole")).code, 0)
        chunks = read(f"{export}/tebo.chunks")
        at = chunks.index(read(self.path("whole/files/paket/2/gambar.pdf"))[:64])
        self.path(f"{export}/tebo.chunks", chunks[:at] + bytes([chunks[at] ^ 1]) + chunks[at + 1:])
        done = read_export(export, "--to", self.path("rest"))
        self.assertEqual(done.code, 1, str(done))
        self.assertRegex(done.err, r"paket/2/gambar.pdf\): its chunk \w{64} is missing or damaged")
        wanted = snapshot(self.path("whole/files"))
        del wanted[b"paket/2/gambar.pdf"]
        self.assertEqual(snapshot(self.path("rest/files")), wanted)

    def test_what_an_interrupted_export_leaves_is_no_damage(self):
        export = self.make_export(document("a"))
        for name, more in (("records", sized(frame(2, *document("b"))) + b"\0\0"), ("chunks", b"\0\0\0\x09abc")):
            self.path(f"made/tebo.{name}", read(f"{export}/tebo.{name}") + more)
        self.assertEqual(read_export(export, "--to", self.path("out")).code, 0)
        self.assertEqual(os.listdir(self.path("out/files")), ["a"])

    def test_half_a_transaction_is_not_written(self):
        export = self.make_export(("row/s.t/1", b'{"a":"1"}'), MARKER, ("row/s.t/2", b'{"a":"2"}'), (*MARKER, "p/1"))
        self.assertEqual(read_export(export, "--to", self.path("out")).code, 0)
        self.assertEqual(json_lines(self.path("out/rows/s.t.jsonl")), [{"a": "1"}])
        self.assertIn("no transaction is whole", read_export(export, "--to", self.path("early"), "--as-of", 1).err)

    def test_items_of_a_program_are_no_part_of_the_database(self):
        row = b'{"a":"1"}'
        parts = f"payload-part/{hashlib.sha256(row).hexdigest()}/"
        own = [(item, b"lunas", "p/1", "keuangan")
               for item in (parts + "0", "table/s.t", "large-object/7/0", "schema/pre-data", "row/no. 7/1")]
        own.append(("sequence/1", b"lunas", "-", "keuangan"))
        export = self.make_export((parts + "0", row), ("row/s.t/", parts.encode() + b"1"), *own, MARKER)
        done = read_export(export, "--to", self.path("out"))
        self.assertEqual(done.code, 0, str(done))
        self.assertCountEqual(os.listdir(self.path("out")), ["rows", "items.jsonl"])
        self.assertEqual(json_lines(self.path("out/rows/s.t.jsonl")), [{"a": "1"}], "its key is an empty text")
        self.assertCountEqual([one["item"] for one in json_lines(self.path("out/items.jsonl"))],
                              [one[0] for one in own])

    def test_paths_stay_in_the_directory_and_text_stays_text(self):
        outside = self.path("outside")
        paths = ["../../outside", outside, "%2E%2E/%2E%2E/outside", "..%2F..%2Foutside", "a%00", "a//b", "\x1b[2J/.."]
        export = self.make_export(
            *map(document, paths), document("good"), document("good/below"), document("short", size=2),
            ("document/junk", b"[1]", "-", "documents/uji"),
            ("large-object/../0", b"x"), ("row/s.t/1", b'{"a":"\\u001b[2J\\n"}'),
            ("schema/pre-data", b"CREATE TABLE t ();"), ("schema/pre-data", b"\\! id", "-", "kembarctl/budi"),
            ("row/1", b"\xff\n", "p/1"), MARKER)
        done = read_export(export, "--to", self.path("out"))
        self.assertIn(f"NOT WHOLE. Problems: {len(paths) + 6}", done.out, str(done))
        self.assertTrue(done.err.replace("\n", "").isprintable(), done.err)
        self.assertCountEqual(os.listdir(self.folder), ["made", "out"])
        self.assertEqual(snapshot(self.path("out/files")), {b"good": (hashlib.sha256(b"isi").hexdigest(), 0o755, 5)})
        self.assertEqual(read(self.path("out/schema/pre-data.sql")), b"CREATE TABLE t ();")
        self.assertEqual(json_lines(self.path("out/rows/s.t.jsonl")), [{"a": "\x1b[2J\n"}])
        self.assertEqual(json_lines(self.path("out/items.jsonl"))[-1]["payload"], "\udcff\n")

    def test_what_it_refuses(self):
        export = self.make_export(MARKER)
        for words, why in (([self.folder], "has these logs: none"), ([export, "--to", export], "is not empty"),
                           ([export, "--as-of", 2], "has 1 records"), ([export, "--log", "jambi"], "logs: tebo")):
            self.assert_one_line_error(read_export(*words), why, code=2)
        self.path("made/tebo.end", read(f"{export}/tebo.end").replace(b"format 2", b"format 3"))
        self.assert_one_line_error(read_export(export), "does not know", code=2)


if __name__ == "__main__":
    main()
