#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""Nodes work without a false alarm on other processors, on a satellite line, and on XFS."""
import os
import re
import time
import unittest

from chaos_faults import FAKETIME
from cluster import ClusterTest, main, run, wait_for
from line import Line, Shape, absent
from processor_case import ProcessorCase

IDLE_S = 120


def alarms_at(node):
    return set(re.findall(r'^kembar_alarm\{.*\bid="([a-z-]+)"', node.get("/metrics")[1], re.M))


class ProcessorsTest(ProcessorCase):
    CERTIFICATES = True

    def test_the_default_of_a_virtual_machine(self):
        self.replicate_on("kvm64")

    def test_without_avx(self):
        self.replicate_on("Nehalem")

    def test_with_avx2(self):
        self.replicate_on("Haswell")

    def test_with_avx2_but_without_aes(self):
        self.replicate_on("Haswell,-aes")

    def test_with_avx2_that_is_switched_off(self):
        self.replicate_on("Haswell,-xsave")


@unittest.skipIf(absent(), absent())
class SatelliteTest(ClusterTest):
    def test_an_idle_line_is_quiet_until_it_is_cut(self):
        with Line(Shape(mbit=5, round_trip_ms=600, loss_percent=2)) as line:
            cluster = line.cluster(self.path("sites"))
            cluster.start()
            cluster.create_log("tebo")
            wait_for("the alarms of the start to end", lambda: not any(map(alarms_at, cluster)))
            end = time.monotonic() + IDLE_S
            wait_for("the idle time to pass", lambda: self.assertEqual(
                list(map(alarms_at, cluster)), [set(), set()]) or time.monotonic() > end, 2 * IDLE_S, poll_s=0.2)
            line.cut()
            wait_for("the alarm of the primary", lambda: "stalled" in alarms_at(cluster["tebo"]))
            wait_for("the alarm of the mirror", lambda: "no-primary" in alarms_at(cluster["jambi"]))


class XfsTest(ClusterTest):
    def test_a_few_large_files_use_up_only_the_bytes(self):
        image, disk = self.path("image", ""), self.path("disk")
        os.truncate(image, 40 << 30)
        os.mkdir(disk)
        self.assertEqual(run("mkfs.xfs", "-q", image).code, 0)
        mounted = run("mount", "-o", "loop", image, disk)
        if mounted.code != 0:
            self.skipTest(f"no XFS can be mounted here: {mounted.err.strip()}")
        self.addCleanup(run, "umount", "-l", disk)
        cluster = self.make_cluster("tebo")
        node = cluster["tebo"]
        node.data = os.path.join(disk, "data")
        cluster.configure()
        for day, mebibytes in enumerate([31_000, 400, 400, 400, 400]):
            with open(os.path.join(disk, f"dump-{day}"), "wb") as dump:
                os.posix_fallocate(dump.fileno(), 0, mebibytes << 20)
            node.start(env={"LD_PRELOAD": FAKETIME, "FAKETIME": f"+{day}d", "FAKETIME_DONT_FAKE_MONOTONIC": "1",
                            "FAKETIME_FORCE_MONOTONIC_FIX": "0"})
            alarms = alarms_at(node)
            node.terminate()
        self.assertEqual(alarms & {"disk-fills-soon", "few-inodes"}, {"disk-fills-soon"})


if __name__ == "__main__":
    main()
