#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""A table that is too large for the agent's memory is read once by an audit and by a reconciliation, and twice by a
comparison in which all rows differ. Commits that wait for both sites return during the audit."""
import os
import signal

from cluster import main, wait_for
from pg_case import DATABASE, CaptureTest
from waits import wait_metric

ROWS = 650_000


class LargeTable(CaptureTest):
    def setUp(self):
        super().setUp()
        self.server = self.start_server(log_statement="all")
        self.server.create_database(DATABASE)
        self.server.sql(DATABASE, f"""CREATE TABLE paket (id int PRIMARY KEY);
                                      CREATE TABLE akses (id int PRIMARY KEY, v int);
                                      INSERT INTO akses SELECT generate_series(1, {ROWS}), 1""")
        self.cluster = self.start_cluster("tebo", "jambi")
        self.agent = self.start_agent(self.cluster, self.server, mapping="")
        self.wait_at_least("reconciliations_total", 1)

    def wait_at_least(self, name, least):
        wait_metric(self.agent, "kembar_agent_" + name, lambda value: value >= least, 600)

    def readings(self):
        return self.server.log_tail(1_000_000).count('COPY "public"."akses"')

    def test_it(self):
        self.check_audit()
        self.check_rewritten_table("v", copies=3, corrections=5)
        self.check_rewritten_table("id", copies=4, corrections=10)
        self.check_that_no_row_is_missed()
        self.check_comparison()

    def check_that_no_row_is_missed(self):
        """Five keys are gone, but their rows go on under other keys."""
        def counted():
            note = self.agent.tail.update().json("office/postgres/epns/unseen-deletions")
            return note and note["suspect"]["counted"] and note

        self.assertEqual(wait_for("the count of the gone rows", counted, 120)["rows"], 0)
        self.assertNotIn("left the database", self.agent.log_tail())

    def check_audit(self):
        server, admin = self.server, self.server.admin
        server.set(synchronous_standby_names=self.agent.name)
        server.reload()
        self.wait_at_least("synchronous", 1)
        before = self.readings()
        self.agent.process.send_signal(signal.SIGUSR1)
        wait_for("the audit to begin", lambda: "audit begins" in self.agent.log_tail(), 300)
        reader = int(admin.sql(DATABASE, "SELECT pid FROM pg_stat_activity WHERE application_name = 'epns-copy'"))
        os.kill(reader, signal.SIGSTOP)
        try:
            server.sql(DATABASE, "INSERT INTO paket VALUES (1); DELETE FROM akses WHERE id = 7", seconds=60)
            self.assertEqual(self.agent.metric("kembar_agent_reconciliations_total"), 1, "the audit has ended")
        finally:
            os.kill(reader, signal.SIGCONT)
        self.wait_at_least("reconciliations_total", 2)
        self.assertEqual(self.agent.metric("kembar_agent_audit_differences"), 0)
        self.assertEqual(self.readings() - before, 1)
        server.set(synchronous_standby_names="")
        server.reload()

    def check_rewritten_table(self, column, copies, corrections):
        before, rows = self.readings(), self.agent.metric("kembar_agent_reconciled_rows_total")
        self.server.sql(DATABASE, f"ALTER TABLE akses ALTER {column} TYPE int"
                                  f" USING CASE WHEN id <= 5 THEN -id ELSE {column} END")
        self.wait_at_least("reconciliations_total", copies)
        self.assertEqual(self.agent.metric("kembar_agent_reconciled_rows_total") - rows, corrections)
        self.assertEqual(self.readings() - before, 1)

    def check_comparison(self):
        self.server.wait_confirmed("kembar_uji")
        self.agent.stop()
        self.server.sql(DATABASE, "UPDATE akses SET v = 2 WHERE id > 100; DELETE FROM akses WHERE id = 8;"
                                  "INSERT INTO akses VALUES (0, 0)")
        before = self.readings()
        done = self.cluster.try_ctl("--output", "json", "compare", "postgres", "--dsn", self.agent.dsn, seconds=900)
        table, = [one for one in done.json()["tables"] if one["name"] == "public.akses"]
        self.assertEqual((table["missing"], table["extra"], table["differing"]), (1, 1, ROWS - 100))
        self.assertEqual(self.readings() - before, 2)


if __name__ == "__main__":
    main()
