#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""What the watch of the catalog must notice, and what must not disturb it."""
from catalog_case import MOVE, CatalogCase
from cluster import main, wait_for
from pg_case import DATABASE

UPDATE = "UPDATE asal SET n = n WHERE id = 1"


class Catalog(CatalogCase):
    def test_a_waiting_commit_moves_rows(self):
        self.tebo.server.set(synchronous_standby_names="spse")
        self.tebo.server.reload()
        self.pass_moment()
        self.lose_after(MOVE)
        self.check_steps_back()

    def test_inserts_and_a_temporary_table_stop_no_takeover(self):
        self.sql(f"BEGIN; CREATE TEMP TABLE t AS TABLE asal; {UPDATE}; COMMIT; ANALYZE asal")
        self.wait_captured(self.tebo.agent)
        self.lose_after("CREATE TABLE baru (id int PRIMARY KEY); SELECT pg_sleep(3)")  # some canaries follow it
        self.take_over(self.jambi, "--without", "tebo")
        self.assertEqual(self.jambi.server.admin.sql(DATABASE, "SELECT count(*) FROM asal"), "10")

    def test_a_table_that_cannot_be_captured_stops_no_takeover(self):
        self.tebo.server.admin.sql(DATABASE, "CREATE TABLE asing (id int PRIMARY KEY)")
        wait_for("its alarm", lambda: "asing" in self.cluster.try_ctl("status").out, 90)
        self.lose_after(UPDATE)
        self.assertIn("public.asing", self.take_over(self.jambi, "--without", "tebo").err)

    def test_constant_ddl_does_not_starve_the_moment(self):
        named = "DO $$ BEGIN EXECUTE format('{}', txid_current()); END $$"
        for sql in ("CREATE TEMP TABLE t (id serial PRIMARY KEY); ANALYZE asal",
                    "CREATE OR REPLACE VIEW v AS SELECT 1 AS n",
                    "DROP VIEW v; CREATE VIEW v AS SELECT 1 AS n; SELECT pg_sleep(3)",  # a drop tears a dump
                    named.format("CREATE TABLE t%s (id int PRIMARY KEY)") + "; SELECT pg_sleep(0.3)"):
            with self.subTest(sql):
                self.pass_moment(meanwhile=f"{sql}; {UPDATE}")


if __name__ == "__main__":
    main()
