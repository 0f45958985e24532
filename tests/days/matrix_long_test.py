#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: replicator/health
"""Each of the likeliest cells of the failure matrix is right."""
import unittest

from cluster import main
from live import installed, live
from matrix import CELLS


class MatrixTest(unittest.TestCase):
    def test_all(self):
        with installed() as disks:
            for name in CELLS:
                with self.subTest(name):
                    self.assertEqual(live(disks, name)[:2], ("right", []))


if __name__ == "__main__":
    main()
