#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""A rehearsal gives SPSE the office's data, and leaves the server as it was. A takeover ends one that waits."""
import os

from cluster import main, say, wait_for
from notify_case import NotifyCase, Webhook, webhook_to
from pg_case import DATABASE
from rehearsal_case import AGREED, RehearsalCase
from waits import wait_recorded


class RehearsalTest(RehearsalCase, NotifyCase):
    def assert_told(self, pattern):
        """By the dry run, and by the office's weekly report."""
        chat = self.serve(Webhook)
        self.configure(self.cluster, webhook_to(chat))
        self.notify()
        os.remove(self.state)
        self.cluster.wait_level()
        for told in (chat.received[0], self.cluster.ctl(*self.words(self.jambi, "--dry-run", *AGREED)).out):
            self.assertRegex(" ".join(told.split()), pattern)

    def test_one_is_answered_and_one_meets_the_disaster(self):
        tebo, jambi = self.tebo, self.jambi
        self.install_spse()
        before, sums = self.all_of_jambi(), tebo.sums()
        self.assertIn("SPSE is recorded on this server", self.take_over(tebo, "--rehearse", code=1).err)
        self.assertIn(f"--set-aside {DATABASE}", self.take_over(jambi, "--rehearse", code=1).err)
        self.assert_told("No rehearsal of SPSE (in Jambi )?is recorded")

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
        self.assert_told(r"last rehearsed in Jambi on \d+ \w+ 20\d\d .* schema has not changed since")
        self.assertNotIn("rehears", str(self.take_over(jambi, "--dry-run", *AGREED).json()["warnings"]))

        rehearsal = self.rehearse(*AGREED)
        tebo.server.sql(DATABASE, "CREATE INDEX versi_baru ON paket (nama)")
        wait_for("the new schema", lambda: b"versi_baru" in tebo.agent.tail.update().latest["schema/post-data"])
        wait_recorded(tebo)
        sums = tebo.sums()
        self.assert_told("last rehearsed in Jambi .* schema has changed since")
        self.store_bid(jambi)
        self.lose(tebo)
        self.assertRegex(self.take_over(jambi, "--without", "tebo", *AGREED).err, r"schema\s+has\s+changed")
        self.assertIn("A takeover has ended this rehearsal", self.answer(rehearsal, "yes\n", code=1))
        self.assert_has(jambi, sums)
        kept = jambi.server.sql("postgres", "SELECT datname FROM pg_database WHERE datname ~ 'rehears'")
        self.assertEqual(jambi.server.admin.sql(kept, "SELECT nama FROM paket WHERE id > 50"), "Penawaran 2")
        self.assertLessEqual({"lama.pdf", "paket/2/baru/penawaran.pdf"}, set(self.files_aside()))


if __name__ == "__main__":
    main()
