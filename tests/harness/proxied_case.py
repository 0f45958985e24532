# SPDX-License-Identifier: Apache-2.0
"""Nodes whose links go through proxies."""
from cluster import HANG_S, ClusterTest
from office_links import proxied_link

SOURCE = "office"


class ProxiedTest(ClusterTest):
    def start_proxied(self, bytes_per_s=0):
        """tebo and jambi with one link through a proxy. jambi dials, so `backward` carries tebo's messages."""
        return proxied_link(self, bytes_per_s, certificates=self.CERTIFICATES)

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
