#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
# Subjects: agent/documents
"""A real power cut at both sites spoils no bid from before the moment, and the capture goes on by itself."""
from cluster import main
from power_case import PowerCase


class PowerCut(PowerCase):
    def test_both_sites_during_work(self):
        self.install(root="ext4", home="xfs")
        self.tebo.agent.start()
        self.cut_during_work(self.tebo, self.jambi)


if __name__ == "__main__":
    main()
