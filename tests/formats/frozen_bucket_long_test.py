#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: hub copies/archive
"""The packs that the hub of a release has stored in a bucket open with today's programs.

COMMIT-offsite.tar.xz was made by that release's programs: frozen_bucket_long_test.py Freeze.freeze, with
KEMBAR_FREEZE=COMMIT."""
import json
import os
import shutil
import tarfile
import urllib.parse

from archive_case import Archive
from cluster import main
from documents_case import read
from freeze import HERE
from history import files_of
from hub_case import bytes_in, set_blobs, wait_all_sent
from offsite_case import BID, PASSWORD, OffsiteCase
from releases import PACKAGED, programs_of, using
from s3_servers import start_s3


class BucketCase(OffsiteCase):
    def make_hub(self):
        """The mirror keeps its packs in the bucket "hub". The nodes do not run yet."""
        self.s3 = start_s3(self)
        self.s3.make_bucket("hub")
        cluster = self.make_cluster("tebo", "jambi")
        set_blobs(cluster["jambi"], 'store = "s3"\nupload_after_s = 1\n' + self.s3.toml("hub"))
        return cluster


class FrozenBucketTest(BucketCase):
    def test_the_packs_of_a_hub(self):
        for commit in PACKAGED:
            with self.subTest(commit):
                self.check_packs(commit)

    def check_packs(self, commit):
        archive, said = self.unpack(commit)
        cluster = self.make_hub()
        for name in os.listdir(f"{archive.folder}/bucket"):
            body = read(f"{archive.folder}/bucket/{name}")
            self.assertEqual(self.s3.request("PUT", f"hub/{urllib.parse.unquote(name)}", body=body)[0], 200)
        hub = cluster["jambi"]
        shutil.copytree(f"{archive.folder}/hub", hub.data, dirs_exist_ok=True)
        self.assertEqual(bytes_in(hub, "blobs/**/*.pack"), 0)
        hub.start()
        restored, _ = self.restore_documents(cluster, "--at", "jambi", name=f"{commit}/restored")
        self.assertEqual(files_of(restored), said["files"])


class Freeze(BucketCase):
    def upload(self, cluster):
        self.start_agent(cluster)
        self.write("paket/1/penawaran.pdf", BID)
        self.identical(cluster)

    def freeze(self):
        commit = os.environ["KEMBAR_FREEZE"]
        self.enterContext(using(programs_of(commit)))
        archive = Archive(self.path("frozen"), 'directory = "disk"\n').make_key()
        for name in ("disk", "bucket"):
            os.mkdir(f"{archive.folder}/{name}")
        cluster = self.make_hub()
        cluster.start()
        cluster.create_log("tebo")
        self.upload(cluster)
        cluster.ctl("account", "add", "siti", "--all", "--password-file", self.path("password", PASSWORD + "\n"))
        said = {"root": archive.run(cluster)["root"], "files": files_of(self.uploads)}
        self.agents[-1].stop()
        cluster.wait_level()
        wait_all_sent(cluster["jambi"])
        cluster["jambi"].terminate()
        cluster.stop()
        shutil.copytree(cluster["jambi"].data, f"{archive.folder}/hub")
        for key in self.s3.objects("hub"):
            self.path(f"frozen/bucket/{urllib.parse.quote(key, safe='')}", self.s3.request("GET", f"hub/{key}")[1])

        shutil.rmtree(self.uploads)
        os.mkdir(self.uploads)
        self.upload(self.start_institutions())
        said["proof"] = self.proofs.verified(self.proofs.prove("paket/1", name="frozen/paket.proof"))
        shutil.copy(self.path("keys.txt"), archive.folder)
        self.path("frozen/said.json", json.dumps(said, indent=1))
        os.unlink(archive.config)

        def plain(entry):
            entry.uid, entry.gid, entry.uname, entry.gname = 0, 0, "", ""
            return None if os.path.basename(entry.name).startswith("LOG") else entry

        with tarfile.open(os.path.join(HERE, f"{commit}-offsite.tar.xz"), "w:xz") as out:
            out.add(archive.folder, arcname=".", filter=plain)


if __name__ == "__main__":
    main()
