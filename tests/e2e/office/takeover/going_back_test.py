#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: common/incidents
"""After ransomware, a takeover leads to a safe office with the good files."""
from cluster import main
from going_back_case import GoingBackCase


class RansomwareTest(GoingBackCase):
    def test_the_recovery_is_no_attack(self):
        good = self.fill()
        self.encrypt()
        self.write(self.tebo, ".baca-ini.txt")
        self.wait_in_log(".baca-ini.txt")
        self.lose_to_jambi("last-good")
        before = len(self.incidents())
        self.jambi.agent.start(wait=False)
        self.assert_becomes_safe(self.jambi, good, before)
        self.assertNotIn("are held", self.jambi.agent.log_tail(2000))


if __name__ == "__main__":
    main()
