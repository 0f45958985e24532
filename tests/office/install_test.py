#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/site deploy
"""The office installs Kembar by the guide, on Debian 12, while its application works. Then the same servers show what
`doctor` and `support` do, and that `init` changes nothing in PostgreSQL unless a person agrees.

The servers take long to make, so this is one test.
"""
import json
import subprocess

from application import DATABASE, PASSWORD, TITLE, UPLOADS, USER
from cluster import main, wait_for
from guide import accept_site
from office import DebianPostgres, OfficeTest
from printed import DOCUMENTS, INSTALL, RUNBOOK, printed
from servers import Terminal
from waits import wait_shown

CODE = "7KQP-2MXD-9RTE"
HBA = "/etc/postgresql/15/main/pg_hba.conf"
POSTGRES_STATE = ("SELECT pg_postmaster_start_time(), current_setting('wal_level'), (SELECT count(*) FROM pg_roles),"
                  " (SELECT count(*) FROM pg_file_settings), (SELECT count(*) FROM pg_hba_file_rules)")


class InstallTest(OfficeTest):
    def test_from_packages_to_a_protected_office(self):
        self.open_office(DebianPostgres(), {"tebo": "Debian 12", "jambi": "Debian 12"})
        reader = self.follow_the_guide()
        for change in ("CREATE ROLE kembar", '"pg_read_all_stats"', "wal_level", "max_slot_wal_keep_size"):
            self.assertIn(change, reader.first_init.split("Type yes or no")[0])
        self.let_it_work()
        self.assert_mirror_has_everything()
        self.assertEqual(self.tebo.shell(f"find {UPLOADS} ! -user {USER}"), "")
        self.check_the_application_notices_harm()
        self.check_the_guide_shows_what_was_printed(reader.screen)
        self.check_doctor_misses_the_agent()
        self.check_support_keeps_secrets()
        self.check_scripts_change_nothing()
        self.check_protect_goes_on()

    def check_the_application_notices_harm(self):
        """The test bed itself: a lock of Kembar's role, and a commit that waits for a standby, are faults."""
        application = self.application
        with subprocess.Popen(self.tebo.command(f"psql -XAtq -d {DATABASE}", "kembar"), text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as locker:
            print("BEGIN; LOCK rekap; SELECT 'locked';", file=locker.stdin, flush=True)
            self.assertEqual(locker.stdout.readline(), "locked\n")
            application.sql("SELECT count(*) FROM rekap")
        self.assertIn("lock timeout", application.faults.pop())
        application.as_postgres("ALTER SYSTEM SET synchronous_standby_names = nobody; SELECT pg_reload_conf()")
        wait_for("a commit to wait", lambda: application.sql("UPDATE rekap SET pagu = 1") or application.faults)
        application.as_postgres("ALTER SYSTEM RESET synchronous_standby_names; SELECT pg_reload_conf()")
        self.assertIn("waits for a standby", application.faults.pop())

    def wait_doctor_says_safe(self, server):
        """A warning passes by itself, such as one about a table that the application has just made."""
        wait_shown(lambda: server.try_shell("kembarctl doctor").out, r"\ASafe: ", 150, poll_s=2)

    def check_the_guide_shows_what_was_printed(self, screen):
        self.assign_documents()
        for server in self.servers.values():
            self.wait_doctor_says_safe(server)
        screen.note("kembarctl status", self.tebo.shell("kembarctl status"))
        self.assertFalse(differences := screen.differences(3), "\n".join(differences))

    def check_doctor_misses_the_agent(self):
        self.assertNotIn("source leave", self.tebo.shell("kembarctl doctor"))
        self.tebo.shell("systemctl stop kembar-agent")
        told = self.tebo.try_shell(printed(INSTALL, "kembarctl doctor"))
        self.assertEqual(told.code, 1, str(told))
        self.assertNotIn("Safe", told.out)
        self.assertRegex(told.out, r"(?s)The agent does not run.*\n +sudo kembarctl protect\n")
        self.assertEqual(told.out.count("sudo kembarctl protect\n"), 1, told.out)
        self.assertFalse(json.loads(self.tebo.shell("kembarctl --yes --output json protect"))["restarted"])
        self.wait_doctor_says_safe(self.tebo)

    def check_support_keeps_secrets(self):
        """The title gets into the journal as a table without a key, and into an alarm as a superuser's table."""
        self.application.sql(f'CREATE TABLE "{TITLE.lower()}" (a int)')
        self.application.as_postgres(f'CREATE TABLE "{TITLE} 987654321" (a int PRIMARY KEY)', DATABASE)
        self.tebo.shell(f"cd /etc/kembar; sed -i 's/dbname={DATABASE}/& password={PASSWORD}/' agent.toml;"
                        f"echo '# {PASSWORD}' >>kembard.toml; echo 'password = \"{PASSWORD}\"' >>notify.toml;"
                        "systemctl restart kembar-agent")
        wait_for("an alarm with it", lambda: TITLE in self.tebo.try_shell("kembarctl --output json status").out, 60)
        journal = printed(DOCUMENTS, "journalctl *")
        wait_for("the journal to have it", lambda: TITLE.lower() in self.tebo.shell(journal), 60)
        wait_for("doctor to name it", lambda: TITLE in self.tebo.try_shell("kembarctl doctor").out, 60, poll_s=2)
        written = json.loads(self.tebo.shell("kembarctl --output json support --to bantuan.txt"))
        self.assertEqual(written["unread"], [])
        text = self.tebo.shell("cat bantuan.txt")
        keys = self.tebo.shell("sed -n '/BEGIN.*PRIVATE KEY/{n;p}' /etc/kembar/*.pem /etc/kembar/*.key").split()
        self.assertGreater(len(keys), 3)
        for secret in [*TITLE.split(), "987654321", "penawaran", *PASSWORD.split("-")[:2], "piket@", *keys]:
            self.assertNotIn(secret.lower(), text.lower())
        for fact in ("Debian GNU/Linux 12", "kembar-agent.service", f"dbname={DATABASE}", '"severity": "critical"',
                     "kembar_agent_retained_wal_bytes", "reconciled tables=", "kembard, running: ok"):
            self.assertIn(fact, text)
        self.assertIn("exists already", self.tebo.try_shell("kembarctl support --to bantuan.txt").err)
        self.assertIn("support.txt", self.tebo.shell(printed(RUNBOOK, "kembarctl support *")))
        broken = self.tebo.shell("kembarctl --tls-cert /nowhere --output json support --to rusak.txt")
        self.assertEqual(json.loads(broken)["unread"], ["status"])
        self.application.as_postgres(f'DROP TABLE "{TITLE} 987654321"', DATABASE)
        self.step("doctor and support are right")

    def forget_the_sites(self):
        for server in self.servers.values():
            server.shell("systemctl stop kembar-agent kembard; systemctl reset-failed;"
                         "rm -rf /etc/kembar/* /var/lib/kembar/*")

    def join_jambi(self):
        wait_for("tebo to wait for jambi", lambda: self.tebo.try_shell("ss -ltn | grep :7401").code == 0)
        self.jambi.shell(f"kembarctl init --join 10.1.0.5:7401 --code {CODE}")

    def check_scripts_change_nothing(self):
        """Scripts that know only the questions about the site get the files, and PostgreSQL stays as it is."""
        self.forget_the_sites()
        self.application.as_postgres(
            "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots; DROP OWNED BY kembar CASCADE;"
            "DROP ROLE kembar; ALTER SYSTEM RESET ALL", DATABASE)
        self.tebo.shell(f"sed -i -E 's/^(local +all +all +)peer/\\1md5/' {HBA}; systemctl restart postgresql@15-main")
        before = self.application.as_postgres(POSTGRES_STATE)
        for line in (f"yes yes | kembarctl init --code {CODE}", f"kembarctl --yes init --code {CODE}",
                     f"umask 077; kembarctl init --code {CODE}"):
            self.forget_the_sites()
            script = Terminal(self.tebo, line)
            if "yes" not in line:  # it answers at a terminal, and then its input ends
                accept_site(script)
                script.answer("this code", "\x04")
            self.join_jambi()
            self.assertRegex(script.finish(), r"(?s)tebo and jambi are joined.*Next: sudo kembarctl protect")
            self.assertEqual(self.application.as_postgres(POSTGRES_STATE), before)
            self.assertIn(f"dbname={DATABASE}", self.tebo.shell("cat /etc/kembar/agent.toml"))
            self.assertEqual(self.tebo.try_shell("systemctl is-active kembar-agent").out, "inactive\n")
        self.step("scripts have changed nothing")

    def check_protect_goes_on(self):
        before = self.application.as_postgres(POSTGRES_STATE)
        self.assertIn("no terminal", self.tebo.try_shell("yes yes | kembarctl protect").err)
        person = Terminal(self.tebo, printed(INSTALL, "kembarctl protect"))
        person.answer(r"SPSE's database.*: ", "epns\n")
        person.answer(r"(?s)has no database epns.*epns_latihan, epns_prod.*SPSE's database.*: ", "\n")
        person.answer(r"SPSE's uploads.*: ", "\n")
        person.answer(r"(?s)pg_hba.conf: local \"epns_prod\"\s+kembar peer.*Type yes or no: ", "\n")
        self.assertIn("nothing was changed", person.finish(code=1))
        self.assertEqual(self.application.as_postgres(POSTGRES_STATE), before)

        settings = "/etc/postgresql/15/main/conf.d/office.conf"
        self.tebo.write(settings, "work_mem = banyak\n")
        self.assertIn(f"{settings}:1 has an error", self.tebo.try_shell("kembarctl --yes protect").err)
        self.tebo.write(settings, "max_connections = 90\n")  # it only waits for a restart

        rights = self.tebo.shell(f"stat -c '%U %G %a' {HBA}")
        done = self.tebo.shell("kembarctl --yes --output json protect --database epns_latihan --documents -")
        done = json.loads(done)
        self.assertEqual((done["database"], done["documents"], done["restarted"]), ("epns_latihan", None, True))
        self.assertEqual(self.tebo.shell(f"stat -c '%U %G %a' {HBA}"), rights)
        self.assertIn("another database", self.tebo.try_shell(f"kembarctl --yes protect --database {DATABASE}").err)
        self.step("protect has finished what the scripts began")


if __name__ == "__main__":
    main()
