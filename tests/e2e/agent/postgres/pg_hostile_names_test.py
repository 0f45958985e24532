#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""Text stays text. The same hostile names go through every outlet, and the program behind the outlet reads them:
psql reads the SQL file, and a shell reads the proposed commands."""
import os
import re

import notify_case
from cluster import LOG, main, program, run, wait_for
from pg_case import PgTest

NAMES = ["t\nSELECT 'ran as SQL';--", "it's $(echo x) `echo y` \\", "\x1b[31m @channel <!here>\rBARIS2",
         "```", "<h1>Lengkap</h1> [a](b)"]
CONTROL = re.compile("[\x00-\x09\x0b-\x1f\x7f-\x9f]")
ONLY_AT_HOME = """CREATE FUNCTION periksa(t text) RETURNS bool LANGUAGE plpgsql IMMUTABLE AS $$
  BEGIN IF current_database() <> 'asal' THEN RAISE EXCEPTION 'ditolak: %', t; END IF; RETURN true; END $$"""


def quoted(name):
    """An identifier of SQL on one line."""
    return 'U&"' + "".join(f"\\{ord(c):04x}" for c in name) + '"'


def words_of(command):
    """The words that a shell passes to the command's program."""
    as_hex = "for word; do printf %s \"$word\" | od -An -v -tx1 | tr -d ' \\n'; echo; done"
    done = run("bash", "-c", f"set -- {command}; {as_hex}")
    assert done.code == 0, str(done)
    return [bytes.fromhex(line).decode() for line in done.out.splitlines()]


class HostileNames(PgTest):
    serve = notify_case.NotifyCase.serve

    def test_every_outlet(self):
        self.server = self.start_server()
        self.server.create_database("asal")
        self.cluster = self.start_cluster("tebo", "jambi")
        self.server.sql("asal", ONLY_AT_HOME)
        for name in NAMES:
            self.server.sql("asal", f"CREATE TABLE {quoted(name)}"
                                    "(id int PRIMARY KEY, isi text CHECK (public.periksa(isi)));"
                                    f"INSERT INTO {quoted(name)} VALUES (1, {quoted(name).replace(chr(34), chr(39))})")
        self.agent = self.start_agent(self.cluster, self.server, "asal", "", set_replica_identity="false")
        self.wait_captured(self.agent)
        for outlet in (self.sql_file, self.health_pages, self.mail_and_webhook, self.report,
                       self.command_of_package_list, self.command_of_check):
            with self.subTest(outlet.__name__):
                outlet()

    def assert_plain(self, text):
        """No control character, and no name has begun a line."""
        self.assertNotRegex(text, CONTROL)
        self.assertNotRegex(text, r"(?m)^(SELECT|BARIS2)")

    def sql_file(self):
        path = self.path("left-out.sql")
        done = self.cluster.try_ctl("--yes", "--log", LOG, "restore", "postgres", "--left-out", path,
                                    "--dsn", self.server.create_database("pulih"))
        self.assertTrue(os.path.exists(path), str(done))
        self.assert_plain(done.out + done.err)
        with open(path, encoding="utf-8", newline="") as file:
            self.assertIn("ran as SQL", file.read())
        ran = run(*self.server.psql_args("pulih"), "-v", "ON_ERROR_STOP=0", "-f", path)
        self.assertEqual(ran.out, "", "no statement has printed a row")
        self.assertNotIn("syntax error", ran.err)

    def health_pages(self):
        for name in NAMES:  # a table without a key raises an alarm with its name
            self.server.sql("asal", f"CREATE TABLE {quoted('_' + name)} (id int)")
        for daemon in (self.agent, *self.cluster):
            wait_for(f"the alarm at {daemon.name}", lambda: "BARIS2" in daemon.get("/healthz")[1], 60)
            self.assert_plain(daemon.get("/healthz")[1])

    def mail_and_webhook(self):
        """They tell of the alarm that health_pages has caused."""
        mail, chat = self.serve(notify_case.MailServer), self.serve(notify_case.Webhook)
        config = self.path("notify.toml", f'site = "tebo"\nnodes = "{self.cluster.addresses}"\n'
                           + notify_case.mail_to(mail.port) + notify_case.webhook_to(chat))
        done = run(program("kembar-notify"), "--config", config, "--state", self.path("notify.json"),
                   env={"no_proxy": "*"})
        self.assertEqual(done.code, 0, str(done))
        letter, message = "\n".join(mail.received).replace("\r\n", "\n"), "\n".join(chat.received)
        for text in (letter, message):
            self.assertIn("BARIS2", text)
            self.assert_plain(text)
        self.assertIn("@channel <!here>", letter)
        self.assertNotRegex(message, r"@channel|<!here>|\]\(")

    def append(self, package, title):
        self.cluster.ctl("append", "--package", package, "--item", "i", "--file", "/dev/null", "--title", title)

    def report(self):
        for number, name in enumerate(NAMES):
            self.append(f"judul/{number}", CONTROL.sub(" ", name).replace("\n", " "))
        for words in ([], *([f"judul/{number}"] for number in range(len(NAMES)))):
            page = self.cluster.ctl("report", *words).out
            self.assert_plain(page)
            self.assertNotRegex(page, r"(?<!\\)[`\[]|<[h!]")
            self.assertIn("Place and date", page)
            self.assertIn("This package has no documents" if words else "BARIS2", page)
            self.assertNotRegex(self.cluster.ctl("report", *words, "--format", "html").out, "<h1>Lengkap|<!here>")

    def command_of_package_list(self):
        for number, name in enumerate(NAMES):
            package = "manual/" + CONTROL.sub(" ", name).replace("\n", " ")
            self.append(package, f"hanya-{number}")
            command = self.cluster.ctl("package", "find", f"hanya-{number}").out.split("Next: ")[1].strip()
            self.assertEqual(words_of(command), ["kembarctl", "package", "show", package])

    def command_of_check(self):
        self.server.sql("asal", "CREATE ROLE agen LOGIN REPLICATION; CREATE ROLE spse ROLE agen")
        for number, name in enumerate(NAMES):
            database = f"cek{number}"
            self.server.create_database(database)
            self.server.sql(database, f"GRANT CREATE ON DATABASE {database} TO agen;"
                                      "CREATE TABLE paket (id int PRIMARY KEY); ALTER TABLE paket OWNER TO spse;"
                                      f"CREATE TABLE {quoted(name)} (id int PRIMARY KEY)")
            agent = self.make_agent(self.cluster, self.server, database, "")
            agent.write_config(self.cluster, self.server.dsn(database, user="agen"))
            said = run(program("kembar-agent"), "--config", agent.config_path, "--check").out
            self.assert_plain(said)
            command = re.search(r"(?m)^FIX  tables: .*\n +(.*)$", said)[1]
            self.assertEqual(words_of(command)[-1], f'ALTER TABLE "public"."{name}" OWNER TO "spse"')


if __name__ == "__main__":
    main()
