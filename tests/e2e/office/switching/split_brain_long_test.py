#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""When a command has ended a split brain, the primary accepts the next record, also over a delayed link."""
from cluster import main, wait_for
from proxied_case import ProxiedTest


class SplitBrain(ProxiedTest):
    def test_repair_over_a_delayed_link(self):
        """Each site goes on alone. Tebo's epoch is the higher one, so Jambi has the alarm."""
        cluster, proxy = self.start_proxied()
        cluster["jambi"].terminate()
        for _ in range(3):
            cluster.failover("tebo", "jambi")
        self.assertEqual(self.append(cluster, 1).code, 0)
        proxy.cut()
        cluster["tebo"].pause()
        cluster.start("jambi")
        cluster.failover("jambi", "tebo")
        self.assertEqual(cluster.append("other", "of jambi", node="jambi").code, 0)
        cluster["tebo"].resume()
        proxy.heal()
        wait_for("jambi to stop", lambda: cluster["jambi"].labelled("kembar_alarm", id="log-stopped"))
        wait_for("tebo to refuse", lambda: "has diverged" in cluster.append("probe", "text").err)

        proxy.forward.delay_s = proxy.backward.delay_s = 0.7
        self.assertGreater(cluster.ctl_json("--yes", "repair", "--node", "jambi")["quarantined"], 0)
        done = self.append(cluster, 2)
        self.assertEqual(done.code, 0, str(done))


if __name__ == "__main__":
    main()
