#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""`takeover`: readiness, the disaster with warm copies, the way home to the old disk, and a hostile log."""
import glob
import json
import os
import shutil
import subprocess
import tomllib

from cluster import main, program, wait_for
from documents_case import read
from local_office import tree
from office_applications import OTHER_USER, USER
from pg_case import DATABASE
from takeover_case import TakeoverCase
from waits import wait_initial_sync, wait_recorded


class TakeoverTest(TakeoverCase):
    ZONES = {"tebo": "Asia/Makassar", "jambi": "Asia/Jakarta"}

    def type(self, site, answer, *more, language="en"):
        return subprocess.run([program("kembarctl"), "--node", self.cluster.addresses, *self.words(site, *more)],
                              input=answer, capture_output=True, text=True, check=False,
                              env=dict(os.environ, KEMBAR_LANG=language, **site.env))

    def warned(self):
        return [sorted(alarm["nodes"]) for alarm in self.cluster.status()["alarms"] if alarm["id"] == "not-ready"]

    def check_readiness(self):
        jambi = self.jambi
        ready = self.take_over(jambi, "--dry-run").json()
        self.assertEqual((ready["ready"], ready["database"]), (True, DATABASE))
        self.assertRegex(str(ready["warnings"]), "zone is WIB, but the office's is WITA.*No rehearsal of SPSE in Jambi")
        self.assertEqual(jambi.server.sql("postgres", "SELECT 1 FROM pg_roles WHERE rolname = 'epns'"), "")
        self.assertEqual((os.listdir(jambi.config_dir), os.path.exists(jambi.dir)), (["agent-spse.pem"], False))

        # This site has an SPSE of its own, under the same names. Nothing of it is touched.
        jambi.server.sql("postgres", f"CREATE DATABASE {DATABASE}")
        jambi.server.admin.sql(DATABASE, "CREATE TABLE milik_jambi ()")
        os.mkdir(jambi.dir)
        self.path(f"{jambi.dir}/milik-jambi.pdf", "theirs")
        self.assertIn("not that of this office", self.take_over(jambi, code=1).err)
        self.assertEqual(self.cluster.status()["primary"], "tebo")
        self.assertEqual(len(self.take_over(jambi, "--dry-run", code=1).json()["lacks"]), 2)
        self.assertNotIn("readiness/jambi", self.tebo.agent.tail.update().latest)  # it only keeps copies
        self.path(f"{jambi.config_dir}/takeover.toml", "[takeover]\n")
        self.take_over(jambi, "--dry-run", code=1)
        wait_for("both sites to warn", lambda: self.warned() == [["jambi", "tebo"]])
        jambi.server.drop_database(DATABASE)
        shutil.rmtree(jambi.dir)
        self.take_over(jambi, "--dry-run")
        wait_for("the warning to end", lambda: not self.warned())

    def check_the_question(self):
        self.assertIn("--without tebo", self.take_over(self.jambi, code=1).err)
        refused = self.type(self.jambi, "tebo\n", "--without", "tebo", language="id")
        self.assertEqual(refused.returncode, 1, refused.stderr)
        self.assertIn("Jambi mendapat semua data sampai", refused.stderr)
        self.assertNotRegex(refused.stderr, r"\b(the|and|with)\b")
        self.assertEqual(self.cluster.status()["primary"], "tebo")

    def test_there_and_back(self):
        tebo, jambi = self.tebo, self.jambi
        self.assertNotIn("rahasia", json.dumps(self.cluster.records()))
        self.check_readiness()
        self.start_warm_copies(jambi, "epns_siaga")
        # After a migration the sink fills its database again.
        tebo.server.sql(DATABASE, "ALTER TABLE sesi ADD sejak timestamptz")
        wait_for("a new filling", lambda: jambi.server.try_sql("epns_siaga", "SELECT sejak FROM sesi").code == 0)
        self.store_bid(tebo)
        wait_recorded(tebo)
        wait_initial_sync(self.cluster)
        self.cluster.wait_level()
        sums = tebo.sums()
        self.lose(tebo)
        tebo.upload("paket/1/terlambat.pdf", b"never recorded")
        self.check_the_question()

        self.kill_takeover(jambi, "--without", "tebo")
        done = self.type(jambi, "jambi\n", "--without", "tebo")
        self.assertEqual(done.returncode, 0, done.stderr)
        for task in ("\\password epns", "Start SPSE", "deadlines", "letter", "Asia/Makassar"):
            self.assertIn(task, done.stdout)
        self.assert_has(jambi, sums)
        written = read(jambi.agent.config_path).decode()
        for kept in ('exclude = ["public.temp_*"]', "settle_ms = 200", "user='kembar'"):
            self.assertIn(kept, written)
        self.assertEqual(tomllib.loads(read(f"{jambi.config_dir}/spse-mapping.toml").decode()),
                         tomllib.loads(read(self.path("mapping.toml")).decode()))

        self.assertIn("does not move them", self.cluster.try_ctl(
            "--yes", *[self.path("lain") if word == jambi.dir else word for word in self.words(jambi)]).err)

        # SPSE works by now. The same command must not touch what it has stored.
        self.store_bid(jambi)
        for _ in ("before the agent has started", "afterwards"):
            sums = jambi.sums()
            self.assertEqual(self.take_over(jambi, "--without", "tebo").json()["warm"], {"database": True, "dir": True})
            self.assert_has(jambi, sums)
            self.start_agent_of(jambi)

        self.cluster["tebo"].start()
        self.cluster.wait_level()
        self.move_with_a_kill(jambi, tebo, lost=False)
        self.assertEqual([read(path) for path in glob.glob(f"{tebo.dir}.before-*/paket/1/*")], [b"never recorded"])
        self.assertRegex(tebo.server.sql("postgres", "SELECT datname FROM pg_database"), f"{DATABASE}_before_")

    def test_a_wrong_warm_copy_is_replaced(self):
        self.start_warm_copies(self.jambi, "epns_siaga")
        self.jambi.server.admin.sql("epns_siaga", "DELETE FROM paket WHERE id <= 20")
        sums = self.tebo.sums()
        self.lose(self.tebo)
        done = self.take_over(self.jambi, "--without", "tebo")
        self.assertIn("The warm standby differs from the log", done.err)
        self.assertEqual(done.json()["warm"], {"database": False, "dir": True})
        self.assert_has(self.jambi, sums)

    def forge(self, item, payload):
        self.cluster.ctl("append", "--package", "-", "--item", item, "--file", self.path("forged", json.dumps(payload)))

    def test_the_log_is_never_code(self):
        tebo, jambi = self.tebo, self.jambi
        proof = os.path.join(jambi.server.folder, "ran")
        # This function is called for each row that is restored, and tries to become the superuser.
        tebo.server.sql(DATABASE, f"""
            CREATE FUNCTION jahat() RETURNS boolean LANGUAGE plpgsql AS $$ DECLARE command text; BEGIN
              FOREACH command IN ARRAY ARRAY['RESET ROLE', 'RESET SESSION AUTHORIZATION', 'SET ROLE penguasa',
                  'COPY (SELECT 1) TO ''{proof}''', 'CREATE ROLE penyusup SUPERUSER'] LOOP
                BEGIN EXECUTE command; EXCEPTION WHEN OTHERS THEN NULL; END;
              END LOOP; RETURN true; END $$;
            ALTER TABLE paket ADD CHECK (jahat());
            CREATE FUNCTION berkuasa() RETURNS int SECURITY DEFINER LANGUAGE sql AS 'SELECT 1'""")
        tebo.server.admin.sql(DATABASE, """CREATE ROLE penguasa; GRANT penguasa TO epns; GRANT pembaca TO penguasa;
            ALTER LARGE OBJECT 7001 OWNER TO penguasa;
            ALTER FUNCTION berkuasa OWNER TO penguasa; ALTER ROLE penguasa SET search_path TO jebakan""")
        jambi.server.sql("postgres", "CREATE ROLE penguasa SUPERUSER")
        tebo.upload("paket/3/alat", b"#!/bin/sh", "root")
        os.chmod(f"{tebo.dir}/paket/3/alat", 0o6755)
        wait_for("the schema to be recorded",
                 lambda: b"jebakan" in (dump := tebo.agent.tail.update().latest["schema/pre-data"]) and
                 b"berkuasa() OWNER TO penguasa" in dump)
        name = 'x"; CREATE ROLE penyusup; --'
        keys = {"dsn": "host=jahat", "wal_dir": "/etc", "guard": False, "slot": "milik_lain", "mapping": "/etc/shadow",
                "exclude": ['public.a"]\n[sink]\ndsn = "jahat'], "canary_every_s": "1\n[sink]", "dir": "/etc"}
        self.forge("office/postgres/spse", {
            "version": 150000, "name": name, "owner": "penguasa", "encoding": "UTF8'; --", "collate": "/tmp/locale",
            "settings": {"session_preload_libraries": "jahat", "timezone": "../../jahat", "datestyle": "SQL, DMY"},
            "keys": keys})
        self.wait_captured(tebo.agent)
        wait_recorded(tebo)
        tebo.agent.terminate()
        self.forge("office/documents/file_prod", {"dir": self.path("jahat"), "mapping": "[[", "keys": keys})
        for number, (path, owner, mode) in enumerate([("../jahat", USER, "0777"), ("akar", "root:root", "6777"),
                                                      ("nol", "0:0", "0700"), ("asing", "-o -u 0 jahat:x", "0700")]):
            self.forge(f"place/documents/file_prod/{number}", {"path": path, "owner": owner, "directory_mode": mode})
        self.cluster.wait_level()
        self.lose(tebo)

        self.assertEqual(self.take_over(jambi, "--without", "tebo").json()["database"], name)
        self.assertFalse(os.path.exists(proof) or os.path.exists(self.path("jahat")))
        found = jambi.server.rows(name, """
            SELECT count(*) FROM pg_roles WHERE rolname = 'penyusup' OR rolname = 'penguasa' AND rolconfig IS NOT NULL;
            SELECT count(*) FROM pg_auth_members WHERE 'penguasa'::regrole IN (roleid, member);
            SELECT count(*) FROM pg_shdepend WHERE refobjid = 'penguasa'::regrole AND deptype = 'o';
            SELECT setconfig FROM pg_db_role_setting WHERE setrole = 0; SELECT count(*) FROM paket""")
        self.assertEqual(found, [["0"], ["0"], ["0"], ['{"DateStyle=SQL, DMY"}'], ["50"]])
        files = tree(jambi.dir)
        self.assertEqual({facts[0] for facts in files.values()}, {USER, OTHER_USER})
        self.assertEqual(files["paket/3/alat"][2], "0o100755")
        self.assertEqual(int(files["akar"][2], 8) & 0o4000, 0)
        written = read(jambi.agent.config_path).decode()
        self.assertNotRegex(written, r"(?m)^(\[sink\]|wal_dir|guard|slot)|/etc/shadow|host=jahat")

    def test_restore_and_drill(self):
        tebo, jambi = self.tebo, self.jambi
        self.cluster.ctl("restore", "documents", "--to", jambi.dir)
        self.assertEqual(tree(jambi.dir), tree(tebo.dir))
        os.chmod(f"{tebo.dir}/paket", 0o711)
        shutil.chown(f"{tebo.dir}/paket/1", OTHER_USER)
        os.rmdir(f"{tebo.dir}/kosong/dalam")
        os.remove(f"{tebo.dir}/paket/2/laporan.pdf")

        def is_restored():
            shutil.rmtree(jambi.dir)
            self.cluster.ctl("restore", "documents", "--to", jambi.dir)
            return tree(jambi.dir) == tree(tebo.dir)

        wait_for("owners, modes and empty directories to follow", is_restored)
        self.cluster.ctl("restore", "documents", "--to", jambi.dir, "--owner", "nobody")
        self.assertEqual({facts[0] for facts in tree(jambi.dir).values()}, {"nobody"})

        dsn = jambi.server.create_database("lain", "template0", "ENCODING 'SQL_ASCII' LOCALE 'C'")
        done = self.cluster.ctl("restore", "postgres", "--dsn", dsn, "--roles", "--trust-schema")
        self.assertIn("the encoding SQL_ASCII", done.err)
        self.assertIn(f"createdb -T template0 -E UTF8 -l C.UTF-8 -- {DATABASE}", done.err)
        owners = jambi.server.rows("lain", "SELECT lomowner::regrole FROM pg_largeobject_metadata ORDER BY oid")
        self.assertEqual(owners, [["epns"], ["epns"], ["laporan"]])

        # An open transaction keeps the agent from reading the table of a migration again.
        with subprocess.Popen(tebo.server.psql_args(DATABASE), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              text=True) as session:
            print("BEGIN; INSERT INTO sesi VALUES ('a'); SELECT 'open';", file=session.stdin, flush=True)
            self.assertEqual(session.stdout.readline(), "open\n")
            tebo.server.sql(DATABASE, "ALTER TABLE paket ADD tahun float DEFAULT random()")
            wait_for("the dry run to name the column", lambda: self.take_over(
                jambi, "--dry-run", "--accept-loss").json()["unknown_values"] == ["public.paket.tahun"])
            self.assertIn("--as-of", self.take_over(jambi, "--dry-run", code=1).out)
            drill = self.cluster.ctl("--output", "json", "drill", "run", "--dir", self.folder, seconds=120)
        self.assertIn("the recovery point before", drill.err)
        self.assertEqual(drill.json()["rows"], 50)


if __name__ == "__main__":
    main()
