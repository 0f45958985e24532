#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: common/incidents
"""A folder of uploads that is restored, or mounted late, is recorded again without a confirmation."""
import datetime
import json
import os
import pathlib
import re
import shlex
import shutil
import time

from cluster import main, run, wait_for
from foreign_files import CAPABILITIES, ForeignFilesCase, as_nobody
from waits import wait_shown

FILES = [f"paket/{number % 3}/{number}.pdf" for number in range(150)]


class LostFolderTest(ForeignFilesCase):
    def open_office(self, before, more=""):
        for path in FILES:
            self.begin_upload(path, path.encode()).close()
        self.agent = self.launch(self.make_agent(more), before)
        self.cluster.accept_lack()
        wait_shown(lambda: self.cluster.try_ctl("status").out, r"\ASafe")

    def restart_with_settle_ms(self, settle_ms, before):
        self.agent.terminate()
        config = pathlib.Path(self.agent.config_path)
        config.write_text(re.sub(r"settle_ms = \d+", f"settle_ms = {settle_ms}", config.read_text("utf-8")), "utf-8")
        self.launch(self.agent, before)

    def wait_first_incident(self):
        return wait_for("an incident", lambda: self.cluster.ctl_json("incident", "list"), 40)[0]

    def wait_all_held(self):
        wait_for("the held deletions", lambda: (self.agent.documents("held_deletions") or 0) >= len(FILES), 40)

    def restore(self, moment):
        """Returns the words of the next step."""
        done = self.cluster.ctl("restore", "documents", "--to", self.uploads, "--overwrite", "--as-of", moment)
        return shlex.split(re.search(r"0 missing, 0 not overwritten\nNext: .*?kembarctl (.*)", done.out)[1])

    def assert_goes_on(self):
        """Only in a folder that the agent believes does it record a deletion."""
        self.upload("paket/1/new.pdf")
        wait_shown(lambda: self.cluster.try_ctl("status").out, r"\ASafe")
        os.remove(f"{self.uploads}/paket/1/new.pdf")
        wait_for("the deletion", lambda: self.sizes("paket/1/new.pdf") == [5, None])
        self.assertEqual([path for path in FILES if not os.path.exists(f"{self.uploads}/{path}")], [])
        self.identical(self.cluster)
        self.assertNotIn(" 0 deletions", self.agent.log_tail(200))

    def test_the_folder_itself_is_deleted(self):
        self.open_office(as_nobody(CAPABILITIES))
        # The default. With less, a short pause of the deletion makes its first files ordinary deletions.
        self.restart_with_settle_ms(2000, as_nobody(CAPABILITIES))
        owner = os.stat(self.uploads).st_uid
        for keeps_inode in (False, True):  # a new folder may get the inode of the old one, unless that is open
            if keeps_inode:
                self.addCleanup(os.close, os.open(self.uploads, os.O_RDONLY))
            shutil.rmtree(self.uploads)
            wait_for("the alarm", lambda: self.agent.documents("alarms"))
            self.assertEqual(self.restore("newest")[0], "status")
            self.assertEqual(os.stat(self.uploads).st_uid, owner)
            self.upload(f"paket/1/{keeps_inode}.pdf")
        self.assert_goes_on()

    def test_the_first_files_of_a_large_loss_are_held_with_the_rest(self):
        self.open_office([])
        self.restart_with_settle_ms(4000, [])
        self.upload("paket/1/new.pdf")
        for path in ["paket/1/new.pdf", *FILES, ".kembar-canary"]:  # as slowly as in a large folder
            os.remove(f"{self.uploads}/{path}")
            time.sleep(0.02)
        self.wait_all_held()
        self.assertEqual(self.sizes(FILES[0]), [len(FILES[0])])

    def test_the_canary_is_newer_than_the_last_good_moment(self):
        self.open_office([], "canary_every_s = 1\n")
        for path in FILES:
            os.remove(f"{self.uploads}/{path}")
        number = self.wait_first_incident()["id"]
        self.assertIn(f"kembarctl incident close {number} ", self.cluster.ctl("incident", "list").out)
        canaries = len(self.sizes(".kembar-canary"))
        wait_for("later canaries", lambda: len(self.sizes(".kembar-canary")) > canaries + 3)
        self.upload("paket/1/later.pdf")
        os.rename(self.uploads, self.path("deleted"))
        self.cluster.ctl(*self.restore("last-good"))
        self.assertTrue(os.path.exists(f"{self.uploads}/paket/1/later.pdf"))
        self.assert_goes_on()

    def test_the_disk_is_mounted_late_and_hides_an_upload(self):
        self.open_office(as_nobody(CAPABILITIES))
        self.agent.terminate()
        os.rename(self.uploads, self.path("disk"))
        os.mkdir(self.uploads, 0o755)
        self.launch(self.agent, as_nobody(CAPABILITIES))
        self.wait_all_held()
        self.upload("hidden.pdf")
        self.assertEqual(self.agent.documents("held_deletions"), len(FILES))
        if run("mount", "--bind", self.path("disk"), self.uploads).code != 0:
            self.skipTest("this user may not mount")
        self.addCleanup(run, "umount", "-l", self.uploads)
        hint = wait_for("the hint", lambda: re.search(
            r"a mount hides files .*?; to bring them back: kembarctl ([^;]*);", self.agent.get("/healthz")[1]))
        self.cluster.ctl(*shlex.split(hint[1]))
        self.assert_goes_on()

    def test_a_stored_incident_about_hidden_files_holds_their_deletions(self):
        self.open_office([])
        self.agent.terminate()
        watcher = next(one for one in self.cluster.records() if one["source"].endswith("/incidents"))
        now = datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        incident = {"kind": "directory-hidden", "time": now, "last_good_index": watcher["index"],
                    "last_good_time": now, "lost": 1, "packages": 0, "value": "0", "examples": []}
        source = watcher["item"].partition("/")[2]
        self.cluster.ctl("append", "--source", watcher["source"], "--package", "-", "--item", f"incident/7/{source}",
                         "--file", self.path("incident.json", json.dumps(incident)))
        os.remove(f"{self.uploads}/{FILES[0]}")
        self.launch(self.agent, [])
        wait_for("a verdict", lambda: self.agent.documents("held_deletions") or None in self.sizes(FILES[0]))
        self.assertEqual(self.sizes(FILES[0]), [len(FILES[0])])


if __name__ == "__main__":
    main()
