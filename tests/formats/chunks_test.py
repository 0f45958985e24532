#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
# Subjects: node/migrate
"""The two formats of chunks: blob files stay readable beside packs, the frozen packs open, and `kembard --migrate-back`
leads from packs to blob files, also when it is killed.

chunks-3.tar.xz is the folder `blobs` of a node of the example b027521b that has fetched all its chunks into packs."""
import glob
import itertools
import os
import shutil
import tarfile

import history
from cluster import main, wait_for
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

    def test_new_documents_go_into_packs_beside_the_blob_files(self):
        self.cluster.start()
        self.cluster.wait_level()
        self.write("paket/9/baru.pdf", self.content(50_000))
        agent = self.start_agent(self.cluster)
        wait_for("the new document", lambda: agent.documents("files") == 1)
        agent.terminate()
        wait_for("one pack at each site", lambda: all(
            [os.path.getsize(path) // 1_000 for path in packs(node)] == [50] for node in self.cluster))
        for node in self.cluster:
            self.assertEqual(node.terminate(), 0)
            self.assertIn("ok   data format 5\n", kembard(node, "--check").out)
        self.check_whole()

    def test_the_frozen_packs_open_as_they_are(self):
        self.take_frozen_packs()
        before = contents(os.path.join(self.blobs, "packs"))
        self.assertIn("Nothing was changed", kembard(self.tebo, "--migrate").out)
        self.check_whole()
        self.assertEqual(contents(os.path.join(self.blobs, "packs")), before)
        self.assert_one_line_error(kembard(self.tebo, "--migrate-back"), "in use", code=1)

    def test_the_way_back_may_be_killed(self):
        self.take_frozen_packs()
        # Each run gets one sync further than the one before.
        for number in itertools.count(1):
            kill = f"inject=fdatasync:signal=KILL:when={number}"
            done = kembard(self.tebo, "--migrate-back", before=("strace", "-o", os.devnull, "-e", kill))
            if done.code != -9:
                break
        self.assertEqual(done.code, 0, str(done))
        self.assertGreater(number, 2)
        self.assertIn("format 2 now", done.out)
        self.assertEqual(packs(self.tebo), [])
        self.check_whole()


if __name__ == "__main__":
    main()
