#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/takeover replicator/health
"""Each day is right, and each planted hint spoils its day."""
import unittest

from cluster import main
from days import DAYS
from live import PLANTED, installed, live


class AllDaysTest(unittest.TestCase):
    def test_all(self):
        with installed() as disks:
            for name in (*DAYS, *PLANTED):
                with self.subTest(name):
                    verdict, why, _ = live(disks, name)
                    if verdict == "skipped":
                        self.skipTest(why[0])
                    self.assertRegex(" ".join(why), PLANTED[name][-1] if name in PLANTED else r"\A\Z")


if __name__ == "__main__":
    main()
