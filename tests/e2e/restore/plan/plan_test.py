#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
# Subjects: office/takeover office/drills
"""For one boundary, every command that restores has the same plan and the same result."""
from cluster import main
from interfaces import assert_keys_kept
from local_office import Office
from office_applications import Bids
from pg_case import PgTest
from restore_plans import assert_takeover_brings, brief, restore_with_each_command
from waits import wait_mirrored, wait_no_difference, wait_recorded


class OnePlan(PgTest):
    def test_a_gap_a_lacking_file_and_a_bid_in_transit(self):
        office = Office(self, Bids())
        cluster, tebo = office.cluster, office.tebo
        office.start_split_agents()
        wait_mirrored(cluster)
        tebo.sql("CREATE UNLOGGED TABLE sanggah (id int PRIMARY KEY);"
                 "INSERT INTO penawaran VALUES (7, 7, NULL, 'new.doc', NULL)")
        office.wait_loss("gap")
        office.files_agent.stop()
        tebo.upload("4.doc", b"the valid bid")
        tebo.sql("UPDATE konten SET ukuran = 13")
        wait_no_difference(cluster.try_ctl, *tebo.rows_to_compare())
        cluster.wait_level()
        moment = ["--as-of", str(office.ask("compare", *tebo.rows_to_compare())["as_of"])]
        gap = ("gap", ["public.sanggah"], None, 0, [])
        lacking = ("missing-files", ["new.doc"], 0, 1, ["paket/7"])
        losses, _, bid = restore_with_each_command(office)
        self.assertEqual((losses, bid), ([gap, lacking, ("mismatch", ["4.doc"], 0, 1, ["paket/4"])], b"bid 4"))
        drill = office.drill(code=1)
        self.assertEqual((drill["result"], brief(drill)), ("failed", losses))
        assert_keys_kept("losses", "drill run", {"losses": drill["losses"]})

        office.files_agent.start()
        tebo.sql("INSERT INTO penawaran VALUES (8, 2, 'late', NULL, NULL)")
        wait_recorded(tebo)
        planned = restore_with_each_command(office, *moment)
        self.assertEqual(planned[::2], ([gap, ("later-work", [], 1, 0, ["paket/2"]), lacking], b"the valid bid"))
        assert_takeover_brings(office, planned, *moment)


if __name__ == "__main__":
    main()
