#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""The warm copies read from the primary only while their own node is away."""
import re

from cluster import main, wait_for
from incident_case import IncidentCase, contents
from pg_case import DATABASE


class WarmNodeTest(IncidentCase):
    def wait_reading_at(self, site):
        def nodes():
            return dict(re.findall(r"((?:documents )?sink): log \S+ is read at node (\w+)", self.sink.log_tail(1000)))

        wait_for(f"both warm copies to read at {site}", lambda: nodes() == {"sink": site, "documents sink": site})

    def test_they_return_after_a_restart_of_the_mirror(self):
        self.open_office()
        self.cluster["jambi"].terminate()
        self.wait_reading_at("tebo")
        self.cluster.start("jambi")
        self.wait_reading_at("jambi")
        self.sql("INSERT INTO tawaran (paket_id, harga) VALUES (1, 7)")
        self.upload("paket/1/baru.pdf", "baru")
        self.wait_standby(self.rows(self.server, DATABASE))
        self.wait_warm(contents(self.uploads))


if __name__ == "__main__":
    main()
