# SPDX-License-Identifier: Apache-2.0
"""Nodes whose links go through proxies."""
from cluster import HANG_S, ClusterTest, free_port
from proxy import Proxy

SOURCE = "office"


class ProxiedTest(ClusterTest):
    def start_proxied(self, bytes_per_s=0):
        """tebo and jambi with one link through a proxy. jambi dials, so `backward` carries tebo's messages."""
        cluster = self.make_cluster("tebo", "jambi")
        tebo, jambi = cluster["tebo"], cluster["jambi"]
        proxy = Proxy(free_port(), tebo.address)
        self.addCleanup(proxy.stop)
        proxy.forward.bytes_per_s = proxy.backward.bytes_per_s = bytes_per_s
        tebo.write_config([("jambi", "")])
        jambi.write_config([("tebo", proxy.address)])
        cluster.start()
        cluster.create_log("tebo")
        return cluster, proxy

    def append(self, cluster, position, seconds=HANG_S):
        return cluster.append(f"item-{position}", f"content {position}", "--source", SOURCE, "--position",
                              str(position), "--timeout", str(seconds))

    def positions(self, cluster, at=None):
        return [r["position"] for r in cluster.records(at) if r["source"] == SOURCE]

    def make_divergent(self, cluster, proxy, positions):
        """Writes records that only tebo holds: none of its messages arrives, and nothing is acknowledged."""
        proxy.backward.hold()
        for position in positions:
            cluster.append_and_leave("tebo", f"item-{position}", f"content {position}", "--source", SOURCE,
                                     "--position", str(position))
            done = self.append(cluster, position, seconds=1)
            self.assert_one_line_error(done, "jambi")
        return len(positions)
