#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""A node that starts on an empty mount point says so, and takes its real disk back."""
import os
import tempfile
import unittest

from cluster import ClusterTest, main, program, run, wait_for


class EmptyMountTest(ClusterTest):
    def alarms(self, cluster):
        return {alarm["id"] for alarm in (cluster.status() or {"alarms": []})["alarms"]}

    def test_the_mirror_boots_without_its_disk(self):
        cluster = self.make_cluster("tebo", "jambi")
        jambi = cluster["jambi"]
        os.mkdir(jambi.data)
        cluster.start()
        cluster.create_log("tebo")
        self.assertEqual(cluster.append("a", "with the disk").code, 0)
        self.assertNotIn("began-empty", self.alarms(cluster), "its first start is on an empty disk, too")

        jambi.terminate()
        os.rename(jambi.data, self.path("disk"))
        os.mkdir(jambi.data)
        jambi.start()
        wait_for("the alarm", lambda: "began-empty" in self.alarms(cluster))
        self.assertEqual(cluster.append("b", "without the disk").code, 0)

        # The disk is mounted while the node runs. The node must not touch it before it has started again.
        jambi.pause()
        os.rename(jambi.data, self.path("hidden"))
        os.rename(self.path("disk"), jambi.data)
        before = set(os.listdir(jambi.data))
        jambi.resume()
        wait_for("the node to end", lambda: not jambi.running())
        self.assertIn("data_directory_replaced", jambi.log_tail())
        self.assertLessEqual(before, set(os.listdir(jambi.data)))

        jambi.start()
        self.assertEqual(cluster.append("c", "with the disk again").code, 0)
        cluster.wait_level()
        wait_for("the alarms to end", lambda: not self.alarms(cluster) & {"began-empty", "link-refused"})
        self.assertEqual([r["item"] for r in cluster.records(at="jambi") if r["package"] == "test/1"], ["a", "b", "c"])

    @unittest.skipIf(os.geteuid() != 0, "only root can give a program its own /etc/fstab")
    def test_a_node_does_not_start_before_the_disk_that_fstab_names(self):
        jambi = self.make_cluster("tebo", "jambi")["jambi"]
        os.mkdir(jambi.data)
        fstab = self.path("fstab", f"/dev/sdz1 {jambi.data} ext4 nofail\n")
        done = run("unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/fstab && exec "$@"', fstab,
                   program("kembard"), "--config", jambi.config_path)
        self.assertEqual(done.code, 1, str(done))
        self.assertIn(f"sudo mount {jambi.data}", done.err)
        self.assertEqual(os.listdir(jambi.data), [])

    def test_a_node_ends_when_an_empty_disk_hides_its_directory(self):
        """A link to another file system stands for the mount."""
        jambi = self.make_cluster("tebo", "jambi")["jambi"]
        with tempfile.TemporaryDirectory(dir="/dev/shm") as disk:
            if os.stat(disk).st_dev == os.stat(os.path.dirname(jambi.data)).st_dev:
                self.skipTest("there is no second file system")
            os.symlink(disk, jambi.data)
            jambi.start()
            os.unlink(jambi.data)
            wait_for("the node to end", lambda: not jambi.running())
        self.assertIn("data_directory_replaced", jambi.log_tail())
        jambi.start()


if __name__ == "__main__":
    main()
