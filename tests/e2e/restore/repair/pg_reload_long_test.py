#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: agent/postgres restore/changes
"""However a table is reloaded, the rows that it lacks are named and come back. A rebuild with all rows is silent."""
import shlex

from cluster import main, wait_for
from pg_case import DATABASE, PUBLICATION, PgTest
from pg_releases import fetch
from reloaded_office import ADD_KEY, BIDS, ReloadedOffice, commands_in
from small_office import audit, times_said


class Reloads(PgTest):
    def swap(self, where):
        return [f"CREATE TABLE baru AS SELECT * FROM tawaran WHERE {where}", "ALTER TABLE tawaran RENAME TO lama",
                "ALTER TABLE baru RENAME TO tawaran"]

    def test_pg_restore_while_the_agent_is_stopped(self):
        office = ReloadedOffice(self)
        office.dump_and_bid()
        office.agent.stop()
        office.pg_restore("--clean", "--single-transaction")
        office.agent.start()
        audit(office.agent)
        office.sql(ADD_KEY)
        wait_for("the note", office.notes, 60)
        office.agent.stop()
        office.agent.start()
        office.assert_found("change list")

    def test_a_script_with_the_key_while_the_mirror_is_away(self):
        office = ReloadedOffice(self)
        script = office.tool("pg_dump", "--clean", "-t", "tawaran", office.dsn)
        office.dump_and_bid()
        office.cluster["jambi"].stop()
        office.server.sql(DATABASE, script)
        office.cluster["jambi"].start()
        office.assert_found("change list")

    def test_drop_create_and_fill_in_steps(self):
        office = ReloadedOffice(self)
        office.dump_and_bid()
        office.stepwise("DROP TABLE tawaran", "CREATE TABLE tawaran (id int, paket_id int, harga numeric)")
        office.pg_restore("--data-only")
        office.assert_found("change list")

    def check_truncate(self, programs):
        office = ReloadedOffice(self, programs=programs)
        office.dump_and_bid()
        office.stepwise("TRUNCATE tawaran")
        office.pg_restore("--data-only")
        office.assert_found("note")
        office.dump_and_bid()
        office.sql(self.refill(office))
        office.assert_found("package show")

    def refill(self, office):
        return (f"BEGIN; CREATE TEMP TABLE t AS SELECT * FROM tawaran WHERE id < {office.late}; TRUNCATE tawaran;"
                "INSERT INTO tawaran TABLE t; COMMIT")

    def test_the_catalog_shows_a_truncate_before_the_stream(self):
        office = ReloadedOffice(self)
        office.dump_and_bid()
        office.unwatched_script(self.refill(office))
        office.assert_found("package show")

    def test_truncate(self):
        self.check_truncate(None)

    def test_truncate_on_postgres_10(self):
        self.check_truncate(fetch("10.6") or self.skipTest("PostgreSQL 10.6 cannot be fetched"))

    def test_the_agent_is_killed_right_after_a_truncate(self):
        office = ReloadedOffice(self)
        office.dump_and_bid()
        office.sql("TRUNCATE tawaran")

        def until_deletion():
            records = office.cluster.ctl("--output", "json", "log", "read").json_lines()
            first = next((at for at, one in enumerate(records)
                          if one["kind"] == "delete" and one["item"].startswith("row/")), 0)
            return [one["item"] for one in records[:first]]

        before = wait_for("the deletions", until_deletion)
        office.agent.kill9()
        self.assertIn("office/postgres/epns/unseen-deletions", before)
        office.pg_restore("--data-only")
        office.agent.start()
        office.assert_found("note")

    def test_a_renamed_table_lacks_rows(self):
        office = ReloadedOffice(self)
        office.dump_and_bid()
        office.unwatched_script(f"ALTER PUBLICATION {PUBLICATION} DROP TABLE tawaran;"
                                "ALTER TABLE tawaran RENAME TO penawaran;"
                                f"DELETE FROM penawaran WHERE id > {office.late}")
        self.assertIsNone(office.cluster.ctl_json("package", "show", "paket/3")["deleted"])
        for package, ids in (("paket/1", [1]), ("paket/2", [2, 3])):
            deleted = office.cluster.ctl_json("package", "show", package)["deleted"] or {}
            self.assertEqual(deleted.get("items"), [f"row/public.tawaran/{office.late + n}" for n in ids])
            tried = office.said_by("restore", "package", package, "--dry-run", "--dsn", office.dsn)
            self.assertNotIn("lacks nothing", tried)
            command, = commands_in(deleted["command"])
            office.said_by(*command, "--dsn", office.dsn)
        self.assertEqual(office.sql(BIDS.replace("tawaran", "penawaran")), office.good)
        office.assert_silent()

    def test_a_restore_still_warns_of_rows_that_only_the_new_table_had(self):
        office = ReloadedOffice(self)
        office.dump_and_bid()
        office.unwatched_script("; ".join(["BEGIN", *self.swap(f"id < {office.late}"), "DROP TABLE lama",
                                           "INSERT INTO tawaran VALUES (2000, 1, 5)", "COMMIT"]))
        command, = commands_in(wait_for("the note", office.notes, 60)[0])
        self.assertIn("may be missing", office.said_by(*command, "--dry-run", "--dsn", office.dsn))

    def test_a_swap_in_one_transaction(self):
        office = ReloadedOffice(self)
        office.dump_and_bid()
        office.sql("; ".join(["BEGIN", *self.swap(f"id < {office.late}"), "COMMIT"]))
        office.assert_found("package show")

    def test_a_swap_in_steps_that_drops_the_old_table(self):
        office = ReloadedOffice(self)
        office.dump_and_bid()
        office.stepwise(*self.swap(f"id < {office.late}"), "DROP TABLE lama", ADD_KEY)
        office.assert_found("note")
        office.stepwise("DROP TABLE tawaran")
        self.assertRegex(office.said_by("change", "list"), r"public.tawaran: 453 rows deleted\s+The table is gone")

    def test_old_values_are_listed_and_a_later_deletion_hides_nothing(self):
        office = ReloadedOffice(self)
        script = office.tool("pg_dump", "--clean", "-t", "tawaran", office.dsn)
        office.sql("UPDATE tawaran SET harga = 0 WHERE id = 7")
        office.dump_and_bid()
        office.unwatched_script(script)
        found, = office.cluster.ctl_json("change", "list", "--table", "public.tawaran")["reconciliations"]
        self.assertEqual((found["deleted"], found["updated"], found["packages"]),
                         (3, 1, ["paket/1", "paket/2", "paket/8"]))
        self.assertEqual(office.cluster.ctl_json("change", "list", "--package", "paket/3")["reconciliations"], [])
        office.stepwise("UPDATE paket SET pagu = 5 WHERE id = 1", "DELETE FROM tawaran WHERE id = 30")
        unseen, = office.cluster.ctl_json("package", "show", "paket/1")["deleted"]["unseen"]
        self.assertEqual(unseen["items"], [f"row/public.tawaran/{office.late + 1}"])
        self.assertIn(f"--as-of {unseen['as_of']} ", office.said_by("package", "show", "paket/1"))
        office.cluster.ctl(*[office.dsn if word == "DSN" else word for word in shlex.split(found["commands"][-1])[2:]])
        self.assertEqual(office.sql(BIDS), office.good)

    def test_rebuilds_and_nightly_refills_are_silent(self):
        office = ReloadedOffice(self, "CREATE TABLE kurs AS SELECT n FROM generate_series(1, 9) n;")
        for steps in (["BEGIN; " + "; ".join(self.swap("true")) + "; DROP TABLE lama; COMMIT"],
                      [ADD_KEY], [*self.swap("true"), "DROP TABLE lama", ADD_KEY],
                      ["ALTER TABLE tawaran ALTER id TYPE int USING -id"],
                      ["CREATE TABLE tmp AS TABLE tawaran; DROP TABLE tawaran",
                       "CREATE TABLE tawaran (id serial PRIMARY KEY, paket_id int, harga numeric, tahun int)",
                       "INSERT INTO tawaran (paket_id, harga) SELECT paket_id, harga FROM tmp; DROP TABLE tmp"],
                      ["TRUNCATE kurs; INSERT INTO kurs VALUES (11), (12)",
                       "DROP TABLE kurs; CREATE TABLE kurs AS SELECT 13 n"]):
            office.stepwise(*steps)
            office.assert_silent()
            self.assertEqual(sum(times_said(office.agent, f"{verb} left the database") for verb in ("have", "has")),
                             0, steps)
            self.assertEqual(office.cluster.ctl_json("change", "list", "--table", "public.tawaran")["reconciliations"],
                             [], steps)


if __name__ == "__main__":
    main()
