#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""The failure matrix fits its scenarios, and the operator keeps his rules. These tests need no server."""
import json
import types
import unittest
from unittest import mock

import person
import views
from cells import can
from cluster import main
from days import DAYS
from matrix import CELLS, EVENTS, rows
from person import Person, hint_in
from spse import Bid

DOCTOR = "kembarctl doctor"


class MatrixTest(unittest.TestCase):
    def test_each_row_is_one_cell(self):
        keys = [(row["thing"], row["site"], row["event"]) for row in rows()]
        self.assertEqual(len(keys), len(set(keys)))
        for row in rows():
            self.assertRegex("\t".join(row.values()),
                             rf"\A[a-z-]+\t(tebo|jambi|both)\t({'|'.join(EVENTS)})\t[1-5]\t[a-z-]+\Z")
            self.assertIn(row["scenario"], {"-", *DAYS, *CELLS})

    def test_each_scenario_has_the_name_of_its_row(self):
        own = [row for row in rows() if row["scenario"] in CELLS]
        self.assertCountEqual([row["scenario"] for row in own], CELLS)
        for row in own:
            self.assertRegex(row["scenario"], r"\A{thing}-{event}(-in-{site})?\Z".format(**row))

    def test_no_cell_without_a_scenario_is_likelier(self):
        self.assertLessEqual(max(row["likelihood"] for row in rows() if row["scenario"] == "-"),
                             min(row["likelihood"] for row in rows() if row["scenario"] in CELLS))


def step(command=None, when=None, at=None, text="do this"):
    return {"when": when, "at": at, "text": text, "command": command, "page": None}


class Desk:
    """A server whose `doctor` gives the next of these lists of steps after each command. Then it has no fault."""

    def __init__(self, host, status=(), doctor=()):
        self.host, self.name, self.machine, self.status, self.doctor = host, host, True, list(status), list(doctor)

    def try_shell(self, line):
        steps = self.status if line.endswith("status") else (self.doctor or [[]])[0]
        answer = {"next": steps, "faults": steps, "safe": not steps, "safe_until": None}
        return types.SimpleNamespace(out=json.dumps(answer), json=lambda: answer)


class Operator(Person):
    """`lines` has what he has typed. The command `cure` makes all sites safe."""

    def __init__(self, *desks):
        super().__init__(types.SimpleNamespace(servers={desk.host: desk for desk in desks}))
        self.spse, self.lines = types.SimpleNamespace(server=desks[0]), []

    def type(self, server, line):
        self.lines.append(f"{server.host}# {line}")
        if line != DOCTOR:
            del server.doctor[:1]
        for desk in self.servers.values() if line == "cure" else []:
            desk.status = []
        return self.misread(str(server.doctor[:1]).replace("hidden", ""))

    def _status(self, desk):
        return f"Critical: it is bad.\nNext: {desk.status}"


class OperatorTest(unittest.TestCase):
    def follow_doctor(self, *answers, prepare=lambda _: None):
        operator = Operator(Desk("tebo", doctor=answers), Desk("jambi"))
        prepare(operator)
        operator._do(step(DOCTOR), operator.servers["tebo"])
        return [line.removeprefix("tebo# ") for line in operator.lines]

    def test_he_follows_doctor_while_it_has_a_new_step(self):
        self.assertEqual(self.follow_doctor([step("a")], [step("b")]), [DOCTOR, "a", DOCTOR, "b", DOCTOR])
        self.assertEqual(self.follow_doctor([step("a")], [step("a")]), [DOCTOR, "a", DOCTOR])

    def test_he_types_only_what_holds_and_stands_on_the_screen(self):
        steps = [step("a", when="the key is lost"), step("b", when="the server is lost")]
        self.assertEqual(self.follow_doctor(steps, prepare=lambda one: one.truths.append("key")), [DOCTOR, "a", DOCTOR])
        self.assertEqual(set(self.follow_doctor([step("hidden")])), {DOCTOR})

    def test_doctor_that_only_says_doctor_is_a_circle(self):
        for at in (None, "tebo"):
            with self.assertRaisesRegex(AssertionError, "a circle"):
                self.follow_doctor([step(DOCTOR, at=at)])
        self.assertEqual(self.follow_doctor([step(DOCTOR, at="jambi")]), [DOCTOR, f"jambi# {DOCTOR}"])

    def test_his_hands_work_once_and_at_the_named_site(self):
        operator, done = Operator(Desk("tebo"), Desk("jambi")), []
        can(types.SimpleNamespace(person=operator), operator.servers["jambi"], "replace", lambda: done.append(at),
            until_then=["dead"])
        for at in ("tebo", "jambi", None):
            operator._do(step(at=at, text="Replace the disk"), operator.servers["tebo"])
        self.assertEqual((done, operator.truths), (["jambi"], []))

    @mock.patch.multiple(person, LOOK_EVERY_S=0, READS_S=0, LASTS_S=0, GIVES_UP_S=10)
    def test_he_reads_the_other_desk_if_the_first_has_not_helped(self):
        operator = Operator(Desk("tebo", status=[step("a")]), Desk("jambi", status=[step("cure")]))
        operator.work()
        self.assertEqual(operator.lines, ["tebo# a", "jambi# cure"])

    def test_the_command_with_which_a_hint_ends(self):
        for command in ("sudo systemctl start kembard", "timedatectl set-ntp true", "sudo chown kembar /etc/kembar/a",
                        'runuser -u postgres -- psql -p 5432 -c "SELECT pg_reload_conf();"', "kembarctl doctor"):
            self.assertEqual(hint_in(f"error: it is bad (hint: if that is so: {command})"), command)
        self.assertIsNone(hint_in("error: it is bad (hint: type the command with sudo)"))


class ViewsTest(unittest.TestCase):
    @staticmethod
    def reading(verdict, **others):
        status = {"safe": verdict == "Safe", "state": "protected", "evidence": [], "nodes": []}
        return views.Views("tebo", status, f"{verdict}: so it is.", views.EXIT_CODES[verdict], **others)

    @mock.patch.object(views, "PAUSE_S", 0)
    def test_only_a_lasting_contradiction_counts(self):
        mild, right = (self.reading("Critical", doctor=f"{word}: 1 fault.") for word in ("Warning", "Critical"))
        for last, count in ((right, 0), (mild, 1)):
            judge = views.ViewJudge()
            with mock.patch.object(views, "read_views", side_effect=[mild] * (views.READINGS - 1) + [last]):
                judge.inspect([Desk("tebo")])
            self.assertEqual(len(judge.wrongs([], [], None)), count)

    def test_a_safe_page_beside_another_sites_alarm_must_state_its_limit(self):
        for sentence, found in ((views.ALL_CLEAR, ["all clear"]), (f"This page {views.OWN_ALARMS_ONLY}.", [])):
            reading = self.reading("Warning", page=f'class="verdict ok">Safe</span>\n<h2>Stored.</h2><p>{sentence}')
            reading.status.update(notes=[], alarms=[{"id": "disk-low", "severity": "warning", "nodes": ["jambi"]}])
            self.assertEqual([name for name, _ in views.judge_page(reading)], found)

    def test_the_report_must_fit_the_receipts(self):
        early, late = Bid(7, "a.pdf", 1, "sum", 99), Bid(7, "b.pdf", 1, "sum", 101)
        report = {"safe_until": "1970-01-01T00:01:40Z", "recovery": {"missing": [{"files": ["b.pdf"]}]}}
        for whole, lost, count in ((early, late, 0), (late, early, 2)):
            found = views.against_receipts(self.reading("Safe", report=report), [whole], [lost], 110)
            self.assertEqual(len(list(found)), count)


if __name__ == "__main__":
    main()
