#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/takeover office/site
"""Leaving is as clean as coming. The office upgrades, changes and removes its packages, and no slot is left without a
guard. After `unprotect`, PostgreSQL is as it was before `init`, also if its socket is only in /tmp, and also if an
earlier release has protected it.

dpkg calls `postinst abort-remove` when prerm fails, and debhelper's part of that script starts the services again:
/usr/share/debhelper/autoscripts/postinst-systemd-restart. PgBouncer makes no lock file beside its socket:
create_unix_socket in its pooler.c.

The servers take long to make, so this is one test.
"""
import json

from application import DATABASE, UPLOADS
from cluster import main, wait_for
from guide import Reader
from office import DebianPostgres, OfficeTest
from printed import INSTALL, printed
from servers import Terminal


CONFIG = "/etc/postgresql/15/main"
AUTO = "/var/lib/postgresql/15/main/postgresql.auto.conf"
SLOT = "kembar_epns_prod"
PROTECT = f"--yes protect --database {DATABASE} --documents {UPLOADS}"
MOVE = f"kembarctl --yes source move postgres/{DATABASE}"  # another socket is another place
DEBIANS = "/root/kembar-{node,agent,tools}_*.deb"
UNPROVEN = {"public.penuh REPLICA IDENTITY FULL": "nothing proves that Kembar has made this change"}
OWN_IDENTITIES = """
CREATE TABLE penuh (a int); ALTER TABLE penuh REPLICA IDENTITY FULL;
CREATE TABLE "Tanpa Kunci" (a int);
"""


class LeaveTest(OfficeTest):
    def sql(self, sql):
        return self.application.as_postgres(sql, DATABASE).strip()

    def state(self):
        dumps = f"pg_dump -s --create {DATABASE}; pg_dumpall --roles-only; cat {CONFIG}/pg_hba.conf"
        lines = self.tebo.shell(dumps, "postgres").split("\n")
        return [line for line in lines if "restrict " not in line] + self.sql(
            "SELECT slot_name FROM pg_replication_slots WHERE NOT temporary").split()

    def unprotect(self):
        done = json.loads(self.tebo.shell("kembarctl --yes --output json unprotect"))
        return {left["what"]: left["why"] for left in done["left"]}

    def restart_postgres(self):
        self.tebo.shell("systemctl restart postgresql@15-main")

    def assert_guarded(self):
        self.assertEqual(self.sql("SELECT slot_name FROM pg_replication_slots WHERE NOT temporary"), SLOT)
        self.tebo.shell("systemctl is-active kembar-guard.timer && systemctl is-enabled kembar-guard.timer"
                        " && systemctl start kembar-guard.service")

    def wait_streaming(self):
        wait_for("the agent to stream", lambda: self.sql(
            f"SELECT active FROM pg_replication_slots WHERE slot_name = '{SLOT}'") == "t", 60, poll_s=0.5)

    def set_commits_wait(self, wait):
        self.sql("ALTER SYSTEM SET synchronous_standby_names = 'EPNS_prod'" if wait else
                 "ALTER SYSTEM RESET synchronous_standby_names")
        self.sql("SELECT pg_reload_conf()")

    def test_leaving(self):
        self.open_office(DebianPostgres(), {"tebo": "Debian 12", "jambi": "another Debian, or Ubuntu"})
        self.application.stop()
        self.sql("DROP TABLE IF EXISTS migrasi; ALTER TABLE paket DROP COLUMN IF EXISTS pkt_tahun")
        self.application.rounds = 0
        self.application.sql(OWN_IDENTITIES + "CREATE TABLE kosong (id int PRIMARY KEY);"
                             "ALTER TABLE kosong REPLICA IDENTITY NOTHING")
        self.tebo.shell(f"sed -i -E 's/^(local +all +all +)peer/\\1md5/' {CONFIG}/pg_hba.conf")
        self.sql("ALTER SYSTEM SET max_slot_wal_keep_size = -1")
        self.restart_postgres()
        # This is how PgBouncer's socket looks.
        self.tebo.shell("perl -MIO::Socket::UNIX -e 'IO::Socket::UNIX->new(Local => shift, Listen => 1) or die'"
                        " /var/run/postgresql/.s.PGSQL.6432", "postgres")
        before, settings = self.state(), self.tebo.shell(f"cat {AUTO}")
        reader = Reader(self.servers, self.application)
        reader.install(self.systems)
        reader.set_up()
        self.application.sql('TRUNCATE "Tanpa Kunci"')
        self.step("the office is protected")

        self.check_refusals()
        self.check_packages()
        self.check_unprotect()
        self.assertEqual(self.state(), before)
        self.assertEqual(self.sql("SELECT slot_name FROM pg_replication_slots WHERE temporary"), "")
        self.assertEqual(self.tebo.shell(f"cat {AUTO}"), settings)
        self.step("PostgreSQL is as before")
        self.check_others_keep_theirs(before)
        self.check_socket_in_tmp(before)

    def check_refusals(self):
        protected = self.state()
        self.set_commits_wait(True)
        self.assertIn("wait for the agent", self.tebo.try_shell("kembarctl --yes unprotect").err)
        removal = self.tebo.try_shell("dpkg --remove kembar-node kembar-agent")
        self.assertEqual(removal.err.count("commits wait for the agent"), 2, str(removal))
        self.tebo.shell("systemctl is-active kembard; systemctl is-active kembar-agent")
        self.set_commits_wait(False)

        self.tebo.shell("systemctl stop postgresql@15-main")
        self.assertIn("needs its guard", self.tebo.try_shell("dpkg --remove kembar-agent").err)
        self.restart_postgres()
        self.assert_guarded()
        self.wait_streaming()
        self.assertIn("nothing was changed", self.tebo.try_shell("echo yes | kembarctl unprotect").err)
        self.assertEqual(self.state(), protected)
        self.step("nothing goes while it is needed")

    def check_packages(self):
        """A slot that was made again would be in the journal."""
        for line in (f"dpkg -i {DEBIANS}", "dpkg -i /root/kembar-portable_*.deb; dpkg --remove kembar-agent",
                     "dpkg --purge kembar-agent",
                     "dpkg --remove kembar-node kembar-tools; /opt/kembar/bin/kembar-setup",
                     "dpkg -i /root/kembar-portable_*.deb", f"dpkg -i {DEBIANS}; dpkg --remove kembar-portable"):
            self.tebo.shell(line)
            self.assert_guarded()
        self.tebo.shell("systemctl start kembard kembar-agent")
        self.wait_streaming()
        self.assertEqual(self.tebo.shell("journalctl -u kembar-agent | grep -c 'creating slot'"), "1\n")
        self.step("upgrades and changes of package keep the slot")

        for removal, back in (("dpkg --remove kembar-node kembar-agent kembar-tools", "/root/kembar-portable_*.deb"),
                              ("dpkg --remove kembar-portable", DEBIANS)):
            self.assertIn("kembarctl unprotect", self.tebo.shell(removal))
            self.assertEqual(self.sql("SELECT count(*) FROM pg_replication_slots"), "0")
            self.application.sql("BEGIN; ALTER TABLE rekap DROP CONSTRAINT rekap_pkey; DELETE FROM rekap; ROLLBACK")
            self.tebo.shell(f"dpkg -i {back}; systemctl start kembard kembar-agent")
            self.wait_streaming()
        self.step("a removal drops the slot")

    def check_unprotect(self):
        person = Terminal(self.tebo, printed(INSTALL, "kembarctl unprotect"))
        person.answer(r"(?s)pg_drop_replication_slot.*kosong\s+REPLICA\s+IDENTITY\s+NOTHING.*pg_hba.conf"
                      r".*RESET wal_level.*DROP ROLE.*Type unprotect to continue:", "unprotect\n")
        self.assertIn(f"kembarctl source retire postgres/{DATABASE}", person.finish())
        self.assertEqual(self.tebo.try_shell("systemctl is-active kembar-agent").out, "inactive\n")
        again = json.loads(self.tebo.shell("kembarctl --output json unprotect"))
        self.assertEqual((again["undone"], again["left"]), ([], []))

    def check_others_keep_theirs(self, before):
        """PostgreSQL has not been restarted since `unprotect`, and would not start with a slot."""
        self.assertFalse(json.loads(self.tebo.shell(f"kembarctl --output json {PROTECT}"))["restarted"])
        self.restart_postgres()
        self.application.as_postgres("SELECT pg_create_logical_replication_slot('laporan', 'pgoutput')", "epns_latihan")
        self.wait_streaming()
        self.application.start()
        self.let_it_work()
        self.assertEqual(self.unprotect(), UNPROVEN | dict.fromkeys(("wal_level", "max_slot_wal_keep_size"),
                                                                    "the slot laporan uses it"))
        self.let_it_work()
        self.application.stop()
        self.sql("DROP TABLE IF EXISTS migrasi; ALTER TABLE paket DROP COLUMN IF EXISTS pkt_tahun")
        self.restart_postgres()
        self.assertEqual(self.state(), before + ["laporan"])
        self.sql("SELECT pg_drop_replication_slot('laporan')")
        self.sql("ALTER SYSTEM RESET ALL")
        self.step("what another slot needs has stayed")

    def check_socket_in_tmp(self, before):
        self.tebo.write(f"{CONFIG}/conf.d/tmp.conf", "unix_socket_directories = '/tmp'\n")
        self.restart_postgres()
        self.tebo.shell(MOVE)
        self.tebo.shell(f"kembarctl {PROTECT}; grep 'host=/tmp requirepeer=postgres' /etc/kembar/agent.toml;"
                        "systemctl start kembar-guard.service")
        self.assertEqual(self.unprotect(), UNPROVEN)
        self.tebo.shell(f"rm {CONFIG}/conf.d/tmp.conf /var/run/postgresql/.s.PGSQL.6432")
        self.restart_postgres()
        self.assertEqual(self.state(), before)
        self.step("a socket in /tmp works")


if __name__ == "__main__":
    main()
