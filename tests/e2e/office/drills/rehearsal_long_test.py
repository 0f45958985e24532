#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""Rehearsals that are killed, that stand beside warm copies, or whose data people have changed."""
import itertools
import os
import re
import signal
import subprocess

from cluster import main, program, run, say, wait_for
from local_office import tree
from pg_case import DATABASE
from rehearsal_case import AGREED, CATALOG, RehearsalCase
from waits import wait_alarm


class RehearsalLongTest(RehearsalCase):
    def drop_kept(self, database):
        server = self.jambi.server
        self.assertEqual(server.admin.sql(database, "SELECT count(*) FROM paket"), "50")
        roles = server.sql("postgres", "SELECT string_agg(rolname, ',') FROM pg_roles WHERE rolname ~ '_rehearsal_'")
        server.sql("postgres", f"DROP DATABASE {database}; DROP ROLE {roles}")

    def test_a_kill_at_each_step(self):
        """Each change of a file is followed by a sync, and each one in PostgreSQL is sent."""
        self.install_spse()
        before = self.all_of_jambi()
        for call, stride in (("renameat", 2), ("unlinkat", 5), ("sendto", 30), ("fsync", 1)):
            for number in itertools.count(self.random.randint(1, stride), stride):
                done = subprocess.run(
                    ["strace", "-o", os.devnull, f"--trace={call}", f"--inject={call}:signal=KILL:when={number}",
                     *self.command(*AGREED)], input="yes\n", capture_output=True, text=True, check=False, timeout=120)
                self.assertIn(done.returncode, (0, -signal.SIGKILL), done.stderr)
                # Without the consent, the next one only ends the last one.
                told = self.take_over(self.jambi, "--rehearse", code=1).err
                self.assertIn("not that of this office", told)
                if kept := re.search(r"rehearsal's database is now called (\w+)", told):
                    self.drop_kept(kept[1])
                self.assertEqual((self.all_of_jambi(), self.files_aside()), (before, []), f"{call} {number}")
                if done.returncode == 0:
                    break
            self.assertGreater(number, stride, f"no {call} was met")
            say(f"killed up to {call} {number}")

    def test_beside_warm_copies(self):
        jambi = self.jambi
        self.start_warm_copies(jambi, DATABASE)
        before = jambi.server.rows("postgres", CATALOG)
        rehearsal = self.rehearse()
        places = ((DATABASE, DATABASE + "_rehearsal"), (jambi.dir, jambi.dir + ".rehearsal"))
        self.assertEqual(tree(places[1][1]), tree(self.tebo.dir))
        self.store_bid(self.tebo)
        count = "SELECT count(*) FROM paket"
        wait_for("the warm copies to go on", lambda: jambi.server.admin.sql(DATABASE, count) == "51"
                 and os.path.exists(f"{jambi.dir}/paket/1/baru/penawaran.pdf"))
        self.assertEqual(jambi.server.admin.sql(places[0][1], count), "50")
        last = self.answer(rehearsal, "no\n", code=1)
        for warm, other in places:
            self.assertIn(f"replace {warm} with {other}.", rehearsal.shown)
            self.assertIn(f"replace {other} with {warm}.", last)
        self.assertEqual((jambi.server.rows("postgres", CATALOG), os.path.exists(places[1][1])), (before, False))
        self.assertEqual(self.drills(), [("rehearsal", "failed")])
        wait_alarm(self.cluster.status, "drill-failed")
        told = run("env", "KEMBAR_LANG=id", program("kembarctl"), "--node", self.cluster.addresses, "status").out
        self.assertIn("SPSE tidak berfungsi dengan data hasil pemulihan (geladi dengan SPSE)", " ".join(told.split()))
        self.assertIn("rehearse again", str(self.take_over(jambi, "--dry-run").json()["warnings"]))

        suspended = self.rehearse()
        suspended.send_signal(signal.SIGSTOP)
        sums = self.tebo.sums()
        self.assertEqual(self.take_over(jambi).json()["warm"], {"database": True, "dir": True})
        self.assertEqual(suspended.wait(60), -signal.SIGKILL)
        self.assert_has(jambi, sums)

    def test_only_its_own_is_removed(self):
        jambi = self.jambi
        self.install_spse()
        before = self.all_of_jambi()
        rehearsal = self.rehearse(*AGREED)
        spse = self.enterContext(subprocess.Popen(jambi.server.psql_args(DATABASE), stdin=subprocess.PIPE))
        wait_for("SPSE to connect", lambda: jambi.server.sql(
            "postgres", f"SELECT 1 FROM pg_stat_activity WHERE datname = '{DATABASE}' AND usename = 'epns'"))
        rehearsal.terminate()
        rehearsal.wait(120)
        self.assertIn("Stop SPSE", self.answer(rehearsal, "", code=1))
        spse.stdin.close()
        self.assertEqual((self.all_of_jambi(), self.drills()), (before, []))

        rehearsal = self.rehearse(*AGREED)
        jambi.server.sql("postgres", f"DROP DATABASE {DATABASE}; CREATE DATABASE {DATABASE} OWNER epns")
        jambi.server.sql(DATABASE, "CREATE TABLE berharga AS SELECT 7")
        self.assertRegex(self.answer(rehearsal, "yes\n"), rf"(?s)now called {DATABASE}_before_.*role epns stays")
        self.assertEqual(jambi.server.sql(DATABASE, "TABLE berharga"), "7")

        # The office is lost, so this may be real work.
        rehearsal = self.rehearse(*AGREED)
        self.store_bid(jambi)
        self.lose(self.tebo)
        self.assertIn(f"now called {DATABASE}_rehearsal_", self.answer(rehearsal, "", code=1))
        self.assertEqual(jambi.server.sql(DATABASE, "TABLE berharga"), "7")

    def test_the_dry_run_warns_of_the_login(self):
        server = self.jambi.server
        rules = server.sql("postgres", "SHOW hba_file")

        def warnings(*lines):
            self.path(rules, "\n".join(["host all postgres 127.0.0.1/32 trust", *lines, ""]))
            server.reload()
            return [one for one in self.take_over(self.jambi, "--dry-run").json()["warnings"] if "pg_hba" in one]

        ident = "host all all 127.0.0.1/32 ident"
        warning, = warnings(ident)
        self.assertIn(f"line 2 of {rules} says ident", warning)
        self.assertEqual(warnings(warning.rsplit(": ", 1)[1], ident), [])


if __name__ == "__main__":
    main()
