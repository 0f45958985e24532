# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""A few fixed lives. They are files and not seeds, because a new kind of step changes what each seed draws."""
import pathlib

from cluster import main
from life_case import LifeCase


class FixedLives(LifeCase):
    def test_the_main_accidents(self):
        plans = sorted(pathlib.Path(__file__).parent.glob("fixed/*.json"))
        self.assert_lives_pass(len(plans), "--replay", *plans)


if __name__ == "__main__":
    main()
