#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""Many runs of `status` with certificates, each with new connections, call no living node unreachable."""
import concurrent.futures
import os

from cluster import ClusterTest, main, say

RUNS = int(os.environ.get("KEMBAR_ROUNDS", 10_000))


class StatusRunsTest(ClusterTest):
    CERTIFICATES = True

    def test_every_node_answers_every_time(self):
        cluster = self.start_cluster("tebo", "jambi")
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            heard = list(pool.map(lambda _: [node["reachable"] for node in cluster.status()["nodes"]], range(RUNS)))
        missed = RUNS - heard.count([True, True])
        say(f"{RUNS} runs of status with TLS, {missed} with a node that was called unreachable")
        self.assertEqual(missed, 0)


if __name__ == "__main__":
    main()
