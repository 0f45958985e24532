#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
# Subjects: office/takeover replicator/health
"""The day of the first tier, and the rules by which every day is judged."""
import types
import unittest

from cluster import main
from live import installed, live
from person import Typed
from spse import Bid
from verdict import differences, wrongs


class OneDayTest(unittest.TestCase):
    def test_a_dead_database_disk(self):
        with installed() as disks:
            verdict, why, typed = live(disks, "database-disk-dead")
        self.assertEqual((verdict, why), ("right", []))
        self.assertNotIn("createuser", "".join(one.shown for one in typed if one.line == "kembarctl status"))

    def test_only_the_disk_or_a_name_excuses_a_lacking_bid(self):
        def judged(accepted, shown="", destroyed=None, there=False):
            bid = Bid(7, "a.pdf", 1, "sum", accepted)
            return len(wrongs(types.SimpleNamespace(accepted=[bid], refused=[]), {bid} if there else set(),
                              [Typed("kembarctl takeover", shown, False)], [], destroyed))

        stated, named = "check what they sent after 00:01:40 UTC", "paket/7: 3 rows and 1 file"
        self.assertEqual([judged(accepted, stated, 110) for accepted in (99, 105, 111)], [1, 0, 1])
        self.assertEqual([judged(105, stated), judged(105, named), judged(105, named, there=True)], [1, 0, 1])
        asked = "Ask again for the files that are missing in paket/7. " + stated
        self.assertEqual([judged(99, asked, 110), judged(99, asked, 110, there=True)], [0, 1])

    def test_the_restore_must_have_exactly_the_bids_of_spse(self):
        bid, without_file = Bid(7, "a.pdf", 1, "sum"), Bid(7, "a.pdf", 1, None)
        found = [differences({bid}, restored) for restored in ({bid}, set(), {without_file})]
        self.assertEqual([len(one) for one in found], [0, 1, 2])


if __name__ == "__main__":
    main()
