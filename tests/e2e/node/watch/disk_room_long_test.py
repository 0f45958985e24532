#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""A node on a small disk warns in time: by the share that is used, by the pace of the last days, and of inodes. It
says so whenever it refuses documents.
"""
import os
import time

from cluster import main, run, wait_for
from documents_case import DocumentsCase
from notify_case import MailServer, NotifyCase, mail_to
from waits import wait_alarm

MIB = 1 << 20


class DiskRoomTest(DocumentsCase):
    def setUp(self):
        super().setUp()
        self.disk = self.small_disk(1000)
        self.cluster = self.make_cluster("tebo", "jambi")
        self.node = self.cluster["tebo"]
        self.node.data = os.path.join(self.disk, "data")
        self.cluster.configure()
        self.cluster.start()
        self.cluster.create_log("tebo")

    def free(self):
        disk = os.statvfs(self.disk)
        return disk.f_bavail * disk.f_frsize

    def leave_free(self, free):
        with open(os.path.join(self.disk, "other"), "ab") as other:
            os.posix_fallocate(other.fileno(), 0, other.tell() + self.free() - free)

    def alarm(self, name):
        return wait_alarm(self.cluster.status, name)["text"]

    def test_ninety_percent_and_then_a_put_that_does_not_fit(self):
        self.leave_free(85 * MIB)
        self.assertIn("91 % of the disk are used", self.alarm("disk-nearly-full"))
        self.leave_free(32 * MIB + 5 * MIB // 2)  # one chunk fits beside the reserve, and a put of four does not
        self.write("paket/1/a.pdf", self.content(4 * MIB))
        self.start_agent(self.cluster)
        self.alarm("documents-refused")
        os.remove(os.path.join(self.disk, "other"))
        self.identical(self.cluster)
        wait_for("the alarms to end", lambda: "disk" not in str(self.cluster.status()["alarms"]))

    def test_three_fast_days_after_a_slow_month(self):
        self.node.terminate()
        free, today = self.free(), int(time.time()) // 86400
        with open(os.path.join(self.node.data, "free-by-day"), "w", encoding="ascii") as out:
            for ago in range(31):
                out.write(f"{today - ago} {free + min(ago, 3) * 200 * MIB + ago * MIB}\n")
        self.node.start()
        self.assertIn("full in 4 days", self.alarm("disk-fills-soon"))
        self.assertIn(("tebo", 4), [(one["name"], one["days_left"]) for one in self.cluster.ctl_json("space")["sites"]])

    def test_the_node_outlives_a_lack_of_inodes(self):
        self.assertEqual(run("mount", "-o", "remount,nr_inodes=3000", self.disk).code, 0)

        def leave_inodes(free):
            for _ in range(os.statvfs(self.disk).f_favail - free):
                os.mkdir(os.path.join(self.disk, f"other-{os.statvfs(self.disk).f_favail}"))

        leave_inodes(250)
        self.alarm("few-inodes")
        self.assertEqual(self.cluster.append("a", "1").code, 0)
        leave_inodes(30)
        self.assertIn("has run out of inodes", self.alarm("disk-full"))
        self.assertNotEqual(self.cluster.append("b", "2", "--timeout", "2").code, 0)
        self.assertEqual(run("mount", "-o", "remount,nr_inodes=30000", self.disk).code, 0)
        wait_for("an append", lambda: self.cluster.append("c", "3").code == 0)


class MailWithoutInodesTest(NotifyCase):
    def test_an_alarm_is_sent_once_although_no_file_can_be_made(self):
        disk, cluster, mail = self.small_disk(10), self.start_cluster("tebo", "jambi"), self.serve(MailServer)
        self.configure(cluster, mail_to(mail.port))
        self.state = os.path.join(disk, "notify.json")
        self.notify()
        used = os.statvfs(disk).f_files - os.statvfs(disk).f_ffree
        self.assertEqual(run("mount", "-o", f"remount,nr_inodes={used}", disk).code, 0)
        cluster["jambi"].kill9()
        cluster.wait_state("stalled")
        for minutes in (0, 1, 1, 1, 1):
            self.notify(code=1, minutes=minutes)
        self.assertEqual(len(mail.received), 2)
        self.assertRegex(mail.received[1], r"Seen from here: .*Connection\s+refused")


if __name__ == "__main__":
    main()
