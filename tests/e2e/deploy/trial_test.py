#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""The trial on a user's own data: what it refuses before it writes anything, and one small whole run."""
import os
import shlex

from cluster import main
from printed import README, printed
from trial_case import PASSWORD, TrialCase


class Trial(TrialCase):
    def test_refusals_and_a_whole_trial(self):
        self.open_database()
        os.symlink(self.uploads, self.path("link"))
        before = self.own_data()
        for options, words, code in (
                (["--dsn"], "needs a value", 2),
                (["--example", "jalan"], "needs --dsn", 2),
                (["--force-example"], "needs --example", 2),
                (["--sample"], "needs --uploads", 2),
                (["--here", "--dsn", self.dsn], "leave out --dsn", 2),
                (["--dsn", "dbname=own", f"password={PASSWORD}"], "quotes", 2),
                (["--uploads", self.uploads, "--data", __file__], "--data", 2),
                (["--uploads", self.path("absent")], "absent", 1),
                (["--uploads", self.uploads, "--dir", self.path("link/new")], "contains", 1),
                (["--uploads", self.path("link"), "--dir", self.folder], "contains", 1),
                (["--dsn", f"{self.dsn} {PASSWORD}"], "--dsn does not work", 1)):
            self.assert_one_line_error(self.trial(*options), words, code=code)
        self.assertFalse(os.path.exists(self.dir))

        _, dsn, _, uploads, _ = shlex.split(printed(README, "deploy/quickstart.sh --dsn *"))
        self.assert_report(self.trial(dsn, self.dsn, uploads, self.uploads), "36 of 36 rows", "24 of 24 files",
                           "12 of 12 packages: 12 complete", "wal_level = logical", "5 Mbit/s",
                           "rows of public.paket", "jalan desa 12: 2 files 11.pdf 23.pdf", "of reserve",
                           "could not check pg_hba.conf", "owner or right: public.paket, public.penawaran", "Next:")
        self.assertEqual(self.own_data(), before)
        self.assertEqual(sorted(os.listdir(self.dir)),
                         [".kembar-quickstart", "mapping.toml", "owners.sql", "report.txt"])


if __name__ == "__main__":
    main()
