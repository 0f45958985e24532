#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: both, in the first with LargeValues.test_rows_of_the_stream
"""PostgreSQL leaves an unchanged large value out of an update, so the agent reads it from the log. It waits for the
mirror only if the row is in a batch that is not acknowledged, and it never records an older value."""
import contextlib
import hashlib
import json

from cluster import main, payload_of, wait_for
from pg_case import DATABASE, SLOT
from routine_case import RoutineCase

# A long `ganjal` makes the server store `isi` apart. Without it, the row is too short for the agent's cache. So for
# these rows, that cache has no room at all. `sidik` is the digest of the right value.
TABLES = """
CREATE TABLE paket (id int PRIMARY KEY); INSERT INTO paket VALUES (1), (2);
CREATE TABLE dok (id int PRIMARY KEY, paket_id int, n int, isi text, sidik text, ganjal text);
ALTER TABLE dok ALTER isi SET STORAGE EXTERNAL, ALTER sidik SET STORAGE PLAIN, ALTER ganjal SET STORAGE PLAIN;
INSERT INTO dok SELECT id, 1, 0, isi, md5(isi), repeat('x', 3000)
  FROM generate_series(1, 20) id, repeat(md5(id::text), CASE id WHEN 20 THEN 200 ELSE 9 END) isi;
UPDATE dok SET ganjal = NULL"""
MAPPING = """
[[package]]
table = "public.paket"
prefix = "paket/"
[[member]]
table = "public.dok"
column = "paket_id"
parent = "public.paket"
"""
NEW_VALUE = ("UPDATE dok SET isi = isi || '!', sidik = md5(isi || '!'), ganjal = repeat('x', 3000) WHERE id = {0};"
             "UPDATE dok SET ganjal = NULL WHERE id = {0};")
BESIDE = "UPDATE dok SET n = n + 1 WHERE id = {};"


class LargeValues(RoutineCase):
    def setUp(self):
        super().setUp()
        self.open_office(TABLES, mapping=MAPPING)

    @contextlib.contextmanager
    def held_mirror(self, records):
        """The mirror answers again when the primary has so many more records."""
        tebo, jambi = self.cluster
        last = self.cluster.wait_level()["last_index"]
        jambi.pause()
        yield
        wait_for("the records at the primary", lambda: tebo.metric("kembar_log_last_index") >= last + records)
        jambi.resume()
        self.sql("UPDATE paket SET id = id WHERE id = 1")
        self.server.wait_confirmed(SLOT)

    def at_once(self, sql):
        self.agent.pause()
        self.sql(sql)
        self.agent.resume()

    def check_each_version(self, copies):
        versions = [json.loads(payload_of(one)) for one in self.cluster.records()
                    if one["item"].startswith("row/public.dok/") and one["kind"] == "put"]
        self.assertGreater(len(versions), 20)
        self.assertEqual([row["id"] for row in versions
                          if hashlib.md5(row["isi"].encode()).hexdigest() != row["sidik"]], [])
        self.assertEqual(self.said("reconciled tables"), copies, "no copy has had to mend the stream")
        self.cluster.wait_level()
        self.restore(self.cluster, "jambi", self.server, "pulih")
        self.assert_same(self.server, DATABASE, self.server, "pulih")

    def test_rows_of_the_stream(self):
        with self.held_mirror(records=40):
            self.at_once("".join(BESIDE.format(row) for row in range(1, 21)))
        for sql in (NEW_VALUE.format(1) + BESIDE.format(1),
                    "UPDATE dok SET id = 102 WHERE id = 2;" + BESIDE.format(102),
                    "DELETE FROM dok WHERE id = 3; UPDATE dok SET id = 3 WHERE id = 4;" + BESIDE.format(3),
                    "UPDATE dok SET paket_id = 2 WHERE id = 5;" + BESIDE.format(5),
                    NEW_VALUE.format(6) + "UPDATE dok SET paket_id = 2, id = 106 WHERE id = 6",
                    "UPDATE dok SET paket_id = 3 WHERE id = 7; INSERT INTO paket VALUES (3);" + BESIDE.format(7)):
            with self.held_mirror(records=3):
                self.at_once(sql)
        self.sql(NEW_VALUE.format(8))
        self.server.wait_confirmed(SLOT)
        with self.held_mirror(records=2):  # the value is acknowledged, but is newer than the agent's last reading
            self.at_once(BESIDE.format(8))
        self.check_each_version(copies=1)

    def test_rows_of_a_copy(self):
        self.gate.touch()
        self.sql("ALTER TABLE dok ALTER isi TYPE text USING isi || '?', ALTER sidik TYPE text USING md5(isi || '?'),"
                 "ALTER isi SET STORAGE EXTERNAL")
        wait_for("the snapshot of the copy", lambda: self.sql(
            "SELECT 1 FROM pg_replication_slots WHERE temporary AND confirmed_flush_lsn IS NOT NULL"))
        wait_for("its dump beside that of the watch", lambda: self.dumps() >= 3)
        self.sql(BESIDE.format(20))
        with self.held_mirror(records=20):
            self.gate.unlink()
        self.check_each_version(copies=2)


if __name__ == "__main__":
    main()
