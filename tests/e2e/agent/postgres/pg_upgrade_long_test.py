#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""PostgreSQL is upgraded, loaded from a dump, or its WAL is reset, and SPSE works before the agent is back. The capture
goes on by itself, and notices what the server has lost. pg_upgrade_guide_long_test.py types the guide's steps."""
import re
import shlex
import subprocess

from cluster import main, wait_for
from pg_case import DATABASE, PUBLICATION, SLOT
from pg_releases import fetch
from pg_server import PgServer, bin_dir
from printed import INSTALL, RESTORE, printed
from small_office import times_said
from vanished_case import VanishedCase

FLOATS = "ALTER TABLE tawaran ADD skor float8 DEFAULT 80.1; CREATE TABLE jejak AS SELECT 80.1::float8 AS n;"
WORK = "INSERT INTO tawaran (paket_id) VALUES (1); UPDATE tawaran SET harga = 0 WHERE id <= 3;"
STATE = "SELECT count(*), sum(harga) FROM tawaran"


class Upgrade(VanishedCase):
    def programs(self, version):
        return fetch(version) or self.skipTest(f"PostgreSQL {version} cannot be fetched")

    def type(self, line, server=None):
        server = server or self.server
        server._run("/usr/bin/env", f"PGHOST={server.folder}", f"PGPORT={server.port}", "PGUSER=postgres",
                    *shlex.split(re.sub("^(sudo -iu postgres|runuser -u postgres --) | -p 5432", "", line)))

    def stop_capture(self):
        self.wait_captured(self.agent)
        self.agent.terminate()
        wait_for("the slot to be free", lambda: not self.sql("SELECT 1 FROM pg_replication_slots WHERE active"))

    def upgrade(self, programs):
        old, new = self.server, PgServer("baru", {"wal_level": "replica"}, programs, DATABASE)
        self.servers.append(new)
        self.stop_capture()
        self.type(printed(INSTALL, "*pg_drop_replication_slot*", {"kembar_epns_prod": SLOT}))
        old.stop()
        self.type(printed(INSTALL, "*/pg_upgrade *", OLDBIN=old.programs, NEWBIN=programs, OLDDATA=old.data,
                          NEWDATA=new.data), new)
        new.port = old.port
        new.set(port=old.port, wal_level="logical", max_slot_wal_keep_size="1GB")
        self.server = self.agent.server = new.start()

    def check_goes_on(self):
        self.sql(WORK)
        self.assertNotIn("FIX  start", self.check_setup(self.agent).out)
        self.agent.start()
        self.audit()
        self.assertEqual(self.at_mirror(STATE), self.sql(STATE))
        self.assertEqual(self.incidents(), [])

    def test_from_10_to_15(self):
        self.capture(FLOATS, self.programs("10"))
        self.upgrade(bin_dir())
        self.check_goes_on()
        wait_for("no alarm about the database", lambda: list(self.alarms()) == ["no-documents"], 30)

    def reload_dump(self, after_the_dump):
        """The agent writes further canaries after the dump."""
        self.capture()
        self.wait_canary()
        dump = subprocess.check_output([f"{bin_dir()}/pg_dump", self.server.dsn(DATABASE)], text=True)
        self.sql(after_the_dump)
        self.wait_canary()
        self.stop_capture()
        self.server.drop_database(DATABASE)
        self.server.create_database(DATABASE)
        self.server.admin.sql(DATABASE, dump)

    def wait_canary(self):
        now = self.sql("SELECT now()")
        wait_for("a canary", lambda: self.sql(f"SELECT 1 FROM kembar.canary WHERE at > '{now}'"))

    def test_a_dump_that_lacks_only_canaries(self):
        self.reload_dump("")
        self.check_goes_on()

    def test_a_dump_that_lacks_an_update_waits_although_that_row_is_newer(self):
        self.reload_dump("UPDATE tawaran SET paket_id = 9 WHERE id = 1")
        self.sql(WORK)
        self.agent.start()
        advice = self.alarm("database-set-back")["advice"]
        self.assertIn("if SPSE needs the lost rows: stop SPSE, and rebuild its server. That leaves out what SPSE has "
                      "written since. In Tebo: kembarctl takeover --to tebo --as-of last-good", advice)
        self.assertIn("if the Head of LPSE gives them up: keep this database. "
                      "In Tebo: kembarctl incident close ", advice)

    def reset_wal(self):
        self.stop_capture()
        self.server.stop()
        self.type(f"{self.server.programs}/pg_resetwal -f {self.server.data}")
        self.server.start()

    def test_a_reset_wal(self):
        self.capture()
        self.reset_wal()
        self.check_goes_on()
        self.alarm("history-gap")

    def test_old_rows_stay_out_of_a_table_that_was_created_anew(self):
        self.capture()
        self.reset_wal()
        self.sql("DROP TABLE tawaran; CREATE TABLE tawaran (id serial PRIMARY KEY, paket_id int, harga numeric)")
        self.cluster.ctl("incident", "expect", "--for", "1h")
        self.check_goes_on()
        wait_for("the count of gone rows", lambda: times_said(self.agent, "rows have left the database"))
        # The one new row has the key of an old one, but belongs to another package.
        self.assertEqual(times_said(self.agent, "450 rows have left the database"), 1)

    def check_losses(self, accident):
        self.sql("UPDATE tawaran SET harga = 7000 WHERE id = 7")
        accident()
        self.sql(WORK)
        good = self.sql(STATE)
        self.sql("UPDATE tawaran SET harga = 7 WHERE id = 7; DELETE FROM tawaran WHERE id = 8")
        self.agent.start()
        self.assertEqual(self.wait_open("rows-vanished", 2)["packages"], 2)
        self.assertEqual(self.at_mirror(STATE), good)
        self.type_advice()
        self.assertEqual(self.sql(STATE), good)

    def test_losses_of_an_upgrade(self):
        self.capture(FLOATS, self.programs("10"))
        self.check_losses(lambda: self.upgrade(bin_dir()))

    def test_losses_of_a_reset_wal(self):
        self.capture()
        self.check_losses(self.reset_wal)

    def test_the_check_fails_while_the_capture_does(self):
        self.capture()
        self.stop_capture()
        self.server.admin.sql(DATABASE, "SELECT pg_create_physical_replication_slot(concat('lain', n))"
                                        " FROM generate_series(1, 9) n; ALTER TABLE paket ADD x int")
        self.agent.start()
        self.alarm("capture-fails")
        self.assertRegex(self.check_setup(self.agent).out, "FIX  start: .*all replication slots are in use")

    def test_a_new_database_has_the_settings_and_the_rights(self):
        self.capture(casts="")  # only a superuser could restore them
        self.server.admin.sql(DATABASE, f"ALTER DATABASE {DATABASE} SET timezone = 'Asia/Jayapura';"
                                        f"ALTER ROLE epns IN DATABASE {DATABASE} SET bytea_output = escape;"
                                        "CREATE ROLE laporan; GRANT SELECT ON paket TO laporan")
        self.audit()
        self.type(printed(RESTORE, "runuser * createdb *"))
        self.cluster.ctl(*shlex.split(printed(RESTORE, '*dbname=epns_baru user=epns"', {
            "localhost": f"127.0.0.1 port={self.server.port}"}))[1:], "--roles", "--as-of", "newest")
        self.assertEqual(self.server.sql("epns_baru", "SELECT current_setting('timezone'),"
                                         " has_table_privilege('laporan', 'paket', 'SELECT')"), "Asia/Jayapura|t")
        self.assertEqual(self.server.sql("epns_baru", "\\connect - epns\nSHOW bytea_output"), "escape")

    def test_a_training_copy(self):
        self.capture()
        self.server.create_database("epns_latihan")
        self.server.sql("epns_latihan", subprocess.check_output(
            [f"{bin_dir()}/pg_dump", self.server.dsn(DATABASE)], text=True))
        migration = "BEGIN; ALTER TABLE paket DROP CONSTRAINT paket_pkey; UPDATE paket SET id = -id; COMMIT"
        self.assertIn("replica identity", self.server.try_sql("epns_latihan", migration).err)
        self.type(printed(INSTALL, "*DROP PUBLICATION*", {"PUBLICATION kembar": f"PUBLICATION {PUBLICATION}"}))
        self.server.sql("epns_latihan", migration)


if __name__ == "__main__":
    main()
