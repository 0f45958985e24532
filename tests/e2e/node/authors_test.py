#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""A primary refuses what a caller may not write. The reader of exports judges as Kembar does."""
import os
import re
import runpy

from authors_case import SOURCES, AuthorsCase, lines_of
from cluster import SOURCE, main
from printed import text_of


class AuthorsTest(AuthorsCase):
    def test_each_caller_writes_only_its_own_part(self):
        cluster = self.make_institutions()
        cluster.start()
        cluster.create_log("tebo")
        for caller, source, item in (("capture", "agent/spse", "progress/postgres/epns"), ("drill", "", "drill/jambi"),
                                     ("hub", "", "acknowledged/jambi/quarantine/1")):
            done = self.append_as(caller, source, "-", item)
            self.assertEqual(done.code, 0, str(done))
        before = len(cluster.records())
        for done, why in (
                (self.append_as("narrow", "agent/uji", "-", "progress/postgres/epns"), '"append:postgres/epns"'),
                (self.append_as("narrow", "agent/uji", "paket/1", "row/public.t/1"), "only the capture of a database"),
                (self.append_as("drill", "postgres/epns", "paket/1", "row/public.t/1"), "no right here to append"),
                (self.append_as("hub", "", "-", "acknowledged/tebo/quarantine/1"), "only people of tebo.go.id"),
                (self.try_as("drill", "source", "retire", "postgres/epns"), "only a person may append retired/"),
                (self.try_as("hub", "account", "add", "tamu", "--all"), 'more than the right "report"'),
                (self.try_as("clerk", "incident", "expect", "--for", "7d"), 'the right "administer"')):
            self.assertEqual(done.code, 1, str(done))
            self.assertIn(why, " ".join(done.err.split()))
        self.assertEqual(len(cluster.records()), before)

    def test_only_the_office_and_its_primary_site_change_the_office(self):
        cluster = self.make_institutions()
        cluster.start()
        cluster.create_log("tebo")
        orders = (("account", "add", "tamu", "--all"), ("page", "set", "--office", "Tebo"),
                  ("incident", "expect", "--for", "7d"), ("config", "set", "--mode", "max-availability"))
        for order in orders:
            done = self.try_as("mirror", *order)
            self.assertEqual(done.code, 1, str(done))
            self.assertIn("only people of the office tebo", " ".join(done.err.split()))
        done = self.try_as("mirror", "switchover", "--to", "jambi")
        self.assertEqual(done.code, 0, str(done))
        for caller, order in zip(("mirror", "admin", "mirror", "admin"), orders):
            done = self.try_as(caller, *order)
            self.assertEqual(done.code, 0, str(done))

    def test_the_reader_of_exports_has_the_same_table(self):
        counts = runpy.run_path(os.path.join(SOURCE, "tools", "reader", "kembar_read.py"))["counts"]
        for _, package, item, authors, _ in lines_of("item"):
            counted = {name for name, source in SOURCES.items() if counts(source, package, item)}
            self.assertEqual(counted, set(authors.split()), item)

    def test_each_promise_of_the_manual_names_its_tests(self):
        tests = text_of("docs/internals/testing.md#The tests of the security promises")
        promises = text_of("docs/auditor/security.md#What is protected, and against whom")
        for who in re.findall(r"^\| (.*?) \|", promises, re.M)[2:]:
            self.assertIn(f"| {who} |", tests)
        for path in re.findall(r"`(.*?\.\w+)`", tests.split("\n\n")[1]):
            self.assertTrue(os.path.exists(os.path.join(SOURCE, "tests", path)), path)


if __name__ == "__main__":
    main()
