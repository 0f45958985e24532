#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""The runbook prints the same few commands in both languages, and kembarctl knows them.
The test bed of the office types them."""
import re
import shlex
import unittest

from cluster import main, program, run
from runbook import DISASTER, WAY_HOME, commands, section


class RunbookTest(unittest.TestCase):
    def test_one_decision_and_at_most_three_commands(self):
        for language, decision in (("en", "Decision"), ("id", "Keputusan")):
            text = section(language, DISASTER)
            self.assertEqual(text[:text.rindex("```sh")].count(f"> **{decision} "), 1)
            self.assertIn(len(commands(language, DISASTER)), (1, 2, 3))

    def test_both_languages_have_the_same_commands(self):
        for number in (DISASTER, WAY_HOME):
            self.assertEqual(commands("id", number), commands("en", number))

    def test_kembarctl_knows_them(self):
        lines = [line for number in (DISASTER, WAY_HOME) for _, _, line in commands("en", number)]
        lines = [line for line in lines if line.startswith("kembarctl ")]
        self.assertTrue(lines)
        for line in lines:
            name = shlex.split(line)[1]
            shown = run(program("kembarctl"), name, "--help").out
            for word in [f"kembarctl {name}", *re.findall(r"--[a-z-]+", line)]:
                self.assertIn(word, shown, line)


if __name__ == "__main__":
    main()
