#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A copy on a thin line lets go of its table when SPSE waits for it, and goes on later."""
import concurrent.futures
import pathlib
import time

from cluster import main, say, wait_for
from incident_case import TABLES
from pg_case import DATABASE
from pg_session import ask, open_session
from proxied_case import ProxiedTest
from vanished_case import VanishedCase, spoil

ROWS = 3000
# The table is larger than what the socket of the copy can hold.
LETTERS = f"""CREATE TABLE surat (id int PRIMARY KEY, isi text);
INSERT INTO surat SELECT n, (SELECT string_agg(md5(n || '.' || k), '') FROM generate_series(1, 125) k)
FROM generate_series(1, {ROWS}) n;"""
COPYING = ("SELECT 1 FROM pg_locks JOIN pg_stat_activity USING (pid)"
           " WHERE relation = 'surat'::regclass AND application_name LIKE '%-copy'")


class LetGo(VanishedCase, ProxiedTest):
    def prepare(self, **settings):
        self.cluster, self.line = self.start_proxied()
        self.server = self.start_server()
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
        self.assertGreater(self.said("it lets go"), 0)
        self.line.backward.bytes_per_s = 0

    def wait_copied(self):
        wait_for("the table to be whole", lambda: "storage" in (
            self.agent.tail.update().json("table/public.surat") or {}), 120)

    def check_sent(self, times):
        self.wait_copied()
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
        self.wait_copied()
        self.assertEqual(self.at_mirror("SELECT count(*) FROM surat"), str(ROWS - 1))


if __name__ == "__main__":
    main()
