#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: node/store
"""The power fails while a node compacts its tables, or replaces a pack. No record and no content is lost."""
import shutil

from cluster import main, say, wait_for
from content_releases import SHORT_WAIT
from documents_case import snapshot
from power import Computer, Trap, cut
from release_case import ReleaseCase


class Compaction(ReleaseCase):
    def setUp(self):
        super().setUp()
        self.computers = {"tebo": Computer(self, "tebo", root="ext4"), "jambi": Computer(self, "jambi", root="xfs")}
        self.trap, cluster = Trap(self), self.make_cluster(*self.computers)
        for name, computer in self.computers.items():
            computer.plug(cluster[name]).data = computer.path("root", "data")
        cluster.configure(node=SHORT_WAIT)
        for node in cluster:
            node.start(env=self.trap.env)
        cluster.create_log("tebo")
        self.fill(cluster)

    def cut_and_judge(self, names, records):
        cut(*map(self.computers.get, names))
        say(f"cut at {self.trap.sprung()}")
        self.trap.set(0, "nothing")
        for name in names:
            self.computers[name].boot()
            self.cluster[name].start(env=self.trap.env)
        self.identical(self.cluster)
        self.cluster.wait_level()
        for name in self.computers:
            self.assertEqual(self.cluster.records(name)[:len(records)], records)
            target, _ = self.restore_documents(self.cluster, "--at", name, "--as-of", "newest")
            self.assertEqual(snapshot(target), snapshot(self.uploads))
            shutil.rmtree(target)
        self.cluster.ctl("verify")

    def test_of_tables(self):
        """Each start makes a table, and RocksDB compacts a few of them in a thread of low priority."""
        for name, file in (("tebo", "*.sst"), ("jambi", "*.sst"), ("tebo", "MANIFEST*"), ("jambi", "MANIFEST*")):
            node, records = self.cluster[name], self.cluster.records()
            self.trap.set(1, f"rocksdb:low*/{name}-root/*/{file}")

            def compacts(node=node):
                node.kill9()
                node.start(env=self.trap.env, wait=False)
                self.write("paket/2/penawaran.pdf", self.content(5_000))
                wait_for("the file", lambda: self.trap.sprung() or self.compare_documents(
                    self.cluster, "--dir", self.uploads).code == 0)
                return self.trap.sprung()

            wait_for("a compaction", compacts, 180)
            self.cut_and_judge([name], records)

    def test_of_a_pack(self):
        """After a release, the node seals the pack, copies the bid into a new one, and deletes the old one."""
        for number in range(1, 6):
            name, path, dump = self.random.choice(list(self.computers)), f"dump{number}", self.content(2_500_000)
            self.write(path, dump)
            self.identical(self.cluster)
            self.remove(path)
            order, records = self.releases.order(path)["id"], self.cluster.records()
            self.trap.set(number, f"*/{name}-root/data/blobs/packs/*")
            self.releases.sign_at_both(order)
            wait_for("the replacement of the pack", self.trap.sprung)
            self.cut_and_judge(list(self.computers), records)
            self.releases.wait_released(order)
            self.releases.wait_erased(dump)


if __name__ == "__main__":
    main()
