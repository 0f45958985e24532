#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""Late bids on the old disk are named, and an interrupted way home loses no bid."""
from cluster import main, wait_for
from documents_case import read
from home_case import HomeCase
from interfaces import assert_keys_kept


class HomeTest(HomeCase):
    def warned(self):
        return [alarm["nodes"] for alarm in self.cluster.status()["alarms"] if alarm["id"] == "quarantine"]

    def test_late_bids_and_an_interrupted_way_home(self):
        tebo, jambi = self.tebo, self.jambi
        self.of_files.stop()
        self.bid(tebo, 1, 100)  # only its rows arrive
        self.wait_loss("missing-files")
        self.lose_tebo()
        self.bid(tebo, 2, 101)
        moment = self.take_over(jambi, "--without", "tebo").json()["safe_until"]
        jambi.agent.start(wait=False)
        self.bid(jambi, 3, 101)  # SPSE uses the number and the path again
        self.cluster["tebo"].start()
        self.wait_safe()

        self.interrupt(tebo)
        self.bid(jambi, 4, 102)
        done = self.take_over(tebo)
        self.assertIn("SPSE has worked at the other site meanwhile", done.err)
        self.assertEqual(done.json()["losses"], [])
        self.assertEqual(self.new_bids(tebo), ([100, 101, 102],) * 2)

        stated = self.statement()
        assert_keys_kept("after the way home", "report",
                         {"statement": {key: stated[key] for key in ("late", "takeovers")}})
        self.assertEqual([(one["site"], one["safe_until"], one["losses"][0]["packages"])
                          for one in stated["takeovers"]], [("jambi", moment, ["paket/1"])])
        self.assertEqual([(one["package"], one["rows"], one["files"]) for one in stated["late"]], [("paket/2", 2, 1)])
        folder, database = (place.partition(":")[2] for place in stated["late"][0]["where"])
        self.assertEqual(read(f"{folder}/101.doc"), b"bid 101 for 2")
        self.assertEqual(tebo.server.admin.sql(database, "SELECT paket FROM penawaran WHERE id = 101"), "2")
        listed = self.cluster.ctl("quarantine", "list").out
        self.assertIn("paket/2: 2 rows and 1 file", listed)
        self.assertIn("came too late", self.cluster.try_ctl("report", "paket/2").out)
        self.assertEqual(self.warned(), [["tebo"]])
        self.assertIn("Next: kembarctl status", self.cluster.ctl(*listed.splitlines()[-1].split()[1:]).out)
        wait_for("the warning to end", lambda: not self.warned())


if __name__ == "__main__":
    main()
