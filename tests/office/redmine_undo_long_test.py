#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: restore/changes
"""A wrong UPDATE and a wrong DELETE in Redmine are undone as the guide says, while people work on.

Jambi has a second Redmine, which gets the same requests and no slip. In the end both have the same rows, except for
their times and secrets.
"""
import concurrent.futures
import itertools
import json
import re
import threading

from cluster import main, say, wait_for
from printed import RUNBOOK, printed
from redmine import DATABASE, Redmine, RedminePostgres
from redmine_runbook import RedmineRunbookTest

ISSUES = 20
ROWS = """SELECT format($$SELECT %L, to_jsonb(t) - '{created_on,updated_on,last_login_on}'::text[] FROM %1$I t
  ORDER BY 2$$, tablename) FROM pg_tables WHERE schemaname = 'public' AND tablename <> 'tokens' ORDER BY 1 \\gexec"""


class RedmineUndoTest(RedmineRunbookTest):
    def make_twin(self):
        twin = Redmine(self.jambi, RedminePostgres.programs)
        dump = self.tebo.shell(f"pg_dump --clean {DATABASE}", "postgres")
        self.jambi.write("/tmp/twin.sql", dump)
        self.jambi.shell(f"runuser -u postgres -- psql -Xq -v ON_ERROR_STOP=1 {DATABASE} </tmp/twin.sql")
        return twin

    def work(self, method, path, **issue):
        for redmine in (self.application, self.twin):
            redmine.api(method, path, {"issue": issue})

    def keep_working(self, issues, stop):
        for number in itertools.count(1):
            self.work("PUT", f"/issues/{issues[number % len(issues)]}.json", notes="Jadwal", subject=f"Jalan {number}")
            self.work("POST", "/issues.json", project_id="tender", subject=f"Baru {number}", watcher_user_ids=[1])
            if stop.is_set():
                return number

    def test_two_slips(self):
        self.open_redmine()
        office = self.application
        office.stop()
        issues = [office.add_issue([5000]) for _ in range(ISSUES)]
        office.sql("UPDATE issues SET estimated_hours = id / 4.0")
        self.twin = self.make_twin()
        self.follow_the_guide()
        self.get_ready("jambi")
        self.twin.serve()

        office.sql("UPDATE issues SET estimated_hours = 0; DELETE FROM attachments WHERE id % 2 = 0")
        self.work("PUT", f"/issues/{issues[0]}.json", estimated_hours=77)
        self.work("PUT", f"/issues/{issues[1]}.json", subject="Jembatan", notes="Adendum")
        gone = next(one for one in issues[2:] if min(office.bids[one]) % 2)
        self.work("DELETE", f"/issues/{gone}.json")
        issues.remove(gone)
        del office.bids[gone]
        listing = printed(RUNBOOK, "kembarctl change list")
        wait_for("the slips in the list", lambda: "rows deleted" in self.tebo.shell(listing), poll_s=1)
        numbers = re.findall(r"Change (\d+) ", self.type("tebo", listing))[:2]

        stop = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as people:
            rounds = people.submit(self.keep_working, issues, stop)
            try:
                terminal = self.type_in("en", "tebo", printed(RUNBOOK, "kembarctl change undo N", N=" ".join(numbers)))
                terminal.answer("Type undo .*: ", "undo\n")
                shown = terminal.finish()
            finally:
                stop.set()
            say(f"{shown}\n{2 * rounds.result()} requests came during the undo")
        self.assertRegex(shown, rf"issues/{issues[0]} +public.issues +{issues[0]} +estimated_hours")

        # Redmine has noted the wrong value in the history of the corrected issue. That is later work, and stays.
        self.assertEqual(office.sql("SELECT old_value FROM journal_details WHERE prop_key = 'estimated_hours'"),
                         "0.0\n")
        self.twin.sql("UPDATE journal_details SET old_value = '0.0' WHERE prop_key = 'estimated_hours'")
        self.assertEqual(office.sql(ROWS).splitlines(), self.twin.sql(ROWS).splitlines())
        self.assertEqual(office.downloads(), office.bids)
        self.step("both have the same rows")
        self.assert_safe_now(self.tebo)

    def test_a_deleted_issue_comes_back_with_its_files(self):
        self.open_redmine()
        office = self.application
        office.stop()
        issue = office.add_issue([5000, 70_000, 300_000])
        self.follow_the_guide()
        self.get_ready("jambi")
        self.assert_safe_now(self.tebo)
        path = office.path_of(issue)
        stop = threading.Event()

        def others_work():
            while not stop.is_set():
                office.add_issue([5000])

        with concurrent.futures.ThreadPoolExecutor() as people:
            working = people.submit(others_work)
            try:
                office.api("DELETE", f"/issues/{issue}.json")
                self.tebo.shell(f"test ! -e {path}")
                listing = printed(RUNBOOK, "kembarctl change list")
                wait_for("the deletion in the list", lambda: "rows deleted" in self.tebo.shell(listing), poll_s=1)
                number = re.search(r"Change (\d+) ", self.type("tebo", listing))[1]
                terminal = self.type_in("en", "tebo", printed(RUNBOOK, "kembarctl change undo N", N=number))
                terminal.answer("Type undo .*: ", "undo\n")
                shown = terminal.finish()
            finally:
                stop.set()
            working.result()
        self.assertIn("3 deleted files are back", shown)
        self.assertIn(b"Pembangunan jalan desa", office.api("GET", f"/issues/{issue}.json"))
        self.assertEqual(office.downloads(), office.bids)
        self.assert_safe_now(self.tebo)

    def test_a_removed_attachment_comes_back(self):
        self.open_redmine()
        office = self.application
        office.stop()
        issue = office.add_issue([5000, 70_000, 300_000])
        self.follow_the_guide()
        self.get_ready("jambi")
        self.assert_safe_now(self.tebo)
        path = office.path_of(issue)
        office.api("DELETE", f"/attachments/{min(office.bids[issue])}.json")
        office.api("PUT", f"/issues/{issue}.json", {"issue": {"subject": "Jembatan"}})
        self.tebo.shell(f"test ! -e {path}")

        show = f"kembarctl package show issues/{issue}"
        wait_for("the later work in the log", lambda: "Jembatan" in self.tebo.shell(show), poll_s=1)
        shown = self.type("tebo", show)
        say(shown)
        self.assertRegex(shown, r"(?m)^Complete\b.*: 2 of 2")
        self.assertIn(path.rpartition("/")[2], shown)
        command = re.search(r"was\s+removed\s+at\s.*?(kembarctl [^\n]*)", shown, re.S)[1]
        terminal = self.type_in("en", "tebo", command)
        terminal.answer("Type undo .*: ", "undo\n")
        self.assertNotIn("incomplete", terminal.finish())
        self.assertEqual(office.downloads(), office.bids)
        served = json.loads(office.api("GET", f"/issues/{issue}.json?include=attachments"))["issue"]
        self.assertEqual((served["subject"], len(served["attachments"])), ("Jembatan", 3))


if __name__ == "__main__":
    main()
