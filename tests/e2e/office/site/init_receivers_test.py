#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
# Subjects: notify
"""At a terminal, `init` asks who gets the alarms, and sends them a test email. Scripts are asked nothing."""
import os
import subprocess
import tomllib

from cluster import main
from init_case import InitCase
from notify_case import MailServer, NotifyCase

QUESTION = "Email addresses, separated by commas"
END_OF_INPUT = "\x04"


class InitReceiversTest(InitCase, NotifyCase):
    def setUp(self):
        super().setUp()
        self.mail = self.serve(MailServer)
        self.mail_server = f"127.0.0.1:{self.mail.port}"

    def init(self, stdin, *options):
        """Returns what it has said, and the section [[mail]]."""
        server = self.server("tebo")
        said = self.finish(self.begin(server, "init", "--alone", "--site", "tebo", "--institution", "tebo.go.id",
                                      *server.own, *options, stdin=stdin))
        self.assertIn("tebo is set up", said)
        return said, self.receivers_at(server)

    def receivers_at(self, server):
        if not os.path.exists(os.path.join(server.folder, "notify.toml")):
            return None
        self.assertEqual(os.stat(os.path.join(server.folder, "notify.toml")).st_mode & 0o777, 0o640)
        mail, = tomllib.loads(server.read("notify.toml"))["mail"]
        return mail["to"], mail["server"]

    def typed(self, *lines):
        return self.terminal("".join(line + "\n" for line in lines))

    def test_wrong_answers_are_asked_again(self):
        said, receivers = self.init(self.typed(
            "piket", 'a@tebo.example"]', "a@tebo.example b@tebo.example", "a@tebo.example, o'neil#1@tebo.example",
            "localhost", 'localhost:25"', self.mail_server))
        self.assertIn('"piket" is not an email address', said)
        self.assertEqual((said.count("is not an email address"), said.count("is not HOST:PORT")), (3, 2), said)
        to = ["a@tebo.example", "o'neil#1@tebo.example"]
        self.assertEqual(receivers, (to, self.mail_server))
        self.assertEqual([envelope[0] for envelope in self.mail.envelopes], [to])
        self.assertIn("A message was sent to 2 receivers", said)

    def test_a_failed_test_keeps_the_answers_and_can_be_repeated(self):
        self.mail.refused.append("pket@tebo.example")
        said, receivers = self.init(self.typed("pket@tebo.example", self.mail_server, ""))
        self.assertRegex(said, r"(?s)550.*no test email has reached.*kembar-notify --config \S+ --test")
        self.assertEqual(receivers, (["pket@tebo.example"], self.mail_server))
        self.assertEqual(self.mail.envelopes, [])

        said, receivers = self.init(self.typed("pket@tebo.example", self.mail_server, "yes", "piket@tebo.example", ""))
        self.assertNotIn("no test email", said)
        self.assertEqual(receivers, (["piket@tebo.example"], self.mail_server))
        self.assertEqual([envelope[0] for envelope in self.mail.envelopes], [["piket@tebo.example"]])

    def test_the_question_can_be_skipped(self):
        for keys in ("\n", END_OF_INPUT, "yes\n" * 5):
            said, receivers = self.init(self.terminal(keys))
            self.assertRegex(said, f"(?s){QUESTION}.*Nobody gets this site's alarms")
            self.assertIsNone(receivers)

    def test_scripts_are_asked_nothing(self):
        given = ["--mail-to", "piket@tebo.example", "--mail-server", self.mail_server]
        for stdin, options, wanted in ((subprocess.DEVNULL, [], None), (self.terminal(), ["--yes"], None),
                                       (self.terminal(), given, (["piket@tebo.example"], self.mail_server))):
            said, receivers = self.init(stdin, *options)
            self.assertNotIn("mail", said.replace(self.folder, "").lower())
            self.assertEqual(receivers, wanted)
        self.assertEqual(self.mail.envelopes, [])

    def test_a_replacement_server_is_asked(self):
        tebo, jambi = self.pair()
        jambi.kill9()
        new = self.server("jambi")
        waiting, words = self.invite(tebo, "jambi", "--yes")
        joining = self.begin(new, *words, *new.own, stdin=self.typed("piket@jambi.example", self.mail_server))
        new.boot()
        self.assertIn("jambi has no data yet", self.finish(joining))
        self.finish(waiting)
        self.assertEqual(self.receivers_at(new), (["piket@jambi.example"], self.mail_server))
        self.assertEqual([envelope[0] for envelope in self.mail.envelopes], [["piket@jambi.example"]])


if __name__ == "__main__":
    main()
