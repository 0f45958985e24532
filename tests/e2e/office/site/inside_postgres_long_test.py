#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: common/postgres agent/postgres
"""`doctor` names what is wrong inside PostgreSQL, and the command that it prints repairs it."""
import unittest

from cluster import main, say, wait_for
from pg_server import bin_dir
from slips_offices import PG_CTL, UPLOADS, offices_of_test

END_SESSIONS = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'kembar'"


class InsidePostgresTest(unittest.TestCase):
    def setUp(self):
        self.offices = offices_of_test(self.addCleanup)
        self.offices.open()
        self.tebo = self.offices["tebo"]
        # The agent and its checks must log in with their own role.
        self.tebo.login += "unset PGUSER; "
        self.tebo.type("systemctl restart kembar-agent")

    def shown(self, command, words):
        """Waits until the command prints these words, and returns its output as one line."""
        def has_words():
            self.screen = self.tebo.begin(f"kembarctl {command}").end()[1]
            return words in " ".join(self.screen.split())

        try:
            wait_for(f"`{command}` to say: {words}", has_words, 90, poll_s=2)
        finally:
            say(self.screen)
        return " ".join(self.screen.split())

    def repair(self, fault, command):
        self.shown("doctor", fault)
        steps = self.tebo.ask("doctor")["next"]
        self.tebo.type(next(step["command"] for step in steps if command in (step["command"] or "")))
        wait_for("the fault to end", lambda: fault not in str(self.tebo.ask("doctor")["faults"]), poll_s=2)

    def restart_with(self, *settings):
        for setting in settings:
            self.tebo.sql(f"ALTER SYSTEM SET {setting}")
        self.tebo.type(f"{PG_CTL} restart")

    def leave_open(self, login, statements=""):
        self.tebo.begin(f"(echo \"{statements}\"; sleep infinity) | psql '{login} dbname=epns_prod'")

    def recovers(self):
        self.tebo.sql("INSERT INTO tawaran VALUES (9, 1, 'after the repair')")
        self.offices.wait_office_recorded("tebo")

    def test_a_server_that_will_not_start(self):
        tebo = self.tebo
        tebo.type("mkdir -p /var/lib/pgsql; ln -s /srv/pg /var/lib/pgsql/data")  # as on Red Hat
        self.restart_with("logging_collector = on", "log_directory = pg_log")
        tebo.sql("ALTER SYSTEM SET max_replication_slots = 20")
        tebo.sql("SELECT pg_reload_conf()")
        self.assertNotIn("will not start", str(tebo.ask("doctor")))
        tebo.sql("ALTER SYSTEM SET max_replication_slots = 0")  # and nobody reloads it
        self.shown("status", "will not start again, because max_replication_slots")
        self.repair("will not start again", "ALTER SYSTEM")
        self.shown("status", "Safe:")

        tebo.sql("ALTER SYSTEM SET wal_level = replica")
        self.assertFalse(tebo.works(f"{PG_CTL} restart"))
        status = self.shown("status", "PostgreSQL on port 5432 is not running")
        self.assertNotIn("Is the server running", status)
        doctor = self.shown("doctor", "exists, but wal_level")
        self.assertEqual(doctor.count("Is the server running"), 1)
        for text in (status, doctor):
            self.assertRegex(text, "which database SPSE uses.*does not start.*keep the old data directory.*takeover")
        tebo.type(tebo.ask("doctor")["next"][-2]["command"] + f"; {PG_CTL} start")

        tebo.type(f"{PG_CTL} stop; touch /srv/pg/standby.signal; {PG_CTL} start")
        self.repair("is in recovery", "pg_promote")

        self.restart_with("unix_socket_directories = '/tmp'")
        self.assertNotRegex(self.shown("doctor", "not where the agent connects"), "restart PostgreSQL|takeover")

    def test_intact_data_has_a_step_before_the_takeover(self):
        tebo = self.tebo
        [oid] = tebo.sql("SELECT oid FROM pg_database WHERE datname = 'epns_prod'")
        tebo.type(f"{PG_CTL} stop; chown root: /srv/pg/base/{oid}/pg_filenode.map; {PG_CTL} start")
        doctor = self.shown("doctor", "cannot open database epns_prod")
        self.assertRegex(doctor, "pg_filenode.map.*belongs to postgres.*keep the old data directory.*takeover")
        self.assertNotIn("this, and then test again", doctor)

        folder = "/etc/postgresql/15/main"  # as on Debian
        tebo.type(f"{PG_CTL} stop; rm -rf /etc/postgresql/*; mkdir -p {folder}")
        for line, fault in (("work_mem = 8MB", "does not say where"), ("data_directory = '/srv/gp'", "/srv/gp is")):
            tebo.type(f'echo "{line}" >{folder}/postgresql.conf')
            self.assertRegex(self.shown("doctor", fault), "set data_directory.*takeover")

    def test_the_log_is_evidence_during_a_fault(self):
        tebo = self.tebo
        tebo.type("mkdir -p /var/lib/pgsql; ln -s /srv/pg /var/lib/pgsql/data")
        self.restart_with("logging_collector = on", "log_directory = pg_log", "log_destination = 'stderr,csvlog'")
        self.recovers()
        self.shown("doctor", "Safe:")
        for _ in range(2):
            self.assertFalse(tebo.works("psql -U epns epns_prod -c \"INSERT INTO tawaran VALUES (9, 1, 'Rp 77')\""))
        self.assertNotIn("duplicate key", self.shown("doctor", "Safe:"))
        tebo.type("systemctl stop kembar-agent")
        self.assertNotRegex(self.shown("doctor", "ERROR: duplicate key"), "Rp 77|already exists")

        self.restart_with("log_destination = csvlog")
        self.assertRegex(self.shown("doctor", "which was not read"), r"/pg_log/postgresql-\S+\.csv")

    def test_space_says_what_keeps_the_wal(self):
        tebo = self.tebo
        self.restart_with("archive_mode = on", "archive_command = 'false'")
        tebo.sql("SELECT pg_create_physical_replication_slot('forgotten', true)")
        for _ in range(6):
            tebo.sql("SELECT pg_logical_emit_message(false, 'test', '')")
            tebo.sql("SELECT pg_switch_wal()")
        self.assertRegex(self.shown("space", "archive_command fails"),
                         r"inactive replication slot forgotten.*Never delete anything in /srv/pg/pg_wal")

        wal = "/mnt/$HOSTNAME/wal"  # on the node's disk
        tebo.type(f"{PG_CTL} stop; mv /srv/pg/pg_wal {wal}; ln -s {wal} /srv/pg/pg_wal; {PG_CTL} start")
        sites = {site["name"]: site["wal_bytes"] for site in tebo.ask("space")["sites"]}
        self.assertIsNone(sites["jambi"])
        self.assertGreater(sites["tebo"], 6 << 24)

    def test_a_superuser_with_a_password(self):
        tebo = self.tebo
        tebo.sql("ALTER ROLE postgres PASSWORD 'secret'")
        tebo.type(f"sed -i '1i local all postgres md5' /srv/pg/pg_hba.conf; {PG_CTL} reload")
        self.assertNotIn("needs a password", str(tebo.ask("doctor")))
        self.leave_open("user=postgres password=secret", "BEGIN; LOCK kembar.canary;")
        try_lock = "psql 'user=postgres password=secret dbname=epns_prod' -c 'BEGIN; LOCK kembar.canary NOWAIT'"
        wait_for("the lock", lambda: not tebo.works(try_lock))
        tebo.type("systemctl restart kembar-agent")
        self.shown("doctor", "export PGPASSWORD; kembarctl doctor")
        tebo.login += "export PGPASSWORD=secret; "
        self.repair("lock on kembar.canary", "pg_terminate_backend")

    def test_limits(self):
        tebo = self.tebo
        for harm, fault in (("DATABASE epns_prod ALLOW_CONNECTIONS false", "does not allow connections"),
                            ("DATABASE epns_prod CONNECTION LIMIT 0", "has reached its connection limit"),
                            ("ROLE kembar CONNECTION LIMIT 1", "has a connection limit of 1"),
                            ("ROLE kembar SET session_preload_libraries = gone", "may make its login fail")):
            tebo.sql(f"ALTER {harm}", "postgres")
            tebo.sql(END_SESSIONS, "postgres")
            self.repair(fault, "ALTER")
        self.recovers()

        tebo.sql("ALTER SYSTEM RESET max_slot_wal_keep_size")
        tebo.sql("SELECT pg_reload_conf()")
        self.repair("keeps WAL for it until", "max_slot_wal_keep_size")
        tebo.type(f"mkdir /srv/june; ln -s /srv/june {UPLOADS}/paket/june; systemctl restart kembar-agent")
        self.assertNotIn("exclude", self.shown("status", "bind mount"))

    def test_other_sessions(self):
        tebo = self.tebo
        tebo.type("systemctl stop kembar-agent")
        self.restart_with("max_prepared_transactions = 2", "max_connections = 20", "max_wal_senders = 3")
        tebo.sql("BEGIN; LOCK kembar.canary; PREPARE TRANSACTION 'it''s forgotten'")
        self.repair("lock on kembar.canary", "ROLLBACK PREPARED")
        self.leave_open("user=epns", "BEGIN; LOCK tawaran;")
        self.repair("lock on public.tawaran", "pg_terminate_backend")

        for _ in range(2):
            self.leave_open("user=postgres replication=database application_name=backup")
        self.repair("other programs use 2: backup", "pg_terminate_backend")
        tebo.sql("SELECT pg_create_physical_replication_slot('old_' || n) FROM generate_series(1, 9) n")
        self.repair("These slots are inactive", "pg_drop_replication_slot")
        for _ in range(17):
            self.leave_open("user=epns application_name=report")
        self.repair("One client (report, epns)", "pg_terminate_backend")

        slot = tebo.sql("SELECT slot_name FROM pg_replication_slots WHERE plugin = 'pgoutput'")[0]
        tebo.begin(f"{bin_dir()}/pg_recvlogical -U postgres -d epns_prod -S {slot} --start --no-loop"
                   " -f /tmp/changes -o proto_version=1 -o publication_names=kembar")
        self.repair("is held by session", "pg_terminate_backend")

        # A new slot waits for each open transaction.
        tebo.sql(f"SELECT pg_drop_replication_slot('{slot}')")
        tebo.sql("BEGIN; INSERT INTO sesi VALUES (1); PREPARE TRANSACTION 'left'")
        tebo.type("systemctl start kembar-agent")
        self.repair("'left' has been open", "ROLLBACK PREPARED")
        self.recovers()


if __name__ == "__main__":
    main()
