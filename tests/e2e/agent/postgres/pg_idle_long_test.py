#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""An office with default periods in which nobody works. It writes little, and is as safe as one that writes more."""
import json
import os
import signal
import time

from cluster import Agent, main, payload_of, run, wait_for
from pg_case import DATABASE, CaptureTest
from waits import seconds_of, wait_safe_after

ROWS, FILES = "postgres/epns", "documents/epns"


class IdleTest(CaptureTest):
    def setUp(self):
        super().setUp()
        self.server = self.start_server()
        self.server.create_database(DATABASE)
        self.server.sql(DATABASE, "CREATE TABLE paket (id int PRIMARY KEY)")
        os.mkdir(self.path("uploads"))
        self.cluster = self.start_cluster("tebo", "jambi", usual_times=True)
        self.agent = Agent("spse", self.path("agent"))
        self.agents.append(self.agent)
        self.agent.write_sections(self.cluster, (
            f'[postgres]\nname = "epns"\ndsn = "{self.server.dsn(DATABASE, user="kembar")}"\n'
            f'[documents]\nname = "epns"\ndir = "{self.path("uploads")}"\n')).start()
        wait_safe_after(self.cluster.status, time.time() + 3, poll_s=1)

    def stale(self):
        return [one["name"] for one in self.cluster.status()["evidence"]
                if one["name"].startswith("capture/") and not one["ok"]]

    def test_one_record_serves_both_captures_and_nothing_is_lost_by_it(self):
        first = self.cluster.status()["last_index"]
        wait_safe_after(self.cluster.status, time.time() + 45, 90, poll_s=1)
        records = self.cluster.records("jambi")[first:]
        self.assertEqual({record["item"] for record in records}, {f"progress/{FILES}"})
        self.assertLessEqual(len(records), 3)
        self.assertIn(ROWS, json.loads(payload_of(records[-1]))["with"])
        self.assertLess(self.agent.metric("kembar_agent_canary_age_seconds"), 45)
        connections = run("ss", "-tnpH", "state", "established", f"dport = :{self.cluster['jambi'].port}").out
        self.assertNotIn("kembar-agent", connections)

        # The canaries that the log has not got are no difference, and no sign of an old copy.
        self.agent.process.send_signal(signal.SIGUSR1)
        wait_for("an audit", lambda: self.agent.metric("kembar_agent_audit_age_seconds") < 60)
        self.assertEqual(self.agent.metric("kembar_agent_audit_differences"), 0)
        before = seconds_of(self.cluster.status()["safe_until"])
        self.agent.kill9()
        self.cluster["jambi"].terminate()
        self.cluster.start("jambi")
        carried = wait_safe_after(self.cluster.status, 0, poll_s=1)["safe_until"]
        self.assertGreater(seconds_of(carried), before - 1, "a new node reads the carried report")
        self.agent.start()
        self.server.sql(DATABASE, "INSERT INTO paket VALUES (1)")
        wait_safe_after(self.cluster.status, time.time(), poll_s=1)
        self.restore(self.cluster, "jambi", self.server, "pulih")
        self.assertEqual(self.server.sql("pulih", "SELECT id FROM paket"), "1")

    def test_a_stuck_database_is_not_kept_alive_by_the_directory(self):
        wait_safe_after(self.cluster.status, time.time() + 5, poll_s=1)
        sender = int(self.server.sql("postgres", "SELECT active_pid FROM pg_replication_slots"))
        os.kill(sender, signal.SIGSTOP)
        self.addCleanup(os.kill, sender, signal.SIGCONT)
        self.server.sql(DATABASE, "INSERT INTO paket VALUES (1)")
        bid = time.time()
        # docs/internals/operating-rules.md: 90 s after its last report, which is at most 30 s after the last moment.
        self.assertEqual(wait_for("a stale capture", self.stale, 125, poll_s=1), [f"capture/{ROWS}"])
        status = self.cluster.status()
        self.assertFalse(status["safe"])
        self.assertLess(seconds_of(status["safe_until"]), bid)


if __name__ == "__main__":
    main()
