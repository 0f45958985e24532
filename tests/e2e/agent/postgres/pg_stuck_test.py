#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""A capture that makes no progress is an alarm at every site, with its reason, although its agent runs and
writes into the log: Tebo's backup recorded nothing for eleven days, and its lights were green."""
import os
import subprocess

import pg_server
from cluster import die_with_parent, main, say, wait_for
from pg_case import DATABASE, PUBLICATION, SLOT, CaptureTest

SOURCE = "postgres/epns"


class StuckTest(CaptureTest):
    def start(self, sql):
        server = self.start_server()
        server.create_database(DATABASE)
        server.sql(DATABASE, sql)
        cluster = self.start_cluster("tebo", "jambi", limits="source_silence_s = 6")
        return server, cluster

    def wait_alarm(self, cluster, *words):
        """Until each node alone says so, in all of its outlets."""
        for node in cluster:
            def seen(node=node):
                done = cluster.try_ctl("check", "--crit-source", "6", node=node.name)
                listed = cluster.try_ctl("--output", "json", "source", "list", node=node.name).json()
                places = [done.out, str(listed), node.get("/healthz")[1], node.get("/?lang=en")[1]]
                return done.code == 2 and all(word in place for word in words for place in places)
            wait_for(f"{node.name} to say {words}", seen, 60)

    def wait_well(self, cluster, worst=0):
        for node in cluster:
            wait_for(f"{node.name} to be content", lambda node=node: cluster.try_ctl(
                "check", "--crit-source", "6", node=node.name).code <= worst, 60)

    def test_sessions_that_begin_anew_for_ever(self):
        server, cluster = self.start("CREATE TABLE paket (id int PRIMARY KEY, nama text)")
        agent = self.start_agent(cluster, server, mapping="")
        self.wait_captured(agent)
        cluster.accept_lack("no-documents")
        self.wait_well(cluster)
        agent.terminate()
        # Somebody else reads the agent's slot: it connects, writes its first record, and fails.
        thief = subprocess.Popen(
            [os.path.join(pg_server.bin_dir(), "pg_recvlogical"), "--dbname", server.dsn(DATABASE),
             "--slot", SLOT, "--start", "--no-loop", "--file", os.devnull, "--option", "proto_version=1",
             "--option", f"publication_names={PUBLICATION}"],
            env=server.environment(), preexec_fn=die_with_parent, stderr=subprocess.DEVNULL)
        wait_for("the slot to be taken", lambda: server.sql(
            "postgres", "SELECT active FROM pg_replication_slots WHERE database IS NOT NULL") == "t")
        agent.start()
        server.sql(DATABASE, "INSERT INTO paket VALUES (1, 'not captured')")
        self.wait_alarm(cluster, SOURCE, "is active for PID")
        thief.kill()
        thief.wait()
        self.wait_captured(agent)
        self.wait_well(cluster, worst=1)  # what the thief has read is missing in the history: a warning
        say("sessions that fail one after the other: seen at both sites with the reason, and over")


if __name__ == "__main__":
    main()
