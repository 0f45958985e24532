#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: agent/documents
"""A file that cannot fit holds no bid back, and an excluded file is deleted only when it is gone."""
import os

from cluster import main, run, wait_for
from documents_case import DocumentsCase
from waits import wait_safe

MIB = 1 << 20


class Room(DocumentsCase):
    def records_of(self, path):
        return sum(one["item"] == f"document/{path}" for one in self.cluster.records())

    def test_a_dump_that_stays_holds_back_no_bid_and_no_deletion(self):
        cluster = self.cluster = self.make_cluster("tebo", "jambi")
        cluster["jambi"].tls = '[[log]]\nid = "*"\nquota = "12MiB"\n'
        cluster.configure()
        cluster.start()
        cluster.create_log("tebo")
        old = self.write("paket/1/a.pdf", b"pertama")
        self.start_agent(cluster)
        self.identical(cluster)
        cluster.accept_lack()
        dump = self.write("dump.sql", self.content(30 * MIB))
        wait_for("the alarm", lambda: "dump.sql" in str(cluster.status()["alarms"]), 60, 1)
        self.write("paket/2/b.pdf", self.content(3 * MIB))
        os.remove(old)
        wait_for("the bid", lambda: self.records_of("paket/2/b.pdf") == 1, 60, 1)
        wait_for("the deletion", lambda: self.records_of("paket/1/a.pdf") == 2, 60, 1)
        self.assertFalse(cluster.status()["safe"])
        os.remove(dump)
        wait_safe(cluster.status, 90, 1)

    def test_a_mount_that_hides_an_excluded_file_deletes_nothing(self):
        disk = self.small_disk(1)
        self.cluster = self.start_cluster("tebo", "jambi")
        self.write("paket/1/a.pdf", b"pertama")
        dump = os.fsdecode(self.write("cadangan/dump.sql", b"cadangan"))
        agent = self.start_agent(self.cluster)
        self.identical(self.cluster)
        agent.terminate()
        agent.write_config(self.cluster, self.uploads, 'exclude = ["cadangan"]').start()
        self.write("paket/2/b.pdf", b"kedua")
        wait_for("the agent", lambda: self.records_of("paket/2/b.pdf") == 1)
        mounted = run("mount", "--bind", disk, os.path.dirname(dump))
        self.assertEqual(mounted.code, 0, str(mounted))
        self.addCleanup(run, "umount", "--lazy", os.path.dirname(dump))
        wait_for("the guard", lambda: agent.documents("held_deletions") == 1)
        self.assertEqual(self.records_of("cadangan/dump.sql"), 1)
        self.assertEqual(run("umount", "--lazy", os.path.dirname(dump)).code, 0)
        wait_for("the file to be back", lambda: agent.documents("held_deletions") == 0)
        os.remove(dump)
        wait_for("the deletion", lambda: self.records_of("cadangan/dump.sql") == 2)


if __name__ == "__main__":
    main()
