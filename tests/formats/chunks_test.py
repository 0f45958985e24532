#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
# Subjects: node/migrate
"""The two formats of chunks: blob files move into packs at the start, also when it is killed, and the frozen packs
open.

chunks-3.tar.xz is the folder `blobs` of a node of the example b027521b that has fetched all its chunks into packs."""
import glob
import itertools
import os
import shutil
import tarfile

import history
from cluster import main
from documents_case import DocumentsCase
from freeze import HERE
from frozen import contents, kembard, unpack

ATTACHMENT = "manual/manual/1/027%2FSPK%2F2019/spk.pdf"


def packs(node):
    return glob.glob(os.path.join(node.data, "blobs", "**", "*.pack"), recursive=True)


class ChunksTest(DocumentsCase):
    def setUp(self):
        super().setUp()
        self.cluster, self.said = unpack(self, "b027521b")
        self.tebo = self.cluster["tebo"]
        self.blobs = os.path.join(self.tebo.data, "blobs")

    def take_frozen_packs(self):
        shutil.rmtree(self.blobs)
        with tarfile.open(os.path.join(HERE, "chunks-3.tar.xz")) as archive:
            archive.extractall(self.tebo.data)
        self.assertTrue(packs(self.tebo))

    def check_whole(self):
        """Tebo must have everything without asking the other site."""
        self.cluster.start()
        self.cluster.wait_level()
        self.assertEqual([node["errors"] for node in self.cluster.ctl_json("verify")["nodes"]], [[], []])
        self.assertEqual(self.tebo.metric("kembar_blob_exchange_received_bytes_total"), 0)
        newest = self.said["moments"][-1]
        self.cluster.ctl("--yes", "restore", "documents", "--to", self.path("restored"), "--at", "tebo", "--as-of",
                         newest["time"])
        files = history.files_of(self.path("restored"))
        del files[ATTACHMENT]
        self.assertEqual(files, newest["files"])

    def test_the_frozen_packs_open_as_they_are(self):
        self.take_frozen_packs()
        before = contents(os.path.join(self.blobs, "packs"))
        self.assertIn("Nothing was changed", kembard(self.tebo, "--migrate").out)
        self.check_whole()
        self.assertEqual(contents(os.path.join(self.blobs, "packs")), before)

    def test_blob_files_move_at_the_start_which_may_be_killed(self):
        def blob_files():
            return glob.glob(os.path.join(self.blobs, "*.blob"))

        # Each start gets one sync further than the one before, until a pack is begun.
        shutil.copytree(self.tebo.data, self.path("frozen"))
        for number in itertools.count(1):
            shutil.rmtree(self.tebo.data)
            shutil.copytree(self.path("frozen"), self.tebo.data)
            kill = f"inject=fdatasync:signal=KILL:when={number}"
            done = kembard(self.tebo, before=("timeout", "30", "strace", "-o", os.devnull, "-e", kill))
            self.assertIn(done.code, (-9, 137), str(done))
            if packs(self.tebo):
                break
        self.assertTrue(blob_files())
        self.check_whole()
        for node in self.cluster:
            self.assertEqual(glob.glob(os.path.join(node.data, "blobs", "*.blob")), [])


if __name__ == "__main__":
    main()
