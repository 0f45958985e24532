#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: common/incidents restore/plan
"""After ransomware, `--as-of last-good-files` brings the good files and all later work."""
from cluster import main
from good_files_case import GoodFilesCase
from going_back_case import FILES


class GoodFilesTest(GoodFilesCase):
    def test_the_later_bids_stay_and_the_recovery_is_no_attack(self):
        good = self.attack()
        refused = self.cluster.try_ctl("restore", "documents", "--to", self.path("pulih"))
        self.assertIn("choose with --as-of last-good-files", refused.err)
        self.cluster.ctl("restore", "documents", "--to", self.path("pulih"), "--as-of", "last-good-files")
        self.assertEqual(self.contents(self.path("pulih")), self.contents_in(good[2]))
        self.cluster.ctl("compare", "documents", "--dir", self.path("pulih"), "--as-of", "last-good-files")

        self.lose(self.tebo)
        done = self.take_over(self.jambi, "--without", "tebo", "--as-of", "last-good-files").json()
        named = {one["kind"]: set(one["subjects"]) for one in done["losses"]}
        self.assertEqual(named["files-left-out"], {f"paket/1/{number}.pdf.locked" for number in range(FILES)})
        # The agent holds most deletions back, so those files have not changed in the log.
        self.assertEqual({path for path in named["files-set-back"] if not path.endswith(".pdf")},
                         {"paket/1/late.bin", *(f"paket/1/{number}.doc" for number in range(FILES))})
        self.assertEqual(named["unproven-files"], {"paket/1/late.bin", "paket/1/later.bin"})
        self.assertEqual(done["shortfall"]["spoiled"], [])
        (unchecked,) = [one for one in done["losses"] if one["kind"] == "unchecked-rows"]
        self.cluster.ctl(*unchecked["what"].split("kembarctl ")[1].split())
        self.cluster["tebo"].start()
        before = len(self.incidents())
        self.jambi.agent.start(wait=False)
        self.assert_becomes_safe(self.jambi, good, before)
        self.assertNotIn("are held", self.jambi.agent.log_tail(2000))


if __name__ == "__main__":
    main()
