#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""A writer that is faster than the measurements of the disk passes the allowance by one batch at most."""
import os

from cluster import ClusterTest, main, wait_for

BATCH_BYTES = 256 << 10
QUOTA_BYTES = 4 * BATCH_BYTES
LIMIT_BYTES = 2 * QUOTA_BYTES  # the allowance of so small a quota is as large as the quota


class Quota(ClusterTest):
    def start_with_quota_at(self, name):
        cluster = self.make_cluster("tebo", "jambi")
        cluster[name].tls = f'[[log]]\nid = "*"\nquota = "{QUOTA_BYTES >> 20}MiB"\n'
        cluster.configure()
        cluster.start()
        cluster.create_log("tebo", "--mode", "max-performance")
        return cluster

    def append(self, cluster, number, content):
        path = self.path("batch", content)
        return cluster.try_ctl("append", "--package", "paket/1", "--item", number, "--file", path)

    def test_the_primary_refuses_the_batch_after_the_quota(self):
        cluster = self.start_with_quota_at("tebo")
        taken = 0
        while (done := self.append(cluster, taken, os.urandom(BATCH_BYTES))).code == 0:
            taken += 1
            self.assertLessEqual(taken * BATCH_BYTES, LIMIT_BYTES + BATCH_BYTES)
        self.assertIn("over its quota", done.err)
        self.assertGreaterEqual(taken * BATCH_BYTES, LIMIT_BYTES - BATCH_BYTES)

    def test_what_compresses_is_counted_as_it_lies_on_the_disk(self):
        cluster = self.start_with_quota_at("tebo")
        for number in range(12):
            self.assertEqual(self.append(cluster, number, b"x" * BATCH_BYTES).code, 0)

    def test_a_mirror_stops_at_its_own_quota(self):
        cluster = self.start_with_quota_at("jambi")
        first = cluster.wait_level()["last_index"]
        for number in range(16):
            self.assertEqual(self.append(cluster, number, os.urandom(BATCH_BYTES)).code, 0)
        wait_for("the refusal", lambda: "over its quota" in cluster.node_status("jambi")["trouble"])
        held = cluster.node_status("jambi")["durable_index"] - first
        self.assertLessEqual(held * BATCH_BYTES, LIMIT_BYTES + 4 * BATCH_BYTES)  # a message may hold several appends
        # The node refuses at once, and raises the alarm when it next measures its room.
        wait_for("the alarm", lambda: cluster["jambi"].labelled("kembar_alarm", id="no-room"))
        alarms = {alarm["id"] for alarm in cluster.status()["alarms"]}
        self.assertLessEqual({"quota-full", "no-room"}, alarms)
        self.assertNotIn("log-stopped", alarms)
        page = cluster["jambi"].get("/?lang=en")[1]
        for told in (cluster.try_ctl("status").out, page, cluster.try_ctl("check").out):
            self.assertRegex(told, r"no\s+disk\s+space\s+for")
            self.assertNotRegex(told, r"takes\s+no\s+more\s+data")
        wait_for("the primary's alarm", lambda: cluster["tebo"].labelled("kembar_alarm", id="peer-trouble"))


if __name__ == "__main__":
    main()
