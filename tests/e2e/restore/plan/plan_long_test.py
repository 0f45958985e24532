#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/takeover office/drills
"""More histories for the one plan, and what the check of the target finds."""
import os
import pathlib
import re
import subprocess

from cluster import main, run, wait_for
from documents_case import read
from local_office import Office, Site
from office_applications import Bids
from pg_case import DATABASE, PgTest
from pg_releases import fetch
from pg_session import ask, open_session
from restore_plans import assert_takeover_brings, brief, restore_with_each_command
from waits import wait_mirrored, wait_recorded


def protect(office):
    office.start_split_agents()
    wait_mirrored(office.cluster)


class Histories(PgTest):
    def setUp(self):
        super().setUp()
        self.office = Office(self, Bids())
        self.cluster, self.tebo, self.jambi = self.office.cluster, self.office.tebo, self.office.jambi

    def test_a_file_ahead_of_its_row(self):
        protect(self.office)
        self.tebo.agent.stop()
        self.tebo.upload("4.doc", b"not committed")
        wait_recorded(self.tebo)
        planned = restore_with_each_command(self.office)
        self.assertEqual(planned[::2], ([("passed-over", ["4.doc"], 0, 1, ["paket/4"])], b"bid 4"))
        assert_takeover_brings(self.office, planned)

    def test_a_safe_file_that_its_row_contradicts(self):
        protect(self.office)
        self.tebo.upload("4.doc", b"corrected by hand")
        wait_mirrored(self.cluster)
        planned = restore_with_each_command(self.office)
        self.assertEqual(planned[::2], ([("mismatch", ["4.doc"], 0, 1, ["paket/4"])], b"corrected by hand"))
        self.assertEqual(brief(self.office.drill(code=0)), planned[0])
        assert_takeover_brings(self.office, planned)

    def test_accepted_and_excluded_tables_fail_no_drill(self):
        self.tebo.sql("CREATE TABLE singgahan (id int PRIMARY KEY)")
        protect(self.office)
        self.tebo.agent.stop()
        file = pathlib.Path(self.tebo.agent.config_path)
        file.write_text(file.read_text().replace("[postgres]", '[postgres]\nexclude = ["public.sing*"]'))
        self.tebo.agent.start()
        self.tebo.server.admin.sql(DATABASE, "CREATE TABLE cache (id int PRIMARY KEY)")
        self.office.wait_loss("gap")
        self.office.drill(code=1)
        self.cluster.ctl("--yes", "acknowledge", "tebo", "--id", "tables-not-captured", "--reason", "a cache")
        self.office.wait_loss("accepted-gap")
        self.assertEqual([one[:2] for one in brief(self.office.drill(code=0))],
                         [("accepted-gap", ["public.cache"]), ("excluded", ["public.singgahan"])])
        self.assertIn("leaves out public.singgahan", str(self.cluster.status()["notes"]))

    def test_no_drill_runs_in_the_first_copy(self):
        self.tebo.upload("large.doc", self.office.random.randbytes(30_000_000))
        self.office.start_split_agents('upload_limit = "64KiB"\n')
        wait_for("only the files to be unfinished", lambda: self.office.dry_run()["database"], 60, poll_s=1)
        self.office.wait_loss("first-copy")
        self.assertEqual(self.office.drill(code=1)["result"], "could-not-run")

    def lose_in_a_conversion(self, rule, to="int USING length(harga)"):
        self.tebo.sql(f"CREATE TYPE mutu AS ENUM ('7'); ALTER TABLE penawaran ADD harga text {rule} DEFAULT '7';"
                      "ALTER TABLE penawaran ALTER harga DROP DEFAULT;"
                      """UPDATE penawaran SET harga = 'Rp "7\\' WHERE id < 3""")
        protect(self.office)
        ask(open_session(self, self.tebo.server), "BEGIN; INSERT INTO paket VALUES (99)")
        self.tebo.sql(f"ALTER TABLE penawaran ALTER harga TYPE {to};"
                      "INSERT INTO penawaran (id, paket, harga) VALUES (9, 7, '7')")
        self.office.wait_loss("refused-rows" if rule else "emptied-values")
        self.office.lose_tebo()

    def prices(self, database=DATABASE):
        return self.jambi.server.admin.sql(database, "SELECT concat(count(*), ' ', count(harga)) FROM penawaran")

    def test_a_value_that_cannot_be_converted_stays_empty(self):
        self.lose_in_a_conversion("")
        emptied = ("emptied-values", ["public.penawaran.harga"], 2, 0, ["paket/1", "paket/2"])
        self.assertIn(emptied, brief(self.office.dry_run()))
        self.assertRegex(self.office.take_over(self.jambi, "--without", "tebo", code=1).err,
                         r"--as-of \d+ .* leaves out 1 row, in 1 package \(paket/7\)")
        self.assertIn(emptied, brief(self.office.take_over(self.jambi, "--without", "tebo", "--accept-loss").json()))
        self.jambi.server.sql("postgres", "CREATE DATABASE lain")
        words = ["restore", "postgres", "--dsn", self.jambi.server.dsn("lain"), "--trust-schema"]
        self.assertEqual(self.cluster.try_ctl(*words, "--strict").code, 1)
        self.assertIn(emptied, brief(self.office.ask(*words, code=1)))
        self.assertEqual((self.prices(), self.prices("lain")), ("7 5", "7 5"))

    def test_values_of_an_own_type_are_counted_late(self):
        self.lose_in_a_conversion("", "mutu USING '7'")
        self.assertEqual(brief(self.office.dry_run())[-1][:3], ("emptied-values", ["public.penawaran.harga"], 6))
        done = self.office.take_over(self.jambi, "--without", "tebo", "--accept-loss").json()
        self.assertEqual((brief(done)[-1][2], self.prices()), (2, "7 5"))

    def test_a_row_whose_required_value_is_refused_is_counted(self):
        self.lose_in_a_conversion("NOT NULL")
        lost = ("refused-rows", ["public.penawaran"], 2, 0, ["paket/1", "paket/2"])
        self.assertIn(lost, brief(self.office.dry_run()))
        done = self.office.take_over(self.jambi, "--without", "tebo", "--accept-loss", code=1)
        self.assertIn(lost, brief(done.json()))
        self.assertEqual(self.prices(), "5 5")


class Targets(PgTest):
    def open_office(self, jambi=None):
        self.office = Office(self, Bids(), jambi=jambi)
        self.cluster, self.tebo, self.jambi = self.office.cluster, self.office.tebo, self.office.jambi

    def test_stored_paths_and_the_settings_of_a_role(self):
        self.open_office()
        base, bids = self.path("spse/files"), self.office.application
        bids.rules = bids.rules.replace('"berkas"\n', f'"berkas"\nbase = "{base}/"\n')
        self.tebo.sql(f"UPDATE penawaran SET berkas = '{base}/' || berkas; ALTER ROLE epns SET search_path = a, public")
        self.jambi.server.sql("postgres", "CREATE ROLE epns LOGIN; ALTER ROLE epns SET timezone = 'Asia/Tokyo'")
        protect(self.office)
        plan = self.office.take_over(self.jambi, "--dry-run", code=1).json()
        self.assertEqual([one[:2] for one in brief(plan)], [("role-settings", ["epns"]), ("stored-paths", [base])])
        remedy = plan["lacks"][0]["hint"].partition("type: ")[2]
        subprocess.run(["sh", "-ec", remedy], check=True)
        self.office.take_over(self.jambi, "--dry-run")
        os.remove(base)
        self.assertIn(remedy, self.cluster.ctl("--yes", *self.office.words(self.jambi), seconds=120).out)
        subprocess.run(["sh", "-ec", remedy], check=True)
        self.assertEqual(read(f"{base}/2.doc"), b"bid 2")
        dsn = self.jambi.server.dsn(DATABASE, user="epns")
        self.assertEqual(run("psql", "-XAt", dsn, "-c", "SHOW search_path").out, "a, public\n")

    def test_a_disk_with_whole_seconds(self):
        self.open_office()
        image, self.jambi.dir = self.path("image"), self.path("disk/uploads")
        os.makedirs(self.path("disk"), exist_ok=True)
        if run("sh", "-ec", f"mkfs.ext3 -q -I 128 {image} 32M; mount -o loop {image} {self.path('disk')}").code != 0:
            self.skipTest("no image can be mounted")
        self.addCleanup(run, "umount", "-l", self.path("disk"))
        protect(self.office)
        self.assertEqual(self.office.take_over(self.jambi).json()["losses"], [])
        self.jambi.agent.start(wait=False)
        self.jambi.upload("new.doc", b"new")
        wait_recorded(self.jambi)
        self.assertEqual([one["item"] for one in self.cluster.records()].count("document/2.doc"), 1)

    def test_the_login_is_judged_as_the_server_does(self):
        programs = fetch("18.6") or self.skipTest("PostgreSQL 18 cannot be fetched")
        self.open_office(Site(self, "jambi", programs=programs))
        server = self.jambi.server
        protect(self.office)
        hba = pathlib.Path(server.sql("postgres", "SHOW hba_file"))
        more = self.path("more.conf", '# one\nhost all "/^e\\D{3}$" 127.0.0.1/32 scram-sha-256\n')
        hba.write_text(f"include {more}\n{hba.read_text()}")
        server.reload()
        self.assertNotIn("could not log in", str(self.office.dry_run()["warnings"]))
        server.sql("postgres", "SET password_encryption = md5; CREATE ROLE epns LOGIN PASSWORD 'a'")
        self.assertRegex(str(self.office.dry_run()["warnings"]), f"line 2 of {re.escape(more)} says scram")


if __name__ == "__main__":
    main()
