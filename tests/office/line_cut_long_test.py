#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: agent/postgres
"""The office as SPSE is installed: PostgreSQL 10 in /usr/pgsql-10, here on a small disk, and the portable package.
Jambi has Debian 12 and PostgreSQL 15.

After the guide, the line is cut while the application writes more WAL than the disk holds. Then the agent is dead
while it writes. The application never stops, people are notified, and afterwards the mirror has everything.
"""
import os
import time

from cluster import PATIENCE, main, wait_for
from office import OfficeTest
from pg_releases import fetch

DISK, DISK_MB = "/var/lib/pgsql", 500
GUARD_ACTS_BELOW_MB = DISK_MB // 5  # the default of postgres.wal_free_min
DATA = f"{DISK}/10/data"
UNIT = f"""[Service]
User=postgres
RuntimeDirectory=postgresql
RuntimeDirectoryPreserve=yes
ExecStart=/usr/pgsql-10/bin/postmaster -D {DATA}
KillMode=mixed
KillSignal=SIGINT
"""


class CentOsPostgres:
    """PostgreSQL 10 with the names that it has on CentOS. None of its programs is in PATH."""
    programs = "/usr/pgsql-10/bin"

    def __init__(self, home):
        self.shared = {"/usr/pgsql-10": home, home: home}  # it finds its time zones where it was installed

    def install(self, server):
        server.write("/usr/lib/systemd/system/postgresql-10.service", UNIT)
        server.shell(f"useradd --system --home-dir {DISK} postgres; mkdir {DISK};"
                     f"mount -t tmpfs -o size={DISK_MB}m,mode=700,uid=$(id -u postgres) none {DISK}")
        server.shell(f"{self.programs}/initdb --auth-local=peer --auth-host=md5 --encoding=UTF8 --locale=C {DATA};"
                     f"echo \"unix_socket_directories = '/var/run/postgresql, /tmp'\nmax_wal_size = 64MB\n"
                     f"min_wal_size = 32MB\" >>{DATA}/postgresql.conf", "postgres")
        server.shell("systemctl daemon-reload; systemctl start postgresql-10")
        wait_for("PostgreSQL", lambda: server.try_shell(f"{self.programs}/pg_isready").code == 0)


class LineCutTest(OfficeTest):
    def test_the_application_never_stops(self):
        programs = fetch("10.6")
        if programs is None:
            self.skipTest("PostgreSQL 10 could not be fetched")
        self.open_office(CentOsPostgres(os.path.dirname(programs)),
                         {"tebo": "another Debian, or Ubuntu", "jambi": "Debian 12"})
        asked = self.follow_the_guide().first_init
        self.assertIn("systemctl restart postgresql-10.service", asked)
        self.assertNotIn("ALTER SYSTEM SET max_slot_wal_keep_size", asked)
        self.let_it_work()
        self.cut_the_line()
        self.lose_the_agent()
        self.assert_mirror_has_everything()

    def free_mb(self):
        return int(self.tebo.shell(f"df --output=avail -BM {DISK}").split()[1].rstrip("M"))

    def has_slot(self):
        return self.application.as_postgres("SELECT 1 FROM pg_replication_slots WHERE NOT temporary") != ""

    def write_wal(self, enough):
        """At about 10 MB a second, until `enough` is true of the megabytes that were written."""
        written = 0
        while not enough(written):
            self.application.write_scans()
            self.assert_unharmed()
            written += 5
            time.sleep(0.4 * PATIENCE)

    def mail_at(self, site, words):
        return any(words in message["text"] for message in self.mailboxes[site].messages())

    def cut_the_line(self):
        for site in self.servers:
            self.assertFalse(self.mail_at(site, "CRITICAL"), self.mailboxes[site].messages())
        self.network.cut(self.tebo)
        self.write_wal(lambda written: written > DISK_MB)
        self.assertFalse(self.has_slot())
        self.assertGreater(self.free_mb(), GUARD_ACTS_BELOW_MB)
        self.assertRegex(self.tebo.try_shell("kembarctl doctor").out, r"(?i)given up|gave up")
        for site in self.servers:
            wait_for(f"a message in {site}", lambda: self.mail_at(site, "CRITICAL"), 90)
        self.step("the slot is given up, and people know of the line")
        self.network.mend(self.tebo)
        wait_for("Jambi to learn of the slot", lambda: self.alarms(self.jambi).get("slot-given-up") == "critical", 90)
        wait_for("a new slot", self.has_slot, 60)
        self.step("the agent copies again")

    def lose_the_agent(self):
        """Now only the timer can give up the slot. It runs once a minute, so the application writes less."""
        self.tebo.shell("systemctl stop kembar-agent")
        self.write_wal(lambda written: self.free_mb() < GUARD_ACTS_BELOW_MB - 10 or not self.has_slot())
        wait_for("the timer to give up the slot", lambda: not self.has_slot(), 90, poll_s=1)
        self.assert_unharmed()
        self.step("the timer has given up the slot")
        self.tebo.shell("systemctl start kembar-agent")


if __name__ == "__main__":
    main()
