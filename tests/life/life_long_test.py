# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""Fresh lives, and the short ones in which the search has found a fault. KEMBAR_SEED draws the same ones again."""
import os
import pathlib
import random

from cluster import main
from life_case import LifeCase
from pg_releases import fetch

BASE = int(os.environ.get("KEMBAR_SEED", random.SystemRandom().randrange(1 << 30)))


class Lives(LifeCase):
    def test_found_ones(self):
        plans = sorted(pathlib.Path(__file__).parent.glob("found/*.json"))
        self.assert_lives_pass(len(plans), "--replay", *plans)

    def test_fresh_ones(self):
        self.assert_lives_pass(18, "--seeds", 18, "--base", BASE)

    def test_fresh_ones_on_postgresql_10(self):
        if not fetch("10.6"):
            self.skipTest("PostgreSQL 10 could not be fetched")
        self.assert_lives_pass(6, "--seeds", 6, "--base", BASE + 18, "--postgres", "10.6")


if __name__ == "__main__":
    main()
