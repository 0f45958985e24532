#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/drills
"""Redmine runs on a rehearsal in Jambi and takes an upload, while the office stays Safe. Then the rehearsal is killed,
and the office is destroyed. The printed takeover works, and has nothing of the rehearsal.

In Jambi, a second disk is mounted in the uploads.
"""
import copy

from cluster import main, say
from printed import INSTALL, RUNBOOK, printed
from redmine import ARCHIVE, UPLOADS, Redmine, RedminePostgres
from redmine_runbook import RedmineRunbookTest
from runbook import DISASTER

ROWS = "SELECT id, subject FROM issues ORDER BY 1; SELECT id, digest FROM attachments ORDER BY 1"
FILES = f"cd {UPLOADS}; find . -name '.kembar-*' -prune -o -type f -print0 | sort -z | xargs -0 sha256sum"


class RedmineRehearsalTest(RedmineRunbookTest):
    def test_a_killed_rehearsal_and_the_disaster(self):
        self.open_redmine()
        office = self.application
        self.mount_second_disk(self.jambi)
        for _ in range(10):
            office.add_issue([30_000, 5000])
        office.move_to_archive()
        self.follow_the_guide()
        office.stop()
        self.get_ready("jambi")
        self.assert_safe_now(self.tebo)

        rehearsal = self.type_in("en", "jambi", "echo $$ >/run/rehearsal.pid; exec "
                                 + printed(INSTALL, "kembarctl takeover --rehearse"))
        rehearsal.expect("Type yes or no: ")
        say(rehearsal.shown)
        self.assertRegex(" ".join(rehearsal.shown.split()), r"tender issues/\d+ Pembangunan .*its document .*\.pdf")
        self.give_passwords("jambi", rehearsal.shown)
        trial = Redmine(self.jambi, RedminePostgres.programs)
        trial.bids, trial.uploads = copy.deepcopy(office.bids), 9000
        trial.serve()
        trial.log_in()
        uploaded, = trial.bids[trial.add_issue([70_000])].values()
        self.assertEqual(trial.downloads(), trial.bids)
        self.step("Redmine works on the rehearsal")

        office.add_issue([20_000])
        self.assertRegex(self.type("jambi", printed(RUNBOOK, "kembarctl takeover --dry-run")),
                         rf"(?s)into\s+{UPLOADS}.*will take about")
        self.assert_safe_now(self.tebo)
        rows, files = office.sql(ROWS), self.tebo.shell(FILES)
        self.assertIn(ARCHIVE, files)
        self.jambi.shell("kill -9 $(cat /run/rehearsal.pid)")
        rehearsal.finish(code=None)
        self.tebo.power_off()
        self.step("the rehearsal is killed, and the office is destroyed")

        self.take_over(DISASTER, 2)
        trial.shut_down()  # as the takeover says
        self.assertEqual((trial.sql(ROWS), self.jambi.shell(FILES)), (rows, files))
        self.assertIn(uploaded, self.jambi.shell(f"find {UPLOADS}.rehearsal-* -type f -exec sha256sum {{}} +"))
        self.start_redmine(self.jambi)
        self.assertNotIn("rehearsal-", self.jambi.shell("kembarctl --output json log read"))


if __name__ == "__main__":
    main()
