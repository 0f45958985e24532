#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: both, in the first with Outage.test_a_bid_comes_back_and_then_the_office_burns
# Subjects: agent replicator/core
"""The office goes on recording while the link is down, and nothing claims that Jambi has those records."""
import os
import subprocess
import time

from cluster import main, wait_for
from documents_case import read
from outage_case import OutageCase
from pg_case import DATABASE
from waits import seconds_of, wait_metric


class Outage(OutageCase):
    def test_a_bid_comes_back_and_then_the_office_burns(self):
        self.cluster.ctl("account", "add", "pokja", "--all")
        self.cluster.wait_level()
        self.proxy.cut()
        cut_at = time.time()
        self.bids.bid(self.tebo, 1, 100)
        self.wait_recorded_in_tebo()
        self.tebo.server.wait_confirmed(self.tebo.sql("SELECT slot_name FROM pg_replication_slots"), 30)
        os.remove(f"{self.tebo.dir}/100.doc")
        self.wait_recorded_in_tebo()
        self.cluster.ctl("--yes", "restore", "documents", "--to", self.tebo.dir, "--path", "100.doc")
        self.assertEqual(read(f"{self.tebo.dir}/100.doc"), b"bid 100 for 1")
        self.wait_recorded_in_tebo()
        self.check_views(cut_at)
        self.check_other_callers()
        removed = self.cluster.ctl("account", "remove", "pokja")
        self.assertIn("can still log in at the other site", removed.out)
        self.assertIn("at this site only", removed.err)
        self.assertNotIn("pokja", self.cluster.ctl("account", "list").out)

        self.office.lose(self.tebo)
        self.office.take_over(self.jambi, "--without", "tebo")
        self.assertEqual(self.bids.new_bids(self.jambi), ([], []))
        self.assertEqual(self.bids.unreadable(self.jambi), [])
        self.proxy.heal()
        self.cluster["tebo"].start()
        self.cluster.wait_level()
        self.assertIn("100.doc", self.cluster.ctl("quarantine", "export", "--of", "tebo").out)

    def check_views(self, cut_at):
        status = self.cluster.status()
        self.assertEqual((status["state"], status["safe"]), ("stalled", False))
        self.assertLess(seconds_of(status["safe_until"]), cut_at)
        self.assertEqual(self.at_tebo("check").code, 2)
        wait_for("the restored bid to be shown", lambda: [
            (one["state"], one["documents"]) for one in self.cluster.packages()[:2]
        ] == [("at-risk", 1), ("complete", 1)])
        self.assertRegex(self.cluster.ctl("package", "show", "paket/1").out,
                         r"(?s)one site only: 0 of 1 documents.*\n100.doc .*  Tebo\n")
        sites = self.cluster.ctl_json("package", "show", "paket/1")["sites"]
        self.assertEqual({one["name"]: (one["state"], one["missing_documents"]) for one in sites},
                         {"tebo": ("at-risk", 0), "jambi": ("incomplete", 1)})

    def check_other_callers(self):
        status = self.cluster.status()
        self.assertLess(status["commit_index"], status["last_index"])
        self.assertEqual(self.cluster.records()[-1]["index"], status["commit_index"])
        refused = self.cluster.append("row", "of a script", "--timeout", "2")
        self.assertIn("not acknowledged", refused.err, str(refused))

    def test_a_synchronous_commit_waits_although_tebo_records(self):
        self.proxy.cut()
        self.bids.bid(self.tebo, 1, 100)
        self.wait_recorded_in_tebo()
        self.make_synchronous()
        wait_metric(self.agent, "kembar_agent_synchronous", lambda value: value == 1)
        held = self.cluster.status()["last_index"]
        commit = self.enterContext(subprocess.Popen(
            [*self.tebo.server.psql_args(DATABASE), "-c", "INSERT INTO paket VALUES (8, 'Sinkron')"]))
        self.addCleanup(commit.kill)
        self.wait_waiting_commit()
        wait_for("Tebo to take it", lambda: self.cluster.status()["last_index"] > held)
        with self.assertRaises(subprocess.TimeoutExpired):
            commit.wait(6)  # three readings of the slot
        self.proxy.heal()
        self.assertEqual(commit.wait(60), 0)
        self.office.lose(self.tebo)
        self.office.take_over(self.jambi, "--without", "tebo")
        self.assertEqual(self.jambi.sql("SELECT nama FROM paket WHERE id = 8"), "Sinkron")


if __name__ == "__main__":
    main()
