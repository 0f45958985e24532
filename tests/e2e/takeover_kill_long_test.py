#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The office moves twenty times between two sites, after a disaster or as planned. Each time `takeover` is killed at a
random point, and is finished by typing it again."""
from cluster import main
from takeover_case import TakeoverCase


class KillTest(TakeoverCase):
    def test_twenty_kills(self):
        old, new = self.tebo, self.jambi
        self.start_warm_copies(new, "epns_siaga")
        for _ in range(20):
            self.move_with_a_kill(old, new, lost=self.random.random() < 0.5)
            old, new = new, old


if __name__ == "__main__":
    main()
