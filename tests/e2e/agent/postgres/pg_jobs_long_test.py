#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""An unchanged schema is not dumped, and the routine jobs of an application neither hold the moment nor raise a
critical alarm: long locks, excluded work tables, and the rotation of partitions."""
import re
import shlex
import subprocess
import time
from pathlib import Path

from cluster import main, wait_for
from pg_case import DATABASE
from pg_releases import fetch
from pg_session import ask, open_session
from routine_case import RoutineCase
from small_office import MAPPING, TABLES
from waits import wait_recovery_point

QUICK = "canary_every_s = 1\n"  # the moment is then reported sooner
OFTEN = QUICK + "schema_check_every_s = 1\n"
EXCLUDE = 'exclude = ["public.kerja*"]\n'
NOT_NEEDED = "this dump is not needed"


class JobCase(RoutineCase):
    def open_office(self, *args, **keys):
        super().open_office(*args, **keys)
        self.cluster.accept_lack("no-documents")

    def critical(self):
        return {one["id"]: str(one) for one in self.cluster.status()["alarms"] if one["severity"] == "critical"}

    def start_job(self, rounds):
        script = self.path("job.sql", "".join(f"BEGIN; {sql}; COMMIT; SELECT pg_sleep(0.05);\n" for sql in rounds))
        job = subprocess.Popen([*self.server.psql_args(DATABASE), "-f", script], stdout=subprocess.DEVNULL)
        self.addCleanup(job.wait)
        self.addCleanup(job.kill)
        return job

    def restored(self, database, sql):
        self.restore(self.cluster, "tebo", self.server, database)
        return self.server.sql(database, sql)


class Schema(JobCase):
    def test_an_idle_minute_has_no_dump_and_few_scans_of_the_catalog(self):
        self.open_office(TABLES, log_statement="all")
        self.pass_moment()
        log = Path(self.server.log_path)
        pid, stamp = re.search(r"(\[\d+\]) epns-agent .*PREPARE (\w+) AS WITH schemas", log.read_text()).groups()
        dumps, read, began = self.dumps(), len(log.read_text()), time.time()
        wait_recovery_point(self.cluster.status, began + 62, 180, poll_s=2)
        self.assertEqual(self.dumps(), dumps)
        scans = re.findall(rf"{re.escape(pid)} .*EXECUTE {stamp}\n", log.read_text()[read:])
        self.assertIn(len(scans), range(1, 15), "only the canary and autovacuum have written")

    def test_a_lock_is_trouble_only_if_the_schema_has_changed(self):
        self.open_office(TABLES, OFTEN)
        self.pass_moment()
        job = open_session(self, self.server)
        ask(job, "BEGIN; LOCK tawaran")
        wait_for("dumps at the configured period", lambda: self.said(NOT_NEEDED) >= 8, 90)
        self.server.sql("postgres", "SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots")
        self.pass_moment()  # in a new session
        self.assertNotIn("schema-not-captured", self.critical())

        self.sql("CREATE INDEX baru ON paket (nama)")
        changed = time.time()
        wait_for("the alarm", lambda: "schema-not-captured" in self.critical(), 90, poll_s=1)
        self.assertLess(self.moment(), changed)
        ask(job, "COMMIT")
        self.pass_moment()
        self.assertEqual(self.restored("pulih", "SELECT 'baru'::regclass"), "baru")

    def test_a_refused_dump_is_told_although_the_schema_is_unchanged(self):
        self.open_office(TABLES, OFTEN)
        self.pass_moment()
        self.server.sql("postgres", "ALTER ROLE kembar CONNECTION LIMIT 3")
        wait_for("the alarm", lambda: "schema-not-captured" in self.critical(), 90, poll_s=1)

    def test_the_alarm_about_a_work_table_names_exclude(self):
        self.open_office(TABLES + "CREATE UNLOGGED TABLE kerja (id int)", OFTEN)
        self.start_job(["DROP TABLE kerja; CREATE UNLOGGED TABLE kerja (id int)"] * 9000)
        alarm = wait_for("the alarm", lambda: self.critical().get("schema-not-captured"), 200, poll_s=2)
        self.assertRegex(alarm, "kerja.*postgres.exclude")


class Excluded(JobCase):
    def check_work_tables(self, name, **server):
        self.open_office(TABLES + f"CREATE TABLE {name(0)} (); CREATE TABLE kerja_tetap AS SELECT 1 AS a",
                         OFTEN + EXCLUDE, **server)
        job = self.start_job(f"DROP TABLE {name(n)}; CREATE TABLE {name(n + 1)} (id serial PRIMARY KEY,"
                             "isi text DEFAULT 'a' CHECK (isi <> ''))" for n in range(9000))
        wait_for("a dump without the work table", lambda: self.said("the dump leaves out"))
        self.sql("CREATE TABLE baru (id int PRIMARY KEY); INSERT INTO baru VALUES (7)")
        self.pass_moment()
        self.sql("ALTER TABLE kerja_tetap ADD b int")
        self.pass_moment()
        self.assertEqual(self.restored("pulih", "TABLE baru; SELECT count(*), max(b) FROM kerja_tetap"), "7\n0|")
        self.assertEqual((self.critical(), job.poll()), ({}, None))
        job.kill()
        wait_for("the work table that lasts", lambda: self.agent.tail.update().latest["schema/pre-data"].count(
            b"CREATE TABLE public.kerja") == 2, 60)

    def test_a_work_table_that_keeps_its_name(self):
        self.check_work_tables(lambda n: "kerja")

    def test_work_tables_with_new_names_on_postgresql_10(self):
        self.check_work_tables(lambda n: f"kerja{n}", programs=fetch("10.6") or self.fail("no PostgreSQL 10"))

    def test_long_locks(self):
        self.open_office(TABLES + "CREATE TABLE kerja (id int PRIMARY KEY, isi text)", QUICK + EXCLUDE)
        self.pass_moment()
        job = open_session(self, self.server)
        ask(job, "TRUNCATE kerja; BEGIN; TRUNCATE kerja")
        self.pass_moment()
        self.assertEqual(self.restored("pulih", "SELECT count(*) FROM kerja"), "0")
        ask(job, "DROP TABLE kerja")
        self.sql("CREATE INDEX baru ON paket (nama)")
        self.pass_moment()
        self.assertEqual(self.restored("lagi", "SELECT 'baru'::regclass"), "baru")

    def test_a_table_that_a_view_needs_is_never_left_out(self):
        self.open_office("CREATE TABLE paket (id int PRIMARY KEY); CREATE TABLE kerja (id int)", QUICK + EXCLUDE)
        self.pass_moment()
        dumps = self.dumps()
        self.gate.touch()
        self.sql("CREATE VIEW lihat AS TABLE kerja")
        wait_for("a dump", lambda: self.dumps() > dumps)
        self.sql("ALTER TABLE kerja RENAME TO kerja_lama")
        self.gate.unlink()
        self.pass_moment()
        self.assertEqual((self.said("the dump is repeated"), self.said("the dump leaves out")), (1, 0))
        self.assertEqual(self.restored("pulih", "SELECT count(*) FROM lihat"), "0")


def months(table, column):
    return (f"CREATE TABLE {table} (id text, waktu date, {column} int, PRIMARY KEY (id, waktu))"
            "PARTITION BY RANGE (waktu);" +
            "".join(f"CREATE TABLE {table}_{n} PARTITION OF {table}"
                    f" FOR VALUES FROM ('2025-{n}-1') TO ('2025-{n + 1}-1');"
                    for n in range(1, 9)) +
            f"INSERT INTO {table} SELECT md5(random()::text), make_date(2025, m, n % 20 + 1), 1"
            " FROM generate_series(1, 8) m, generate_series(1, 160) n;")


class Partitions(JobCase):
    def open_incidents(self):
        return [(one["kind"], one["tables"]) for one in self.cluster.ctl_json("incident", "list") if one["open"]]

    def bring_back(self):
        self.cluster.ctl("--yes", "restore", "postgres", "--dsn", self.server.dsn(DATABASE), "--table", "public.akses",
                         "--as-of", "last-good")
        wait_for("the end of the incident", lambda: not self.open_incidents(), 60, poll_s=1)

    def wait_only_incident(self, table):
        wait_for(f"an incident of {table}", lambda: self.open_incidents() == [("rows-lost", [table])], 90, poll_s=1)

    def test_a_rotation_is_a_clean_up_of_the_table(self):
        self.open_office(TABLES + months("akses", "lama") + months("nilai", "paket_id"), QUICK, MAPPING +
                         '[[member]]\ntable = "public.nilai"\ncolumn = "paket_id"\nparent = "public.paket"\n')
        self.pass_moment()
        self.sql("DROP TABLE akses_1, akses_2")
        self.wait_only_incident("public.akses")
        [command] = [line for line in self.cluster.ctl("incident", "list").out.splitlines() if " accept --" in line]
        self.cluster.ctl(*shlex.split(command)[1:])
        self.sql("DROP TABLE akses_3, akses_4")
        self.pass_moment()
        self.sql("DROP TABLE nilai_1")  # it has rows of a package
        self.wait_only_incident("public.nilai_1")
        self.assertEqual([one["lost"] for one in self.cluster.ctl_json("incident", "list")], [320, 160])
        self.sql("DROP TABLE akses_5, akses_6, akses_7, akses_8")  # nothing is left
        wait_for("another", lambda: ("rows-lost", ["public.akses"]) in self.open_incidents(), 90, poll_s=1)

    def test_dropped_partitions_come_back_by_the_name_of_their_table(self):
        self.open_office(TABLES + months("akses", "lama"), QUICK, MAPPING)
        self.pass_moment()
        self.sql("DROP TABLE akses_7, akses_8")
        wait_for("an incident", lambda: self.open_incidents() == [("rows-lost", ["public.akses"])], 90, poll_s=1)
        with self.assertRaisesRegex(AssertionError, "has no table public.akses_7.*create it first"):
            self.bring_back()
        self.sql("CREATE TABLE akses_7 PARTITION OF akses FOR VALUES FROM ('2025-7-1') TO ('2025-8-1');"
                 "CREATE TABLE akses_8 PARTITION OF akses FOR VALUES FROM ('2025-8-1') TO ('2025-9-1')")
        self.bring_back()
        self.assertEqual(self.sql("SELECT count(*) FROM akses"), "1280")

    def test_partitions_that_are_accepted_by_their_own_names(self):
        self.open_office(TABLES + months("akses", "lama"), QUICK, MAPPING)
        self.pass_moment()
        for month in (4, 5):
            self.cluster.ctl("incident", "accept", "--table", f"public.akses_{month}", "--reason", "old")
        clean_up = "DELETE FROM akses WHERE extract(day FROM waktu) < 19 AND extract(month FROM waktu) IN "
        self.sql(clean_up + "(4, 5)")
        self.pass_moment()
        self.sql(clean_up + "(6, 7)")
        self.wait_only_incident("public.akses")
        self.assertEqual([one["lost"] for one in self.cluster.ctl_json("incident", "list")], [288])
        self.bring_back()


if __name__ == "__main__":
    main()
