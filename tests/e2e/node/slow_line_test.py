#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""A record arrives however long it needs on the line, and a line that dies in the middle of it is noticed."""
import contextlib
import os
import re
from concurrent.futures import ThreadPoolExecutor

from cluster import RUN_S, ClusterTest, free_port, main, wait_for
from proxy import Proxy

BYTES_PER_S = 125_000
RECORD_BYTES = 1 << 20  # 8 s on the line; a link may be silent for 5 s


class SlowLineTest(ClusterTest):
    def slow_line_to(self, node):
        # A line does not wait for a processor. The threads of the proxy inherit this priority, where it is allowed.
        with contextlib.ExitStack() as restore:
            with contextlib.suppress(PermissionError):
                before = os.sched_getscheduler(0), os.sched_getparam(0)
                os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
                restore.callback(os.sched_setscheduler, 0, *before)
            line = Proxy(free_port(), node.address)
        self.addCleanup(line.stop)
        line.forward.bytes_per_s = line.backward.bytes_per_s = BYTES_PER_S
        return line

    def linked(self, dialler, dialled):
        cluster = self.make_cluster("tebo", "jambi")
        line = self.slow_line_to(cluster[dialled])
        cluster[dialler].write_config([(dialled, line.address)])
        cluster[dialled].write_config([(dialler, "")])
        cluster.start()
        cluster.create_log("tebo")
        return cluster, line

    def append(self, cluster, size=RECORD_BYTES):
        scan = self.path(f"scan{free_port()}", os.urandom(size))
        cluster.ctl("--timeout", RUN_S, "append", "--package", "paket/1", "--item", "scan", "--file", scan)

    def breaks(self, node):
        return [line for line in node.log_tail(1_000).splitlines() if "link_down" in line]

    def test_a_large_record_arrives_whoever_has_dialled(self):
        pairs = [self.linked("tebo", "jambi"), self.linked("jambi", "tebo")]
        with ThreadPoolExecutor() as pool:
            list(pool.map(self.append, [cluster for cluster, _ in pairs]))
        for cluster, line in pairs:
            self.append(cluster, 100)
            self.assertEqual([why for node in cluster for why in self.breaks(node) if "replaced" not in why], [])
            self.assertLess(line.forward.bytes + line.backward.bytes, 1.5 * RECORD_BYTES, "it was sent twice")

    def test_no_site_is_called_silent_when_a_line_becomes_thin(self):
        cluster = self.make_cluster("tebo", "jambi")
        line = self.slow_line_to(cluster["jambi"])
        line.forward.bytes_per_s = line.backward.bytes_per_s = 0
        line.forward.delay_s = 0.1  # so the window grows large
        cluster["tebo"].write_config([("jambi", line.address)], usual_times=True)
        cluster["jambi"].write_config([("tebo", "")], usual_times=True)
        cluster.start()
        cluster.create_log("tebo")
        states = set()

        def has_carried_enough():
            for node in cluster:
                states.update(re.findall(r'(?m)^kembar_log_state{.*state="(.+?)".* 1$', node.get("/metrics")[1]))
            return line.forward.slow_bytes > RECORD_BYTES

        with ThreadPoolExecutor() as pool:
            appended = pool.submit(self.append, cluster, 8 * RECORD_BYTES)
            wait_for("the line to be full", lambda: line.forward.bytes > 2 * RECORD_BYTES, poll_s=0.005)
            line.forward.bytes_per_s = BYTES_PER_S
            wait_for("some of the old window", has_carried_enough)
            line.forward.bytes_per_s = 0
            appended.result()
        self.assertEqual(states - {"protected"}, {"catching-up"})

    def test_a_line_that_dies_within_a_record_is_noticed_and_heals(self):
        cluster, line = self.linked("tebo", "jambi")
        with ThreadPoolExecutor() as pool:
            # So much does not fit into the sender's buffers, so its write never ends.
            appended = pool.submit(self.append, cluster, 8 * RECORD_BYTES)
            wait_for("a part of the record to arrive", lambda: line.forward.bytes > RECORD_BYTES / 8)
            line.forward.hold()
            line.backward.hold()
            for node in cluster:
                why = wait_for(f"{node.name} to give the link up", lambda: self.breaks(node))
                self.assertIn("nothing heard", why[0])
            line.forward.bytes_per_s = 0
            line.heal()
            appended.result()

    def test_a_client_waits_while_its_batch_is_on_the_line(self):
        source = self.start_cluster("tebo", "jambi")
        size = RECORD_BYTES * 3 // 2  # more than 12 s on the line
        self.append(source, size)
        copy = self.path("copy")
        source.ctl("export", "--to", copy)
        target = self.start_cluster("tebo", "jambi")
        line = self.slow_line_to(target["tebo"])
        line.backward.bytes_per_s = 0
        target["tebo"].address = line.address
        target.ctl("--timeout", 10, "import", "export", copy, node="tebo")
        self.assertGreater(line.forward.bytes, size)
        target.wait_level()
        self.assertEqual([package["package"] for package in target.packages(at="jambi")], ["paket/1"])


if __name__ == "__main__":
    main()
