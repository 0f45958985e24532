#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/rebuild
"""A takeover restores only into a folder that this server confirms, and ignores no option that names a place."""
import glob
import json
import os
import re
import shlex
import shutil

from cluster import main, run
from documents_case import read
from office_applications import USER
from pg_case import DATABASE
from takeover_case import TakeoverCase


class PlacesTest(TakeoverCase):
    def lose_tebo_with_its_folder(self):
        """Returns what Tebo had. From now on, Jambi's application expects the office's path."""
        sums = self.tebo.sums()
        self.lose(self.tebo)
        shutil.rmtree(self.tebo.dir)
        self.jambi.dir = self.tebo.dir
        return sums

    def without_dir(self, *more):
        return self.cluster.try_ctl(
            "--yes", "--output", "json", "takeover", "--to", "jambi", "--without", "tebo", "--no-start", "--dsn",
            self.jambi.server.dsn("postgres"), "--config-dir", self.jambi.config_dir, *more, seconds=120)

    def type_hint(self, hint):
        command = re.search(r"kembarctl (takeover [^;)]*)", hint)[1]
        done = self.cluster.try_ctl("--yes", *shlex.split(command), seconds=120)
        self.assertEqual(done.code, 0, str(done))

    def assert_needs_dir(self, cause):
        """Returns the hint of the dry run."""
        before = run("find", self.jambi.dir, "-printf", "%p %u %C@\n").out
        done = self.without_dir("--dry-run")
        self.assertEqual((done.code, done.json()["ready"], done.json()["dir"]), (1, False, None), str(done))
        lack, = done.json()["lacks"]
        self.assertIn(f"{self.jambi.dir} {cause}", lack["what"])
        for refused in (self.without_dir(), self.without_dir("--rehearse")):
            self.assertEqual(refused.code, 1, str(refused))
            self.assertIn(cause, refused.err)
            self.assertIn(f"--dir {self.jambi.dir}", refused.err)
        self.assertEqual(run("find", self.jambi.dir, "-printf", "%p %u %C@\n").out, before)
        self.assertEqual(self.cluster.status()["primary"], "tebo")
        return lack["hint"]

    def test_each_cause_needs_dir_and_its_hint_is_enough(self):
        sums, folder = self.lose_tebo_with_its_folder(), self.jambi.dir

        def follow_hint(cause):
            self.type_hint(self.assert_needs_dir(cause))
            self.assertEqual(self.without_dir("--dry-run").json()["dir"], folder)
            os.remove(f"{self.jambi.config_dir}/takeover.toml")

        follow_hint("does not exist")
        os.mkdir(folder)
        follow_hint("does not belong to SPSE's user")
        shutil.chown(folder, USER)
        self.assertEqual(self.without_dir("--dry-run").json()["dir"], folder)
        self.path(f"{folder}/.gitkeep", "of the installer")
        follow_hint("has hidden files")

        # Somebody else's files stay, even with --dir. Hidden files do so at any other path.
        self.path(f"{folder}/milik-jambi.pdf", "theirs")
        self.assertIn("--dir DIR", self.assert_needs_dir("is not empty"))
        self.assertIn("not those of this office", self.without_dir("--dir", folder).err)
        os.remove(f"{folder}/milik-jambi.pdf")
        os.mkdir(self.path("home"))
        self.path("home/.profile", "theirs")
        self.assertIn("not those of this office", self.without_dir("--dir", self.path("home")).err)

        self.type_hint(self.without_dir().err)
        self.assert_has(self.jambi, sums)
        self.assertEqual([read(path) for path in glob.glob(f"{folder}.before-*/.gitkeep")], [b"of the installer"])

    def test_a_missing_folder_needs_one_more_option(self):
        sums = self.lose_tebo_with_its_folder()
        self.type_hint(self.without_dir().err)
        self.assert_has(self.jambi, sums)

    def assert_other_places_refused(self, wanted):
        jambi = self.jambi
        before = jambi.sums(), read(jambi.agent.config_path)
        for dry_run in ([], ["--dry-run"]):
            done = self.without_dir("--dir", wanted, *dry_run)
            self.assertEqual(done.code, 1, str(done))
            self.assertIn(f"kembarctl protect --spse-is-here --documents {wanted}", done.out + done.err)
        self.assertFalse(os.path.lexists(wanted))
        self.assertEqual((jambi.sums(), read(jambi.agent.config_path)), before)

    def assert_other_database_refused(self):
        done = self.without_dir("--database", "lain")
        self.assertEqual(done.code, 1, str(done))
        self.assertIn(f"in the database {DATABASE}", done.err)
        self.assertEqual(self.jambi.server.sql("postgres", "SELECT 1 FROM pg_database WHERE datname = 'lain'"), "")

    def test_a_finished_takeover_refuses_another_place(self):
        jambi, wanted = self.jambi, self.path("srv") + "/spse/uploads"
        self.lose(self.tebo)
        self.take_over(jambi, "--without", "tebo")
        state = f"{jambi.config_dir}/takeover.state"
        finished = json.loads(read(state))
        self.assert_other_places_refused(wanted)
        self.assert_other_database_refused()

        # The command was interrupted in its last step, when SPSE may already run.
        self.path(state, json.dumps({**finished, "finished": False, "results": {
            step: result for step, result in finished["results"].items() if step != "agent"}}))
        self.assert_other_places_refused(wanted)
        self.assert_other_database_refused()
        self.take_over(jambi, "--without", "tebo", "--database", DATABASE)

        self.start_agent_of(jambi)
        self.assert_other_places_refused(wanted)
        self.assert_other_database_refused()
        os.remove(state)
        self.assert_other_places_refused(wanted)

        link = re.search(r"link the folder: ([^;]*)", self.without_dir("--dir", wanted).err)[1]
        self.assertEqual(run("sh", "-c", link).code, 0, link)
        self.assertEqual(read(f"{wanted}/paket/2/laporan.pdf"), b"of another user")
        self.assertEqual(self.without_dir("--dir", wanted).code, 0)

    def test_an_interrupted_takeover_starts_over_in_another_folder(self):
        jambi, first = self.jambi, self.path("first")
        sums = self.tebo.sums()
        self.lose(self.tebo)
        os.mkdir(jambi.agent.config_path)  # so the step "configuration" fails
        self.assertEqual(self.without_dir("--dir", first).code, 1)
        self.assertEqual(read(f"{first}/paket/2/laporan.pdf"), b"of another user")
        os.rmdir(jambi.agent.config_path)
        done = self.take_over(jambi, "--without", "tebo")
        self.assertIn(f"was restoring into {first}. This one starts over in {jambi.dir}.", " ".join(done.err.split()))
        self.assert_has(jambi, sums)
        self.assertIn(f'dir = "{jambi.dir}"', read(jambi.agent.config_path).decode())


if __name__ == "__main__":
    main()
