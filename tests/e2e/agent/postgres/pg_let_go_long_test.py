#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""A copy on a thin line lets go of its table when SPSE waits for it, and goes on later."""
import concurrent.futures
import os
import pathlib
import shlex
import signal
import subprocess
import time

import pg_releases
from cluster import main, say, wait_for
from pg_case import DATABASE
from pg_session import ask, open_session
from proxied_case import ProxiedTest
from small_office import TABLES, times_said
from vanished_case import VanishedCase, spoil
from waits import wait_copied

ROWS = 3000
# The table is larger than what the socket of the copy can hold.
LETTERS = f"""CREATE TABLE surat (id int PRIMARY KEY, isi text);
INSERT INTO surat SELECT n, (SELECT string_agg(md5(n || '.' || k), '') FROM generate_series(1, 125) k)
FROM generate_series(1, {ROWS}) n;"""
COPYING = ("SELECT 1 FROM pg_locks JOIN pg_stat_activity USING (pid)"
           " WHERE relation = 'surat'::regclass AND application_name LIKE '%-copy'")


class LetGo(VanishedCase, ProxiedTest):
    def prepare(self, programs=None, **settings):
        self.cluster, self.line = self.start_proxied()
        self.server = self.start_server(programs=programs)
        self.server.create_database(DATABASE)
        self.sql(TABLES + LETTERS)
        self.agent = self.make_agent(self.cluster, self.server, mapping="", transaction_records_max=4, **settings)

    def on_thin_line(self, begin):
        self.line.backward.bytes_per_s = 125_000
        begin()
        wait_for("the copy to hold its lock", lambda: self.sql(COPYING), 60)

    def migrate(self):
        self.wait_captured(self.agent.start())
        self.on_thin_line(lambda: self.sql("ALTER TABLE surat ADD catatan text"))

    def interrupt(self, statement):
        began = time.monotonic()
        self.sql(statement)
        say(f"on 1 Mbit/s, {statement} has waited {time.monotonic() - began:.1f} s")
        self.assertGreater(times_said(self.agent, "it lets go"), 0)
        self.line.backward.bytes_per_s = 0

    def check_sent(self, times):
        wait_copied(self.agent, "surat", 120)
        self.assertEqual(self.at_mirror("SELECT count(*) FROM surat"), str(ROWS))
        sent = sum(one["item"].startswith("row/public.surat/") for one in self.cluster.records())
        self.assertEqual((sent, self.agent.metric("kembar_agent_reconnects_total"), self.incidents()),
                         (times * ROWS, 0, []))

    def test_a_dump_that_holds_one_table_lets_go_before_a_deadlock(self):
        self.prepare(schema_check_every_s=1)
        self.wait_captured(self.agent.start())
        first, second = open_session(self, self.server), open_session(self, self.server)
        ask(first, "BEGIN; LOCK paket")
        ask(second, "BEGIN; LOCK tawaran")
        self.sql("CREATE VIEW baru AS SELECT 1 AS n")
        queued = ("DO $$ BEGIN WHILE NOT EXISTS (SELECT FROM pg_locks WHERE relation = 'paket'::regclass"
                  " AND NOT granted AND mode = '{}') LOOP PERFORM pg_sleep(0.005); END LOOP; END $$;")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            # The dump gets paket and waits for tawaran, whose holder has queued for paket behind it.
            freed = pool.submit(ask, first, queued.format("AccessExclusiveLock") + "COMMIT")
            ask(second, queued.format("AccessShareLock") + "LOCK paket; DELETE FROM paket WHERE id = 1; COMMIT")
            freed.result()
        self.assertEqual(self.at_mirror("SELECT count(*) FROM paket"), "29")

    def test_an_audit_that_waits_for_one_table_lets_go_of_the_others(self):
        self.prepare()
        self.wait_captured(self.agent.start())
        session = open_session(self, self.server)
        # An earlier lock would hold up the snapshot. The audit waits for the agent before it locks.
        self.agent.pause()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            audit = pool.submit(self.cluster.try_ctl, "audit", "--dsn", self.server.dsn(DATABASE), seconds=120)
            try:
                wait_for("the snapshot", lambda: self.sql("SELECT 1 FROM kembar.canary WHERE source = 'audit'"), 60)
                ask(session, "BEGIN; LOCK tawaran")
            finally:
                self.agent.resume()
            wait_for("the audit to let go", lambda: self.server.admin.sql(
                DATABASE, "SELECT 1 FROM pg_stat_activity WHERE query LIKE 'ROLLBACK TO SAVEPOINT locks;%'"), 60)
            ask(session, "LOCK paket; COMMIT")
            self.assertEqual(audit.result().code, 0, str(audit.result()))

    def test_a_dump_whose_table_is_dropped_is_repeated_without_an_alarm(self):
        self.prepare(schema_check_every_s=1)
        self.sql("CREATE TABLE lama (id int PRIMARY KEY)")
        self.wait_captured(self.agent.start())
        session, log = open_session(self, self.server), pathlib.Path(self.agent.log_path)
        ask(session, "BEGIN; LOCK lama")
        self.sql("CREATE VIEW baru AS SELECT 1 AS n")
        ask(session, "SET statement_timeout = '60s'")
        ask(session, "DO $$ BEGIN WHILE NOT EXISTS (SELECT FROM pg_locks WHERE relation = 'lama'::regclass"
                     " AND NOT granted) LOOP PERFORM pg_sleep(0.005); END LOOP; END $$; DROP TABLE lama; COMMIT")
        wait_for("the dump to be repeated", lambda: "the dump is repeated: lama" in log.read_text(), 30)
        self.assertNotIn("does not exist", log.read_text())

    def test_a_dump_whose_sequence_is_dropped_is_repeated(self):
        self.prepare()
        # The migration comes after the snapshot, and before pg_dump reads the defaults.
        migration = shlex.join([*self.server.psql_args(DATABASE), "-c", "DROP SEQUENCE IF EXISTS paket_id_seq CASCADE"])
        os.chmod(self.path("pg_dump", f'#!/bin/sh\n{migration} >&2\nexec {self.server.programs}/pg_dump "$@"\n'), 0o755)
        self.wait_captured(self.agent.start(env={"PATH": f"{self.folder}:{os.environ['PATH']}"}))
        self.assertEqual(times_said(self.agent, "the dump is repeated: paket_id_seq"), 1)

    def test_a_copy_holds_no_catalog_and_lets_go_when_the_watch_is_blind(self):
        self.prepare()
        self.on_thin_line(self.agent.start)
        wait_for("the copy to wait for the line", lambda: self.server.admin.sql(
            DATABASE, COPYING + " AND wait_event = 'ClientWrite'"))
        self.assertEqual(self.sql(COPYING.replace("= 'surat'::regclass", "< 16384")), "")
        watch = int(self.sql("SELECT pid FROM pg_stat_activity WHERE application_name = 'epns-watch'"))
        self.line.backward.hold()
        os.kill(watch, signal.SIGSTOP)
        try:
            self.sql("BEGIN; LOCK surat; COMMIT")
        finally:
            os.kill(watch, signal.SIGCONT)
        self.assertGreater(times_said(self.agent, "the watch is blind"), 0)
        self.line.backward.bytes_per_s = 0
        self.line.heal()
        wait_copied(self.agent, "surat", 120)
        self.assertEqual(self.at_mirror("SELECT count(*) FROM surat"), str(ROWS))

    def longest_login(self, before_each):
        """During 20 runs of `vacuumdb --full`. Each login also saves a bid."""
        longest = 0
        for _ in range(20):
            before_each()
            with subprocess.Popen([f"{self.server.programs}/vacuumdb", "-qf", self.server.dsn(DATABASE)]) as job:
                while job.poll() is None:
                    began = time.monotonic()
                    self.server.sql(DATABASE, "INSERT INTO tawaran (paket_id) VALUES (1)", seconds=60)
                    longest = max(longest, time.monotonic() - began)
            self.assertEqual(job.returncode, 0)
        return longest

    def maintain_beside_a_copy(self, version):
        """The pause of a copy grows each time it lets go. So each run meets a new agent's copy."""
        def copy_again():
            self.agent.stop()
            self.sql("ALTER TABLE surat ALTER isi TYPE text USING concat(isi, 'x')")  # or else the copy would end
            self.on_thin_line(lambda: self.agent.start(env={"PATH": f"{self.server.programs}:{os.environ['PATH']}"}))

        self.prepare(programs=version and (pg_releases.fetch(version) or self.skipTest(f"no PostgreSQL {version}")))
        alone, beside = self.longest_login(lambda: None), self.longest_login(copy_again)
        say(f"PostgreSQL {self.server.major()}: the longest login took {alone:.2f} s alone, {beside:.2f} s with Kembar")
        self.line.backward.bytes_per_s = 0
        wait_copied(self.agent, "surat", 120)
        self.assertEqual(self.at_mirror("SELECT count(*) FROM tawaran"), self.sql("SELECT count(*) FROM tawaran"))

    def test_maintenance_on_10(self):
        self.maintain_beside_a_copy("10.6")

    def test_maintenance_on_the_installed_version(self):
        self.maintain_beside_a_copy(None)

    def test_maintenance_on_18(self):
        self.maintain_beside_a_copy("18.6")

    def test_the_first_copy(self):
        self.prepare()
        self.on_thin_line(self.agent.start)
        self.interrupt("CREATE INDEX CONCURRENTLY ON paket (nama)")
        self.check_sent(1)

    def test_a_copy_after_a_migration(self):
        self.prepare()
        self.migrate()
        self.interrupt("ALTER TABLE surat ALTER isi SET DEFAULT ''")
        self.check_sent(2)

    def test_a_copy_that_moves_is_only_a_warning(self):
        self.prepare(lag_warn_s=5, lag_critical_s=15)
        self.migrate()
        wait_for("a long lag", lambda: self.agent.metric("kembar_agent_lag_seconds") > 25, 60, poll_s=1)
        alarms = self.alarms()
        self.assertIn("capture-behind", alarms)
        self.assertEqual([one for one in alarms.values() if one["severity"] == "critical"], [])
        self.assertEqual(self.agent.labelled("kembar_agent_alarms", severity="critical"), 0)

    def test_damage_after_an_interrupted_copy(self):
        self.prepare()
        self.migrate()
        wait_for("a part of the copy", lambda: "stream" in self.agent.tail.update().json(
            "transaction-part/postgres/epns"), 60)
        self.agent.kill9()
        self.line.backward.bytes_per_s = 0
        self.sql(f"DELETE FROM surat WHERE id = {ROWS}")
        spoil(self.server, "surat")
        lost = ROWS - 1 - int(self.sql("SELECT count(isi) FROM surat"))
        self.agent.start()
        self.wait_open("rows-vanished", lost)
        wait_copied(self.agent, "surat", 120)
        self.assertEqual(self.at_mirror("SELECT count(*) FROM surat"), str(ROWS - 1))


if __name__ == "__main__":
    main()
