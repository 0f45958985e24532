#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""August 2019 again: the server room of Tebo is destroyed. Somebody hears of it within a minute, and types in
Jambi what the runbook says, word for word. Then every tender and every file is back, and is recorded again."""
import os
import re
import subprocess

import documents_pair_test
import notify_test
from cluster import BIN, SOURCE, main, say, wait_for
from pg_case import DATABASE
from pg_server import bin_dir

STEPS_MAX, DECISIONS = 8, 2
UPLOADS = "/home/file/file_prod"  # in the runbook


def section(file, begin, end):
    with open(os.path.join(SOURCE, "docs", file), encoding="utf-8") as runbook:
        return runbook.read().split(begin)[1].split(end)[0]


def steps_of(text):
    """The commands of each step. The other way, for a site with a warm standby, is left out."""
    steps = []
    for step in re.split(r"^\*\*\d+\. ", text, flags=re.MULTILINE)[1:]:
        step = re.split(r"^[^\n]*`\[sink\]`", step, flags=re.MULTILINE)[0]
        steps.append(re.findall(r"^(?:.*`)?((?:kembarctl|createdb) [^`\n]+)", step, flags=re.MULTILINE))
    return steps


class RunbookTest(documents_pair_test.DocumentsPairTest, notify_test.NotifyCase):
    CERTIFICATES = True
    test_a_pair_of_any_index = None

    def setUp(self):
        super().setUp()
        if os.geteuid() != 0:
            self.skipTest("only root can put a directory of the test in the place of /home")
        self.home = self.path("home")
        os.mkdir(self.home)

    def type(self, command):
        """In Jambi, at a shell. The answer to a question is the name of the new primary site."""
        place = 'mount --bind "$0" /home && exec bash -ec "$1"'
        done = subprocess.run(
            ["unshare", "--mount", "bash", "-ec", place, self.home, command], input="jambi\n",
            capture_output=True, text=True, check=False, timeout=240,
            env={"PATH": f"{os.path.abspath(BIN)}:{bin_dir()}:{os.environ['PATH']}", "LANG": "C.UTF-8",
                 "KEMBAR_NODE": f"{self.cluster['jambi'].address},{self.cluster['tebo'].address}",
                 **{name: os.environ[name] for name in ("KEMBAR_TLS_CERT", "KEMBAR_TLS_CA")},
                 "PGHOST": "127.0.0.1", "PGPORT": str(self.server.port), "PGUSER": "postgres"})
        self.assertEqual(done.returncode, 0, f"{command}\n{done.stdout}{done.stderr}")
        say(f"$ {command}")
        return done.stdout + done.stderr

    def lose_tebo(self):
        """Returns what was in SPSE."""
        self.wait_captured(self.agent)
        self.identical(self.cluster)
        before = self.server.checksum(DATABASE)
        mail, webhook = self.serve(notify_test.MailServer), self.serve(notify_test.Webhook)
        tls = f'certificate = "{os.environ["KEMBAR_TLS_CERT"]}"\nauthorities = "{os.environ["KEMBAR_TLS_CA"]}"\n'
        self.configure(self.cluster, tls + notify_test.mail_to(mail.port) + notify_test.webhook_to(webhook), "jambi")
        self.notify()
        for lost in (self.agent, self.cluster["tebo"], self.server):
            lost.kill9()
        self.cluster["tebo"].wipe()
        wait_for("Jambi to notice", lambda: '"critical"' in self.cluster.try_ctl(
            "--output", "json", "status", node="jambi").out, 30)
        self.notify(minutes=1)  # the timer runs every minute
        self.assertIn("the primary site does not answer", mail.received[-1])
        return before

    def test_the_server_room_is_lost(self):
        text = section("runbook.md", "## The server room is lost", "\nJambi is now the only copy")
        steps = steps_of(text)
        self.assertLessEqual(len(steps), STEPS_MAX)
        self.assertEqual(text.count("> **Decision "), DECISIONS)
        self.assertEqual(steps_of(section("runbook.id.md", "## Ruang server hilang", "\nSekarang hanya Jambi")), steps)

        before = self.lose_tebo()
        self.server = self.start_server("jambi")
        for commands in steps:
            for command in commands:
                self.type(command)
        self.assertEqual(self.server.checksum(DATABASE), before)
        self.uploads = self.home + UPLOADS.removeprefix("/home")
        self.assertEqual(set(self.check_pair(DATABASE, self.uploads)), set(self.uploaded.values()))

        # Step 5 names no command: the agent's service has this option for once.
        agent = self.make_pair_agent().start("--accept-new-database")
        self.upload(100)
        item = "document/" + self.uploaded[100].replace(" ", "%20")
        wait_for("a new upload to be recorded", lambda: agent.tail.update().latest.get(item), 60)
        say(f"{len(steps)} steps, {DECISIONS} decisions")


if __name__ == "__main__":
    main()
