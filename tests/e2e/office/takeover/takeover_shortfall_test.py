#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""`takeover` names the bids that a later change has spoiled, and its commands bring them back."""
import datetime
import re

from cluster import main
from interfaces import assert_keys_kept
from local_office import Office
from office_applications import Bids
from page_case import committee_of
from pg_case import DATABASE, PgTest
from shortfalls import lose_during_job


class ShortfallTest(PgTest):
    def setUp(self):
        super().setUp()
        self.bids = Bids()
        self.office = Office(self, self.bids)
        self.cluster, self.tebo, self.jambi = self.office.cluster, self.office.tebo, self.office.jambi
        self.committee = committee_of(self.cluster)

    def test_rows_have_passed_their_files(self):
        commands = lose_during_job(self.office, rows_ahead=True, warm=False)
        self.assert_committee_is_told()
        here = ["--dsn", self.jambi.server.dsn(DATABASE, user="kembar"), "--dir", self.jambi.dir]
        for words in (["restore", "package", "paket/1", *here], ["package", "show", "paket/1"]):
            said = self.cluster.try_ctl(*words).out
            self.assertIn(commands[0].split(" --dsn")[0], said)
            self.assertNotRegex(said, "never had|to upload")
            command, answer = " ".join(words[:2]), self.cluster.try_ctl("--output", "json", *words).json()
            assert_keys_kept(f"earlier of {command}", command, {"earlier": answer["earlier"]})
        stated = self.cluster.try_ctl("--output", "json", "report").json()["statement"]
        assert_keys_kept("stated shortfall", "report", {"statement": {"shortfall": stated["shortfall"]}})
        assert_keys_kept("shortfall", "takeover",
                         {"shortfall": self.office.take_over(self.jambi, "--without", "tebo").json()["shortfall"]})
        self.assertIn("never had 1 of", self.cluster.try_ctl("restore", "package", "paket/7", *here).out)

        self.office.type_all([commands[0] + " --keep row/public.penawaran/1", *commands[1:]])
        self.assertEqual(self.bids.unreadable(self.jambi), [1])
        self.office.type_all(commands[:1])
        self.assertEqual(self.bids.unreadable(self.jambi), [])

    def assert_committee_is_told(self):
        def page(query):
            return self.committee("jambi", query)

        until = self.office.take_over(self.jambi, "--without", "tebo").json()["safe_until"]
        minute = datetime.datetime.fromisoformat(until).strftime(":%M:%S")
        first = re.sub("(?s)<section class=next>.*?</section>", "", page("/?lang=en"))  # without the staff's steps
        self.assertRegex(first, f"(?s)SPSE has moved to Jambi.*got after [^<]*{minute}.*5 packages are incomplete")
        self.assertNotRegex(first, "runs in Jambi(?! if )", "nobody has started SPSE")
        self.assertNotIn("The line is down", first)
        whole = page("/package?package=paket/5&lang=en")
        self.assertIn("This package is complete in Jambi.", whole)
        self.assertNotIn("initial sync", whole)
        self.assertRegex(self.cluster.ctl("report").out, r"End\W*……")
        given = self.cluster.ctl("report", "--until", datetime.datetime.now().astimezone().isoformat()).out
        self.assertRegex(given, "(?s)Tebo was lost.*has given the end")


if __name__ == "__main__":
    main()
