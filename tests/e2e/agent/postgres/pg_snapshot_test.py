#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""First copies and reconciliations while clients commit without pause. Between the snapshot and the stream, no
transaction may be lost, undone or stored twice."""
import collections
import os

import spse_tenders
from cluster import LOG, main, say, wait_for
from pg_case import DATABASE, HERE, SLOT, CaptureTest
from pg_session import ask, open_session
from spse_workload import Workload

ROUNDS = int(os.environ.get("KEMBAR_ROUNDS", "4"))
ITEM = "row/public.klien_log/"


class Snapshot(CaptureTest):
    def prepare(self):
        self.seed, self.rng = self.seeded()
        server = self.start_server()
        server.create_database(DATABASE)
        server.file(DATABASE, os.path.join(HERE, "spse_schema.sql"))
        cluster = self.start_cluster("tebo", "jambi")
        self.next_index, self.versions = 1, collections.defaultdict(list)
        return server, cluster, self.make_agent(cluster, server)

    def play(self, server, packages, number):
        work = Workload(server, DATABASE, packages, self.seed + number, clients=5, scratch=False,
                        chances=spse_tenders.NEVER, first=1 + 10_000 * number).start()
        self.addCleanup(work.stop)
        return work

    def check(self, server, cluster, what):
        """Checks that the own row of every transaction is in the log and was never deleted there."""
        for record in cluster.ctl("--output", "json", "--log", LOG, "log", "read", "--from", str(self.next_index),
                                  seconds=120).json_lines():
            self.next_index = record["index"] + 1
            if record["item"].startswith(ITEM):
                self.versions[int(record["item"][len(ITEM):])].append(record["kind"])
        there = {int(number) for number in server.sql(DATABASE, "SELECT nomor FROM klien_log").split()}
        lost = sorted(number for number in there if self.versions[number][-1:] != ["put"])
        taken_back = sorted(number for number in there if "delete" in self.versions[number])
        self.assertEqual((lost[:20], taken_back[:20]), ([], []),
                         f"{what} (seed {self.seed}): lost {len(lost)}, taken back {len(taken_back)} of {len(there)}")
        return len(there)

    def test_a_refused_table_is_renamed_before_the_snapshot(self):
        cluster, server = self.start_cluster("tebo", "jambi"), self.start_server()
        server.create_database(DATABASE)
        agent = self.start_agent(cluster, server, mapping="", schema_check_every_s="3600")
        self.wait_captured(agent)
        agent.terminate()
        server.sql(DATABASE, "CREATE TABLE lama (isi text); CREATE TABLE lain (id int PRIMARY KEY)")
        session = open_session(self, server)
        ask(session, "BEGIN; INSERT INTO lama VALUES ('satu')")  # so it gets no replica identity, and the copy waits
        agent.start()
        wait_for("the copy to wait", lambda: "waits for open transactions" in agent.log_tail())
        ask(session, "ALTER TABLE lama RENAME TO baru; COMMIT")
        wait_for("the row of the renamed table", lambda: not agent.running() or any(
            one["item"].startswith("row/public.baru/") for one in cluster.records()), 60)
        self.assertTrue(agent.running(), agent.log_tail())

    def test_copies(self):
        """In each round, the slot is lost and everything is copied again under load."""
        server, cluster, agent = self.prepare()
        for number in range(ROUNDS):
            work = self.play(server, 60, number)
            if server.slot(SLOT):
                server.admin.sql(DATABASE, f"SELECT pg_drop_replication_slot('{SLOT}')")
            work.wait_transactions(self.rng.randrange(1, 100))
            agent.start()
            work.wait_done()
            self.wait_captured(agent)
            count = self.check(server, cluster, f"copy {number + 1}")
            agent.terminate()
        say(f"{ROUNDS} copies of everything during {count} transactions: lost 0, taken back 0")

    def test_reconciliations(self):
        """Tables are changed again and again, each time reconciled under load."""
        server, cluster, agent = self.prepare()
        agent.start()
        self.wait_captured(agent)
        before = agent.metric("kembar_agent_reconciliations_total")
        work = self.play(server, 60 * ROUNDS, 0)
        changes = 0
        while work.running():
            changes += 1
            server.sql(DATABASE, f"ALTER TABLE klien_log ADD COLUMN c{changes} integer DEFAULT {changes}")
            work.wait_transactions(work.transactions + 150)
        work.wait_done()
        self.wait_captured(agent)
        made = agent.metric("kembar_agent_reconciliations_total") - before
        self.assertGreaterEqual(made, 1)
        count = self.check(server, cluster, "reconciliations")
        say(f"{made:.0f} reconciliations after {changes} changes of a table during {count} transactions: lost 0, "
            "taken back 0")


if __name__ == "__main__":
    main()
