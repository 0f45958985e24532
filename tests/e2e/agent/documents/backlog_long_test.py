#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: replicator/health
"""Waiting is advised only while files arrive. A backlog hides no fault, and one that lasts raises its alarm."""
import os

from backlog_case import MB, REPAIRS, BacklogCase
from cluster import main, wait_for
from waits import wait_safe


class BacklogFaultsTest(BacklogCase):
    def begin_backlog(self):
        self.limit_link("100KiB")
        self.bid(1, 60 * MB)
        wait_for("the backlog", lambda: self.cluster.status()["backlog"], 60, poll_s=1)

    def check_fault_is_told(self):
        wait_for("the advice to find the fault", lambda: "doctor" in self.advice("jambi").get("source-stale", ""),
                 240, poll_s=2)
        self.wait_packages(["incomplete", "complete", "complete"], 180, poll_s=2)
        self.assertIn("The transfer of uploads has stopped", self.screen(self.cluster["jambi"], "status"))
        self.assertIn("do not ask for a new upload yet", self.text(1))
        self.assertNotIn("upload it again", self.page(self.cluster["jambi"], "/package?package=paket/1&lang=en"))

    def test_a_hung_agent(self):
        self.open_safe_office()
        self.begin_backlog()
        self.agent.pause()
        self.addCleanup(self.agent.resume)
        self.check_fault_is_told()

    def test_a_link_that_carries_only_records(self):
        self.open_safe_office()
        self.begin_backlog()
        self.limit_link("1")
        self.check_fault_is_told()
        self.limit_link("0")
        wait_safe(self.cluster.status, 120, poll_s=1)

    def test_a_file_that_was_missing_before_stays_missing(self):
        self.open_safe_office()
        self.announce(3, "never.rhs")
        self.attach(3, 3)
        self.wait_packages(["complete", "complete", "incomplete"])
        self.begin_backlog()
        self.wait_old_recovery_point()
        self.wait_packages(["arriving", "complete", "incomplete"])
        self.assertIn("package list --state incomplete", self.screen(self.cluster["tebo"], "status"))

    def test_a_link_that_was_fast_before_is_not_called_stalled(self):
        self.open_safe_office()
        self.bid(2, 100 * MB)
        self.wait_packages(["complete"] * 3)
        wait_for("the first bid", lambda: self.cluster["jambi"].metric("kembar_blob_bytes") >= 100 * MB)
        self.begin_backlog()
        self.wait_old_recovery_point()
        self.assertRegex(self.advice("jambi")["source-stale"], "^wait")

    def test_a_bid_that_is_still_being_written(self):
        self.open_safe_office()
        with open(os.path.join(self.uploads, "slow.rhs"), "wb", buffering=0) as file:
            advice = wait_for("the warning", lambda: file.write(self.content(1000)) and self.advice("jambi"), 180, 1)
        self.assertRegex(advice["source-stale"], "^wait")
        wait_safe(self.cluster.status, 120, poll_s=1)

    def test_a_backlog_that_lasts_raises_its_alarm_and_survives_a_restart(self):
        self.open_safe_office('upload_limit = "100KiB"')
        self.bid(1, 70 * MB)
        self.wait_old_recovery_point()
        self.agent.terminate()
        self.agent.start()

        def lasts():
            advice = self.advice("jambi")
            self.assertNotRegex(str(advice), REPAIRS)
            return advice.get("capture-behind")

        self.assertIn("upload_limit", wait_for("the alarm", lasts, 400, poll_s=3))


if __name__ == "__main__":
    main()
