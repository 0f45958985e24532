#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: docs
"""An operator types "When the disk fills" as it is printed. Nobody enlarges a disk or a quota: the steps alone bring
the room back, and the office is Safe again."""
import os
import shlex

from cluster import main, wait_for
from printed import printed
from release_case import ReleaseCase

PAGE = "docs/more/space.md"
MIB = 1 << 20
DUMP, BID = "cadangan/dump.sql", "paket/2/penawaran.pdf"


class DiskFillsTest(ReleaseCase):
    def start_office(self, small_disk_at=None, mode="max-protection"):
        cluster = self.cluster = self.make_cluster("tebo", "jambi")
        if small_disk_at:
            self.disk = self.small_disk(256)
            cluster[small_disk_at].data = os.path.join(self.disk, "data")
        else:
            cluster["jambi"].tls = '[[log]]\nid = "*"\nquota = "40MiB"\n'
        cluster.configure(node="release_wait_s = 8")
        cluster.start()
        cluster.create_log("tebo", "--mode", mode)
        self.write("paket/1/a.pdf", self.content(50_000))
        self.agent = self.start_agent(cluster, "canary_every_s = 5")
        cluster.accept_lack()
        self.identical(cluster)

    def record_dump(self):
        self.write(DUMP, self.content(36 * MIB))
        self.identical(self.cluster)
        for node in self.cluster:
            wait_for("the dump at each site", lambda node=node: self.stored(node) > 36 * MIB)

    def stored(self, node):
        return node.metric("kembar_blob_bytes")

    def fill_disk(self):
        disk = os.statvfs(self.disk)
        with open(os.path.join(self.disk, "other"), "wb") as other:  # the reserve is 16 MiB
            os.posix_fallocate(other.fileno(), 0, disk.f_bavail * disk.f_frsize - 10 * MIB)
        self.expect_advice_about_room("disk-full")

    def expect_advice_about_room(self, alarm):
        wait_for(alarm, lambda: alarm in {one["id"] for one in self.cluster.status()["alarms"]})
        self.assertNotRegex(str(self.cluster.status()["alarms"]), "contradict|accept-loss")

    def type(self, pattern, *more, **values):
        """`more` stands for the server at which a person types."""
        return self.cluster.try_ctl("--yes", *shlex.split(printed(PAGE, pattern, **values))[1:], *more)

    def follow_the_steps(self):
        self.write(BID, self.content(2 * MIB))
        self.assertIn(DUMP, self.type("kembarctl space").out)
        os.remove(os.path.join(self.uploads, DUMP))
        wait_for("the order", lambda: self.type("kembarctl release order *", PATH=DUMP).code == 0, 60, 1)
        (order,) = self.releases.run("list")
        for site in ("tebo", "jambi"):
            wait_for(f"the signature of {site}", lambda site=site: self.type(
                "kembarctl release sign *", "--at", site, ID=order["id"]).code == 0, 30, 1)
        self.cluster.append("row", "new rows keep coming", "--timeout", "2")
        self.expect_safe()
        self.assertEqual(self.releases.listed(order["id"])["state"], "done")

    def expect_safe(self):
        try:
            wait_for("the bid", lambda: self.cluster.try_ctl("package", "show", "paket/2").code == 0, 90, 1)
            wait_for("the room", lambda: all(self.stored(node) < 16 * MIB for node in self.cluster), 60, 1)
            wait_for("Safe", lambda: self.type("kembarctl status").out.startswith("Safe"), 90, 1)
        except AssertionError as error:
            raise AssertionError(f"{error}: {self.type('kembarctl status')} {self.releases.run('list')}") from error
        self.identical(self.cluster)

    def check_full_disk(self, site, mode="max-protection"):
        self.start_office(site, mode)
        self.record_dump()
        self.fill_disk()
        taken = self.cluster.append("row", "it frees no room", "--timeout", "2").code == 0
        self.assertEqual(taken, mode == "max-performance")
        self.follow_the_steps()

    def test_a_full_primary(self):
        self.check_full_disk("tebo")

    def test_a_full_mirror(self):
        self.check_full_disk("jambi")

    def test_a_full_mirror_for_which_the_primary_does_not_wait(self):
        self.check_full_disk("jambi", "max-performance")

    def test_a_full_quota(self):
        self.start_office()
        self.record_dump()
        for number in range(6):
            self.assertEqual(self.cluster.ctl("append", "--package", "test/1", "--item", number,
                                              "--file", self.path("rows", self.content(MIB))).code, 0)
        self.expect_advice_about_room("quota-full")
        self.assertEqual(self.cluster.append("row", "it has an allowance").code, 0)
        self.follow_the_steps()

    def test_a_half_sent_file_gives_its_room_back_after_restarts(self):
        self.start_office()
        self.agent.terminate()
        self.agent.write_config(self.cluster, self.uploads, 'canary_every_s = 5\nupload_limit = "2MiB"').start()
        self.write(DUMP, self.content(38 * MIB))
        wait_for("half of the dump", lambda: self.stored(self.cluster["jambi"]) > 17 * MIB, 60, 0.2)
        self.agent.stop()
        self.assertRegex(self.type("kembarctl space").out, r"MB +other +contents without a record")
        os.remove(os.path.join(self.uploads, DUMP))
        self.cluster["jambi"].terminate()
        self.cluster.start("jambi")
        self.write(BID, self.content(MIB))
        self.agent.start()
        self.expect_safe()


if __name__ == "__main__":
    main()
