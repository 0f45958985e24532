#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: common/postgres
"""`doctor` finds what the agent lacks at a local PostgreSQL, and one `protect` repairs it, unless it is empty."""
import unittest

import pg_server
from cluster import main, say
from slips_offices import PG_CTL, offices_of_test

PROTECT = "kembarctl --yes protect"
END_SESSIONS = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'kembar'"


class AccessTest(unittest.TestCase):
    def setUp(self):
        self.offices = offices_of_test(self.addCleanup)
        self.offices.open()
        self.tebo, self.bids = self.offices["tebo"], 3

    def fault(self):
        return next((one for one in self.tebo.ask("doctor")["faults"] if one["what"] == "access"), None)

    def repair(self, lack):
        fault = self.fault()
        self.assertIn(lack, fault["fault"])
        self.assertEqual(fault["hint"], "sudo kembarctl protect")
        code, said = self.tebo.begin(PROTECT).end()
        say(said)
        self.assertEqual(code, 0, said + self.offices.logs())
        self.assertIsNone(self.fault())
        self.bids += 1
        self.tebo.sql(f"INSERT INTO tawaran VALUES ({self.bids}, 1, 'after the repair')")
        self.offices.wait_office_recorded("tebo")

    def test_protect_repairs_the_access_but_no_empty_server(self):
        tebo = self.tebo
        tebo.sql("REVOKE pg_read_all_stats FROM kembar")
        self.assertIsNone(self.fault(), "the agent works without that")

        tebo.sql(f"REVOKE epns FROM kembar; ALTER ROLE kembar NOLOGIN NOREPLICATION; {END_SESSIONS};"
                 "REVOKE CONNECT ON DATABASE epns_prod FROM PUBLIC, kembar")
        self.repair("is not a member of epns")

        tebo.type(f"echo local all postgres,epns trust >/srv/pg/pg_hba.conf; {PG_CTL} reload")
        self.repair("pg_hba.conf does not admit")

        tebo.type("systemctl stop kembar-agent")
        tebo.sql("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots; DROP OWNED BY kembar;"
                 "DROP ROLE kembar; ALTER PUBLICATION kembar OWNER TO postgres; ALTER SCHEMA kembar OWNER TO postgres;"
                 "ALTER TABLE kembar.canary OWNER TO postgres")
        self.repair("role kembar does not exist")

        tebo.sql("ALTER SYSTEM SET wal_level = replica")
        self.repair("wal_level will be replica")

        tebo.type(f"{PG_CTL} stop; rm -r /srv/pg/*; runuser -u postgres -- {pg_server.bin_dir()}/initdb -N /srv/pg")
        self.assertIsNone(self.fault(), "a stopped server is not called lost")
        tebo.type(f"{PG_CTL} start")
        for line in ("true", "createdb epns_prod"):
            tebo.type(line)
            self.assertIn("missing or has no tables", self.fault()["fault"])
            code, said = tebo.begin(PROTECT).end()
            self.assertEqual(code, 1, said)
            self.assertIn("kembarctl takeover --to tebo", said)
        self.assertEqual(tebo.sql("SELECT 1 FROM pg_roles WHERE rolname = 'kembar'"), [])


if __name__ == "__main__":
    main()
