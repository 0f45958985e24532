#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/takeover
"""A warm directory on a disk that rots. A takeover trusts only what was read in the last week, and repairs the rest."""
import os
import shutil
import struct
import time

from cluster import Agent, main, run, wait_for
from documents_case import DocumentsCase, read

BID = "paket/1/penawaran.pdf"
MONTH = 30 * 86_400


class WarmFiles(DocumentsCase):
    def setUp(self):
        super().setUp()
        self.image, disk = self.path("disk.img"), self.path("disk")
        os.mkdir(disk)
        if (os.geteuid() != 0 or not shutil.which("mkfs.ext4") or run("mkfs.ext4", "-qb4096", self.image, "16M").code
                or run("mount", "-o", "loop", self.image, disk).code):
            self.skipTest("no image can be mounted here")
        self.addCleanup(run, "umount", "--lazy", disk)
        self.warm = os.path.join(disk, "warm")
        self.bid, self.notes = os.path.join(self.warm, BID), os.path.join(self.warm, ".kembar-checked")
        os.mkdir(self.warm)
        self.cluster = self.start_cluster("tebo", "jambi")
        self.good = read(self.write(BID, self.content(9_000)))
        self.write("paket/2/lain.pdf", self.content(9_000))
        self.office = self.start_agent(self.cluster)
        self.sink = Agent("siaga", self.path("sink")).write_sections(
            self.cluster, f'[documents_sink]\ndir = "{self.warm}"\nat = "jambi"\n')
        self.agents.append(self.sink)
        self.wait_first_copy(self.cluster)
        self.keep_warm()

    def checks(self):
        return list(struct.iter_unpack("<QII", read(self.notes)[16:])) if os.path.exists(self.notes) else []

    def keep_warm(self):
        self.sink.start()
        wait_for("two fresh notes", lambda: sum(then > time.time() - 3_600 for _, then, _ in self.checks()) == 2)
        self.sink.terminate()

    def let_a_month_pass(self):
        older = b"".join(struct.pack("<QII", mark, then - MONTH, owed) for mark, then, owed in self.checks())
        with open(self.notes, "r+b") as file:
            file.seek(16)
            file.write(older)

    def rot(self):
        with open(self.image, "r+b") as image:
            image.seek(read(self.image).index(self.good[:64]))
            image.write(bytes(64))
        with open(self.bid, "rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            self.assertNotEqual(file.read(), self.good)

    def take_over(self, code=0):
        done = self.cluster.try_ctl("--yes", "takeover", "--to", "jambi", "--dir", self.warm, "--owner", "daemon",
                                    "--config-dir", self.path("etc"), "--no-start", seconds=120)
        self.assertEqual(done.code, code, str(done))
        self.office.stop()
        return done

    def test_the_warm_agent_repairs_a_file_of_last_month(self):
        self.let_a_month_pass()
        self.rot()
        self.keep_warm()
        self.assertEqual(read(self.bid), self.good)

    def test_a_file_that_was_not_read_for_a_month_is_not_trusted(self):
        self.let_a_month_pass()
        self.rot()
        self.assertNotIn("reads the warm files", self.take_over().err)
        self.assertEqual(read(self.bid), self.good)

    def test_later_damage_is_repaired_and_is_never_a_version(self):
        self.let_a_month_pass()
        self.keep_warm()
        self.rot()
        with open(self.bid, "ab"):
            self.assertRegex(self.take_over(code=1).err, f"(?s)Start SPSE.*SPSE may start now.*not repaired.*{BID}")
        self.uploads = self.warm
        agent = self.start_agent(self.cluster, "canary_every_s = 0\naudit_every_s = 2")
        wait_for("the alarm", lambda: "damaged" in agent.get("/healthz")[1], 60)
        agent.kill9()
        agent.start()
        self.assertIn("1 damaged file was repaired", self.take_over().out)
        self.assertEqual(read(self.bid), self.good)
        self.assertEqual(os.stat(self.bid).st_uid, os.stat(self.warm).st_uid)
        wait_for("the alarm to end", lambda: "damaged" not in agent.get("/healthz")[1], 60)
        self.identical(self.cluster)
        self.assertEqual(sum(one["item"] == f"document/{BID}" for one in self.cluster.records()), 1)
        self.assertNotIn("reads the warm files", self.take_over().err)


if __name__ == "__main__":
    main()
