#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""Whoever reads contents or rows is named in the journal of the node that has sent them."""
import os
import re

from cluster import SOURCE, ClusterTest, main, run
from hub_case import add_document


class ReadTraceTest(ClusterTest):
    CERTIFICATES = True

    def hours(self, node, person):
        return re.findall(rf'time=(\S+T\d\d).*"data_read caller=spiffe://tebo.go.id/person/{person} log=tebo"',
                          node.log_tail(1000))

    def test_each_way_of_reading(self):
        cluster = self.start_cluster("tebo", "jambi", node='log_level = "error"')
        add_document(cluster, "tebo", self.path("manual"), b"penawaran")
        cluster.wait_level()
        ways = {"status": False, "package list --at jambi": False, "log read --at jambi": True,
                "package history paket/1 --at jambi": True, f"export --to {self.path('export')} --at jambi": True,
                f"restore documents --to {self.path('files')} --at jambi": True}
        for number, (line, reads) in enumerate(ways.items()):
            with self.subTest(line):
                person = f"staf{number}"
                run("env", "-C", cluster.folder, os.path.join(SOURCE, "deploy", "certificates.sh"), "person",
                    "tebo.go.id", person)
                words = ["--tls-cert", f"{cluster.folder}/person-{person}.pem", *line.split()]
                cluster.ctl(*words)
                cluster.ctl(*words)
                hours = self.hours(cluster["jambi"], person)
                self.assertEqual(bool(hours), reads)
                self.assertCountEqual(hours, set(hours))


if __name__ == "__main__":
    main()
