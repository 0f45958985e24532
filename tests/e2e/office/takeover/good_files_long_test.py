#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: common/incidents restore/plan
"""`--as-of last-good-files` on SPSE's own server, with warm copies, after an interruption, and where it is refused.

A takeover that brings many damaged files as they are writes their repairs into a file.
"""
import os
import re
import subprocess

from cluster import main, program, wait_for
from good_files_case import GoodFilesCase
from pg_case import DATABASE
from waits import wait_recorded

FILES_ONLY = ("--as-of", "last-good-files")


class GoodFilesLongTest(GoodFilesCase):
    def test_on_the_own_server_and_once_more(self):
        good = self.attack()
        self.take_over(self.tebo, *FILES_ONLY)
        before = len(self.incidents())
        self.tebo.agent.stop()
        self.tebo.agent.start(wait=False)
        self.assert_becomes_safe(self.tebo, good, before)
        self.store_bid(self.tebo)
        later = self.tebo.sums()
        self.assertIn("Nothing is restored again", self.take_over(self.tebo, *FILES_ONLY).err)
        self.assert_has(self.tebo, later)

    def test_with_warm_copies_and_a_kill(self):
        self.start_warm_copies(self.jambi, "epns_siaga")
        good = self.attack()
        self.lose(self.tebo)
        self.kill_takeover(self.jambi, "--without", "tebo", *FILES_ONLY)
        self.take_over(self.jambi, "--without", "tebo", *FILES_ONLY)
        self.cluster["tebo"].start()
        before = len(self.incidents())
        self.jambi.agent.stop()
        self.jambi.agent.start(wait=False)
        self.assert_becomes_safe(self.jambi, good, before)

    def test_many_repairs_are_in_a_file_that_brings_the_bids_back(self):
        tebo, paths = self.tebo, {number: f"paket/{number}/bid.bin" for number in range(3, 11)}
        for number, path in paths.items():
            self.upload_recorded(path)
            tebo.server.sql(DATABASE, f"UPDATE paket SET berkas = '{path}' WHERE id = {number}")
        good = self.contents(tebo.dir)
        for path in paths.values():
            os.truncate(f"{tebo.dir}/{path}", 0)
        wait_recorded(tebo)
        self.lose(tebo)
        done = self.cluster.ctl("--yes", *self.words(self.jambi, "--without", "tebo"), seconds=120)
        self.assertEqual((done.err + done.out).count("kembarctl restore"), 1)
        self.assertNotEqual(self.contents(self.jambi.dir), good)
        script, = re.findall(r"(?m)^ +sh (\S+)$", done.out)
        subprocess.run(["sh", "-ec", 'kembarctl() { "$0" --node "$NODES" "$@"; }; . "$1"', program("kembarctl"),
                        script], env={**os.environ, "NODES": self.cluster.addresses}, check=True)
        self.assertEqual(self.contents(self.jambi.dir), good)

    def test_refusals_name_what_works(self):
        def refusal(*words):
            done = self.cluster.try_ctl(*words, *FILES_ONLY)
            self.assertNotEqual(done.code, 0, str(done))
            return done.err

        documents = ("restore", "documents", "--to", self.path("pulih"))
        self.assertIn("no incident of files", refusal(*documents))
        self.tebo.server.sql(DATABASE, "INSERT INTO paket (nama) SELECT n FROM generate_series(1, 3000) n")
        self.attack()
        self.assertIn("use --as-of last-good,", refusal(*documents, "--path", "paket/1/7.doc"))
        self.assertIn("use --as-of last-good,", refusal("restore", "package", "paket/1", "--dir", self.tebo.dir,
                                                        "--dsn", self.tebo.server.dsn(DATABASE)))
        self.assertIn("use --as-of newest", refusal("package", "list"))
        self.tebo.server.sql(DATABASE, "DELETE FROM paket")
        wait_for("an incident of rows", lambda: "rows-lost" in [one["kind"] for one in self.open_incidents()], 60)
        for words in (documents, ("--yes", *self.words(self.jambi))):
            self.assertRegex(refusal(*words), "(?s)has damaged rows.*use --as-of last-good,")


if __name__ == "__main__":
    main()
