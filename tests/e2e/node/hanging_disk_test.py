#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""A node whose disk does not answer still gives its status, its metrics, its health and its page."""
import os

from cluster import ClusterTest, main, wait_for
from waits import wait_safe

# These calls do not return while the file $GATE exists.
HANGING_DISK = """
#include <dlfcn.h>
#include <cstdlib>
extern "C" int access(const char*, int);
extern "C" int usleep(unsigned);
#define HANGS(name) extern "C" long name(long a, long b, long c, long d) { \\
  while (access(getenv("GATE"), 0) == 0) usleep(10000); \\
  return ((long (*)(long, long, long, long))dlsym(RTLD_NEXT, #name))(a, b, c, d); }
HANGS(fsync) HANGS(fdatasync) HANGS(pread) HANGS(pread64) HANGS(statvfs) HANGS(statvfs64) HANGS(fdopendir)
"""


class HangingDiskTest(ClusterTest):
    def test_every_view_gives_its_verdict(self):
        cluster = self.make_cluster("tebo", "jambi")
        gate, jambi = self.path("gate"), cluster["jambi"]
        jambi.start(env={**self.preloaded(HANGING_DISK), "GATE": gate})
        cluster.start("tebo")
        cluster.create_log("tebo")
        self.assertEqual(cluster.append("a", "isi").code, 0)
        wait_safe(cluster.status)

        self.path("gate", "")
        self.assertEqual([node["reachable"] for node in cluster.status()["nodes"]], [True, True])
        for route in ("/metrics", "/healthz", "/mirror"):
            self.assertEqual(jambi.get(route)[0], 200, route)
        page = jambi.get("/?lang=en")[1]
        self.assertIn('class="verdict', page)
        self.assertIn("The details are not known yet", page)

        os.remove(gate)
        wait_for("the whole page", lambda: "Outage report" in jambi.get("/?lang=en")[1])


if __name__ == "__main__":
    main()
