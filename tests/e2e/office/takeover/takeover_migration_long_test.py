#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""The site is lost in the middle of a migration. An open transaction keeps the agent from copying the tables again."""
import pathlib
import re
import subprocess

from cluster import main, wait_for
from pg_case import DATABASE
from pg_releases import fetch
from takeover_case import TakeoverCase
from waits import wait_copied, wait_recorded

SWAP = "ALTER TABLE {0} RENAME a TO x; ALTER TABLE {0} RENAME b TO a; ALTER TABLE {0} RENAME x TO b"
# The log knows all values after these. Each has a table of its own.
KNOWN = {
    "kolom": "ALTER TABLE {0} RENAME a TO nilai",
    "tukar": SWAP,
    "ulang": "ALTER TABLE {0} DROP b; ALTER TABLE {0} ADD b text",
    "bawaan": "ALTER TABLE {0} ADD c int[] NOT NULL DEFAULT '{{7}}'; ALTER TABLE {0} ALTER c SET DEFAULT '{{8}}'",
    "lebar": "ALTER TABLE {0} ALTER kode TYPE text",
    "kunci": "BEGIN; ALTER TABLE {0} DROP CONSTRAINT {0}_pkey; ALTER TABLE {0} ADD PRIMARY KEY (kode); COMMIT",
    "pindah": "BEGIN; ALTER TABLE {0} ADD c text; UPDATE {0} SET c = upper(b); ALTER TABLE {0} DROP b;"
              "ALTER TABLE {0} RENAME c TO b; COMMIT",
    "padat": "VACUUM FULL {0}",
    "lama": "ALTER TABLE {0} RENAME TO baru",
    "kiri": "BEGIN; ALTER TABLE {0} RENAME TO x; ALTER TABLE kanan RENAME TO {0}; ALTER TABLE x RENAME TO kanan;COMMIT",
    "kanan": "SELECT 1",
}
UNKNOWN = {
    "sama": "ALTER TABLE {0} ALTER a TYPE text USING upper(a)",
    "besar": "ALTER TABLE {0} ALTER id TYPE bigint",
    "acak": "ALTER TABLE {0} ADD c float DEFAULT random()",
}
NAMED = ["public.acak.c", "public.besar.id", "public.sama.a"]


class MigrationCase(TakeoverCase):
    def sql(self, text):
        return self.tebo.server.sql(DATABASE, text)

    def make_tables(self, tables):
        for table in tables:
            self.sql(f"CREATE TABLE {table} (id int PRIMARY KEY, kode varchar(9) NOT NULL, a text, b text);"
                     f"INSERT INTO {table} SELECT n, 10 - n, '{table}' || n, 'b' || n FROM generate_series(1, 9) n")
        if "tukar" in tables:  # the server does not send such a value again in an update
            self.sql("ALTER TABLE tukar ALTER b SET STORAGE EXTERNAL; UPDATE tukar SET b = repeat(b, 9000)")
        self.wait_tables_recorded(tables)

    def wait_tables_recorded(self, tables):
        for table in tables:
            wait_copied(self.tebo.agent, table)
        wait_recorded(self.tebo)

    def keep_open(self):
        self.session = self.enterContext(subprocess.Popen(
            self.tebo.server.psql_args(DATABASE), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        print("BEGIN; INSERT INTO sesi VALUES ('a'); SELECT 'open';", file=self.session.stdin, flush=True)
        self.assertEqual(self.session.stdout.readline(), "open\n")

    def wait_new_sql(self):
        self.sql("CREATE VIEW selesai AS SELECT 1 AS n")
        wait_for("the new SQL", lambda: b"selesai" in self.tebo.agent.tail.update().latest["schema/pre-data"], 60)
        self.cluster.wait_level()

    def migrate(self, steps):
        """Also changes some rows afterwards. Returns the new names of the tables."""
        self.keep_open()
        tables = [table.replace("lama", "baru") for table in steps]
        for (old, step), table in zip(steps.items(), tables):
            self.sql(step.format(old) + f"; UPDATE {table} SET b = 'diubah' WHERE id = 1;"
                     f"DELETE FROM {table} WHERE id = 2; INSERT INTO {table} VALUES (20, 'k', 'x', 'y')")
        self.wait_new_sql()
        return tables

    def rows(self, site, tables, database=DATABASE):
        query = "".join(f"SELECT '{table}', md5(to_json(t)::text), id FROM {table} t ORDER BY id;" for table in tables)
        return site.server.admin.try_sql(database, query).out.splitlines()

    def wait_warm_rows(self, tables):
        wanted = self.rows(self.tebo, tables)
        wait_for("the warm copy to be equal", lambda: self.rows(self.jambi, tables, "siaga") == wanted, 60)

    def lose_and_compare(self, tables):
        self.lose(self.tebo)
        done = self.take_over(self.jambi, "--without", "tebo").json()
        found = self.rows(self.jambi, tables)
        self.assertEqual(len(found), 9 * len(tables))
        self.assertEqual(found, self.rows(self.tebo, tables))
        return done


class InMigration(MigrationCase):
    def test_a_column_is_renamed_while_the_dump_fails(self):
        def said():
            return pathlib.Path(self.tebo.agent.log_path).read_text()

        self.make_tables(["kolom"])
        self.tebo.server.admin.sql(DATABASE, "ALTER FUNCTION pg_get_triggerdef(oid, bool) RENAME TO hilang")
        wait_for("the dump to fail", lambda: "the dump failed" in said(), 60)
        before = len(said())
        self.sql(KNOWN["kolom"].format("kolom"))
        wait_for("the copy to end", lambda: "reconciled tables" in said()[before:], 60)
        self.cluster.wait_level()
        self.lose(self.tebo)
        self.take_over(self.jambi, "--without", "tebo")
        self.assertEqual(self.jambi.server.sql(DATABASE, "SELECT count(a) FROM kolom"), "9")

    def check_accepted_column(self, column):
        self.sql("CREATE TABLE tanpa AS SELECT n AS id, n AS a FROM generate_series(1, 9) n")
        self.wait_tables_recorded(["tanpa"])
        self.keep_open()
        self.sql(f"ALTER TABLE tanpa ADD c {column}")
        self.wait_new_sql()
        self.lose(self.tebo)
        self.assertIn("public.tanpa.c", self.take_over(self.jambi, "--without", "tebo", "--accept-loss").err)
        self.assertEqual(self.jambi.server.sql(DATABASE, "SELECT sum(a) FROM tanpa"), "45")

    def test_an_accepted_column_of_a_table_without_a_key(self):
        self.check_accepted_column("float DEFAULT random()")

    def test_an_accepted_column_that_is_the_new_key(self):
        self.check_accepted_column("serial PRIMARY KEY")

    def test_cold(self):
        self.make_tables(KNOWN)
        self.lose_and_compare(self.migrate(KNOWN))

    def test_warm(self):
        self.make_tables(KNOWN)
        self.start_warm_copies(self.jambi, "siaga")
        tables = self.migrate(KNOWN)
        self.wait_warm_rows(tables)
        self.assertTrue(self.lose_and_compare(tables)["warm"]["database"])

    def test_each_moment_and_the_end(self):
        self.make_tables(KNOWN)
        self.start_warm_copies(self.jambi, "siaga")
        first = self.cluster.status()["last_index"]
        tables = self.migrate(KNOWN)
        self.session.communicate("COMMIT;\n")
        self.wait_tables_recorded(tables)
        self.sql("DELETE FROM kunci WHERE id = 3")
        self.wait_warm_rows(tables)
        moments, changed = [], False
        for record in self.cluster.records():
            changed = changed or record["index"] > first and record["item"].startswith(("table/", "schema/"))
            if changed and record["item"].startswith("transaction/"):
                moments.append(str(record["index"]))
                changed = False
        self.assertGreater(len(moments), 5)
        server = self.jambi.server
        for moment in moments:
            where = "postgres", "--dsn", server.create_database(f"m{moment}"), "--as-of", moment
            if self.cluster.ctl("--output", "json", "restore", *where, "--trust-schema").json()["unknown_values"]:
                continue
            self.cluster.ctl("compare", *where)
            names = server.sql(f"m{moment}", "SELECT attrelid::regclass FROM pg_attribute JOIN pg_class c"
                                             " ON c.oid = attrelid WHERE attname = 'kode' AND relkind = 'r'").split()
            rows = server.sql(f"m{moment}", "".join(f"SELECT t FROM {name} t WHERE id = 5;" for name in names))
            self.assertCountEqual(re.findall(r"\(5,5,(\w+)5", rows), KNOWN, f"as of {moment}")

    def test_a_rename_does_not_tear_the_sql(self):
        first = self.cluster.status()["last_index"]
        self.sql("""BEGIN; LOCK paket; DO $$ BEGIN
            WHILE NOT EXISTS (SELECT FROM pg_locks WHERE relation = 'paket'::regclass AND NOT granted) LOOP
              PERFORM pg_sleep(0.05);
            END LOOP; END $$; ALTER SEQUENCE paket_id_seq RENAME TO nomor; COMMIT""")
        wait_for("the SQL", lambda: b"SEQUENCE public.nomor" in self.tebo.agent.tail.update().latest["schema/pre-data"])
        items = [record["item"] for record in self.cluster.records() if record["index"] > first]
        self.assertEqual(items.count("schema/pre-data"), 1)

    def test_a_repair_follows_swapped_names(self):
        self.make_tables(["kolom"])
        moment = str(self.cluster.status()["last_index"])
        self.sql("DELETE FROM kolom WHERE id = 5;" + SWAP.format("kolom"))
        dsn = self.tebo.server.dsn(DATABASE)
        self.cluster.ctl("restore", "postgres", "--dsn", dsn, "--table", "public.kolom", "--as-of", moment)
        self.assertEqual(self.sql("SELECT b FROM kolom WHERE id = 5"), "kolom5")

    def test_unknown_values_need_a_choice(self):
        self.make_tables(UNKNOWN)
        before = self.rows(self.tebo, UNKNOWN)
        self.migrate(UNKNOWN)
        self.assertEqual(self.take_over(self.jambi, "--dry-run", code=1).json()["unknown_values"], NAMED)
        self.lose(self.tebo)
        refusal = self.take_over(self.jambi, "--without", "tebo", code=1).err
        self.assertIn(", ".join(NAMED), refusal)
        self.assertEqual(self.cluster.status()["primary"], "tebo")
        self.take_over(self.jambi, "--without", "tebo", *re.search(r"--as-of \d+", refusal)[0].split())
        self.assertEqual((len(before), self.rows(self.jambi, UNKNOWN)), (27, before))

    def test_accepted_loss_keeps_the_later_rows(self):
        self.make_tables(UNKNOWN)
        self.migrate(UNKNOWN)
        self.lose(self.tebo)
        done = self.take_over(self.jambi, "--without", "tebo", "--accept-loss").json()
        self.assertIn(", ".join(NAMED), "".join(done["remarks"]))
        values = self.jambi.server.admin.sql(DATABASE, "SELECT a FROM sama WHERE id IN (1, 2, 3, 20) ORDER BY id")
        self.assertEqual(values.split(), ["SAMA1", "sama3", "x"])


class BetweenChecks(MigrationCase):
    def restart_agent(self, **settings):
        agent = self.tebo.agent
        agent.stop()
        path = pathlib.Path(agent.config_path)
        for key, value in settings.items():
            path.write_text(re.sub(rf"{key} = \d+", f"{key} = {value}", path.read_text()))
        self.wait_captured(agent.start())

    def logged(self, item):
        return self.tebo.agent.tail.update().latest.get(item) or b""

    def refusal(self):
        self.cluster.wait_level()
        self.lose(self.tebo)
        return self.take_over(self.jambi, "--without", "tebo", code=1).err

    def test_a_conversion_in_the_same_type(self):
        self.make_tables(["sama"])
        self.keep_open()
        print("LOCK sesi; SELECT 'no dump';", file=self.session.stdin, flush=True)
        self.assertEqual(self.session.stdout.readline(), "no dump\n")
        self.sql(UNKNOWN["sama"].format("sama"))
        wait_for("the check of the schema", lambda: b"storage" not in self.logged("table/public.sama"))
        self.assertIn("public.sama.a", self.refusal())

    def test_a_truncate_under_a_new_name(self):
        self.make_tables(["lama"])
        self.keep_open()
        self.sql("ALTER TABLE lama RENAME TO baru; UPDATE baru SET a = 'x' WHERE id = 1")
        self.wait_new_sql()
        self.sql("TRUNCATE baru; INSERT INTO baru VALUES (20, 'k')")
        wait_for("the new row", lambda: any(one["item"] == "row/public.baru/20" for one in self.cluster.records()))
        refusal = self.refusal()
        self.assertIn("public.baru", refusal)
        self.take_over(self.jambi, "--without", "tebo", "--as-of", re.search(r"add --as-of (\d+)", refusal)[1])
        self.assertEqual(self.jambi.server.admin.sql(DATABASE, "SELECT count(*) FROM lama"), "9")

    def test_a_column_moves_into_a_new_table(self):
        self.make_tables(["asal"])
        self.restart_agent(schema_check_every_s=3600)
        first = self.cluster.status()["last_index"]
        self.sql("BEGIN; CREATE TABLE tujuan (id int PRIMARY KEY, b text); INSERT INTO tujuan SELECT id, b FROM asal;"
                 "ALTER TABLE asal DROP b; UPDATE asal SET a = a WHERE id = 1; COMMIT")
        wait_for("the copy", lambda: b"tujuan" in self.logged("schema/pre-data"))
        self.wait_captured(self.tebo.agent)
        records = [record for record in self.cluster.records() if record["index"] > first]
        harm = next(one["index"] for one in records if one["item"] == "row/public.asal/1")
        end = next(one["index"] for one in records if one["index"] > harm and one["item"].startswith("transaction/"))
        self.lose(self.tebo)
        refusal = self.take_over(self.jambi, "--without", "tebo", "--as-of", str(end), code=1).err
        self.assertIn("public.tujuan", refusal)
        self.take_over(self.jambi, "--without", "tebo", "--as-of", re.search(r"add --as-of (\d+)", refusal)[1])
        self.assertEqual(self.jambi.server.admin.sql(DATABASE, "SELECT count(b) FROM asal"), "9")

    def test_a_renamed_sequence(self):
        self.sql("CREATE SEQUENCE lama")
        wait_for("its SQL", lambda: b"SEQUENCE public.lama" in self.logged("schema/pre-data"))
        self.restart_agent(schema_check_every_s=3600)
        self.keep_open()
        print("LOCK sesi; SELECT 'no dump';", file=self.session.stdin, flush=True)
        self.assertEqual(self.session.stdout.readline(), "no dump\n")
        self.sql("ALTER SEQUENCE lama RENAME TO baru; SELECT setval('baru', 7000000)")
        wait_for("its value", lambda: b"7000000" in self.logged("sequence/public.lama")
                 + self.logged("sequence/public.baru"))
        self.cluster.wait_level()
        self.lose(self.tebo)
        self.take_over(self.jambi, "--without", "tebo")
        self.assertEqual(self.jambi.server.admin.sql(DATABASE, "SELECT nextval('lama')"), "7001001")

    def test_a_waiting_commit_adds_the_last_column_again(self):
        self.make_tables(["ulang"])
        server = self.tebo.server
        server.set(synchronous_standby_names="spse")
        server.reload()
        wait_for("commits to wait", lambda: "sync" in server.admin.sql(
            "postgres", "SELECT sync_state FROM pg_stat_replication").split())
        self.migrate({"ulang": f"BEGIN; {KNOWN['ulang']}; UPDATE ulang SET b = 'baru' WHERE id = 5; COMMIT"})
        self.assertIn("public.ulang.b", self.refusal())
        self.take_over(self.jambi, "--without", "tebo", "--accept-loss")
        self.assertEqual(self.rows(self.jambi, ["ulang"]), self.rows(self.tebo, ["ulang"]))


class OnVersion10(MigrationCase):
    def setUp(self):
        self.TEBO_PROGRAMS = fetch("10.6")
        if self.TEBO_PROGRAMS is None:
            self.skipTest("PostgreSQL 10 cannot be fetched")
        super().setUp()

    def test_cold(self):
        steps = {table: step for table, step in KNOWN.items() if table != "bawaan"}  # that is a rewrite here
        self.make_tables(steps)
        self.lose_and_compare(self.migrate(steps))


if __name__ == "__main__":
    main()
