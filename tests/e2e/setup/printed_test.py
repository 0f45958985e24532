#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Each command that the README, the install guide and the runbooks print is taken by a test that types it.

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
from printed import INSTALL, README, RUNBOOK, RUNBOOK_ID, commands_in, commands_of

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
    return commands_in("```sh\n" + "\n".join(lines) + "\n```")


class PrintedTest(unittest.TestCase):
    maxDiff = None

    def test_a_test_types_each_command(self):
        taken = {*taken_by_calls(), *taken_by_steps()}
        self.assertEqual([(page, command) for page in (README, INSTALL, RUNBOOK, RUNBOOK_ID)
                          for command in commands_of(page) if command not in taken], [])

    def test_both_runbooks_print_the_same_commands(self):
        self.assertEqual(commands_of(RUNBOOK_ID), commands_of(RUNBOOK))

    def test_what_counts_as_a_command(self):
        text = ("Type `sudo kembarctl\ndoctor` if `status` says `there are two sites`, or `DROP ROLE a`.\n"
                "  ```sh\n  anything --at all   # a remark\n  ```\n```text\nkembarctl says this\n```\n`tests/run.sh`")
        self.assertEqual(commands_in(text),
                         ["sudo kembarctl doctor", "DROP ROLE a", "anything --at all", "tests/run.sh"])
        self.assertRaises(AssertionError, commands_in, "```\nkembarctl status\n```")


if __name__ == "__main__":
    main()
