# SPDX-License-Identifier: Apache-2.0
"""Runs rows of the table of slips. Each case of a row is a test, such as test_prove_twice or test_prove_other.

The cases share the offices. New ones are set up after a case that has harmed them, or has changed them for good."""
import dataclasses
import os
import re
import unittest

import slips_judge as judge
from cluster import say
from slips_offices import offices_of_test
from slips_steps import take, tidy_up


def cases_of(row):
    """(name, row) for each case. A slip is its row with another target, and runs once."""
    stem = re.sub(r"\W+", "_", row.command.removeprefix("kembarctl ")).strip("_")
    yield f"{stem}_twice", dataclasses.replace(row, given=[row.given, row.own_given])
    for slip in row.slips:
        yield f"{stem}_{slip.name}", dataclasses.replace(
            row, own=slip.target, first=slip.outcome, again=None, replaces=slip.replaces, how=slip.how or row.how,
            given=[*row.given, *slip.given], then=[*slip.then, *row.then], last=row.last and slip.outcome.code == 0)


class SlipsCase(unittest.TestCase):
    @classmethod
    def add_cases(cls, rows, only=None):
        """Returns the names of all tests, in the order of the table."""
        cases = [case for row in rows for case in cases_of(row)]
        by_name = dict(cases)
        order = [f"test_{name}" for name in by_name]
        assert len(by_name) == len(cases), "two cases have the same name"
        for name in only or by_name:
            setattr(cls, f"test_{name}", lambda self, name=name, row=by_name[name]: self.run_case(name, row))
        return order

    @classmethod
    def setUpClass(cls):
        cls.offices, cls.outcomes = offices_of_test(cls.addClassCleanup), []
        cls.addClassCleanup(lambda: say("\n" + "\n".join(cls.outcomes)))

    @classmethod
    def tearDownClass(cls):
        if cls.offices.servers:
            judge.assert_well_after_restart(cls.offices)

    def run_case(self, name, row):
        self.ends, self.faults, usable = [], [], False
        try:
            if not self.offices.servers:
                self.offices.open()
                judge.assert_safe(self.offices)
            usable = self.play(row)
        except Exception as error:
            self.faults.append(f"{error}\n{self.offices.logs()}")
            if not isinstance(error, AssertionError):
                raise
        finally:
            verdict = "FAULT: " + self.faults[0].split("\n")[0][:150] if self.faults else "ok"
            self.outcomes.append(f"{name:46} {', '.join(self.ends):22} {verdict}")
            if not usable:
                self.offices.close()
        if self.faults:
            self.fail("\n".join(self.faults))

    def play(self, row):
        """Returns whether the next case can use these offices."""
        offices = self.offices
        take(offices, row.given)
        first = things = judge.look(offices)
        for expected in filter(None, (row.first, row.again)):
            things = self.type_once(row, expected, things)
        changed = [name for name in judge.changes(first, things) if not name.startswith("disk/")]
        if self.faults and changed:
            return False
        take(offices, row.then)
        last = row.last or offices.altered
        if last or any(re.match(r"\w+/(etc|lib)/", name) for name in changed):
            judge.assert_well_after_restart(offices)
        if not last:
            tidy_up(offices)
            judge.assert_safe(offices)
        return not last

    def type_once(self, row, expected, before):
        line = f"{row.command} {row.words.replace('{}', row.own)}".replace("kembarctl", "kembarctl --yes", 1)
        code, said = row.how(self.offices, self.offices[row.at], line)
        end = expected.kind if code == expected.code else {0: "done", 1: "refused"}.get(code, f"exit {code}")
        self.ends.append(end)
        if os.environ.get("KEMBAR_SHOW_LOGS"):
            say(f"\n{row.at}# {line}\n{said}exit {code}")
        after = judge.look(self.offices)
        faults = judge.harm(before, after, not end.startswith("done"), said, row.replaces)
        if code != expected.code or not re.search(expected.words, " ".join(said.split())):
            faults.append(f"expected: {expected.kind}, with the words '{expected.words}'")
        if faults:
            self.faults.append(f"{'; '.join(faults)}\n{row.at}# {line}\n{said}exit {code}")
        return after
