#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: both, in the first with Quickstart.test_mistakes
"""Runs deploy/quickstart.sh with the programs that are built already. Checks its last line, its exit codes,
and how it treats the directory that it gets."""
import glob
import os
import re
import shutil

import rows
from cluster import BIN, SOURCE, ClusterTest, main, run, say

SCRIPT = os.path.join(SOURCE, "deploy", "quickstart.sh")
STORY = ("Safe: ", "; 1 missing or different", "10024875000  Pembangunan Jembatan Gantung",
         "paket/10024518000: incomplete", r"\$ kembarctl restore package 10024875000",
         "; 0 missing or different", "; 40 missing or different", r"\$ kembarctl change undo \d+",
         r" [1-9]\d* bids have come in", "; 0 missing or different", r"\$ kembarctl takeover",
         r", [1-9]\d* of them live; 0 missing or different")


class Quickstart(ClusterTest):
    def quickstart(self, *args):
        return run(SCRIPT, *args, seconds=400, env={"KEMBAR_BIN": os.path.abspath(BIN)})

    def check_run(self, packages, *args):
        done = self.quickstart(*args, "--exit")
        self.assertEqual(done.code, 0, str(done))
        last = done.out.rstrip("\n").split("\n")[-1]
        self.assertEqual(last, f"packages before {packages}, after {packages}, missing 0")
        self.assertRegex(done.out, r"status page: http://")
        return done

    def no_process_left(self, folder):
        paths = glob.glob(f"{folder}/*/*.pid")
        self.assertTrue(paths)
        for path in paths:
            with open(path, encoding="ascii") as handle:
                self.assertFalse(os.path.exists(f"/proc/{handle.read().strip()}"), path)

    def test_the_office_and_then_an_import_in_one_directory(self):
        """It runs as a user who is not root. readme_test.py runs it as root, below a folder that only root may enter."""
        folder, sample = self.path("var"), self.sample()
        os.mkdir(folder)
        user = []
        if os.geteuid() == 0:
            os.chmod(self.folder, 0o755)
            shutil.chown(folder, "nobody")
            user = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "env", "PATH=/usr/bin:/bin"]
        shutil.copytree(os.path.dirname(SCRIPT), self.path("deploy"))  # the repository may be closed to that user
        os.mkdir(self.path("bin"))
        for name in ("kembard", "kembarctl", "kembar-agent"):
            shutil.copy(os.path.join(BIN, name), self.path("bin"))
        for packages, options in ((40, []), (500, ["--data", sample])):
            done = run(*user, "env", "-C", self.folder, "KEMBAR_BIN=bin", "deploy/quickstart.sh", "--exit", *options,
                       seconds=400)
            self.assertEqual((done.code, done.out.split("\n")[-2:]),
                             (0, [f"packages before {packages}, after {packages}, missing 0", ""]), str(done))
            self.assertRegex(done.out, rf"(?m)^Packages +{packages} complete\n\n")
            if not options:
                self.assertRegex(done.out, "(?s)" + ".*".join(STORY))
            self.no_process_left(folder)

    def test_real_data(self):
        data = rows.data_dir()
        if data is None:
            self.skipTest("the real tender data is absent: no ../shared/data beside the repository")
        files = [os.path.join(data, f"rup-lombok-tengah-{year}.json") for year in (2014, 2015, 2017)]
        done = self.check_run(6436, "--dir", self.path("var"), "--data", *files)
        seconds = re.findall(r"\[ *([\d.]+) s\]", done.out)[-1]
        say(f"quickstart with real data: before 6436, after 6436, missing 0, in {seconds} s")

    def test_mistakes(self):
        foreign = self.path("foreign")
        os.mkdir(foreign)
        with open(os.path.join(foreign, "mine.txt"), "w", encoding="ascii") as out:
            out.write("keep")
        self.assert_one_line_error(self.quickstart("--nonsense"), "--nonsense", code=2)
        self.assert_one_line_error(self.quickstart("--data", "/absent.json"), "/absent.json")
        self.assert_one_line_error(self.quickstart("--dir", foreign, "--exit"), foreign)
        self.assertEqual(os.listdir(foreign), ["mine.txt"])
        say("unknown option, absent file, somebody else's directory: refused in one line, nothing touched")


if __name__ == "__main__":
    main()
