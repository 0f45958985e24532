#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: agent/documents
"""0.7.0 knows a backlog only during the initial sync. It must not take a later one for that, or for a lost bid."""
from backlog_case import MB, BacklogCase
from cluster import main, wait_for
from releases import programs_of, using
from waits import wait_safe


class BacklogVersionsTest(BacklogCase):
    def test_an_old_mirror_and_an_old_kembarctl(self):
        old = programs_of("6ac8d3f8")
        self.open_safe_office()
        self.cluster["jambi"].terminate()
        with using(old):
            self.cluster["jambi"].start()
        wait_safe(self.cluster.status, 120, poll_s=1)
        self.limit_link("100KiB")
        self.bid(1, 40 * MB)
        wait_for("the backlog", lambda: self.cluster.status()["backlog"], 60, poll_s=1)
        self.wait_old_recovery_point()
        self.wait_packages(["arriving", "complete", "complete"])
        with using(old):
            status = self.cluster.status("jambi")
        self.assertEqual((status["safe"], status["first_copies"]), (False, []))
        self.assertEqual({alarm["id"] for alarm in status["alarms"]}, {"source-stale"})
        self.assertNotRegex(self.page(self.cluster["jambi"], "/?lang=en"), "(?i)initial sync|MB left")
        self.limit_link("0")
        wait_safe(self.cluster.status, 120, poll_s=1)


if __name__ == "__main__":
    main()
