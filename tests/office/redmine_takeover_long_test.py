#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/takeover
"""The disaster and the way home with a real application, by the runbook as it is printed.

Redmine is installed at both sites, each time with its fresh database and its empty folder. In Tebo, a second disk is
mounted in the uploads, on the old server and on the new one. Nobody edits Redmine's configuration. In the end `doctor`
passes at both sites, and a cut line sends a mail from each.
"""
import re

from cluster import main, run, say, wait_for
from guide import Reader
from printed import INSTALL, RUNBOOK, printed
from redmine import ARCHIVE, UPLOADS, RedminePostgres
from redmine_runbook import RedmineRunbookTest
from runbook import DISASTER, WAY_HOME

# What Redmine's installer has written, and the links by which Redmine finds its uploads.
CONFIGURATION = ("find etc/redmine etc/default/redmine -type f | sort | xargs sha256sum;"
                 "find var/lib/redmine -maxdepth 2 -type l -printf '%p %l\\n' | sort")


class RedmineTakeoverTest(RedmineRunbookTest):
    def test_there_and_back(self):
        self.open_redmine()
        self.mount_second_disk(self.tebo)
        old = [self.application.add_issue([30_000, 5000]) for _ in range(10)]
        self.application.move_to_archive()
        self.follow_the_guide()
        self.check_packages(old[:3])
        self.get_ready("jambi")
        self.application.stop()
        self.assert_safe_now(self.tebo)
        self.tebo.power_off()
        self.step("the power is cut in Tebo")

        self.take_over(DISASTER, 2)
        self.start_redmine(self.jambi)
        self.application.delete_document(old[0])
        archived = self.jambi.shell(f"cd {UPLOADS}; find {ARCHIVE} -type f | sort")
        self.assertGreaterEqual(archived.count(".pdf\n"), 19)
        self.step("Redmine works in Jambi")

        self.replace_tebo(RedminePostgres())
        self.mount_second_disk(self.tebo)
        self.join_tebo("en")
        Reader(self.servers, self.application).add_receivers("tebo")  # the notifier, as the runbook says
        self.get_ready("tebo")
        self.application.add_issue([200_000])  # the takeover must wait for it
        self.application.shut_down()
        self.take_over(WAY_HOME, 4)
        self.start_redmine(self.tebo)
        self.assertEqual(self.tebo.shell(f"cd /srv/disk2; find {ARCHIVE} -type f | sort"), archived)
        self.wait_agent_retired(self.jambi)
        self.step("the office is at home")

        self.check_both_are_healthy()
        self.check_packages(old[:3])
        self.check_a_cut_line_is_told()

    def check_packages(self, issues):
        """As on page 4 of the guide, with the mapping that `init` has found."""
        for issue in issues:
            show = printed(INSTALL, "kembarctl package show *", {"paket/10024518000": f"issues/{issue}"})
            wait_for(f"issue {issue} to be complete", lambda: re.search(r"(?m)^Complete\b", self.tebo.shell(show)),
                     60, poll_s=1)
            self.type("tebo", show)
            shown = self.tebo.shell(show)  # a terminal may be too narrow for the hashes
            self.assertCountEqual(re.findall(r"\b[0-9a-f]{12}\b", shown),
                                  [digest[:12] for digest in self.application.bids[issue].values()])

    def check_both_are_healthy(self):
        self.assert_safe_now(self.tebo)
        for site, server in self.servers.items():
            self.assertRegex(self.type(site, printed(RUNBOOK, "kembarctl doctor")), "Safe: ")
            self.assertEqual(server.shell("cd /; " + CONFIGURATION),
                             run("env", "-C", server.root, "LC_ALL=C", "sh", "-ec", CONFIGURATION).out)
        self.assertEqual(self.jambi.try_shell("systemctl is-active kembar-agent").out, "inactive\n")
        self.assertEqual(self.jambi.shell("psql -XAtc 'SELECT slot_name FROM pg_replication_slots'", "postgres"), "")

    def check_a_cut_line_is_told(self):
        """The notifiers run by their timers."""
        counts = self.mail_counts()
        self.network.cut(self.jambi)
        for site in self.servers:
            told = wait_for(f"a mail in {site}", lambda: [
                text for text in self.mail_since(counts)[site] if "CRITICAL since" in text], 180, poll_s=1)
            say(f"{site}: {told[0]}")
        self.step("each site has told of the cut line")


if __name__ == "__main__":
    main()
