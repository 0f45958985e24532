#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""An office with default periods in which nobody works. It writes little, and is as safe as one that writes more."""
import datetime
import json
import os
import signal
import time

from cluster import Agent, main, payload_of, run, wait_for
from pg_case import DATABASE, CaptureTest

ROWS, FILES = "postgres/epns", "documents/epns"


def safe_until(status):
    return datetime.datetime.fromisoformat(status["safe_until"]).timestamp() if status["safe_until"] else 0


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
        self.wait_safe_after(time.time() + 3)

    def wait_safe_after(self, moment, seconds=60):
        def reached():
            status = self.cluster.status()
            return status if status["safe"] and safe_until(status) > moment else None
        return wait_for("the office to be safe", reached, seconds, poll_s=1)

    def stale(self):
        return [one["name"] for one in self.cluster.status()["evidence"]
                if one["name"].startswith("capture/") and not one["ok"]]

    def test_one_record_serves_both_captures_and_nothing_is_lost_by_it(self):
        first = self.cluster.status()["last_index"]
        self.wait_safe_after(time.time() + 45, 90)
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
        before = safe_until(self.cluster.status())
        self.agent.kill9()
        self.cluster["jambi"].terminate()
        self.cluster.start("jambi")
        self.assertGreater(safe_until(self.wait_safe_after(0)), before - 1, "a new node reads the carried report")
        self.agent.start()
        self.server.sql(DATABASE, "INSERT INTO paket VALUES (1)")
        self.wait_safe_after(time.time())
        self.restore(self.cluster, "jambi", self.server, "pulih")
        self.assertEqual(self.server.sql("pulih", "SELECT id FROM paket"), "1")

    def test_a_stuck_database_is_not_kept_alive_by_the_directory(self):
        self.wait_safe_after(time.time() + 5)
        sender = int(self.server.sql("postgres", "SELECT active_pid FROM pg_replication_slots"))
        os.kill(sender, signal.SIGSTOP)
        self.addCleanup(os.kill, sender, signal.SIGCONT)
        self.server.sql(DATABASE, "INSERT INTO paket VALUES (1)")
        bid = time.time()
        # docs/internals/operating-rules.md: 90 s after its last report, which is at most 30 s after the last moment.
        self.assertEqual(wait_for("a stale capture", self.stale, 125, poll_s=1), [f"capture/{ROWS}"])
        status = self.cluster.status()
        self.assertFalse(status["safe"])
        self.assertLess(safe_until(status), bid)


if __name__ == "__main__":
    main()
