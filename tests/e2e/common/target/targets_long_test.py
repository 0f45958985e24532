#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""The uploads are known under any name, with and without a canary, and a copy of them is not taken for them."""
import glob
import os
import subprocess

from cluster import main, program
from documents_case import DocumentsCase, read, snapshot
from waits import wait_initial_sync

BID = "paket/1/penawaran.pdf"
# Another server has another name, and does not see the office's processes. It mounts $1 at $2.
ELSEWHERE = ["unshare", "--uts", "--mount", "--pid", "--fork", "--mount-proc", "sh", "-ec",
             'hostname lain; mount --bind "$1" "$2"; shift 2; exec "$@"', "-"]


class WithCanaryTest(DocumentsCase):
    CANARY = ""

    def setUp(self):
        super().setUp()
        if os.geteuid() != 0:
            self.skipTest("only root can mount")
        os.chmod(self.folder, 0o755)
        self.cluster = self.start_cluster("tebo", "jambi")
        for number in range(1, 9):
            self.write(f"paket/{number}/penawaran.pdf", self.content(700))
        self.agent = self.start_agent(self.cluster, self.CANARY)
        self.wait_first_copy(self.cluster)
        wait_initial_sync(self.cluster)
        self.cluster.wait_level()
        self.top = self.path("srv")
        self.mount = f"{self.top}/mount"
        os.makedirs(self.mount)

    def take_over(self, mounted, target, *more):
        return subprocess.run(
            [*ELSEWHERE, mounted, self.mount, program("kembarctl"), "--node", self.cluster.addresses, "--yes",
             "takeover", "--to", "jambi", "--dir", target, "--owner", "daemon", "--config-dir", self.path("etc"),
             "--no-start", *more], input="yes\n", capture_output=True, text=True, timeout=120, check=False)

    def test_only_a_takeover_may_use_the_shared_folder(self):
        before = snapshot(self.uploads)
        near = [(self.uploads, self.top), (self.uploads, f"{self.mount}/baru"), (f"{self.uploads}/paket", self.mount)]
        for mounted, target, *more in [(self.uploads, self.mount, "--rehearse"), *near,
                                       *[(*one, "--rehearse") for one in near]]:
            with self.subTest(mounted=mounted, target=target, more=more):
                done = self.take_over(mounted, target, *more)
                self.assertIn("an agent records the uploads", done.stderr)
                self.assertEqual((done.returncode, snapshot(self.uploads)), (1, before))
        subprocess.run(["cp", "-a", self.uploads, self.path("copy")], check=True)
        done = self.take_over(self.path("copy"), self.mount, "--rehearse")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.agent.stop()
        self.cluster["tebo"].kill9()
        done = self.take_over(self.uploads, self.mount, "--without", "tebo")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(snapshot(self.uploads)[BID.encode()], before[BID.encode()])

    def test_a_repair_keeps_what_it_replaces_only_in_an_unknown_folder(self):
        good = read(f"{self.uploads}/{BID}")
        self.agent.stop()
        os.makedirs(f"{self.top}/paket/1")
        for folder, kept in ((self.top, [b"other"]), (self.uploads, [])):
            with open(f"{folder}/{BID}", "wb") as file:
                file.write(b"other")
            done = self.cluster.try_ctl("restore", "documents", "--to", folder, "--overwrite")
            shelves = glob.glob(f"{folder}/.kembar-aside*")
            self.assertEqual((done.code, read(f"{folder}/{BID}")), (0, good), str(done))
            self.assertEqual([read(f"{shelf}/{BID}") for shelf in shelves], kept)
            for shelf in shelves:
                self.assertIn(shelf, done.err)


class WithoutCanaryTest(WithCanaryTest):
    CANARY = "canary_every_s = 0"


if __name__ == "__main__":
    main()
