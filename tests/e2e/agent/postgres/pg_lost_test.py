#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: both, in the first with Lost.test_dropped_slot Lost.test_server_set_back
"""Changes between server and log were lost: somebody dropped the slot, a failover accepted loss, or the server
was replaced by an old copy. The agent must notice this when it starts, report it, and make the log equal to
the database again. An old copy waits for a person first. The earlier history stays."""
import os
import shutil

import pg_checksum
from cluster import main, say, wait_for
from pg_case import DATABASE, HERE, SLOT, CaptureTest
from spse_workload import Workload

CHANGES = ("DELETE FROM paket WHERE pkt_id IN (SELECT pkt_id FROM paket ORDER BY pkt_id LIMIT 5);"
           "UPDATE rekanan SET rkn_nama = 'sementara' WHERE rkn_id = 7; TRUNCATE coretan;"
           "INSERT INTO jejak_audit SELECT * FROM jejak_audit LIMIT 3")


class Lost(CaptureTest):
    def prepare(self, cluster):
        """A captured database: (server, agent). self.before and self.index keep its state."""
        self.seed, _ = self.seeded()
        server = self.start_server()
        server.create_database(DATABASE)
        server.file(DATABASE, os.path.join(HERE, "spse_schema.sql"))
        self.played = 0
        self.play(server)
        agent = self.start_agent(cluster, server)
        self.wait_captured(agent)
        cluster.ctl("incident", "expect", "--for", "1h", "--reason", "CHANGES")
        self.before, self.index = server.checksum(DATABASE), cluster.status()["last_index"]
        return server, agent

    def play(self, server):
        Workload(server, DATABASE, 20, self.seed, first=1 + 10_000 * self.played).start().wait_done()
        self.played += 1

    def check_equal(self, cluster, server, agent, said):
        self.wait_captured(agent)
        self.restore(cluster, "jambi", server, "pulih")
        self.assert_same(server, DATABASE, server, "pulih", "after the loss")
        self.restore(cluster, "jambi", server, "dulu", "--as-of", str(self.index))
        self.assertEqual(pg_checksum.difference(self.before, server.checksum("dulu")), [], "history before the loss")
        with open(agent.log_path, encoding="utf-8") as log:
            lines = [line for line in log if said in line]
        self.assertTrue(lines, f"the agent did not say {said!r}")
        self.assertEqual(agent.metric("kembar_agent_slots_lost_total"), 1)

    def test_dropped_slot(self):
        cluster = self.start_cluster("tebo", "jambi")
        server, agent = self.prepare(cluster)
        agent.terminate()
        self.play(server)
        server.sql(DATABASE, CHANGES)
        server.admin.sql(DATABASE, f"SELECT pg_drop_replication_slot('{SLOT}')")
        self.play(server)
        agent.start()
        self.check_equal(cluster, server, agent, "it is gone")

        def warns():
            self.wait_captured(agent)
            return "the history has a gap" in agent.get("/healthz")[1]

        agent.kill9()
        agent.start()
        self.assertTrue(warns(), "a crash has ended the warning")
        agent.terminate()
        agent.start()
        self.assertFalse(warns(), "a restart has not ended the warning")
        say("slot dropped with changes in between: repaired, history kept")

    def test_only_an_error_of_the_slot_replaces_it(self):
        """A plugin that does not load gives the SQLSTATE of missing WAL."""
        cluster = self.start_cluster("tebo", "jambi")
        server, agent = self.prepare(cluster)
        agent.terminate()
        self.play(server)
        server.set(dynamic_library_path="/nowhere")
        server.reload()
        agent.start(wait=False)
        wait_for("the alarm", lambda: "58P01" in str(cluster.status()["alarms"]), 60)
        server.set(dynamic_library_path="$libdir")
        server.reload()
        self.wait_captured(agent)
        self.assertEqual(agent.metric("kembar_agent_slots_lost_total"), 0)

        agent.terminate()
        self.play(server)
        server.stop()
        server.reset_wal()
        server.start()
        agent.start()
        self.check_equal(cluster, server, agent, "its WAL was reset or deleted")

    def test_failover_with_accepted_loss(self):
        cluster = self.make_cluster("tebo", "jambi")
        cluster.start()
        cluster.create_log("tebo", "--mode", "max-availability", "--solo-after", "1")
        server, agent = self.prepare(cluster)
        cluster["jambi"].kill9()
        self.play(server)
        server.sql(DATABASE, CHANGES)
        server.wait_confirmed(SLOT)  # solo: acknowledged at one site
        cluster["tebo"].kill9()
        cluster["tebo"].wipe()
        cluster["jambi"].start()
        cluster.failover("jambi", "tebo", options=["--accept-loss"])
        self.play(server)
        cluster["tebo"].start()
        self.check_equal(cluster, server, agent, "beyond the log")
        say("failover lost what the slot had confirmed: repaired, history kept")

    def set_back(self, cluster, go_on):
        """Replaces the server by an old copy. Calls `go_on(server)` before the agent starts again."""
        server, agent = self.prepare(cluster)
        agent.terminate()
        server.stop()
        copy = server.data + ".lama"
        shutil.copytree(server.data, copy)
        shutil.copystat(server.data, copy)
        for folder, names, files in os.walk(server.data):
            for path in [folder, *(os.path.join(folder, name) for name in names + files)]:
                stat = os.stat(path)
                os.chown(path.replace(server.data, copy, 1), stat.st_uid, stat.st_gid)
        server.start()
        agent.start()
        self.play(server)
        server.sql(DATABASE, CHANGES)
        self.wait_captured(agent)
        newest = server.checksum(DATABASE)
        agent.terminate()
        server.stop()
        server.wipe()
        os.rename(copy, server.data)
        server.start()
        self.seed += 1
        go_on(server)
        agent.start()
        incident = wait_for("an incident", lambda: cluster.ctl_json("incident", "list"), 60)[0]
        self.assertEqual((incident["kind"], incident["open"]), ("database-set-back", True))
        agent.terminate()
        agent.start()
        wait_for("a restarted agent to wait too", lambda: "because the database was set back" in
                 agent.log_tail(200).rpartition("starting version")[2])
        choices = cluster.try_ctl("restore", "postgres", "--dsn", server.dsn("postgres")).err
        self.assertIn("It leaves out an unknown number of rows", " ".join(choices.split()))
        self.restore(cluster, "jambi", server, "terbaru", "--as-of", "newest")
        self.assertEqual(pg_checksum.difference(newest, server.checksum("terbaru")), [], "the old copy was recorded")
        cluster.ctl("--yes", "incident", "close", incident["id"], "--reason", "salinan lama dipakai")
        return server, agent

    def test_server_set_back(self):
        cluster = self.start_cluster("tebo", "jambi")
        server, agent = self.set_back(cluster, lambda server: None)
        self.check_equal(cluster, server, agent, "set back")
        say("an old copy of the server: repaired, history kept")

    def test_server_set_back_and_gone_on(self):
        """The same, but the server has written more than the log knows before the agent starts again."""
        cluster = self.start_cluster("tebo", "jambi")

        def go_on(server):
            self.play(server)
            self.play(server)
            server.sql(DATABASE, "CREATE TABLE lanjut AS SELECT n FROM generate_series(1, 300000) AS n; DROP TABLE lanjut")

        server, agent = self.set_back(cluster, go_on)
        self.check_equal(cluster, server, agent, "set back")
        say("an old copy of the server that went on: repaired, history kept")


if __name__ == "__main__":
    main()
