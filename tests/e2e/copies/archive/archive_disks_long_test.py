#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""Disks that take turns in one directory: each has its alarms, and the folder under them is no disk.

proc(5) describes /proc/self/mountinfo, by which a disk is known."""
import glob
import os

from archive_case import Archive
from cluster import main, run, wait_for
from documents_case import DocumentsCase, read
from waits import wait_status


class DisksTest(DocumentsCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.start_cluster("tebo", "jambi")
        self.usb = self.path("usb")
        os.mkdir(self.usb)
        self.archive = Archive(self.path("etc"), f'directory = "{self.usb}"\n').make_key()

    def plug_in(self, name):
        self.unplug()
        os.makedirs(self.path(name), exist_ok=True)
        if run("mount", "--bind", self.path(name), self.usb).code != 0:
            self.skipTest("mounting needs root")
        self.addCleanup(self.unplug)

    def unplug(self):
        run("umount", self.usb)

    def wait_disk_alarms(self, *wanted):
        """Each is an id and the name of a disk."""
        wait_status(self.cluster.status, f"the alarms {wanted}", lambda status: sorted(wanted) == sorted(
            (alarm["id"], alarm["text"].split()[2]) for alarm in status["alarms"] if "archive" in alarm["id"]))

    def wait_disks(self, count):
        wait_for(f"{count} disks in the evidence", lambda: count == sum(
            one["name"].startswith("archive/") for one in self.cluster.status()["evidence"]))

    def test_an_absent_disk_is_refused_and_each_disk_keeps_its_alarm(self):
        self.plug_in("a")
        first = self.archive.run(self.cluster)["disk"]
        self.unplug()
        self.assertIn(f"no disk is mounted at {self.usb}", self.archive.type("run", cluster=self.cluster, code=1).err)
        self.assertEqual(os.listdir(self.usb), [])

        self.plug_in("a")
        pack, = glob.glob(f"{self.usb}/*_packs_*")
        self.path(pack, read(pack)[:-1])
        self.archive.type("verify", cluster=self.cluster, code=1)
        self.wait_disk_alarms(("archive-damaged", first))
        self.plug_in("b")
        second = self.archive.run(self.cluster)["disk"]
        self.assertNotEqual(second, first)
        self.wait_disks(2)
        self.wait_disk_alarms(("archive-damaged", first))
        self.plug_in("a")
        self.assertIn("--from-step 1", self.archive.type("run", cluster=self.cluster, code=1).err)
        self.assertEqual(self.archive.run(self.cluster, "--from-step", "1")["disk"], first)
        self.wait_disk_alarms()

        self.archive.configure("overdue_s = 1")
        self.archive.run(self.cluster)
        self.wait_disk_alarms(("archive-late", first), ("archive-late", second))
        self.unplug()
        for disk in (first, second):
            self.archive.type("run", cluster=self.cluster, code=1)
            self.cluster.ctl("--yes", "archive", "give-up", disk)
        self.wait_disks(0)
        self.assertEqual(self.archive.run(self.cluster)["disk"], first, "a plain folder from now on")


if __name__ == "__main__":
    main()
