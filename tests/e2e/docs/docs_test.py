#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""The manual is of today: its links lead somewhere, also when it is installed, and it tells no history."""
import glob
import os
import re
import tempfile
import unittest

from cluster import SOURCE, main, run
from manual import dead_links, faults_of_installed

PAGES = sorted(glob.glob("*.md", root_dir=SOURCE) +
               glob.glob("docs/**/*.md", root_dir=SOURCE, recursive=True) +
               glob.glob("tests/**/*.md", root_dir=SOURCE, recursive=True))
# Only these say what an upgrade needs, so only they may name a release.
ABOUT_UPGRADES = {"CHANGELOG.md", "docs/more/upgrade.md", "docs/reference/old-releases.md"}
RELEASE = re.compile(r"\b(?=[0-9a-f]*[a-f])(?=[0-9a-f]*\d)[0-9a-f]{7,10}\b|\b([Vv]ersion|(?<!-)[Rr]elease|Kembar) 0\.\d"
                     r"|\b[Aa]n (old|early) release\b")
DIARY = re.compile(r"(?i)\b(no longer|(was|were) measured|(it|this|that|they|which) used to|previously|formerly"
                   r"|originally|(as|than) before|before (this|the) (change|fix)|until now|we (tried|plan|aim)"
                   r"|issue #?\d+|TODO)\b")


def read(page):
    with open(os.path.join(SOURCE, page), encoding="utf-8") as file:
        return file.read()


def prose(page):
    """The text without its blocks of code, as one line."""
    return " ".join(re.sub(r"(?ms)^ *```.*?^ *```", "", read(page)).split())


class DocsTest(unittest.TestCase):
    maxDiff = None

    def test_no_diary(self):
        found = [(page, match.group(0)) for page in PAGES if page not in ABOUT_UPGRADES
                 for pattern in (RELEASE, DIARY) for match in pattern.finditer(prose(page))]
        self.assertEqual(found, [])

    def test_the_search_finds_a_diary(self):
        for pattern, text in ((RELEASE, "since commit b027521b"), (RELEASE, "Version 0.1.0 lacks it"),
                              (RELEASE, "if a peer runs Kembar 0.1.0"), (RELEASE, "a node of an old release"),
                              (DIARY, "It is no longer slow."), (DIARY, "This was measured once.")):
            self.assertRegex(text, pattern)

    def test_links_lead_to_headings(self):
        self.assertEqual(dead_links(SOURCE, PAGES), [])

    def test_each_page_is_in_the_index_of_its_folder(self):
        for page in glob.glob("docs/**/*.md", root_dir=SOURCE, recursive=True):
            folder, name = os.path.split(page)
            index, link = ("README.md", page) if name == "README.md" else (f"{folder}/README.md", name)
            self.assertTrue(f"]({link})" in read(index), f"{index} has no link to {page}")

    def test_the_installed_manual_needs_nothing_else(self):
        prefix = self.enterContext(tempfile.TemporaryDirectory(prefix="kembar-manual-"))
        done = run("cmake", f"-DCMAKE_INSTALL_PREFIX={prefix}", "-P", os.path.join(SOURCE, "deploy", "manual.cmake"))
        self.assertEqual(done.code, 0, str(done))
        manual = os.path.join(prefix, "share", "doc", "kembar-tools")
        self.assertEqual(faults_of_installed(manual, SOURCE), [])
        self.assertIn("\n## kembarctl status\n", read(os.path.join(manual, "docs", "reference", "json.md")))
        os.remove(os.path.join(manual, "docs", "images", "status-page.png"))
        self.assertIn(("README.md", "docs/images/status-page.png", ""), faults_of_installed(manual, SOURCE))


if __name__ == "__main__":
    main()
