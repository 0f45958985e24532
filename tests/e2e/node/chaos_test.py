#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: both, in the first with KEMBAR_CHAOS_SECONDS=20
# Subjects: office/switching
"""Runs the chaos program for KEMBAR_CHAOS_SECONDS (60). No acknowledged record may be lost or stored
twice, and all divergent records must be in quarantine.

Use 1200 seconds before a release.
"""
import os
import re
import subprocess
import sys
import unittest

from cluster import main, say

SECONDS = int(os.environ.get("KEMBAR_CHAOS_SECONDS", "60"))
HARNESS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "harness")


class Chaos(unittest.TestCase):
    def test_nothing_acknowledged_is_lost_or_doubled(self):
        command = [sys.executable, "-B", os.path.join(HARNESS, "chaos.py"), "--seconds", str(SECONDS)]
        if os.environ.get("KEMBAR_SEED"):
            command += ["--seed", os.environ["KEMBAR_SEED"]]
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              check=False)
        say(done.stdout)
        self.assertEqual(done.returncode, 0, "see above")
        counts = re.search(r"acknowledged ([\d,]+), lost 0, doubled 0, quarantined (\d+) = divergent (\d+)",
                           done.stdout)
        self.assertIsNotNone(counts, "no summary")
        self.assertGreater(int(counts.group(1).replace(",", "")), 0)
        self.assertEqual(counts.group(2), counts.group(3))


if __name__ == "__main__":
    main()
