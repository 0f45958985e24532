# SPDX-License-Identifier: Apache-2.0
"""The steps of the runbook, for tests in which both sites have Redmine."""
import re

from cluster import say
from printed import RUNBOOK, printed
from redmine import ARCHIVE, DATABASE, UPLOADS, USER, Redmine, RedminePostgres, RedmineTest
from runbook import commands


class RedmineRunbookTest(RedmineTest):
    redmine_at = ("tebo", "jambi")

    def mount_second_disk(self, server):
        """As docs/more/documents.md says: the disk has a place of its own, and its folder is mounted in the uploads."""
        server.shell(f"mkdir /srv/disk2; mount -t tmpfs -o mode=755 none /srv/disk2;"
                     f"install -d -o {USER} -g {USER} /srv/disk2/{ARCHIVE} {UPLOADS}/{ARCHIVE};"
                     f"mount --bind /srv/disk2/{ARCHIVE} {UPLOADS}/{ARCHIVE}")

    def type(self, site, line, code=0):
        terminal = self.type_in("en", site, line)
        if asked := re.search(r"takeover --to (\w+)", line):
            terminal.answer(rf"Type {asked[1]} .*: ", asked[1] + "\n")
        shown = terminal.finish(code)
        say(f"{site}# {line}\n{shown}")
        return shown

    def follow(self, section, step):
        lines = [(site, line) for number, site, line in commands("en", section) if number == step]
        self.assertTrue(lines, f"step {step} has no command")
        return "".join(self.type(site, line) for site, line in lines)

    def get_ready(self, site):
        """The dry run refuses Redmine's fresh database. Its hint is a command, and that command is enough."""
        dry_run = printed(RUNBOOK, "kembarctl takeover --dry-run")
        self.assertIn(DATABASE, self.type(site, dry_run, code=1))
        lacks = self.servers[site].try_shell(dry_run + " --output json").json()["lacks"]
        self.assertEqual(len(lacks), 1, lacks)
        command = re.search("kembarctl [^;]*", lacks[0]["hint"])
        self.assertTrue(command, f"the hint has no command: {lacks}")
        self.type(site, command[0])
        self.assertIn(UPLOADS, self.type(site, dry_run))
        self.step(f"{site} could take over")

    def take_over(self, section, step):
        """The next step of the runbook is the command for the password, as the takeover has printed it."""
        shown = self.follow(section, step)
        site = next(site for number, site, _ in commands("en", section) if number == step)
        self.give_passwords(site, shown)

    def give_passwords(self, site, shown):
        password = Redmine(self.servers[site], RedminePostgres.programs).setting("password")
        for line in re.findall(r"runuser -u postgres -- .*password.*", shown):
            terminal = self.type_in("en", site, line)
            for question in ("Enter new password.*: ", "Enter it again: "):
                terminal.answer(question, password + "\n")
            terminal.finish()

    def start_redmine(self, server):
        """People log in, get each document that they have uploaded, and add a tender."""
        redmine = self.application
        redmine.server = server
        redmine.serve()
        redmine.log_in()
        self.assertEqual(redmine.downloads(), redmine.bids)
        redmine.add_issue([90_000])
        self.assertEqual(redmine.downloads(), redmine.bids)
