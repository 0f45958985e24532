#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`takeover` names the bids that a later change has spoiled, and its commands bring them back."""
from cluster import main
from pg_case import DATABASE
from shortfall_case import ShortfallCase


class ShortfallTest(ShortfallCase):
    def test_rows_have_passed_their_files(self):
        commands = self.lose_during_job(rows_ahead=True, warm=False)
        here = ["--dsn", self.jambi.server.dsn(DATABASE, user="kembar"), "--dir", self.jambi.dir]
        for words in (["restore", "package", "paket/1", *here], ["package", "show", "paket/1"]):
            said = self.cluster.try_ctl(*words).out
            self.assertIn(commands[0].split(" --dsn")[0], said)
            self.assertNotRegex(said, "never had|to upload")
        self.assertIn("never had 1 of", self.cluster.try_ctl("restore", "package", "paket/7", *here).out)

        self.type_all([commands[0] + " --keep row/public.penawaran/1", *commands[1:]])
        self.assertEqual(self.unreadable(), [1])
        self.type_all(commands[:1])
        self.assertEqual(self.unreadable(), [])


if __name__ == "__main__":
    main()
