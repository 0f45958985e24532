#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""Late bids on the old disk are named, and an interrupted way home loses no bid."""
from cluster import main, wait_for
from documents_case import read
from interfaces import assert_keys_kept
from local_office import Office
from office_applications import HashedBids
from pg_case import PgTest
from waits import wait_mirrored


class HomeTest(PgTest):
    def setUp(self):
        super().setUp()
        self.bids = HashedBids()
        self.office = Office(self, self.bids)
        self.cluster, self.tebo, self.jambi = self.office.cluster, self.office.tebo, self.office.jambi
        self.office.start_split_agents()
        wait_mirrored(self.cluster)

    def warned(self):
        return [alarm["nodes"] for alarm in self.cluster.status()["alarms"] if alarm["id"] == "quarantine"]

    def test_late_bids_and_an_interrupted_way_home(self):
        tebo, jambi = self.tebo, self.jambi
        self.office.files_agent.stop()
        self.bids.bid(tebo, 1, 100)  # only its rows arrive
        self.office.wait_loss("missing-files")
        self.office.lose_tebo()
        self.bids.bid(tebo, 2, 101)
        moment = self.office.take_over(jambi, "--without", "tebo").json()["safe_until"]
        jambi.agent.start(wait=False)
        self.bids.bid(jambi, 3, 101)  # SPSE uses the number and the path again
        self.cluster["tebo"].start()
        wait_mirrored(self.cluster)

        self.office.interrupt_takeover(tebo)
        self.bids.bid(jambi, 4, 102)
        done = self.office.take_over(tebo)
        self.assertIn("SPSE has worked at the other site meanwhile", done.err)
        self.assertEqual(done.json()["losses"], [])
        self.assertEqual(self.bids.new_bids(tebo), ([100, 101, 102],) * 2)

        stated = self.office.statement()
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
        self.assertRegex(self.cluster.try_ctl("report", "paket/2").out,
                         "(?s)came too late.*What Kembar has recorded of SPSE up to")
        self.assertEqual(self.warned(), [["tebo"]])
        self.assertIn("Next: kembarctl status", self.cluster.ctl(*listed.splitlines()[-1].split()[1:]).out)
        wait_for("the warning to end", lambda: not self.warned())


if __name__ == "__main__":
    main()
