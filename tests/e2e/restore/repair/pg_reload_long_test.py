#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: agent/postgres restore/changes
"""However a table is reloaded, the rows that it lacks are named and come back. A rebuild with all rows is silent."""
import shlex

from cluster import main, wait_for
from pg_case import DATABASE, PUBLICATION
from pg_releases import fetch
from reload_case import ADD_KEY, BIDS, ReloadCase


class Reloads(ReloadCase):
    def stepwise(self, *steps):
        """The agent copies the table after each statement."""
        for step in steps:
            self.sql(step)
            self.audit()

    def swap(self, where):
        return [f"CREATE TABLE baru AS SELECT * FROM tawaran WHERE {where}", "ALTER TABLE tawaran RENAME TO lama",
                "ALTER TABLE baru RENAME TO tawaran"]

    def test_pg_restore_while_the_agent_is_stopped(self):
        self.open_reloads()
        self.dump_and_bid()
        self.agent.stop()
        self.pg_restore("--clean", "--single-transaction")
        self.agent.start()
        self.audit()
        self.sql(ADD_KEY)
        wait_for("the note", self.notes, 60)
        self.agent.stop()
        self.agent.start()
        self.assert_found("change list")

    def test_a_script_with_the_key_while_the_mirror_is_away(self):
        self.open_reloads()
        script = self.tool("pg_dump", "--clean", "-t", "tawaran", self.dsn)
        self.dump_and_bid()
        self.cluster["jambi"].stop()
        self.server.sql(DATABASE, script)
        self.cluster["jambi"].start()
        self.assert_found("change list")

    def test_drop_create_and_fill_in_steps(self):
        self.open_reloads()
        self.dump_and_bid()
        self.stepwise("DROP TABLE tawaran", "CREATE TABLE tawaran (id int, paket_id int, harga numeric)")
        self.pg_restore("--data-only")
        self.assert_found("change list")

    def check_truncate(self, programs):
        self.open_reloads(programs=programs)
        self.dump_and_bid()
        self.stepwise("TRUNCATE tawaran")
        self.pg_restore("--data-only")
        self.assert_found("note")
        self.dump_and_bid()
        self.sql(self.refill())
        self.assert_found("package show")

    def refill(self):
        return (f"BEGIN; CREATE TEMP TABLE t AS SELECT * FROM tawaran WHERE id < {self.late}; TRUNCATE tawaran;"
                "INSERT INTO tawaran TABLE t; COMMIT")

    def test_the_catalog_shows_a_truncate_before_the_stream(self):
        self.open_reloads()
        self.dump_and_bid()
        self.unwatched_script(self.refill())
        self.assert_found("package show")

    def test_truncate(self):
        self.check_truncate(None)

    def test_truncate_on_postgres_10(self):
        self.check_truncate(fetch("10.6") or self.skipTest("PostgreSQL 10.6 cannot be fetched"))

    def test_the_agent_is_killed_right_after_a_truncate(self):
        self.open_reloads()
        self.dump_and_bid()
        self.sql("TRUNCATE tawaran")

        def until_deletion():
            records = self.cluster.ctl("--output", "json", "log", "read").json_lines()
            first = next((at for at, one in enumerate(records) if one["kind"] == "delete"), 0)
            return [one["item"] for one in records[:first]]

        before = wait_for("the deletions", until_deletion)
        self.agent.kill9()
        self.assertIn("office/postgres/epns/unseen-deletions", before)
        self.pg_restore("--data-only")
        self.agent.start()
        self.assert_found("note")

    def test_a_renamed_table_lacks_rows(self):
        self.open_reloads()
        self.dump_and_bid()
        self.unwatched_script(f"ALTER PUBLICATION {PUBLICATION} DROP TABLE tawaran;"
                              f"ALTER TABLE tawaran RENAME TO penawaran; DELETE FROM penawaran WHERE id > {self.late}")
        self.assertIsNone(self.cluster.ctl_json("package", "show", "paket/3")["deleted"])
        for package, ids in (("paket/1", [1]), ("paket/2", [2, 3])):
            deleted = self.cluster.ctl_json("package", "show", package)["deleted"] or {}
            self.assertEqual(deleted.get("items"), [f"row/public.tawaran/{self.late + n}" for n in ids])
            tried = self.said_by("restore", "package", package, "--dry-run", "--dsn", self.dsn)
            self.assertNotIn("lacks nothing", tried)
            command, = self.commands_in(deleted["command"])
            self.said_by(*command, "--dsn", self.dsn)
        self.assertEqual(self.sql(BIDS.replace("tawaran", "penawaran")), self.good)
        self.assert_silent()

    def test_a_restore_still_warns_of_rows_that_only_the_new_table_had(self):
        self.open_reloads()
        self.dump_and_bid()
        self.unwatched_script("; ".join(["BEGIN", *self.swap(f"id < {self.late}"), "DROP TABLE lama",
                                         "INSERT INTO tawaran VALUES (2000, 1, 5)", "COMMIT"]))
        command, = self.commands_in(wait_for("the note", self.notes, 60)[0])
        self.assertIn("may be missing", self.said_by(*command, "--dry-run", "--dsn", self.dsn))

    def test_a_swap_in_one_transaction(self):
        self.open_reloads()
        self.dump_and_bid()
        self.sql("; ".join(["BEGIN", *self.swap(f"id < {self.late}"), "COMMIT"]))
        self.assert_found("package show")

    def test_a_swap_in_steps_that_drops_the_old_table(self):
        self.open_reloads()
        self.dump_and_bid()
        self.stepwise(*self.swap(f"id < {self.late}"), "DROP TABLE lama", ADD_KEY)
        self.assert_found("note")
        self.stepwise("DROP TABLE tawaran")
        self.assertRegex(self.said_by("change", "list"), r"public.tawaran: 453 rows deleted\s+The table is gone")

    def test_old_values_are_listed_and_a_later_deletion_hides_nothing(self):
        self.open_reloads()
        script = self.tool("pg_dump", "--clean", "-t", "tawaran", self.dsn)
        self.sql("UPDATE tawaran SET harga = 0 WHERE id = 7")
        self.dump_and_bid()
        self.unwatched_script(script)
        found, = self.cluster.ctl_json("change", "list", "--table", "public.tawaran")["reconciliations"]
        self.assertEqual((found["deleted"], found["updated"], found["packages"]),
                         (3, 1, ["paket/1", "paket/2", "paket/8"]))
        self.assertEqual(self.cluster.ctl_json("change", "list", "--package", "paket/3")["reconciliations"], [])
        self.stepwise("UPDATE paket SET pagu = 5 WHERE id = 1", "DELETE FROM tawaran WHERE id = 30")
        unseen, = self.cluster.ctl_json("package", "show", "paket/1")["deleted"]["unseen"]
        self.assertEqual(unseen["items"], [f"row/public.tawaran/{self.late + 1}"])
        self.assertIn(f"--as-of {unseen['as_of']} ", self.said_by("package", "show", "paket/1"))
        self.cluster.ctl(*[self.dsn if word == "DSN" else word for word in shlex.split(found["commands"][-1])[2:]])
        self.assertEqual(self.sql(BIDS), self.good)

    def unwatched_script(self, script):
        self.agent.stop()
        self.server.sql(DATABASE, script)
        self.agent.start()
        self.audit()

    def test_rebuilds_and_nightly_refills_are_silent(self):
        self.open_reloads("CREATE TABLE kurs AS SELECT n FROM generate_series(1, 9) n;")
        for steps in (["BEGIN; " + "; ".join(self.swap("true")) + "; DROP TABLE lama; COMMIT"],
                      [ADD_KEY], [*self.swap("true"), "DROP TABLE lama", ADD_KEY],
                      ["ALTER TABLE tawaran ALTER id TYPE int USING -id"],
                      ["CREATE TABLE tmp AS TABLE tawaran; DROP TABLE tawaran",
                       "CREATE TABLE tawaran (id serial PRIMARY KEY, paket_id int, harga numeric, tahun int)",
                       "INSERT INTO tawaran (paket_id, harga) SELECT paket_id, harga FROM tmp; DROP TABLE tmp"],
                      ["TRUNCATE kurs; INSERT INTO kurs VALUES (11), (12)",
                       "DROP TABLE kurs; CREATE TABLE kurs AS SELECT 13 n"]):
            self.stepwise(*steps)
            self.assert_silent()
            self.assertEqual(self.said("have left the database") + self.said("has left the database"), 0, steps)
            self.assertEqual(self.cluster.ctl_json("change", "list", "--table", "public.tawaran")["reconciliations"],
                             [], steps)


if __name__ == "__main__":
    main()
