#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
# Subjects: agent/base
"""SPSE leaves the captured database. Three bids raise the alarm and set the recovery point back, also after a restart
and at the mirror alone. Their rows end it."""
import time

from cluster import main, wait_for
from doubt_case import ALARM, DoubtCase
from waits import seconds_of, wait_reports


class SourceInDoubtTest(DoubtCase):
    def test_spse_leaves_the_database(self):
        self.open_with_bids()
        began = self.bid(4, 1)
        self.wait_safe_without_doubt()
        for source in self.cluster.status()["sources"]:
            self.assertTrue(began - 1 < seconds_of(source["last_write"]) < time.time(), source)

        first = self.bid(5, 1, rows=False)
        self.wait_safe_without_doubt()  # one file without a row is no reason to doubt
        for number in (6, 7):
            self.bid(number, 2, rows=False)
        self.wait_doubt("postgres/uji", first, time.time())
        point = self.recovery_point()
        self.assertLess(began, point)

        self.sql("UPDATE paket SET pkt_nama = 'a job that still runs on the old database' WHERE pkt_id = 3")
        self.agent.kill9()
        for node in self.cluster:
            node.terminate()
        self.cluster.start()
        self.agent.start()
        wait_reports(self.cluster, 2, seconds=90)
        self.assertTrue(self.said("alarms", ALARM))
        self.assertAlmostEqual(self.recovery_point(), point, delta=2)
        self.assertLess(self.cluster["jambi"].metric("kembar_log_safe_until_timestamp_seconds"), first)

        for number in (5, 6, 7):
            self.save(f"2026/08/{number}.pdf", self.announce(number, f"2026/08/{number}.pdf"))
        wait_for("the alarm to end", lambda: not self.said("alarms", ALARM), 60)
        self.wait_safe_without_doubt()


if __name__ == "__main__":
    main()
