#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""`space` counts stored bytes, and a file that keeps changing is named with the line that leaves it out."""
import re

from cluster import main, wait_for
from documents_case import DocumentsCase

MIB = 1 << 20


class SpaceTest(DocumentsCase):
    def record(self, agent, path, content):
        before = agent.documents("recorded_total")
        self.write(path, content)
        wait_for(path, lambda: agent.documents("recorded_total") > before)

    def test_a_dump_is_named_across_restarts_and_a_bid_is_not(self):
        cluster = self.start_cluster("tebo", "jambi")
        agent = self.start_agent(cluster, 'canary_every_s = 0\nexclude = ["tmp"]')
        cluster.accept_lack()
        bid = self.content(MIB)
        for content in (self.content(MIB), self.content(MIB), bid):
            self.record(agent, "paket/1/bid.pdf", content)
        self.record(agent, "paket/2/same.pdf", bid)
        wait_for("the note", lambda: "leaves out tmp" in str(cluster.status()["notes"]))
        self.assertEqual([one["troubles"] for one in cluster.ctl_json("source", "list")], [[]])
        for night in range(5):
            if night == 3:
                agent.terminate()
                agent.start()
            self.record(agent, "cadangan/dump {1}.sql", self.content(MIB))

        def alarms():
            return [alarm for alarm in cluster.status()["alarms"] if alarm["id"] == "files-keep-changing"]

        text = wait_for("the alarm", alarms)[0]["text"]
        self.assertRegex(text, r"the versions of cadangan/dump%20%7B1%7D.sql take [\d.]+ [GT]B a day at each site")
        line = 'exclude = ["tmp", "cadangan/dump *1*.sql"]'
        self.assertIn(line, text)
        self.assertRegex(cluster.try_ctl("status").out, rf"\s{re.escape(line)}\s")
        agent.terminate()
        agent.start()
        wait_for("the new process to know of it", lambda: "keep changing" in agent.get("/healthz")[1])
        self.assertNotIn("cadangan", agent.get("/healthz")[1])

        space = cluster.ctl_json("space", "--at", "jambi")
        self.assertEqual([(one["kind"], one["name"], one["bytes"] // MIB) for one in space["largest"][:5]],
                         [("file", "cadangan/dump%20%7B1%7D.sql", 5), ("folder", "cadangan", 5),
                          ("folder", "paket", 3), ("file", "paket/1/bid.pdf", 3), ("folder", "paket/1", 3)])
        self.assertIn("cadangan", space["growing"][0]["name"])
        self.assertEqual(sorted((site["name"], site["used_bytes"] // MIB) for site in space["sites"]),
                         [("jambi", 8), ("tebo", 8)])
        self.assertTrue(all(site["free_bytes"] > 0 and site["days_left"] is None for site in space["sites"]))
        brief = cluster.ctl("space").out
        self.assertRegex(brief, r"5\.2 MB +folder +cadangan\n")
        self.assertLessEqual(len(brief.splitlines()), 24, brief)
        self.assertNotRegex(brief, r"folder +paket/1\n")
        self.assertRegex(cluster.ctl("space", "--top", "10").out, r"folder +paket/1\n")

        agent.write_config(cluster, self.uploads, "canary_every_s = 0\n" + line).reload()
        wait_for("the alarm to end", lambda: not alarms())
        versions = [record["kind"] for record in cluster.records() if record["item"].startswith("trouble/")]
        self.assertEqual(versions, ["put", "delete"], "a restart has ended the alarm for a while")


if __name__ == "__main__":
    main()
