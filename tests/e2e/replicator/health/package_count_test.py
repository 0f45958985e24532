#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""The count of packages agrees with the verdict above it: in a first copy, after it, and after a catch-up."""
import os

from cluster import main, wait_for
from documents_case import DocumentsCase
from waits import wait_shown

PACKAGES = 12


class PackageCountTest(DocumentsCase):
    def first_safe_screen(self, cluster):
        return wait_shown(lambda: cluster.try_ctl("--output", "table", "status").out, r"\ASafe").string

    def test_a_first_copy_and_a_new_mirror(self):
        cluster = self.start_cluster("tebo", "jambi")
        for number in range(PACKAGES):
            self.write(f"paket/{number}/a.pdf", self.content(100))
        os.utime(self.write("paket/1/large.pdf", self.content(8 << 20)), (1, 1))  # the oldest file goes last
        agent = self.start_agent(cluster, 'upload_limit = "64KiB"')
        wait_for("the small files", lambda: [one["state"] for one in cluster.packages()] == ["unproven"] * PACKAGES)
        agent.kill9()
        cluster.accept_lack()
        self.assertIn("initial sync is not finished", cluster.ctl_json("package", "show", "paket/1")["caveat"])
        self.assertIn("initial sync is not finished", cluster["jambi"].get("/package?package=paket/1&lang=en")[1])
        wait_for("the count", lambda: (cluster.node_status("tebo")["packages"] or {}).get("unproven") == PACKAGES)

        # On a machine that is too busy for the count, the screen must say so.
        agrees = rf"\nPackages +{PACKAGES} complete\n|this count is out of date"
        agent.write_config(cluster, self.uploads).start()
        self.assertRegex(self.first_safe_screen(cluster), agrees)
        cluster["jambi"].kill9()
        cluster.failover("tebo", "jambi")
        wait_for("the count", lambda: cluster.node_status("tebo")["packages"]["at_risk"] == PACKAGES)
        cluster["jambi"].wipe()
        cluster.start("jambi")
        self.assertRegex(self.first_safe_screen(cluster), agrees)

    def test_the_stored_summaries_outlive_a_restart_and_a_crash(self):
        cluster = self.start_cluster("tebo", "jambi")
        for number in range(PACKAGES):
            self.write(f"paket/{number}/a.pdf", self.content(100))
        self.start_agent(cluster)
        cluster.accept_lack()
        self.first_safe_screen(cluster)
        for packages, end in enumerate(("stop", "kill9"), PACKAGES + 1):
            getattr(cluster["jambi"], end)()
            self.write(f"paket/{end}/a.pdf", self.content(100))
            cluster.start("jambi")
            wait_for("the count",
                     lambda n=packages: (cluster.node_status("jambi")["packages"] or {}).get("complete") == n)
            self.assertEqual([one["state"] for one in cluster.packages("jambi")], ["complete"] * packages)
            self.assertIn(f"{packages} packages complete", cluster["jambi"].get("/?lang=en")[1])
            cluster.ctl("verify")


if __name__ == "__main__":
    main()
