#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: replicator/health
"""A bid that travels for minutes is arriving. All views at both sites say for how long, and advise only waiting."""
from backlog_case import MB, REPAIRS, BacklogCase
from cluster import main
from waits import wait_safe

ESTIMATE = r"Uploads are arriving, with [\d.]+ MB left\. At the \w+ \w+, that takes about \d+ min"


class BacklogTest(BacklogCase):
    def test_a_large_bid_is_arriving_until_it_is_whole(self):
        self.open_safe_office()
        self.limit_link("100KiB")
        self.bid(1, 40 * MB)
        self.bid(2, 50_000)
        self.wait_old_recovery_point()
        self.wait_packages(["arriving", "complete", "complete"])
        for node in self.cluster:
            status = self.cluster.status(node.name)
            self.assertEqual((status["safe"], [alarm["id"] for alarm in status["alarms"]]), (False, ["source-stale"]))
            advised = [self.screen(node, "status"), self.screen(node, "package", "show", "paket/1"),
                       self.page(node, "/?lang=en")]
            for text in [*advised, self.page(node, "/package?package=paket/1&lang=en")]:
                self.assertNotRegex(text, REPAIRS)
                self.assertRegex(text, ESTIMATE)
            for text in advised:
                self.assertRegex(text, r"[Ww]ait\. .* link_limit")
            self.assertEqual(status["backlog"]["cause"], "link-limit")
            self.assertIn("has recorded no outage", self.page(node, "/report?lang=en"))
            self.assertRegex(self.page(node, "/?lang=en"), r"Recording of SPSE(<small>|\s*)uploads have a backlog now")
        self.assertIn("Unggahan sedang dikirim", self.text(1, "id"))

        self.limit_link("0")
        wait_safe(self.cluster.status, 120, poll_s=1)
        self.wait_packages(["complete"] * 3)
        self.assertIsNone(self.cluster.status()["backlog"])


if __name__ == "__main__":
    main()
