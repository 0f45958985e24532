#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks an export of Kembar, and gets its rows and files out. It needs no program of Kembar.

formats.md describes all that is read here. The exit code is 0 if everything is whole, 1 if something is damaged or
missing, and 2 if the export could not be read at all.
"""
import argparse
import hashlib
import io
import itertools
import json
import os
import re
import sqlite3
import struct
import sys
from contextlib import contextmanager
from typing import BinaryIO, Dict, Iterator, List, NamedTuple, Optional, Tuple
from urllib.parse import unquote_to_bytes

PUT, DELETE = 1, 2
CHUNK_BYTES_MAX = 1 << 20
FRAME_BYTES_MAX = 17 << 20
TABLE = r"{0}\.{0}".format(r"[-%\w\x80-\U0010ffff]+")
ROW = f"row/{TABLE}/.*"
BESIDE_ROWS = f"(?:table|sequence)/{TABLE}|(?:large-object|payload-part)/.*"

# Who may write what (security.md). The first line that fits an item decides. It has the item's name, whether it holds
# in packages too, and the sources from which the item counts. {} stands for the group in the name.
PERSON = r"kembarctl/(?!spiffe://).*|kembarctl/spiffe://[\w.-]{1,200}/person/[\w.-]{1,200}"
PEOPLE = f"(?:import/)?(?:{PERSON})"
AGAIN = PEOPLE + "|quarantine/.*"
CAPTURE, ITS_AGENT = "(?=postgres/|documents/){}", "agent/(?:.*/)?{}(?:/.*)?"
AUTHORS = (
    (ROW, True, "postgres/.*|documents/.*|" + AGAIN),
    (BESIDE_ROWS, False, "postgres/.*|" + AGAIN),
    (r"transaction(?:-part)?/(.*)", False, "(?=postgres/){}|" + AGAIN),
    (r"attachment/.*", False, "postgres/.*|" + AGAIN),
    (r"schema/.*", False, "postgres/.*"),
    (r"document/(?:manual/|~).*", True, "documents/.*|import/(?!kembarctl/).*|manual/.*|" + AGAIN),
    (r"document/.*", True, "documents/.*|" + AGAIN),
    (r"(?:source|mapping|mounts|audit)/(.*)", False, f"{CAPTURE}|{AGAIN}"),
    (r"(?:office|place)/([^/]*/?[^/]*).*", False, f"{CAPTURE}|{AGAIN}"),
    (r"(?:progress|trouble)/(.*)", False, f"{CAPTURE}|agent/.*|{AGAIN}"),
    (r"standby/(?:[^/]*/)?([^/]*)/[^/]*", False, "agent/{}|" + PEOPLE),
    (r"writer/refused/(.*)/[^/]*", False, f"{ITS_AGENT}|{PEOPLE}"),
    (r"writer/.*/(?:move|stop|flush)|(?:incident-expected|incident-routine|acknowledged)/.*", False, PEOPLE),
    (r"writer/(.*)/claim", False, f"{CAPTURE}|{PEOPLE}"),
    (r"writer/(.*)/[^/]*", False, f"{ITS_AGENT}|{PEOPLE}"),
    (r"(?:incident(?:-ended|-expiry)?/[^/]*|incident-watch)/(.*)", False, f"{ITS_AGENT}|{PEOPLE}"),
    (r"incident-accepted/(.*)", False, f"{CAPTURE}|{ITS_AGENT}|{PEOPLE}"),
    (r"retired/.*", False, AGAIN),
    (r"account/.*|page/settings.*", False, PERSON),
    (r"(?:drill|readiness|archive)/.*", False, "(?:import/)?kembarctl/.*"),
    (r"release(?:-signed|-cancelled)?/.*", False, PERSON),
    (r"release-done/.*", False, "(?!(?:postgres|documents|agent|kembarctl|quarantine|import|manual)/).*"),
    (r"manual(?:-entered)?/.*", True, "(?!agent/).*"),
)


class Damage(Exception):
    """The bytes are not what formats.md says."""


class Released(Exception):
    """The sites have agreed to delete this content."""


class Record(NamedTuple):
    number: int
    kind: int
    source: str
    package: str
    item: str
    title: str
    value: str
    unit: str
    payload: bytes


def take(stream: BinaryIO, count: int) -> bytes:
    data = stream.read(count) if count <= FRAME_BYTES_MAX else b""
    if len(data) != count:
        raise Damage("it ends too early")
    return data


def varint(stream: BinaryIO) -> int:
    number = 0
    for shift in range(0, 70, 7):
        byte = take(stream, 1)[0]
        number |= (byte & 0x7F) << shift
        if byte < 0x80 and (byte or not shift):
            return number
    raise Damage("it has a malformed number")


def text(stream: BinaryIO) -> str:
    return take(stream, varint(stream)).decode("utf-8", "surrogateescape")


def decode(frame: bytes) -> Record:
    stream = io.BytesIO(frame)
    version, number, _epoch, _time, kind, flags = struct.unpack("<BQQqBB", take(stream, 27))
    if version != 1 or flags > 7:
        raise Damage("its version or its flags are unknown")
    take(stream, 8 if flags & 2 else 0)
    varint(stream)
    source, package, item, title, value, unit, key = (text(stream) for _ in range(7))
    for _ in range(varint(stream) if flags & 4 else 0):
        text(stream)
    payload = take(stream, varint(stream))
    if key or stream.read(1):
        raise Damage("it is encrypted, or has bytes after its payload")
    return Record(number, kind, source, package, item, title, value, unit, payload)


def counts(source: str, package: str, item: str) -> bool:
    """Whether this source may write this item."""
    for name, in_packages, sources in AUTHORS:
        found = re.fullmatch(name, item, re.S) if in_packages or package == "-" else None
        if found:
            pattern = sources.replace("{}", re.escape("".join(found.groups())))
            return not source or bool(re.fullmatch(pattern, source, re.S | re.A))
    return package == "-" or not source.startswith("agent/")


def entry(file: BinaryIO, bytes_max: int) -> bytes:
    size = int.from_bytes(take(file, 4), "big")
    if size > bytes_max:
        raise Damage("its size is impossible")
    return take(file, size)


class Tree:
    """The right edge of a Merkle tree: the roots of its perfect subtrees, the largest first."""

    def __init__(self) -> None:
        self.size = 0
        self.edge: List[bytes] = []

    def add(self, frame: bytes) -> None:
        node = hashlib.sha256(b"\0" + frame).digest()
        self.size += 1
        for _ in range((self.size & -self.size).bit_length() - 1):
            node = hashlib.sha256(b"\1" + self.edge.pop() + node).digest()
        self.edge.append(node)

    def skip(self, gap: bytes) -> None:
        first, last = struct.unpack(">QQ", take(io.BytesIO(gap[1:]), 16))
        edge_bytes = 32 * bin(last).count("1")
        roots = gap[17:] or bytes(edge_bytes)
        if first != self.size + 1 or last < first or len(roots) != edge_bytes:
            raise Damage("it is a malformed gap")
        self.size, self.edge = last, [roots[at:at + 32] for at in range(0, edge_bytes, 32)]

    def root(self) -> str:
        node = self.edge[-1] if self.edge else hashlib.sha256().digest()
        for left in reversed(self.edge[:-1]):
            node = hashlib.sha256(b"\1" + left + node).digest()
        return node.hex()


class Export:
    """The files of one log. Their table of contents is in a temporary database, so a large log needs little memory."""

    def __init__(self, stem: str) -> None:
        self.problems, self.count, self.root = 0, 0, ""
        self.records = open(stem + ".records", "rb")
        self.chunks = open(stem + ".chunks" if os.path.exists(stem + ".chunks") else os.devnull, "rb")
        self.contents = sqlite3.connect("")
        self.contents.executescript("""CREATE TABLE version (item BLOB, package BLOB, number, kind, at);
                                       CREATE TABLE chunk (digest PRIMARY KEY, at) WITHOUT ROWID;""")
        self.read_records(*self.read_end(stem + ".end"))
        self.read_chunks()
        self.released = self.read_releases(stem + ".released")

    def problem(self, message: str) -> None:
        self.problems += 1
        print(printable(message), file=sys.stderr)

    @contextmanager
    def going_on(self, what: str) -> Iterator[None]:
        """Reports why something cannot be read or written, so that all the rest is still done."""
        try:
            yield
        except Released as order:
            print(printable(f"{what}: RELEASED by the order {order}"))
        except (Damage, OSError) as error:
            self.problem(f"{what}: {error}")
        except (ValueError, KeyError, TypeError, OverflowError, RecursionError) as error:
            self.problem(f"{what}: its payload is malformed ({error!r})")

    def read_end(self, path: str) -> Tuple[Optional[int], str]:
        """How many records the export has, and their root. Without these, all that is there is read."""
        end = b""
        if os.path.exists(path):
            with open(path, "rb") as file:
                end = file.read(200)
        if re.search(rb"\nformat (?!2\n)\d", end):
            raise Damage(f"{path} names a format that this program does not know")
        found = re.fullmatch(rb"(\d{1,18}) ([0-9a-f]{64})\n(format 2\n)?", end)
        if not found:
            self.problem(f"{path} is missing or damaged, so nothing proves the records")
        return (int(found.group(1)), found.group(2).decode()) if found else (None, "")

    def read_records(self, count: Optional[int], root: str) -> None:
        tree, file_bytes = Tree(), os.path.getsize(self.records.name)
        try:
            while self.records.tell() < file_bytes if count is None else tree.size < count:
                at, number = self.records.tell(), tree.size + 1
                frame = entry(self.records, FRAME_BYTES_MAX)
                if frame[:1] == b"\xff":
                    tree.skip(frame)
                    self.problem(f"records {number} to {tree.size} are a gap: the node could not read them")
                else:
                    tree.add(frame)
                    self.remember(frame, number, at)
        except Damage as error:
            self.problem(f"record {tree.size + 1} and all later ones are lost: {error}")
        self.count, self.root = tree.size, tree.root()
        if count is not None and self.root != root:
            self.problem(f"the records have the Merkle root {self.root}, but the export names {root}")
        self.contents.execute("CREATE INDEX by_item ON version (item, package, number)")

    def remember(self, frame: bytes, number: int, at: int) -> None:
        with self.going_on(f"record {number}"):
            record = decode(frame)
            if record.number != number:
                raise Damage(f"it has the index {record.number}")
            if record.kind in (PUT, DELETE) and not counts(record.source, record.package, record.item):
                print(printable(f"warning: {named(record)} is ignored, because {record.source} may not write it"))
            elif record.kind in (PUT, DELETE):
                self.contents.execute("INSERT INTO version VALUES (?, ?, ?, ?, ?)",
                                      (raw(record.item), raw(record.package), number, record.kind, at))

    def read_chunks(self) -> None:
        """An interrupted export may end with half a chunk. That is damage only if a document needs the chunk."""
        while True:
            at = self.chunks.tell()
            try:
                digest = hashlib.sha256(entry(self.chunks, CHUNK_BYTES_MAX)).hexdigest()
            except Damage:
                return
            self.contents.execute("INSERT OR IGNORE INTO chunk VALUES (?, ?)", (digest, at))

    def read_releases(self, path: str) -> Dict[int, str]:
        """The puts whose contents may be gone on purpose. One site alone could write any record, so an order counts
        only if the maker of the export has checked it."""
        if not os.path.exists(path):
            return {}
        with open(path, encoding="ascii", errors="replace") as file:
            checked = file.read().split()
        orders: Dict[int, str] = {}
        for record in self.puts("release/"):
            name = hashlib.sha256(record.payload).hexdigest()[:16]
            if name in checked and (record.package, record.item) == ("-", "release/" + name):
                with self.going_on(named(record)):
                    orders.update(dict.fromkeys(json.loads(record.payload)["puts"], name))
        return orders

    def record_at(self, at: int) -> Record:
        self.records.seek(at)
        return decode(entry(self.records, FRAME_BYTES_MAX))

    def puts(self, prefix: str) -> Iterator[Record]:
        """Every version of the items that begin with the prefix."""
        query = "SELECT at FROM version WHERE item >= ? AND item < ? AND kind = 1"
        return (self.record_at(at) for at, in self.contents.execute(query, bounds(prefix)))

    def state(self, prefix: str, as_of: int) -> Iterator[Record]:
        """The items that begin with the prefix and exist at that index, by name. Of equal names the newest is last."""
        query = """SELECT at FROM (SELECT item, max(number) AS newest, kind, at FROM version
                                   WHERE item >= ? AND item < ? AND number <= ? GROUP BY item, package)
                   WHERE kind = 1 ORDER BY item, newest"""
        return (self.record_at(at) for at, in self.contents.execute(query, (*bounds(prefix), as_of)))

    def content(self, record: Record) -> Iterator[bytes]:
        """The chunks of a document. Its size and its digest are checked after the last one."""
        document, whole, size = json.loads(record.payload), hashlib.sha256(), 0
        for digest in document["chunks"]:
            found = self.contents.execute("SELECT at FROM chunk WHERE digest = ?", (str(digest),)).fetchone()
            if not found and record.number in self.released:
                raise Released(self.released[record.number])
            if not found:
                raise Damage(f"its chunk {digest} is missing or damaged")
            self.chunks.seek(found[0])
            chunk = entry(self.chunks, CHUNK_BYTES_MAX)
            whole.update(chunk)
            size += len(chunk)
            yield chunk
        if (size, whole.hexdigest()) != (document["size"], document["sha256"]):
            raise Damage("its chunks do not have the size and the digest that its record names")

    def payload(self, record: Record) -> bytes:
        """The payload of a record of the database, which may be stored in parts."""
        parts = re.fullmatch(rb"(payload-part/([0-9a-f]{64})/)\d+", record.payload)
        if not parts:
            return record.payload
        found = {int(part.item.split("/")[2]): part.payload for part in self.puts(parts.group(1).decode())
                 if of_the_database(part)}
        whole = b"".join(found[number] for number in sorted(found))
        if hashlib.sha256(whole).hexdigest() != parts.group(2).decode():
            raise Damage("a part of its payload is missing or damaged")
        return whole


def raw(name: str) -> bytes:
    return name.encode("utf-8", "surrogateescape")


def bounds(prefix: str) -> Tuple[bytes, bytes]:
    return raw(prefix), raw(prefix) + b"\xff"


def printable(message: str) -> str:
    return "".join(letter if letter.isprintable() else ascii(letter)[1:-1] for letter in message)


def named(record: Record) -> str:
    return f"record {record.number} ({record.item})"


def of_the_database(record: Record) -> bool:
    """People may append items with similar names. Those are no part of the database."""
    names = f"{ROW}|{BESIDE_ROWS}|(?:schema|transaction)/.*" if record.package == "-" else ROW
    return bool(re.fullmatch(names, record.item, re.S))


@contextmanager
def created(target: str, parts: List[bytes]) -> Iterator[BinaryIO]:
    """A file below the target. It is removed again if it could not be finished."""
    if any(part in (b"", b".", b"..") or b"/" in part or b"\0" in part for part in parts):
        raise Damage("its path would not stay in the directory")
    path = os.path.join(os.fsencode(target), *parts)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "wb") as file:
        try:
            yield file
            file.flush()
        except BaseException:
            os.unlink(path)
            raise


def write_files(export: Export, as_of: int, target: str) -> int:
    count = 0
    for _, in_packages in itertools.groupby(export.state("document/", as_of), lambda record: record.item):
        *_, record = in_packages
        with export.going_on(named(record)):
            document = json.loads(record.payload)
            parts = [unquote_to_bytes(part) for part in str(document["path"]).split("/")]
            if parts[0] != b"manual" and record.item.startswith(("document/manual/", "document/~")) and (
                    record.item != "document/~" + hashlib.sha256(raw(document["path"])).hexdigest()):
                raise Damage("it is the file of a contract, but has the path of an upload")
            with created(target, [b"files", *parts]) as file:
                file.writelines(export.content(record))
                file.flush()
                os.chmod(file.name, int(document["mode"], 8) & 0o777)
                os.utime(file.name, ns=(int(document["mtime_ns"]),) * 2)
            count += 1
    return count


def file_name(name: str, ending: str) -> bytes:
    """An encoded name can be longer than a file system allows."""
    return raw((name if len(raw(name)) <= 200 else name[:40] + "~" + hashlib.sha256(raw(name)).hexdigest()) + ending)


def second_part(record: Record) -> str:
    return record.item.split("/")[1]


def write_database(export: Export, as_of: int, target: str) -> Tuple[int, int]:
    """Writes the database as it was after its last whole transaction. Returns that index, and the number of rows."""
    def state(prefix: str, index: int) -> Iterator[Record]:
        return filter(of_the_database, export.state(prefix, index))

    boundary, count = max((marker.number for marker in state("transaction/", as_of)), default=0), 0
    if not boundary and any(state("row/", as_of)):
        export.problem(f"no rows are written, because no transaction is whole at record {as_of}")
    for table, rows in itertools.groupby(state("row/", boundary), second_part):
        with export.going_on(f"table {table}"), created(target, [b"rows", file_name(table, ".jsonl")]) as file:
            for row in rows:
                with export.going_on(named(row)):
                    file.write(json.dumps(json.loads(export.payload(row))).encode() + b"\n")
                    count += 1
    for folder, ending in (("schema", ".sql"), ("table", ".json"), ("sequence", ".json")):
        for record in state(folder + "/", boundary):
            name = file_name(second_part(record), ".json" if record.item == "schema/tables" else ending)
            with export.going_on(named(record)), created(target, [raw(folder), name]) as file:
                file.write(export.payload(record))
                if folder == "table" and "storage" not in json.loads(record.payload):
                    print(printable(f"warning: {record.item} was just being read again, and may lack rows"))
    for oid, parts in itertools.groupby(state("large-object/", boundary), second_part):
        with export.going_on(f"large object {oid}"), created(target, [b"large-object", raw(oid)]) as file:
            for part in parts:
                file.seek(int(part.item.rpartition("/")[2]) * CHUNK_BYTES_MAX)
                file.write(part.payload)
    return boundary, count


def write_other_items(export: Export, as_of: int, target: str) -> None:
    with created(target, [b"items.jsonl"]) as file:
        for record in export.state("", as_of):
            if not of_the_database(record):
                fields = {"index": record.number, "package": record.package, "item": record.item,
                          "title": record.title, "value": record.value, "unit": record.unit,
                          "payload": record.payload.decode("utf-8", "surrogateescape")}
                file.write(json.dumps(fields).encode() + b"\n")


def check_documents(export: Export) -> int:
    count = 0
    for record in export.puts("document/"):
        with export.going_on(named(record)):
            for _ in export.content(record):
                pass
            count += 1
    return count


def find_log(folder: str, log: Optional[str]) -> str:
    logs = sorted(name[:-len(".records")] for name in os.listdir(folder) if name.endswith(".records"))
    if log is None and len(logs) == 1:
        log = logs[0]
    if log is None or log not in logs:
        raise Damage(f"{folder} has these logs: {', '.join(logs) or 'none'}. Name one with --log")
    return os.path.join(folder, log)


def run(folder: str, log: Optional[str], as_of: Optional[int], target: Optional[str]) -> int:
    if target is not None and os.path.lexists(target) and os.listdir(target):
        raise Damage(f"{target} is not empty")
    export = Export(find_log(folder, log))
    as_of = export.count if as_of is None else as_of
    if not 0 <= as_of <= export.count:
        raise Damage(f"--as-of {as_of} is not in the export, which has {export.count} records")
    print(f"{export.count} records, Merkle root {export.root}, {check_documents(export)} whole versions of documents")
    if target is not None:
        os.makedirs(target, mode=0o700, exist_ok=True)
        boundary, rows = write_database(export, as_of, target)
        files = write_files(export, as_of, target)
        write_other_items(export, as_of, target)
        os.sync()
        print(f"wrote {rows} rows as of record {boundary}, and {files} files as of record {as_of}")
    print(f"NOT WHOLE. Problems: {export.problems}" if export.problems else "The export is whole.")
    return 1 if export.problems else 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("export", help="the directory that `kembarctl export` has written")
    parser.add_argument("--log", help="which log to read, if the directory has several")
    parser.add_argument("--to", metavar="DIR", help="write rows and files into this new or empty directory")
    parser.add_argument("--as-of", type=int, metavar="INDEX", help="write the state at this record, not the newest one")
    options = parser.parse_args()
    os.umask(0o077)
    try:
        return run(options.export, options.log, options.as_of, options.to)
    except (Damage, OSError, sqlite3.Error) as error:
        print(printable(f"error: {error}"), file=sys.stderr)
        return 2


if __name__ == "__main__":
    sys.exit(main())
