#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""The pages of docs/reference say what the programs' own tables say. With --update, this writes them.

The page of metrics needs running programs, so interfaces_test.py compares and writes it.
"""
import os
import re
import sys
import unittest

import reference
from cluster import SOURCE, main

UPDATE = "--update" in sys.argv
OWN_KEYS = {"chat_id", "Authorization", "0"}  # in these places, the user chooses the names


class ReferenceTest(unittest.TestCase):
    def test_pages_equal_their_programs(self):
        for page, text in reference.pages().items():
            if UPDATE:
                reference.write(page, text)
            with self.subTest(page):
                self.assertEqual(reference.read(page).splitlines(), text.splitlines(), "run this test with --update")

    def test_each_alarm_has_its_own_heading(self):
        for page, language in (("alarms.md", "en"), ("alarms.id.md", "id")):
            self.assertCountEqual(re.findall(r"(?m)^## (.*)", reference.read(page)),
                                  [alarm["id"] for alarm in reference.tables()["alarms"][language]])

    def test_each_listed_metric_has_a_row(self):
        self.assertEqual({line.split(":")[0] for line in reference.listed("metric")},
                         set(reference.documented_metrics()), "run interfaces_test.py with --update")

    def test_the_keys_of_each_other_file_are_on_its_page(self):
        rows = re.findall(r"(?m)^\| `(\w+)\.toml` .*\]\(([^)#]+)", reference.read("README.md"))
        pages = dict(rows) | {"kembard": "configuration.md", "kembar-agent": "agent.md"}
        lacking = []
        for line in reference.listed("key"):
            file, key = re.match(r"(\S+) .*\.([\w-]+)", line.split(":")[0]).groups()
            with open(os.path.join(SOURCE, "docs", "reference", pages[file]), encoding="utf-8") as page:
                if key not in OWN_KEYS and not re.search(rf"[`.\[]{key}[`.\]]|\b{key} = ", page.read()):
                    lacking.append((pages[file], key))
        self.assertEqual(lacking, [])

    def test_a_shape_shows_lists_objects_and_choices(self):
        types = {".": {"list"}, ".[]": {"object"}, ".[].a": {"text", "null"}, ".[].b": {"list", "number"},
                 ".[].b[]": {"object"}, ".[].b[].c": {"null"}}
        self.assertEqual(reference.shape(types, "."), "[{a: text, b: [{c: null}] or number}]")

    def test_each_explained_json_key_is_printed_by_its_commands(self):
        rows = re.findall(r"(?m)^\| (`.*?) \| (.*?) \|", reference.read("json.md"))
        self.assertTrue(rows)
        answers = reference.answers()
        lacking = [(command, key) for commands, keys in rows for command in re.findall(r"`(.*?)`", commands)
                   for key in re.findall(r"`(.*?)`", keys)
                   if not any(path.endswith(f".{key}") for path in answers[f"kembarctl {command}"])]
        self.assertEqual(lacking, [])


if __name__ == "__main__":
    sys.argv = [word for word in sys.argv if word != "--update"]
    main()
