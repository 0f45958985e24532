#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The manual describes today's product: its links lead somewhere, and it tells no history. No program is started."""
import glob
import os
import re
import unittest

from cluster import SOURCE, main

PAGES = sorted(glob.glob("*.md", root_dir=SOURCE) +
               glob.glob("docs/**/*.md", root_dir=SOURCE, recursive=True) +
               glob.glob("tests/**/*.md", root_dir=SOURCE, recursive=True))
# Only these say what an upgrade needs, so only they may name a release.
ABOUT_UPGRADES = {"CHANGELOG.md", "docs/more/upgrade.md"}
RELEASE = re.compile(r"\b(?=[0-9a-f]*[a-f])(?=[0-9a-f]*\d)[0-9a-f]{7,10}\b|\b[Vv]ersion 0\.\d")
DIARY = re.compile(r"(?i)\b(no longer|(was|were) measured|(it|this|that|they|which) used to|previously|formerly"
                   r"|originally|(as|than) before|before (this|the) (change|fix)|until now|we (tried|plan|aim)"
                   r"|issue #?\d+|TODO)\b")


def read(page):
    with open(os.path.join(SOURCE, page), encoding="utf-8") as file:
        return file.read()


def prose(page):
    """The text without its blocks of code, as one line."""
    return " ".join(re.sub(r"(?ms)^ *```.*?^ *```", "", read(page)).split())


def anchors(page):
    headings = re.findall(r"(?m)^#+ (.*)", re.sub(r"(?ms)^ *```.*?^ *```", "", read(page)))
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


class DocsTest(unittest.TestCase):
    maxDiff = None

    def test_no_diary(self):
        found = [(page, match.group(0)) for page in PAGES if page not in ABOUT_UPGRADES
                 for pattern in (RELEASE, DIARY) for match in pattern.finditer(prose(page))]
        self.assertEqual(found, [])

    def test_the_search_finds_a_diary(self):
        for pattern, text in ((RELEASE, "since commit b027521b"), (RELEASE, "Version 0.1.0 lacks it"),
                              (DIARY, "It is no longer slow."), (DIARY, "This was measured once.")):
            self.assertRegex(text, pattern)

    def test_links_lead_to_headings(self):
        dead = []
        for page in PAGES:
            for target, anchor in re.findall(r"\]\(([^)#:]*)#([^)]+)\)", prose(page)):
                if anchor not in anchors(os.path.join(os.path.dirname(page), target) if target else page):
                    dead.append((page, f"{target}#{anchor}"))
        self.assertEqual(dead, [])


if __name__ == "__main__":
    main()
