#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""A capture that stops must raise an alarm at both sites, although the nodes are in sync. (Tebo's backup had
recorded nothing for eleven days, and nobody knew.) A retired capture becomes active again when it sends data.
"""
from cluster import main, say, wait_for
from documents_case import DocumentsCase

SOURCE = "documents/uji"
SILENT = f"critical: {SOURCE} has sent nothing"


class SourceSilentTest(DocumentsCase):
    def check(self, cluster, node=None, limit=2):
        return cluster.try_ctl("check", "--warn-source", limit, "--crit-source", limit + 1, node=node)

    def wait_check(self, cluster, code, limit=2):
        return wait_for(f"check to answer {code}",
                        lambda: (done := self.check(cluster, limit=limit)).code == code and done)

    def test_a_capture_that_stops_is_seen_everywhere(self):
        cluster = self.start_cluster("tebo", "jambi")
        wait_for("check to miss a source", lambda: "not protected yet" in self.check(cluster).out)
        agent = self.start_agent(cluster, "canary_every_s = 1")
        self.write("paket/1/a.pdf", self.content(100))
        self.identical(cluster)
        wait_for("the canary", lambda: cluster.ctl_json("source", "list"))
        first = cluster.status()["sources"][0]["last_index"]
        wait_for("the next canary", lambda: cluster.status()["sources"][0]["last_index"] > first)
        cluster.accept_lack()
        self.wait_check(cluster, 0, limit=30)
        agent.kill9()
        seen = self.wait_check(cluster, 2)
        self.assertIn(f"{SOURCE} has sent nothing", seen.out)
        cluster.wait_state("protected")
        # The limit becomes short only now, because a living agent on a busy machine may pass it too.
        cluster.configure(limits="source_silence_s = 2")
        for node in cluster:
            self.assertIn("read again", node.reload())
        for node in cluster:
            wait_for(f"{node.name} to raise the alarm", lambda node=node: SILENT in node.get("/healthz")[1])
            self.assertGreater(node.labelled("kembar_log_source_age_seconds", source=SOURCE), 2)
            wait_for("it to be the only critical alarm",
                     lambda node=node: node.labelled("kembar_log_alarms", severity="critical") == 1)
            self.assertIn(SOURCE, node.get("/")[1])
        # The mirror also raises the alarm when the primary's site is gone.
        cluster["tebo"].kill9()
        self.assertIn(f"{SOURCE} has sent nothing", self.check(cluster, "jambi").out)
        cluster["tebo"].start()
        cluster.wait_level()
        self.retire(cluster)
        agent.start()
        wait_for("the capture to count again", lambda: not cluster.ctl_json("source", "list")[0]["retired"])
        say("silent capture: seen at both sites, by check, metrics, health and page; retired; heard again")

    def test_an_alarm_that_is_committed_late_does_not_stay(self):
        cluster = self.start_cluster("tebo", "jambi")
        agent = self.start_agent(cluster)  # without a canary, it gets no alarm of its own
        cluster.accept_lack()
        wait_for("a moment", lambda: cluster.status()["safe_until"])
        agent.kill9()
        cluster["jambi"].kill9()
        # This stands for the last report of that process.
        alarm = self.path("alarm", '[{"id":"capture-fails","values":["long ago"],"since":"2026-11-24T03:00:00Z"}]')
        late = cluster.try_ctl("--timeout", 1, "append", "--source", "agent/earlier", "--position", 1, "--package", "-",
                               "--item", f"trouble/{SOURCE}", "--file", alarm, node="tebo")
        self.assertEqual(late.code, 1, str(late))
        agent.start(wait=False)  # it reads the log without that record, until the primary runs ahead
        self.write("paket/1/a.pdf", self.content(100))
        self.identical(cluster)
        cluster["jambi"].start()
        wait_for("the alarm to come and to end", lambda: [
            one["kind"] for one in cluster.records() if one["item"] == f"trouble/{SOURCE}"] == ["put", "delete"])

    def retire(self, cluster):
        unknown = cluster.try_ctl("source", "retire", "postgres/lain")
        self.assertEqual(unknown.code, 1)
        self.assertIn("no capture called postgres/lain", unknown.err)
        cluster.ctl("source", "retire", SOURCE, "--reason", "moved to another server")
        wait_for("the warning", lambda: "neither the database nor the uploads" in self.wait_check(cluster, 1).out)
        for node in cluster:
            wait_for(f"{node.name} to be content", lambda node=node: SILENT not in node.get("/healthz")[1])


if __name__ == "__main__":
    main()
