#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""The agent captures files that belong to the application, in a directory where it may not write, also on an old
kernel. It records no half of an upload, and it finds a file that was rewritten with the same size and time.
"""
import os

from cluster import main, program, run, wait_for
from documents_case import snapshot
from foreign_files import CAPABILITIES, ForeignFilesCase, as_nobody


class ForeignFilesTest(ForeignFilesCase):
    def check_open_uploads_wait(self, *open_files):
        self.upload("paket/1/later.pdf")  # it was written after them, so they have settled before it
        for file in open_files:
            path = os.path.relpath(file.name, self.uploads)
            self.assertEqual(self.sizes(path), [], path)
            file.write(b"rest")
            file.close()
            wait_for(f"{path} to be recorded", lambda: self.sizes(path))
            self.assertEqual(self.sizes(path), [os.path.getsize(file.name)])

    def test_private_files_are_read_by_the_capability(self):
        self.begin_upload("paket/1/a.pdf", b"secret", 0o600).close()
        agent = self.make_agent()
        check = [program("kembar-agent"), "--config", agent.config_path, "--check"]
        refused = run(*as_nobody(""), *check)
        self.assertEqual(refused.code, 1, str(refused))
        self.assertIn("CAP_DAC_READ_SEARCH", refused.out)
        self.assertNotIn("setfacl", refused.out)
        os.chmod(self.uploads, 0o700)
        allowed = run(*as_nobody(CAPABILITIES), *check)
        self.assertEqual(allowed.code, 0, str(allowed))

        self.launch(agent, as_nobody(CAPABILITIES))
        self.check_open_uploads_wait(self.begin_upload("paket/2/b.pdf", b"half", 0o600))
        self.assertEqual(snapshot(self.restore_documents(self.cluster)[0]), snapshot(self.uploads))
        self.assertEqual(os.listdir(self.uploads), ["paket"])

        # It cannot write a canary. It is still known to be alive while nothing is uploaded.
        def signs():
            return sum(record["item"] == "progress/documents/uji" for record in self.cluster.records())

        before = signs()
        wait_for("signs of life", lambda: signs() >= before + 2)
        self.assertEqual(agent.documents("alarms"), 0, agent.get("/healthz")[1])
        self.assertIn("documents/uji", self.cluster.ctl("source", "list").out)
        self.cluster.accept_lack()
        wait_for("the log to be safe", lambda: self.cluster.try_ctl("check").code == 0)

    def test_open_uploads_wait_without_a_capability(self):
        early = self.begin_upload("paket/1/early.pdf", b"half")
        self.launch(self.make_agent(), as_nobody(""))
        self.check_open_uploads_wait(early, self.begin_upload("a.pdf", b"half"), self.begin_upload("empty.pdf", b""),
                                     self.begin_upload("new/folder/b.pdf", b"half"))

    def test_a_confirmation_that_cannot_be_removed_counts_once(self):
        for name in "abc":
            self.begin_upload(name, name.encode()).close()
        agent = self.launch(self.make_agent(), as_nobody(CAPABILITIES))
        self.identical(self.cluster)
        for name in "abc":
            os.remove(os.path.join(self.uploads, name))
        wait_for("the deletions to be held", lambda: agent.documents("held_deletions") == 3)
        self.write(".kembar-confirm-deletions", b"")
        self.identical(self.cluster)
        for name in "de":
            self.begin_upload(name, name.encode()).close()
        self.identical(self.cluster)
        agent.terminate()
        for name in "de":
            os.remove(os.path.join(self.uploads, name))
        self.launch(agent, as_nobody(CAPABILITIES))
        wait_for("the next deletions to be held", lambda: agent.documents("held_deletions") == 2)
        self.assertEqual(self.sizes("d"), [1])

    def test_a_lost_mount_is_noticed_without_statx(self):
        disk, place = self.path("disk"), os.path.join(self.uploads, "arsip lama")
        os.mkdir(disk)
        os.mkdir(place)
        if run("mount", "--bind", disk, place).code != 0:
            self.skipTest("nothing can be mounted here")
        self.addCleanup(run, "umount", "-l", place)
        for path in ("a", "b", "arsip lama/c"):
            self.write(path, b"1")
        agent = self.launch(self.make_agent(), [], old_kernel=True)
        self.identical(self.cluster)
        agent.terminate()
        self.assertEqual(run("umount", place).code, 0)
        self.launch(agent, [], old_kernel=True)
        wait_for("the deletion to be held", lambda: agent.documents("held_deletions") == 1)
        self.assertIn("is not mounted", agent.get("/healthz")[1])

    def rewrite(self, path):
        path = os.path.join(self.uploads, path)
        before = os.stat(path)
        with open(path, "r+b") as file:
            file.write(self.content(before.st_size))
        os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))

    def test_a_file_that_is_rewritten_with_its_size_and_time(self):
        for name in ("a-same", "stopped", "running"):
            self.write(name, self.content(100))
        agent = self.start_agent(self.cluster)
        self.identical(self.cluster)
        agent.terminate()
        self.rewrite("stopped")
        os.chown(os.path.join(self.uploads, "a-same"), 1, 1)
        agent.start()
        wait_for("the doubt",
                 lambda: "stopped" in str(self.cluster.status()["alarms"]) and len(self.sizes("stopped")) == 2)
        compared = self.compare_documents(self.cluster, "--dir", self.uploads).json()
        self.assertEqual(compared["documents"]["differing"], 1, "a restore would bring the trusted version")
        os.utime(os.path.join(self.uploads, "stopped"))  # a person accepts the new content
        self.identical(self.cluster)
        self.rewrite("running")
        self.identical(self.cluster)
        self.assertEqual([len(self.sizes(name)) for name in ("a-same", "stopped", "running")], [1, 3, 2])

    def test_a_time_after_2262_is_limited_with_a_warning(self):
        path = self.write("future", b"1")
        os.utime(path, (15_000_000_000, 15_000_000_000))
        if os.stat(path).st_mtime != 15_000_000_000:
            self.skipTest("this file system cannot hold the year 2445")
        agent = self.start_agent(self.cluster)
        self.identical(self.cluster)
        target, report = self.restore_documents(self.cluster)
        self.assertEqual(os.stat(os.path.join(target, "future")).st_mtime, 9_223_372_000)
        self.assertEqual([file["path"] for file in report["inexact"]], ["future"])
        self.assertIn("future: its time is not within", agent.log_tail())


if __name__ == "__main__":
    main()
