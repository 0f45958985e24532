#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""The figures of `kembar-bench deadline` are right for invented observations, including those of a faulty product."""
import os
import sys
import unittest

from cluster import SOURCE, main
from deadline_load import Submission, plan_bids

sys.path.append(os.path.join(SOURCE, "tests", "bench"))
from commit_times import Commit  # noqa: E402
from deadline_figures import Observations, Sample, in_order_of_receipt, shortest_first  # noqa: E402

LARGE, SMALL = Submission(1, 1, 0, (9_000_000, 1_000_000)), Submission(2, 1, 2, (1_000_000,))
RECEIPTS = {LARGE: 100, SMALL: 102}
STALE = "tebo: source-stale (no cause)"


def observed(recovery_point_at_110):
    """The link carries half of its 1 MB/s. The small bid is whole at 106, and the large one at 122."""
    return Observations(8, 100, [LARGE, SMALL], RECEIPTS, {SMALL: Commit(5, 106), LARGE: Commit(9, 122)}, [
        Sample(100, 0, 99, True, 1, frozenset()),
        Sample(110, 4_000_000, recovery_point_at_110, False, 8, frozenset([STALE])),
        Sample(120, 9_000_000, 99, False, 8, frozenset([STALE])),
        Sample(130, 11_000_000, 125, True, 10, frozenset())])


class DeadlineFigures(unittest.TestCase):
    def test_an_ideal_link(self):
        late = Submission(3, 1, 50, (2_000_000,))
        receipts = {**RECEIPTS, late: 150}
        self.assertEqual(in_order_of_receipt(receipts, 1e6), {LARGE: 110, SMALL: 111, late: 152})
        self.assertEqual(shortest_first(receipts, 1e6), {LARGE: 111, SMALL: 103, late: 152})

    def test_a_small_bid_passes_a_large_one(self):
        seen = observed(recovery_point_at_110=99)
        self.assertEqual([(row["whole_s"], row["true_point_s"], row["stated_point_s"]) for row in seen.bid_rows()],
                         [(22, 22, 30), (4, 20, 28)])
        self.assertEqual(seen.alarms(), {STALE: {"first_s": 10, "last_s": 20}})
        expected = {"not_safe_s": 20, "link_use_while_a_bid_waits": 0.5, "slowest_bid_below_5_mb_s": 4,
                    "recovery_point_trails_worst_s": 8, "recovery_point_ahead_of_uploads": 0}
        self.assertEqual({key: seen.summary()[key] for key in expected}, expected)

    def test_the_recovery_point_cannot_pass_a_part_of_a_second(self):
        seen = observed(recovery_point_at_110=99)
        seen.receipts = {SMALL: 100.2, LARGE: 100.7}
        self.assertEqual(seen.summary()["recovery_point_trails_worst_s"], 8)

    def test_a_recovery_point_that_passes_a_file_in_transit_is_found(self):
        self.assertEqual(observed(recovery_point_at_110=105).passed_too_early(), [LARGE])

    def test_a_seed_repeats_its_bids(self):
        first, again, other = (plan_bids(seed, 20, 180, 5_000_000, 300_000_000) for seed in (1, 1, 2))
        self.assertEqual(first, again)
        self.assertNotEqual(first, other)
        self.assertEqual([bid.id for bid in first if bid.size == 300_000_000], [4])


if __name__ == "__main__":
    main()
