#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""Uploads for which the agent must wait half a minute: one that stays open, and one that another machine writes."""
import os
import shutil

from cluster import main, run, wait_for
from foreign_files import CAPABILITIES, ForeignFilesCase, as_nobody


class SlowUploadsTest(ForeignFilesCase):
    def test_a_restore_names_an_upload_that_was_recorded_while_it_was_open(self):
        self.launch(self.make_agent(), as_nobody(CAPABILITIES))
        upload = self.begin_upload("a.pdf", b"all", 0o600)
        wait_for("the open upload to be recorded", lambda: self.sizes("a.pdf"), 60)
        done = self.cluster.ctl("restore", "documents", "--to", self.path("early"))
        self.assertIn("warning: a.pdf: it was still being written", done.err)
        upload.close()
        wait_for("the closed upload to be recorded", lambda: self.sizes("a.pdf") == [3, 3])
        self.assertEqual(self.restore_documents(self.cluster)[1]["inexact"], [])

    def test_another_machine_writes_to_a_network_file_system(self):
        """As with NFS, a change behind a mount of bindfs raises no event in front of it."""
        server = self.path("server")
        os.mkdir(server)
        if shutil.which("bindfs") is None or run("bindfs", server, self.uploads).code != 0:
            self.skipTest("bindfs cannot mount here")
        self.addCleanup(run, "umount", "-l", self.uploads)
        agent = self.launch(self.make_agent(), [])
        self.assertIn("network file system", agent.log_tail())
        self.path("server/a.pdf", b"remote")
        wait_for("the lag to show that it does not see everything", lambda: agent.documents("lag_seconds") > 3)
        wait_for("the file to be recorded long before reconcile_every_s", lambda: self.sizes("a.pdf") == [6], 60)


if __name__ == "__main__":
    main()
