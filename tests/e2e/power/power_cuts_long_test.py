#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: agent/documents
"""Real power cuts under steady uploads, in a first copy, and after changes that bring no new content.

KEMBAR_ROUNDS is the number of cuts in each of the three offices with steady uploads (default 10).
"""
import itertools
import os
import pathlib
import shutil

from cluster import main, wait_for
from documents_case import snapshot
from power import Trap, cut
from power_case import PowerCase

ROUNDS = int(os.environ.get("KEMBAR_ROUNDS", "10"))


class SteadyUploads(PowerCase):
    def cut_often(self, **how):
        self.install(**how)
        self.tebo.agent.start()
        places = itertools.cycle([[self.tebo], [self.tebo, self.jambi], [self.jambi], [self.tebo]])
        for sites in itertools.islice(places, ROUNDS):
            self.cut_during_work(*sites)

    def test_ext4(self):
        self.cut_often(root="ext4")

    def test_xfs_with_a_disk_for_the_uploads(self):
        self.cut_often(root="xfs", home="xfs")

    def test_with_a_canary(self):
        self.cut_often(root="xfs", home="ext4", canary=True)


class FirstCopy(PowerCase):
    def cut_in_first_copy(self, kind, *names):
        """The uploads were just copied to this server, so some may be lost. Those in the log are not."""
        self.install(root=kind, home=kind)
        trap, agent = Trap(self), self.tebo.agent
        trap.set(400, "*.pdf")
        os.chmod(self.folder, 0o1777)  # the agent's user tells of the trap
        self.take_bids(self.tebo, 300, sizes=[900])
        self.tebo.age()
        self.take_bids(self.tebo, 600, sizes=[900])
        agent.start(env=trap.env)
        wait_for("a part of the files", lambda: trap.sprung() and agent.metric("kembar_agent_documents_files"))
        self.assertEqual(self.moment(), 0)
        recorded = {record["item"].removeprefix("document/") for record in self.cluster.records()}
        sites = [getattr(self, name) for name in names]
        cut(*sites)
        self.recover(sites, 0)
        self.assertTrue(recorded & {bid.path for bid in self.whole})
        self.assertEqual(recorded & {self.bids[number].path for number in self.spoiled}, set())

    def test_tebo_on_xfs(self):
        self.cut_in_first_copy("xfs", "tebo")

    def test_both_on_ext4(self):
        self.cut_in_first_copy("ext4", "tebo", "jambi")


class NoNewContent(PowerCase):
    def test_what_the_moment_has_passed_stays(self):
        """Each change has its own cut, because one sync may write the whole journal."""
        self.install(root="ext4", home="xfs")
        top = pathlib.Path(self.tebo.dir)
        self.take_bids(self.tebo, 12)
        self.tebo.agent.start()
        self.moment_passes()
        equal = shutil.copy2(top / "0/0/2.pdf", self.folder)
        changes = {"a deletion": (top / "0/0/1.pdf").unlink,
                   "a moved folder": lambda: (top / "0/1").rename(top / "arsip"),
                   "an empty folder": (top / "kosong").mkdir,
                   "the same content and time": lambda: os.rename(shutil.copy2(equal, self.tebo.path("home")),
                                                                  top / "0/0/2.pdf")}
        for what, change in changes.items():
            change()
            before = snapshot(top), sorted(top.rglob("*"))
            self.moment_passes()
            cut(self.tebo)
            self.tebo.boot()
            self.assertEqual((snapshot(top), sorted(top.rglob("*"))), before, what)
            self.tebo.agent.start()
            self.moment_passes()


if __name__ == "__main__":
    main()
