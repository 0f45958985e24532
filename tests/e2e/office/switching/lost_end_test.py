#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""A node whose disk has lost its newest writes knows that, and no failover to it says that nothing was lost."""
import glob
import os
import shutil

from cluster import ClusterTest, main, wait_for

FAILOVER = ("--yes", "failover", "--to", "jambi", "--without", "tebo")


def live_wal(node):
    return max(glob.glob(os.path.join(node.data, "*.log")))


def place_of(node, text):
    with open(live_wal(node), "rb") as wal:
        return wal.read().index(text.encode())


class LostEnd(ClusterTest):
    def setUp(self):
        super().setUp()
        self.cluster = self.start_cluster("tebo", "jambi")
        self.tebo, self.jambi = self.cluster["tebo"], self.cluster["jambi"]
        self.fill("old", 2)
        for node in self.cluster:  # a start moves the write-ahead log into tables
            node.terminate()
        self.cluster.start()
        self.cluster.wait_level()
        self.fill("new", 4)

    def fill(self, name, count):
        for number in range(count):
            self.assertEqual(self.cluster.append(f"{name}{number}", f"content of {name}{number}").code, 0)
        self.cluster.wait_level()

    def items(self, at):
        return [record["item"] for record in self.cluster.records(at) if record["kind"] == "put"]

    def alarms(self):
        return {alarm["id"] for alarm in self.cluster.status()["alarms"]} & {"end-lost", "end-was-lost"}

    def assert_loss_must_be_accepted(self, items):
        wait_for("the alarm", lambda: self.alarms() == {"end-lost"})
        self.assert_one_line_error(self.cluster.try_ctl(*FAILOVER), "write-ahead log of jambi", "--accept-loss")
        self.assertEqual(self.cluster.failover("jambi", "tebo", options=["--accept-loss"])["lost"], "unknown")
        self.assertEqual(self.items("jambi"), items)
        wait_for("the alarm to become a warning", lambda: self.alarms() == {"end-was-lost"})

    def test_a_deleted_file_is_remembered_across_restarts(self):
        self.cluster.stop()
        os.remove(live_wal(self.jambi))
        os.remove(os.path.join(self.jambi.data, "written"))  # as in a directory of version 0.1.0
        self.jambi.start()
        self.jambi.kill9()
        self.jambi.start()
        self.assert_loss_must_be_accepted(["old0", "old1"])

    def test_a_shortened_file_looks_like_a_torn_write_and_is_none(self):
        self.cluster.stop()
        os.truncate(live_wal(self.jambi), place_of(self.jambi, "content of new3"))
        self.jambi.start()
        self.assert_loss_must_be_accepted(["old0", "old1", "new0", "new1", "new2"])

    def test_the_last_copy_can_be_salvaged(self):
        self.cluster.stop()
        with open(live_wal(self.jambi), "r+b") as wal:
            wal.seek(place_of(self.jambi, "content of new2"))
            wal.write(b"C")
        self.assert_one_line_error(self.jambi.start_refused(), "is damaged", "last copy")
        self.jambi.start("--salvage")
        with open(max(glob.glob(os.path.join(self.jambi.data, "salvaged-*", "*.log"))), "rb") as kept:
            self.assertIn(b"content of new3", kept.read())
        self.assert_loss_must_be_accepted(["old0", "old1", "new0", "new1"])

    def test_one_salvage_is_enough_also_if_the_first_write_is_damaged(self):
        self.cluster.stop()
        with open(live_wal(self.jambi), "r+b") as wal:
            wal.seek(13)
            wal.write(b"X")
        self.assert_one_line_error(self.jambi.start_refused(), "is damaged")
        self.jambi.start("--salvage").terminate()
        self.jambi.start()
        self.assert_loss_must_be_accepted(["old0", "old1"])

    def test_the_other_site_sends_the_end_again(self):
        for node in (self.jambi, self.tebo):
            items = self.items("tebo")
            node.kill9()
            os.remove(live_wal(node))
            node.start()
            self.cluster.wait_level()
            self.assertEqual(self.items(node.name), items)
            wait_for("the doubt to end", lambda: self.alarms() == {"end-was-lost"})
            self.cluster.ctl("--yes", "acknowledge", node.name)
            wait_for("the warning to end", lambda: not self.alarms())
        self.cluster.wait_level()
        self.tebo.kill9()
        self.assertEqual(self.cluster.failover("jambi", "tebo")["lost"], "none")

    def test_only_the_operator_knows_that_a_restarted_mirror_is_no_snapshot(self):
        self.jambi.terminate()
        shutil.copytree(self.jambi.data, self.path("snapshot"))
        self.jambi.start()
        self.fill("newest", 1)
        self.cluster.stop()
        self.jambi.wipe()
        os.rename(self.path("snapshot"), self.jambi.data)
        self.jambi.start()
        done = self.cluster.ctl("--output", "json", *FAILOVER)
        self.assertIn("snapshot", done.err)
        self.assertEqual(done.json()["assurance"], "the disk of jambi is not an old copy or a snapshot")

    def test_a_lone_mirror_says_that_a_failover_would_commit_more(self):
        def mirror_hides_a_record():
            self.cluster.wait_level()
            self.assertEqual(self.cluster.append("last", "x").code, 0)
            self.jambi.kill9()
            self.tebo.kill9()
            self.jambi.start()
            status = self.cluster.node_status("jambi")
            if status["commit_index"] == status["durable_index"]:
                self.tebo.start()
            return status["commit_index"] < status["durable_index"]

        wait_for("a mirror that is killed before it has saved the commit", mirror_hides_a_record, 60)
        for command in (("log", "read"), ("export", "--to", self.path("copy"))):
            self.assertRegex(" ".join(self.cluster.ctl(*command).err.split()),
                             r"jambi holds \d+ more records?, which can be read only after a failover")
        self.cluster.failover("jambi", "tebo")
        self.assertEqual(self.cluster.ctl("log", "read").err, "")


if __name__ == "__main__":
    main()
