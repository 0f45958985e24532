#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: restore/rows
"""Databases of other kinds than SPSE's: four schemas after well-known ones are captured while they are in use, and
restored. PostgreSQL's own tools say whether the copy is equal."""
import collections
import os
import subprocess

from cluster import LOG, main, say, wait_for
from pg_case import DATABASE, HERE, CaptureTest
from pg_server import bin_dir

CHANGES = """
UPDATE sewa.film SET untuk = 'D', panjang = NULL WHERE film_id % 3 = 0;
UPDATE sewa.bayar SET pada = pada + 20 WHERE bayar_id % 5 = 0;
REFRESH MATERIALIZED VIEW CONCURRENTLY sewa.teratas;
DELETE FROM pantau.items WHERE itemid > 2900;
UPDATE pantau.history SET value = value * 1.1; UPDATE pantau.ids SET nextid = nextid + 1;
SET search_path = forge, public; INSERT INTO projects (name) SELECT 'Baru ' || n FROM generate_series(1, 500) AS n;
ALTER TABLE forge.projects ADD COLUMN stars integer DEFAULT 3; UPDATE forge.projects SET archived = true WHERE id < 100;
CREATE INDEX ON pantau.history (clock); TRUNCATE forge.reservations;
"""


class Schemas(CaptureTest):
    def dump(self, server, database):
        """The lines that pg_dump writes, each with its number: rows may stand in any order."""
        done = subprocess.run([os.path.join(bin_dir(), "pg_dump"), "-d", server.dsn(database), "--no-publications",
                               "--exclude-schema=kembar"], capture_output=True, text=True, check=True, env=server.environment())
        return collections.Counter(line for line in done.stdout.split("\n") if not line.startswith(("--", "\\")))

    def test_it(self):
        server = self.start_server()
        server.create_database(DATABASE)
        server.file(DATABASE, os.path.join(HERE, "schemas.sql"))
        cluster = self.start_cluster("tebo", "jambi")
        agent = self.start_agent(cluster, server, mapping="")
        self.wait_captured(agent)
        cluster.ctl("incident", "expect", "--for", "1h")  # it empties a table
        server.sql(DATABASE, CHANGES)
        self.wait_captured(agent)
        # PostgreSQL's stream does not tell of an index; the agent looks for it every second.
        wait_for("the new index", lambda: any(
            "history_clock_idx" in record["payload"] for record in cluster.records()
            if record["item"] == "schema/post-data"))
        dsn = server.create_database("pulih")
        done = cluster.try_ctl("--yes", "--log", LOG, "--output", "json", "restore", "postgres", "--dsn", dsn, "--at", "jambi",
                               "--roles", "--left-out", self.path("left-out.sql"), seconds=120)
        # PostgreSQL itself cannot make a view again that reads itself.
        self.assertEqual({left["name"] for left in done.json()["left_out"]}, {'موارد "%1".lihat diri'}, str(done))
        server.sql(DATABASE, 'DROP VIEW "موارد ""%1"""."lihat diri"')
        before, after = self.dump(server, DATABASE), self.dump(server, "pulih")
        self.assertEqual(((before - after).most_common(20), (after - before).most_common(20)), ([], []))
        view = "SELECT count(*), sum(jumlah) FROM sewa.teratas"
        self.assertEqual(server.sql("pulih", view), server.sql(DATABASE, view))
        say(f"4 schemas, {before.total()} lines of pg_dump: equal")


if __name__ == "__main__":
    main()
