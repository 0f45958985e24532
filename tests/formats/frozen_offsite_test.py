#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
# Subjects: copies/archive
"""What a release has stored beside a log opens with today's programs: an archive, a proof and an account.
frozen_bucket_long_test.py makes these examples, and opens the part of them that needs an S3 server."""
import shutil

from cluster import main
from frozen import without_new_keys
from hub_case import set_refusing_bucket
from offsite_case import BID, PASSWORD, OffsiteCase
from page_case import Visitor, add_page
from releases import PACKAGED


class FrozenOffsiteTest(OffsiteCase):
    def test_each_release(self):
        for commit in PACKAGED:
            with self.subTest(commit):
                self.check(*self.unpack(commit))

    def check(self, archive, said):
        self.assertTrue(archive.type("verify").json()["logs"][0]["intact"])
        self.assertEqual(archive.type("restore", "--to", f"{archive.folder}/copy").json()["root"], said["root"])

        shutil.copy(f"{archive.folder}/keys.txt", self.folder)
        now = self.proofs.verified(f"{archive.folder}/paket.proof")
        self.assertEqual(without_new_keys(now, said["proof"]), said["proof"])
        self.assertTrue(self.proofs.has(f"{archive.folder}/paket.proof", BID))

        hub = self.make_cluster("tebo", "jambi")["jambi"]
        set_refusing_bucket(self, hub)
        shutil.copytree(f"{archive.folder}/hub", hub.data, dirs_exist_ok=True)
        add_page(hub)
        hub.start()
        self.assertEqual([Visitor(hub).log_in("siti", word) == 303 for word in (PASSWORD, "salah")], [True, False])


if __name__ == "__main__":
    main()
