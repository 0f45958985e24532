#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
# Subjects: copies/archive
"""An archive of each format is restored whole by today's programs, and goes on.

archive-N.tar.xz has the objects, their key, and what the programs said that wrote them. A new format gets an example of
its own: frozen_archive_test.py Freeze.freeze, with KEMBAR_FREEZE_TO=FILE."""
import json
import os
import shutil
import tarfile

from archive_case import Archive, start_from_copy
from cluster import main
from documents_case import DocumentsCase, read, snapshot

HERE = os.path.dirname(os.path.abspath(__file__))
PLACE = 'directory = "disk"\n'


def files_of(folder):
    return {path.decode(): list(facts) for path, facts in snapshot(folder).items()}


class FrozenArchiveTest(DocumentsCase):
    def test_format_1(self):
        self.check(1, "kembar/")

    def test_format_2(self):
        self.check(2, "kembar_")

    def check(self, number, top):
        archive = Archive(self.path("frozen"), PLACE)
        with tarfile.open(os.path.join(HERE, f"archive-{number}.tar.xz")) as example:
            example.extractall(archive.folder)
        said = json.loads(read(f"{archive.folder}/said.json"))
        self.assertTrue(archive.type("verify").json()["logs"][0]["intact"])
        restored = archive.type("restore", "--to", self.path("copy")).json()
        for key in ("history", "records", "root", "signed_records"):
            self.assertEqual(restored[key], said["run"][key], key)
        cluster = start_from_copy(self, self.path("copy"))
        self.assertEqual(files_of(self.restore_documents(cluster)[0]), said["files"])
        later = archive.run(cluster)
        self.assertEqual(later["records"] - later["new_records"], said["run"]["records"])
        self.assertEqual(archive.type("restore", "--to", self.path("copy")).json()["root"], later["root"])
        heads = [name for name in files_of(f"{archive.folder}/disk") if "heads" in name]
        self.assertEqual({name[:len(top)] for name in heads}, {top}, "it keeps its format")


class Freeze(DocumentsCase):
    def freeze(self):
        cluster = self.start_cluster("tebo", "jambi")
        archive = Archive(self.path("frozen"), PLACE).make_key()
        os.mkdir(f"{archive.folder}/disk")
        self.start_agent(cluster)
        for path, content in (("paket/1/surat.pdf", self.content(700)), ("paket/2/daftar.txt", b"baris\n" * 200_000)):
            self.write(path, content)
            self.identical(cluster)
            last = archive.run(cluster)
        self.path(f"{archive.folder}/said.json", json.dumps({"run": last, "files": files_of(self.uploads)}, indent=1))
        os.unlink(archive.config)
        shutil.move(shutil.make_archive(self.path("example"), "xztar", archive.folder), os.environ["KEMBAR_FREEZE_TO"])


if __name__ == "__main__":
    main()
