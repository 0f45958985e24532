#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
# Subjects: node/migrate
"""`kembard --restore` fills an empty node with the original frames of a copy, or changes nothing."""
import os
import shlex
import shutil
import unittest

from cluster import main, program, run, wait_for
from documents_case import DocumentsCase, snapshot

NOBODY = 65534


class NodeRestoreTest(DocumentsCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.start_cluster("tebo", "jambi")
        self.tebo, self.jambi = self.cluster
        agent = self.start_agent(self.cluster)
        self.write("paket/1/penawaran.pdf", self.content(5_000_000))
        self.write("paket/2/kontrak.pdf", self.content(900))
        self.identical(self.cluster)
        agent.stop()
        self.cluster.ctl("--yes", "switchover", "--to", "jambi")
        last = self.cluster.wait_level()["last_index"]
        wait_for("both signatures", lambda: (self.jambi.metric("kembar_log_cosigned_index") or 0) >= last)
        self.copy = self.path("copy")
        self.exported = self.cluster.ctl_json("export", "--to", self.copy)
        self.records = self.cluster.records()[:self.exported["records"]]

    def lose(self, *nodes):
        for node in nodes:
            node.kill9()
            node.wipe()

    def restore(self, node, copy=None, before=()):
        return run(*before, program("kembard"), "--config", node.config_path, "--restore", copy or self.copy)

    def restored(self, node, **options):
        done = self.restore(node, **options)
        self.assertEqual(done.code, 0, str(done))
        self.assertIn(self.exported["root"], done.out)
        return done

    def assert_holds_the_copy(self, node):
        self.assertEqual(self.cluster.records(at=node.name)[:len(self.records)], self.records)
        target, _ = self.restore_documents(self.cluster, "--at", node.name, name=f"files-{node.name}")
        self.assertEqual(snapshot(target), snapshot(self.uploads))

    def test_both_sites_come_back_by_the_printed_command(self):
        keys = self.cluster.ctl("checkpoint", "--keys").out.split()
        signed = self.cluster.ctl("checkpoint", "--covering", "1").out
        self.lose(self.tebo, self.jambi)
        self.check_an_interrupted_restore_blocks_the_start_and_is_continued()
        printed = shlex.split(self.restored(self.jambi).out.splitlines()[-1])
        self.restored(self.jambi)  # typed twice, it does no harm
        self.jambi.start()
        # The old primary had this name. The new directory must not go on as if it were the old one.
        self.assertEqual(self.cluster.status()["state"], "no-primary")
        self.assert_holds_the_copy(self.jambi)
        self.assertLessEqual(set(keys), set(self.cluster.ctl("checkpoint", "--keys").out.split()))
        self.assertEqual(self.cluster.ctl("checkpoint", "--covering", "1").out, signed)
        self.assert_one_line_error(self.restore(self.jambi), "in use")
        self.assertEqual(printed[0], "kembarctl")
        self.cluster.ctl("--yes", *printed[1:])
        self.tebo.start()
        self.cluster.wait_level()
        self.assertEqual(self.cluster.append("baru", "setelah bencana").code, 0)
        wait_for("the documents at tebo", lambda: not any(
            package["missing_documents"] for package in self.cluster.packages(at="tebo")))
        self.assert_holds_the_copy(self.tebo)
        self.jambi.kill9()
        other = self.start_cluster("tebo", "jambi")
        other.ctl("export", "--to", self.path("other"))
        self.assert_one_line_error(self.restore(self.jambi, self.path("other")), "nothing was restored",
                                   "has a log tebo already", "import contents")

    def test_a_new_mirror_begins_with_a_copy_from_a_disk(self):
        self.assertEqual(self.cluster.append("baru", "setelah salinan").code, 0)
        self.lose(self.tebo)
        self.restored(self.tebo)
        self.tebo.start()
        self.cluster.wait_level()
        self.assert_holds_the_copy(self.tebo)
        self.assertEqual(self.cluster.records(at="tebo"), self.cluster.records(at="jambi"))

    def test_a_damaged_copy_is_refused_and_missing_documents_are_told(self):
        self.lose(self.tebo, self.jambi)
        self.assert_one_line_error(self.restore(self.tebo, self.uploads), "holds no copy")
        for name, words in (("tebo.records", "nothing was restored"), ("tebo.chunks", "lacks 1 part of documents")):
            damaged = shutil.copytree(self.copy, self.path(f"damaged-{name}"))
            with open(os.path.join(damaged, name), "r+b") as file:
                file.seek(-9, os.SEEK_END)
                byte = file.read(1)[0]
                file.seek(-9, os.SEEK_END)
                file.write(bytes([byte ^ 1]))
            self.assertFalse(os.path.exists(self.tebo.data))
            done = self.restore(self.tebo, damaged)
            self.assertEqual(done.code, 1, str(done))
            self.assertIn(words, done.err)
        shutil.copy(os.path.join(self.copy, "tebo.chunks"), damaged)  # a whole copy adds what was missing
        self.path(os.path.join(damaged, "tebo.checkpoints"), "rusak\n")
        done = self.restore(self.tebo, damaged)
        self.assertEqual(done.code, 1, str(done))
        self.assertIn("the copy lacks the signed checkpoints of log tebo", done.err)
        self.tebo.start()
        self.assert_holds_the_copy(self.tebo)

    def check_an_interrupted_restore_blocks_the_start_and_is_continued(self):
        small_files = ("sh", "-c", 'ulimit -f 4000; exec "$@"', "-")  # the kernel kills it within the large document
        self.assertNotEqual(self.restore(self.tebo, before=small_files).code, 0)
        self.assert_one_line_error(self.tebo.start_refused(), "restore", "has not ended")
        self.restored(self.tebo)
        self.tebo.start()
        self.assert_holds_the_copy(self.tebo)
        self.lose(self.tebo)
        shutil.rmtree(self.path("files-tebo"))

    @unittest.skipUnless(os.geteuid() == 0, "only root can give a folder to another user")
    def test_root_restores_its_private_copy_for_the_user_of_the_node(self):
        self.lose(self.tebo)
        os.chmod(self.folder, 0o755)
        os.chmod(self.copy, 0o700)
        os.chown(self.tebo.folder, NOBODY, NOBODY)
        self.restored(self.tebo)
        owners = {os.stat(os.path.join(folder, name)).st_uid
                  for folder, folders, files in os.walk(self.tebo.data) for name in folders + files}
        self.assertEqual(owners, {NOBODY})


if __name__ == "__main__":
    main()
