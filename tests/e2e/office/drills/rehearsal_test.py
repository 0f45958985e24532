#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""A rehearsal gives SPSE the office's data, and leaves the server as it was. A takeover ends one that waits."""
from cluster import main, say
from pg_case import DATABASE
from rehearsal_case import AGREED, RehearsalCase


class RehearsalTest(RehearsalCase):
    def test_one_is_answered_and_one_meets_the_disaster(self):
        tebo, jambi = self.tebo, self.jambi
        self.install_spse()
        before, sums = self.all_of_jambi(), tebo.sums()
        self.assertIn("SPSE is recorded on this server", self.take_over(tebo, "--rehearse", code=1).err)
        self.assertIn(f"--set-aside {DATABASE}", self.take_over(jambi, "--rehearse", code=1).err)

        rehearsal = self.rehearse(*AGREED)
        self.assertRegex(rehearsal.shown, r"(?s)1\. First cut SPSE .*tender paket/1.* its document penawaran\.pdf")
        self.assert_has(jambi, sums)
        self.store_bid(jambi)
        self.assertIn("another rehearsal is running", self.take_over(jambi, "--rehearse", code=1).err)
        self.assertIn("has not ended", str(self.take_over(jambi, "--dry-run", *AGREED).json()["warnings"]))
        say(rehearsal.shown + self.answer(rehearsal, "perhaps\nyes\n"))
        self.assertEqual(self.all_of_jambi(), before)
        self.assertEqual(self.files_aside(), ["paket/1/baru/penawaran.pdf"])
        self.assertEqual((self.drills(), self.cluster.status()["primary"]), ([("rehearsal", "passed")], "tebo"))

        rehearsal = self.rehearse(*AGREED)
        self.store_bid(jambi)
        self.lose(tebo)
        self.take_over(jambi, "--without", "tebo", *AGREED)
        self.assertIn("A takeover has ended this rehearsal", self.answer(rehearsal, "yes\n", code=1))
        self.assert_has(jambi, sums)
        kept = jambi.server.sql("postgres", "SELECT datname FROM pg_database WHERE datname ~ 'rehears'")
        self.assertEqual(jambi.server.admin.sql(kept, "SELECT nama FROM paket WHERE id > 50"), "Penawaran 2")
        self.assertLessEqual({"lama.pdf", "paket/2/baru/penawaran.pdf"}, set(self.files_aside()))


if __name__ == "__main__":
    main()
