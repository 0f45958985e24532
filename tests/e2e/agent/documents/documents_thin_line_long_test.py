#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""An upload that needs longer on the line than the agent waits for one call is no failure of the capture."""
from cluster import free_port, main
from documents_case import DocumentsCase
from proxy import Proxy

BYTES_PER_S = 125_000
SECONDS_ON_THE_LINE = 45  # the agent waits 30 s


class ThinLineTest(DocumentsCase):
    def test_a_large_upload_raises_no_alarm(self):
        cluster = self.make_cluster("tebo", "jambi")
        line = Proxy(free_port(), cluster["jambi"].address)
        self.addCleanup(line.stop)
        line.forward.bytes_per_s = line.backward.bytes_per_s = BYTES_PER_S
        cluster["tebo"].write_config([("jambi", line.address)])
        cluster["jambi"].write_config([("tebo", "")])
        cluster.start()
        cluster.create_log("tebo")
        agent = self.start_agent(cluster)
        self.write("paket/1/penawaran.pdf", self.content(BYTES_PER_S * SECONDS_ON_THE_LINE))
        self.identical(cluster, seconds=300)
        self.assertNotRegex(agent.log_tail(100), "level=(warning|error)")


if __name__ == "__main__":
    main()
