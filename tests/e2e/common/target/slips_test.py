#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
# Subjects: office/takeover
"""An operator's slip destroys nothing. Each command has a row in tests/harness/slips_table.py, or is declared read-only
there. The judge sees each kind of harm. A few cases run here, and slips_long_test.py runs all."""
import unittest

import interfaces
from cluster import main
from slips_case import SlipsCase
from slips_judge import Thing, harm
from slips_table import DAEMONS, READ_ONLY, READING_OPTIONS, ROWS

LISTED = interfaces.read_list()[1]["commands"]


def commands_in(lines):
    """Without those that only group others."""
    commands = {line.removeprefix("command ") for line in lines if line.startswith("command ")}
    return commands - {command.rpartition(" ")[0] for command in commands}


def command_of(row):
    return " ".join(word for word in row.command.split(" -")[0].split() if not word.startswith("["))


def undeclared(lines):
    """The commands, and the options of daemons and of reading commands, about which the table says nothing."""
    reading = {command: options + READING_OPTIONS for command, options in READ_ONLY.items()} | DAEMONS
    found = commands_in(lines) - READ_ONLY.keys() - set(map(command_of, ROWS))
    for name in (interfaces.name_of(line).removeprefix("option ") for line in lines if line.startswith("option ")):
        command, option = name.rsplit(" ", 1)
        has_row = any(f"{row.command} ".startswith(f"{name} ") for row in ROWS)
        if command in reading and option.startswith("--") and option not in reading[command] and not has_row:
            found.add(name)
    return found


class Table(unittest.TestCase):
    def test_each_command_has_a_row_or_only_reads(self):
        self.assertEqual(undeclared(LISTED), set(), "give each a row in slips_table.py, or declare it read-only there")
        self.assertCountEqual([*READ_ONLY, *set(map(command_of, ROWS))], commands_in(LISTED))

    def test_new_names_are_noticed(self):
        new = {"command kembarctl log trim", "option kembarctl report --to: text", "option kembard --wipe: flag"}
        self.assertEqual(undeclared(LISTED | new) - undeclared(LISTED),
                         {"kembarctl log trim", "kembarctl report --to", "kembard --wipe"})

    def test_each_outcome_has_words(self):
        for row in ROWS:
            for outcome in (row.first, row.again, *(slip.outcome for slip in row.slips)):
                self.assertNotRegex("error: an option is missing", outcome.words, row.command)


class Judge(unittest.TestCase):
    BID = "tebo/home/a.pdf"
    BEFORE = {BID: Thing(b"bid", 0o600)}

    def test_a_refusal_changes_nothing(self):
        self.assertEqual(harm(self.BEFORE, self.BEFORE, True, ""), [])
        self.assertEqual(harm(self.BEFORE, {"disk/b": Thing(b"")}, True, "", ["*"]),
                         ["disk/b is new", f"{self.BID} is gone"])

    def test_a_success_replaces_only_what_it_was_told_to(self):
        for now in (Thing(b"proof", 0o600), Thing(b"bid", 0o644), Thing(b"bid and more", 0o600)):
            self.assertEqual(harm(self.BEFORE, {self.BID: now}, False, ""), [f"{self.BID} has changed"])
            self.assertEqual(harm(self.BEFORE, {self.BID: now}, False, "", [self.BID]), [])
        self.assertEqual(harm({}, {"bungo/home/b": Thing(b"")}, False, "", ["*"]), ["bungo/home/b is new"])

    def test_what_is_set_aside_must_be_whole_and_named(self):
        for content, said, good in ((b"bid", "see /home/old", True), (b"bid", "a.pdf", False), (b"b", "old", False)):
            after = {"tebo/home/old": Thing(""), "tebo/home/old/a.pdf": Thing(content)}
            self.assertEqual(harm(self.BEFORE, after, False, said), [] if good else [f"{self.BID} is gone"])


class Slips(SlipsCase):
    pass


Slips.add_cases(ROWS, only=["prove_twice", "prove_live", "export_other", "takeover_rehearse_live_folder",
                            "restore_package_overwrite_other_database", "init_live",
                            "protect_spse_is_here_training_copy"])

if __name__ == "__main__":
    main()
