#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""People type and read a tender's code and title, although the package's key is another number."""
import re

from cluster import main, program, run, wait_for
from local_office import tree
from page_case import committee_of
from pg_case import DATABASE, PgTest
from spse_office import open_spse_office
from waits import wait_recorded


def flat(text):
    return " ".join(text.split())


class TenderCodes(PgTest):
    def setUp(self):
        super().setUp()
        self.office = open_spse_office(self)
        self.cluster, self.tebo, self.spse = self.office.cluster, self.office.tebo, self.office.application.spse
        self.committee = committee_of(self.cluster)

    def narrow(self, *words):
        done = run(program("kembarctl"), "--node", self.cluster.addresses, *map(str, words), env={"COLUMNS": "80"})
        self.assertLessEqual(max(map(len, done.out.splitlines())), 80, done.out)
        return done.out

    def page(self, site, state):
        return self.committee(site, f"/?lang=en&state={state}")

    def test_codes_and_titles(self):
        self.check_lists()
        self.check_commands()
        self.check_clashes()
        self.check_lost_site()

    def check_lists(self):
        listed = self.narrow("package", "list")
        self.assertNotIn("…", listed)
        for one in self.spse.tenders:
            self.assertIn(f"{one.code} {one.title} ({one.unit}) {one.package}: ", flat(listed))
        self.assertEqual(len(re.findall(r"(?m)^\d", listed)), len(self.spse.tenders) + 1, "titles stay in their column")
        page = self.page("tebo", "open")
        self.assertEqual(page.count("<small class=w>until "), page.count("<tr><td>"), "each open tender has a deadline")
        self.assertIn(f"Code {self.spse.open_tenders[0].code} ", page)
        one = self.spse.tenders[1]
        compared = self.narrow("compare", "documents", "--dir", self.folder, "--package", one.code)
        self.assertIn(f"{one.code} {one.title} ({one.package})", flat(compared))

    def check_commands(self):
        one = next(one for one in self.spse.tenders if sum(table == "lelang_seleksi" for table, _ in one.rows) > 1)
        for code in (row[0] for table, row in one.rows if table == "lelang_seleksi"):
            for words in (("package", "show"), ("report",)):
                self.assertEqual(self.cluster.ctl_json(*words, code)["package"], one.package, words)
            # These sites have no certificates, so they sign nothing.
            self.assert_one_line_error(self.cluster.try_ctl("prove", "--to", self.path("proof"), "--package", code),
                                       f"have not signed the records of {one.package}", code=1)
            history = self.cluster.ctl_json("package", "history", code)
            self.assertIn(one.package, {record["package"] for record in history})
        self.cluster.ctl("restore", "documents", "--to", self.path("one"), "--package", one.code)
        self.assertIn(one.file.path, tree(self.path("one")))
        self.assertNotIn(self.spse.tenders[0].file.path, tree(self.path("one")))
        stage = next(row[0] for table, row in one.rows if table == "jadwal")
        self.assertEqual(self.cluster.ctl_json("package", "show", stage)["package"], one.package)
        self.assert_one_line_error(self.cluster.try_ctl("prove", "--to", self.path("proof"), "--package", stage),
                                   "there is no package", code=1)

    def check_clashes(self):
        first, second, third = self.spse.tenders[1:4]
        key = first.package.split("/")[1]
        self.tebo.server.sql(DATABASE, f"INSERT INTO lelang_seleksi VALUES ({key}, {second.package.split('/')[1]}, 0)")
        wait_recorded(self.tebo)
        for words in (("package", "show"), ("report",)):
            done = self.cluster.ctl("--output", "json", *words, key)
            self.assertEqual(done.json()["package"], first.package)
            self.assertIn(f"also a tender code of {second.code} {second.title} ({second.package})", flat(done.err))
        self.assertIn("also a tender code of", self.cluster.ctl("change", "list", "--package", key).err)
        self.cluster.ctl("append", "--package", "lain/1", "--item", f"row/ekontrak.nonlelang_seleksi/{third.code}",
                         "--file", self.path("row", "{}"))
        self.assert_one_line_error(self.cluster.try_ctl("restore", "documents", "--to", self.path("two"), "--package",
                                                        third.code), "lain/1", third.package, "which one?", code=1)

    def check_lost_site(self):
        one = self.spse.tenders[5]
        self.cluster.wait_level()
        self.office.lose(self.tebo)
        wait_for("jambi to miss tebo", lambda: "Complete up to" in self.page("jambi", "complete"))
        rows = self.page("jambi", "complete").split("<tr")[2:]
        self.assertTrue(rows)
        for row in rows:
            self.assertIn("state neutral", row)
        self.assertRegex(self.cluster.ctl("package", "show", one.code).out, "^Complete up to ")


if __name__ == "__main__":
    main()
