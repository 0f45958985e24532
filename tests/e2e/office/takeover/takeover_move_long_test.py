# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""In a planned move, the old node is switched off while the old agent runs on. All its jobs find the new primary."""
from cluster import main
from takeover_case import TakeoverCase


class MoveTest(TakeoverCase):
    def test_the_agent_hands_over_without_its_own_node(self):
        self.cluster.ctl("--yes", "switchover", "--to", "jambi")
        self.cluster["tebo"].terminate()
        self.cluster.failover("jambi", "tebo")
        self.store_bid(self.tebo)
        sums = self.tebo.sums()
        self.take_over(self.jambi)
        self.assert_has(self.jambi, sums)


if __name__ == "__main__":
    main()
