#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
# Subjects: office/takeover office/drills
"""For one boundary, every command that restores has the same plan and the same result."""
from cluster import main, wait_for
from interfaces import assert_keys_kept
from pg_case import DATABASE
from plan_case import PlanCase, brief


class OnePlan(PlanCase):
    def test_a_gap_a_lacking_file_and_a_bid_in_transit(self):
        self.start_safe()
        self.sql("CREATE UNLOGGED TABLE sanggah (id int PRIMARY KEY);"
                 "INSERT INTO penawaran VALUES (7, 7, NULL, 'new.doc', NULL)")
        self.wait_loss("gap")
        self.of_files.stop()
        self.tebo.upload("4.doc", b"the valid bid")
        self.sql("UPDATE konten SET ukuran = 13")
        compare = ["compare", "postgres", "--dsn", self.tebo.server.dsn(DATABASE)]
        wait_for("the row", lambda: self.cluster.try_ctl(*compare).code == 0)
        self.cluster.wait_level()
        moment = ["--as-of", str(self.ask(*compare)["as_of"])]
        gap = ("gap", ["public.sanggah"], None, 0, [])
        lacking = ("missing-files", ["new.doc"], 0, 1, ["paket/7"])
        losses, _, bid = self.restore_all_ways()
        self.assertEqual((losses, bid), ([gap, lacking, ("mismatch", ["4.doc"], 0, 1, ["paket/4"])], b"bid 4"))
        drill = self.drill(code=1)
        self.assertEqual((drill["result"], brief(drill)), ("failed", losses))
        assert_keys_kept("losses", "drill run", {"losses": drill["losses"]})

        self.of_files.start()
        self.sql("INSERT INTO penawaran VALUES (8, 2, 'late', NULL, NULL)")
        self.wait_recorded(self.tebo)
        planned = self.restore_all_ways(*moment)
        self.assertEqual(planned[::2], ([gap, ("later-work", [], 1, 0, ["paket/2"]), lacking], b"the valid bid"))
        self.assert_takeover_brings(planned, *moment)


if __name__ == "__main__":
    main()
