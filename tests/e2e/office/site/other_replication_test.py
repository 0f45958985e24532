#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""`protect` changes nothing where it would harm the office's own replication, and its remedies work. Afterwards no
variable of root's shell leads a command to another database."""
import re
import unittest

from cluster import main
from machine import CODE
from slips_offices import ADDRESS, APPLICATION, POSTGRES, UPLOADS, offices_of_test


class OtherReplicationTest(unittest.TestCase):
    def refusal(self, cause):
        code, said = self.tebo.begin(f"kembarctl --yes protect --database epns_prod --documents {UPLOADS}").end()
        self.assertEqual(code, 1, said)
        self.assertRegex(said, cause)
        self.assertEqual(self.tebo.sql("SELECT count(*) FROM pg_roles WHERE rolname = 'kembar'"), ["0"])
        return " ".join(said.split())

    def test_a_publication_of_all_tables_and_any_standby(self):
        offices = offices_of_test(self.addCleanup)
        offices.empty_disk()
        jambi, self.tebo = map(offices.add_server, ("jambi", "tebo"))
        waiting = self.tebo.begin(f"unset KEMBAR_LOG; kembarctl init --address {ADDRESS['tebo']} --code {CODE}")
        self.assertTrue(waiting.says(CODE), waiting.said)
        jambi.type(jambi.joining(f"{ADDRESS['tebo']}:7401"))
        waiting.succeed()
        self.tebo.type(POSTGRES + APPLICATION)

        self.tebo.sql("CREATE PUBLICATION laporan FOR ALL TABLES")
        self.tebo.sql(re.search(r"CREATE SCHEMA .*\);", self.refusal("publication laporan"))[0])
        for setting in ("synchronous_commit = local", "synchronous_standby_names = 'FIRST 1 (*)'"):
            self.tebo.sql(f"ALTER SYSTEM SET {setting}")
        self.tebo.sql("SELECT pg_reload_conf()")
        self.assertIn("FIRST 1 (NAME)", self.refusal("synchronous_standby_names"))
        self.tebo.sql("ALTER SYSTEM RESET synchronous_standby_names")
        self.tebo.sql("SELECT pg_reload_conf()")
        self.tebo.type(f"kembarctl --yes protect --database epns_prod --documents {UPLOADS}")

        self.tebo.type("PGPORT=1 PGHOSTADDR=127.0.0.9 PGUSER=nobody kembarctl restore package paket/1 --dry-run")


if __name__ == "__main__":
    main()
