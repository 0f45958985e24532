#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: both, in the first with KEMBAR_KILL_EVERY=4
# Subjects: node/migrate
"""`kembard --migrate` and `--check` on the frozen directories: killed at every step, damaged, without room, typed by
root, and at one site only. No hint may lead an operator to empty the last copy.

KEMBAR_KILL_EVERY=N kills the conversion only at every Nth rename.
"""
import glob
import itertools
import os
import pwd
import shutil

import history
from cluster import ClusterTest, main, run, say, wait_for
from frozen import contents, kembard, root_of, unpack

OLD, CURRENT = "0b13305", "b027521b"
CHUNKS = 11  # in the old example
EVERY = int(os.environ.get("KEMBAR_KILL_EVERY", "1"))  # 1: it is killed at each rename
# Two sites may convert with different versions of Kembar. So this must never change.
CONVERTED_ROOT = "27fbcb51bbb7665a7b89d4b3ecd3c0df550d102558ddfc4d91c7b990d777b12e"


class MigrateTest(ClusterTest):
    def migrated(self, node):
        done = kembard(node, "--migrate")
        self.assertEqual(done.code, 0, str(done))
        return done

    def test_the_old_format_is_named_and_left_as_it_is(self):
        cluster, _ = unpack(self, OLD)
        node = cluster["tebo"]
        before = contents(node.data)
        refused = node.start_refused()
        self.assert_one_line_error(refused, node.data, "format 1", "--migrate", code=1)
        checked = kembard(node, "--check")
        self.assertEqual(checked.code, 1)
        self.assertRegex(checked.out, r"FIX  data format 1: .*\n .*--migrate")
        self.assertNotIn("--rebuild", refused.err + checked.out)
        self.assertEqual(contents(node.data), before)

    def test_both_sites_arrive_at_the_same_log_and_keep_their_old_files(self):
        cluster, _ = unpack(self, OLD)
        for node in cluster:
            before = contents(node.data)
            self.assertEqual(root_of(self.migrated(node)), CONVERTED_ROOT)
            self.assertEqual({**contents(os.path.join(node.data, "format-1")), "LOCK": before["LOCK"]}, before)
            self.assertIn("ok   data format 5\n", kembard(node, "--check").out)

    def test_a_current_directory_is_not_changed(self):
        cluster, _ = unpack(self, CURRENT)
        node = cluster["tebo"]
        before = contents(node.data)
        self.assertIn("format 5 already", self.migrated(node).out)
        self.assertEqual(contents(node.data), before)
        node.start()
        self.assertIn("ok   data format 5\n", kembard(node, "--check").out)
        self.migrated(node)
        node.terminate()
        node.wipe()
        self.migrated(node)
        self.assertFalse(os.path.exists(node.data))

    def test_killed_before_each_rename_and_each_deletion(self):
        cluster, said = unpack(self, OLD)
        node = cluster["tebo"]
        shutil.copytree(node.data, self.path("frozen"))
        kills = 0
        for call, step in (("rename", EVERY), ("rmdir", 1), ("fsync", 9 * EVERY)):
            for number in itertools.count(1, step):
                node.wipe()
                shutil.copytree(self.path("frozen"), node.data)
                tracer = ("strace", "-o", os.devnull, "-e", f"trace={call}", "-e",
                          f"inject={call}:signal=KILL:when={number}")
                done = kembard(node, "--migrate", before=tracer)
                if done.code == 0:
                    break
                self.assertEqual(done.code, -9, str(done))
                kills += 1
                # After the swap has begun, a node that starts ends it too.
                began = os.path.exists(os.path.join(node.data, "format-1", "CURRENT"))
                if not began or kills % 2:
                    self.migrated(node)
                node.start()
                held = (node.metric("kembar_log_durable_index"), node.metric("kembar_blob_chunks"))
                self.assertEqual(held, (said["records"], CHUNKS), f"{call} {number}")
                node.kill9()
                self.assertEqual(glob.glob(os.path.join(node.data, "convert*")), [])
        self.assertGreater(kills, 40 // EVERY)
        say(f"killed at {kills} points")

    def test_one_site_alone_takes_over(self):
        cluster, said = unpack(self, OLD)
        self.migrated(cluster["tebo"])
        cluster["tebo"].start()
        wait_for("the documents to be checked",
                 lambda: cluster["tebo"].metric("kembar_log_documents_checked_index") == said["records"])
        self.assertEqual(cluster.failover("tebo", "jambi")["lost"], "none")
        self.assertEqual(history.observe(cluster, "tebo"), said["moments"][-1]["packages"])

    def test_a_damaged_log_changes_nothing(self):
        cluster, _ = unpack(self, OLD)
        node = cluster["tebo"]
        for table in glob.glob(os.path.join(node.data, "*.sst")):
            os.truncate(table, os.path.getsize(table) - 1)
        before = contents(node.data)
        done = kembard(node, "--migrate")
        self.assertEqual(done.code, 1, str(done))
        self.assertIn("keep", done.err)
        self.assertNotIn("--rebuild", done.err)
        self.assertEqual(contents(node.data), before)

    def test_documents_that_one_site_lacks_are_named_and_fetched(self):
        cluster, _ = unpack(self, OLD)
        shutil.rmtree(os.path.join(cluster["tebo"].data, "blobs"))
        self.assertIn("  document/paket/2/gambar.pdf\n", self.migrated(cluster["tebo"]).out)
        self.assertNotIn("warning", self.migrated(cluster["jambi"]).out)
        cluster.start()
        wait_for("tebo to fetch the chunks", lambda: cluster["tebo"].metric("kembar_blob_chunks") == CHUNKS)

    def test_a_mount_point_without_room_and_then_with_room(self):
        cluster, _ = unpack(self, OLD)
        node, disk = cluster["tebo"], self.small_disk(32)
        shutil.copytree(node.data, disk, dirs_exist_ok=True)
        node.data = disk
        node.write_config([])
        before = contents(disk)
        done = kembard(node, "--migrate")
        self.assertEqual(done.code, 1, str(done))
        self.assertIn("MiB are free", done.err)
        self.assertEqual(contents(disk), before)
        self.assertEqual(run("mount", "-o", "remount,size=600m", disk).code, 0)
        self.assertEqual(root_of(self.migrated(node)), CONVERTED_ROOT)

    def test_root_migrates_for_the_user_of_the_service(self):
        if os.geteuid() != 0:
            self.skipTest("only root can give files to another user")
        cluster, _ = unpack(self, OLD)
        node = cluster["tebo"]
        self.assertEqual(run("chown", "-R", "nobody", node.data).code, 0)
        for folder in (self.folder, cluster.folder, node.folder):
            os.chmod(folder, 0o711)
        self.migrated(node)
        owners = {os.stat(os.path.join(node.data, path)).st_uid for path in contents(node.data)}
        self.assertEqual(owners, {pwd.getpwnam("nobody").pw_uid})

    def test_the_directory_of_another_node_is_refused(self):
        cluster, _ = unpack(self, OLD)
        cluster["jambi"].data = cluster["tebo"].data
        cluster["jambi"].write_config([])
        self.assert_one_line_error(kembard(cluster["jambi"], "--migrate"), "belongs to node tebo", code=1)

    def test_rebuild_is_advised_only_while_another_site_has_a_copy(self):
        cluster, _ = unpack(self, CURRENT)
        os.remove(os.path.join(cluster["tebo"].data, "CURRENT"))
        alone = cluster["tebo"].start_refused()
        self.assert_one_line_error(alone, "last copy", code=1)
        self.assertNotIn("--rebuild", alone.err)
        cluster["jambi"].start()
        self.assert_one_line_error(cluster["tebo"].start_refused(), "--rebuild", code=1)


if __name__ == "__main__":
    main()
