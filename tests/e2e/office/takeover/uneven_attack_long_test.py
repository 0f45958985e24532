#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: common/incidents restore/plan
"""A takeover after ransomware that began slowly, in an office whose later uploads belong to no package."""
import time

from cluster import main, wait_for
from edited_office import commands_in
from going_back_case import FILES
from good_files_case import GoodFilesCase
from local_office import tree
from pg_case import DATABASE
from waits import wait_no_difference

FIRST, PAUSE_S = "paket/1/penawaran.pdf", 10


class UnevenAttackTest(GoodFilesCase):
    MORE_SCHEMA = GoodFilesCase.MORE_SCHEMA + ", ADD lampiran int; CREATE TABLE content (id int PRIMARY KEY, path text)"
    MORE_RULES = GoodFilesCase.MORE_RULES + ('[[attachment]]\ntable = "public.paket"\ncolumn = "lampiran"\n'
                                             '[[files]]\ntable = "public.content"\nnumber = "id"\npath = "path"\n')

    def attack_unevenly(self):
        """Returns the files without the damage."""
        self.tebo.server.sql(DATABASE, f"UPDATE paket SET berkas = '{FIRST}' WHERE id = 1")
        files = self.fill()[2]
        self.upload_recorded(FIRST)
        time.sleep(PAUSE_S)  # so the incident does not count that file
        self.encrypt()
        return files

    def take_over_and_repair(self, as_of):
        self.cluster.wait_level()
        self.lose(self.tebo)
        done = self.cluster.ctl("--yes", *self.words(self.jambi, "--without", "tebo", "--as-of", as_of))
        self.assertIn("The start of the incident is an estimate. 1 file was overwritten", done.out)
        self.assertNotIn("confirm-deletions", done.err + done.out)
        (repair,) = commands_in(done.out)
        self.cluster.ctl(*repair)
        return done.out

    def test_last_good_names_the_first_file(self):
        files = self.attack_unevenly()
        self.take_over_and_repair("last-good")
        self.assertEqual(tree(self.jambi.dir), files)

    def test_the_licences_stay_and_one_that_never_arrived_is_named(self):
        tebo, files = self.tebo, self.attack_unevenly()
        self.write(tebo, ".ijin")
        tebo.server.sql(DATABASE, "INSERT INTO content SELECT n, 'paket/1/' || n || '.ijin' "
                                  f"FROM generate_series(0, {FILES}) n")
        self.wait_in_log(".ijin")
        wait_no_difference(self.cluster.try_ctl, *tebo.rows_to_compare(), "--as-of", "newest")
        files |= {path: facts for path, facts in tree(tebo.dir).items() if path.endswith(".ijin")}
        shown = self.take_over_and_repair("last-good-files")
        self.assertIn(f"Outside the packages: paket/1/{FILES}.ijin", shown)
        self.cluster["tebo"].start()
        before = len(self.incidents())
        self.jambi.agent.start(wait=False)
        for site in ("jambi", "tebo"):
            wait_for(f"{site} to miss the licence", lambda: any(
                one["id"] == "files-missing" and site in one["nodes"] for one in self.cluster.status()["alarms"]), 90)
            self.cluster.ctl("acknowledge", site, "--id", "files-missing", "--reason", "it never arrived")
        self.assert_becomes_safe(self.jambi, (*tebo.sums()[:2], files), before)


if __name__ == "__main__":
    main()
