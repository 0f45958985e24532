#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""A row and an upload arrive over a line that never lasts for a whole record or a whole chunk."""
from cluster import main
from cut_line_case import CutLineCase


class CutLineTest(CutLineCase):
    def test_what_has_arrived_is_not_sent_again(self):
        cluster = self.make_cluster("tebo", "jambi")
        proxy = self.through_proxy(cluster)
        proxy.forward.bytes_per_s = 1_000_000
        self.carry_row(cluster, proxy, 2 << 20, cut_after=600_000)
        self.carry_upload(cluster, proxy, 2 << 20, cut_after=600_000)

    def test_an_upload_that_compresses_takes_less_of_the_line(self):
        cluster = self.make_cluster("tebo", "jambi")
        proxy = self.through_proxy(cluster)
        proxy.forward.bytes_per_s = 1_000_000
        text = self.content(1 << 20).hex().encode()
        self.write("paket/1/harga.csv", text)
        self.start_agent(cluster)
        self.identical(cluster)
        self.assertLess(proxy.forward.bytes, 0.75 * len(text))


if __name__ == "__main__":
    main()
