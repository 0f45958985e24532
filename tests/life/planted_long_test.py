# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""Each planted fault fails its life, by the rule that is meant to find it."""
from cluster import main
from life_case import LifeCase
from planted import PLANTED


class PlantedFaults(LifeCase):
    def test_each_is_found(self):
        self.assert_lives_pass(len(PLANTED), "--planted")


if __name__ == "__main__":
    main()
