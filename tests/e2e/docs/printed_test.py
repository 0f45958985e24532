#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""Each command that the README, the guide and some other pages print is taken by a test that types it.

This test starts no program. The tests that it finds may belong to either tier.
"""
import ast
import glob
import os
import sys
import unittest

import printed
import runbook
from cluster import SOURCE, main
from printed import (DOCUMENTS, INSTALL, MOVE, PAGES, PROOF, QUARANTINE, README, RESTORE, RUNBOOK, commands_in,
                     commands_of, guide_page, text_of)
from shown import missing_line, outputs_in

sys.path.append(os.path.join(SOURCE, "tests", "office"))
import guide  # noqa: E402
import office  # noqa: E402


def calls_in(node, loops):
    """The page and the pattern of each call of printed(). A pattern is a text, or the variable of a loop over texts."""
    if isinstance(node, ast.For) and isinstance(node.target, ast.Name):
        loops = {**loops, node.target.id: node.iter}
    if isinstance(node, ast.Call) and isinstance(node.func, ast.Name) and node.func.id == "printed":
        page, pattern = node.args[:2]
        if page := getattr(printed, getattr(page, "id", ""), None):
            patterns = loops[pattern.id].elts if isinstance(pattern, ast.Name) else [pattern]
            yield from ((page, ast.literal_eval(one)) for one in patterns)
    for child in ast.iter_child_nodes(node):
        yield from calls_in(child, loops)


def taken_by_calls():
    for path in glob.glob(os.path.join(SOURCE, "tests", "**", "*.py"), recursive=True):
        with open(path, encoding="utf-8") as file:
            text = file.read()
        if "from printed import" in text:
            yield from (printed.printed(page, pattern) for page, pattern in calls_in(ast.parse(text), {}))


def taken_by_steps():
    """The office types every block of the guide's numbered sections, and of some steps of the runbook."""
    lines = [line for number in guide.TYPED_SECTIONS for _, line in guide.commands(number)]
    lines += [guide.install_command(system) for system in office.PACKAGES]
    lines += [line for number, typed in runbook.TYPED_STEPS for step, _, line in runbook.commands("en", number)
              if step == typed]
    lines += [line for _, _, line in runbook.commands("en", *runbook.LOST_MIRROR)]
    return commands_in("```sh\n" + "\n".join(lines) + "\n```")


class PrintedTest(unittest.TestCase):
    maxDiff = None

    def test_a_test_types_each_command(self):
        taken = {*taken_by_calls(), *taken_by_steps()}
        pages = (README, *INSTALL, *RUNBOOK, MOVE, QUARANTINE, PROOF, DOCUMENTS, RESTORE)
        self.assertEqual([(page, line) for page in pages for line in commands_of(page) if line not in taken], [])

    def test_both_languages_have_the_same_commands_and_sections(self):
        pairs = [(guide_page(number), guide_page(number, "id")) for number in PAGES]
        for pair in (*pairs, *((page, page.replace(".md", ".id.md")) for page in (MOVE, PROOF))):
            english, indonesian = map(text_of, pair)
            with self.subTest(page=pair[0]):
                self.assertEqual(commands_in(indonesian), commands_in(english))
                self.assertEqual(indonesian.count("\n## "), english.count("\n## "))

    def test_an_output_belongs_to_the_command_before_it(self):
        text = "```text\na picture\n```\n```sh\nkembarctl a\n```\n```text\nA\n```\n`kembarctl b`\n```text\nB\n```"
        self.assertEqual(outputs_in(text), [("kembarctl a", "A\n"), ("kembarctl b", "B\n")])

    def test_only_values_and_line_breaks_may_differ_from_a_shown_output(self):
        shown = "Safe: up to 18:19:45 WIB, 4 s ago.\n…\nThe code: ZCJD-SPZG-UXQ6 …\n"
        real = "Safe: up to 1:02:03\nUTC, 12 min ago.\nMore.\nThe code: AAAA-BBBB-CCCC here\n"
        self.assertIsNone(missing_line(shown, real))
        for wrong in (real.replace("Safe", "Unsafe"), real.replace("up to", "until"), real.replace("ago.", "ago"),
                      real.replace("1:02:03", "noon")):
            self.assertEqual(missing_line(shown, wrong), shown.split("\n")[0])
        self.assertEqual(missing_line("b\na", "a b"), "a")

    def test_what_counts_as_a_command(self):
        text = ("Type `sudo kembarctl\ndoctor` if `status` says `there are two sites`, or `DROP ROLE a`.\n"
                "  ```sh\n  anything --at all   # a remark\n  ```\n```text\nkembarctl says this\n```\n`tests/run.sh`")
        self.assertEqual(commands_in(text),
                         ["sudo kembarctl doctor", "DROP ROLE a", "anything --at all", "tests/run.sh"])
        self.assertRaises(AssertionError, commands_in, "```\nkembarctl status\n```")


if __name__ == "__main__":
    main()
