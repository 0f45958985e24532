#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""The office is lost, and the mirror's disk has damaged two blocks. A restore and an export give all the rest."""
import base64
import glob
import os
import random

from cluster import main
from interfaces import assert_keys_kept
from pg_case import DATABASE, CaptureTest
from reader_case import json_lines, read_export
from small_office import capture_database

SCHEMA = """CREATE TABLE paket (id int PRIMARY KEY, nama text);
CREATE TABLE tawar (id int PRIMARY KEY, paket int REFERENCES paket, isi text);
INSERT INTO paket SELECT n, 'jalan' FROM generate_series(1, 100) n;"""
MAPPING = """[[package]]\ntable = "public.paket"\nprefix = "paket/"\n
[[member]]\ntable = "public.tawar"\ncolumn = "paket"\nparent = "public.paket"\n"""
BIDS = 2000


def flip_at(node, share):
    """Flips a bit in the largest table file. The bids fill it evenly, in the order of the log."""
    path = max(glob.glob(os.path.join(node.data, "*.sst")), key=os.path.getsize)
    with open(path, "r+b") as table:
        content = table.read()
        table.seek(at := int(len(content) * share))
        table.write(bytes([content[at] ^ 1]))


class LastCopy(CaptureTest):
    def capture(self):
        """Returns the first and the second version of each bid."""
        rng = random.Random(39)
        versions = [{n: base64.b64encode(rng.randbytes(90)).decode() for n in range(1, BIDS + 1)} for _ in range(2)]
        versions[1] = {n: text for n, text in versions[1].items() if n > BIDS // 2}
        self.server, self.cluster, agent = capture_database(self, SCHEMA, self.path("mapping.toml", MAPPING))
        for version in versions:
            rows = ",".join(f"({n}, {n % 100 + 1}, '{text}')" for n, text in version.items())
            self.server.sql(DATABASE, f"INSERT INTO tawar VALUES {rows}"
                                      " ON CONFLICT (id) DO UPDATE SET isi = excluded.isi")
        self.wait_captured(agent)
        agent.stop()
        self.cluster.wait_level()
        return versions

    def bids_of(self, database):
        rows = self.server.sql(database, "SELECT id || ' ' || isi FROM tawar").strip().splitlines()
        return {int(number): text for number, text in map(str.split, rows)}

    def test_two_bad_blocks_cost_two_blocks(self):
        first, second = self.capture()
        cluster, jambi = self.cluster, self.cluster["jambi"]
        jambi.terminate()
        jambi.start()  # a start moves the write-ahead log into tables
        cluster.wait_level()
        cluster["tebo"].kill9()
        jambi.terminate()
        flip_at(jambi, 1 / 6)  # bids that have one version
        flip_at(jambi, 5 / 6)  # second versions
        jambi.start()

        self.assertEqual(cluster.try_ctl("restore", "postgres", "--strict", "--dsn",
                                         self.server.create_database("ketat")).code, 1)
        self.assertEqual(self.server.rows("ketat", "SELECT 1 FROM pg_tables WHERE schemaname = 'public'"), [])
        done = cluster.try_ctl("--output", "json", "restore", "postgres", "--dsn", self.server.create_database("pulih"))
        self.assertEqual(done.code, 1, str(done))
        bids, newest = self.bids_of("pulih"), first | second
        missing = set(newest) - set(bids)
        older = {n for n, text in bids.items() if text != newest[n]}
        self.assertTrue(0 < len(missing) < BIDS / 4 and 0 < len(older) < BIDS / 4, (len(missing), len(older)))
        self.assertEqual({n: bids[n] for n in older}, {n: first[n] for n in older})
        damaged = done.json()["damaged"]
        assert_keys_kept("damaged rows", "restore postgres", {"damaged": damaged})
        self.assertEqual(damaged["tables"], [{"table": "public.tawar", "missing": len(missing), "older": len(older)}])
        self.assertEqual({row["package"] for row in damaged["packages"]},
                         {f"paket/{n % 100 + 1}" for n in missing | older})
        self.check_export(bids)

    def check_export(self, bids):
        cluster, copy = self.cluster, self.path("copy")
        done = cluster.try_ctl("export", "--to", copy)
        self.assertEqual(done.code, 1, str(done))
        self.assertRegex(done.out, r"public\.tawar(?s:.*)NOT complete")
        self.assertEqual(cluster.try_ctl("export", "--to", copy).code, 1, "the gaps are still there")
        done = read_export(copy, "--to", self.path("read"))
        self.assertEqual(done.code, 1, str(done))
        self.assertRegex(done.err, r"\A(records \d+ to \d+ are a gap.*\n)+\Z")
        self.assertEqual({int(row["id"]): row["isi"] for row in json_lines(self.path("read/rows/public.tawar.jsonl"))},
                         bids)
        fresh = self.start_cluster("tebo", "jambi")
        self.assert_one_line_error(fresh.try_ctl("import", "export", copy), "--incomplete")
        fresh.ctl("import", "export", copy, "--incomplete")
        self.restore(fresh, "tebo", self.server, "arsip")
        self.assertEqual(self.bids_of("arsip"), bids)

        cluster["tebo"].start()
        cluster.wait_level()
        self.assertEqual(cluster.ctl_json("export", "--to", copy)["gaps"], 0)
        self.assertEqual(cluster.ctl_json("export", "--to", self.path("whole"))["records"],
                         cluster.ctl_json("export", "--to", copy)["records"])


if __name__ == "__main__":
    main()
