#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""`change undo` with odd tables, migrations and locks, and each of its refusals."""
from cluster import main, wait_for
from old_rows_case import MAPPING
from pg_session import ask, open_session
from undo_case import TWIN, UndoCase

ODD = r'''
CREATE TYPE pasang AS (a int, b text); CREATE DOMAIN wajib AS varchar(5) NOT NULL; CREATE TYPE tahap AS ENUM ('a', 'b');
CREATE TABLE "Aneh ""x" ("k 1" text, v char(4), t pasang, column1 wajib, e tahap, j json, b bytea, f float8, d bit(3),
  l int[], m money, panjang text, PRIMARY KEY (v, "k 1"));
INSERT INTO "Aneh ""x" SELECT E'a/\'\\' || n, n, (n, NULL)::pasang, 'é' || n, 'a', '{"a":  1}', '\x00ff', n/7.0, '101',
  '{1,NULL}', n, (SELECT string_agg(md5(i::text), E'\n') FROM generate_series(1, 300) i) FROM generate_series(1, 60) n;
CREATE TABLE urut (id int PRIMARY KEY, nomor int UNIQUE, nama text);
INSERT INTO urut SELECT n, n, n FROM generate_series(1, 1200) n;
CREATE TABLE bagi (id int PRIMARY KEY, isi text) PARTITION BY RANGE (id);
CREATE TABLE bagi1 PARTITION OF bagi FOR VALUES FROM (0) TO (10);
CREATE TABLE bagi2 PARTITION OF bagi FOR VALUES FROM (10) TO (99);
CREATE TABLE anak (id int PRIMARY KEY, bagi int REFERENCES bagi);
INSERT INTO bagi VALUES (1, 'a'), (2, 'c'), (11, 'b'); INSERT INTO anak VALUES (1, 1), (2, 11);
'''
TIED = """
CREATE TABLE jejak (isi text); INSERT INTO jejak VALUES ('a');
CREATE TABLE catatan (id int PRIMARY KEY, tawar int); INSERT INTO catatan VALUES (1, 1), (2, 2), (3, 999);
CREATE TABLE label (id int PRIMARY KEY, nama text REFERENCES paket (nama) ON UPDATE CASCADE);
INSERT INTO label VALUES (1, 'Jalan 10');
"""
NOTES = MAPPING.replace('"public.paket"}]', '"public.paket"}, '
                        '{table = "public.catatan", column = "tawar", parent = "public.tawar"}]')


class UndoAtLength(UndoCase):
    def test_odd_tables(self):
        self.open_twins(ODD)
        slips = [self.slip(text) for text in (
            """UPDATE "Aneh ""x" SET t = NULL, column1 = '', e = 'b', j = '1', b = '', f = 'NaN', d = '000', l = '{}',
               m = 0""", '''DELETE FROM "Aneh ""x" WHERE v < '3' ''', "UPDATE urut SET nomor = nomor - 1",
            "UPDATE bagi SET isi = NULL; DELETE FROM anak")]
        self.assertEqual([one["index"] for one in self.listed("--table", "public.bagi")], slips[-1:])
        self.undo(*slips)
        self.assert_as_twin()
        exchange = self.slip("UPDATE urut SET nomor = -nomor WHERE id < 3; UPDATE urut SET nomor = 3 - id WHERE id < 3")
        self.work("UPDATE urut SET nama = 'baru' WHERE id = 1")
        truncate = self.slip("TRUNCATE paket RESTART IDENTITY CASCADE")
        self.undo(exchange, truncate)
        self.work("INSERT INTO paket (nama) VALUES ('baru')")
        self.assert_as_twin()
        self.assert_refused("removes and adds keys of public.bagi", self.slip("UPDATE bagi SET id = 12 WHERE id = 2"))

    def test_an_undo_can_be_undone(self):
        self.open_twins()
        slip = self.slip("UPDATE tawar SET harga = NULL")
        wrong = self.rows()
        self.undo(slip)
        self.undo(wait_for("the undo in the list", lambda: self.listed("--since", slip + 1))[0]["index"])
        self.assertEqual(self.rows(), wrong)

    def test_rows_that_only_pass_hide_no_change(self):
        self.open_twins()
        slip = self.slip("UPDATE tawar SET harga = 0")
        self.slip("INSERT INTO paket SELECT generate_series(100, 200); DELETE FROM paket WHERE id >= 100")
        self.assertEqual([one["index"] for one in self.listed("--top", 1)], [slip])

    def test_a_repair_names_no_change_among_many_small_ones(self):
        self.open_twins()
        slips = [self.slip(f"UPDATE tawar SET harga = 0 WHERE id = {number}") for number in (1, 2, 3)]
        then = slips[0] - 1
        said = self.repair("postgres", "--table", "public.tawar", "--as-of", then, code=1).out
        self.assertIn("kembarctl change list", said)
        self.assertNotIn("change undo", said)
        self.undo(*(one["index"] for one in self.listed()))
        self.assert_as_twin()

    def test_migrations(self):
        self.open_twins("ALTER TABLE tawar ADD lama text DEFAULT 'x'")
        slip = self.slip("UPDATE tawar SET harga = 0, lama = 'y'; DELETE FROM tawar WHERE id = 7")
        self.migrate("ALTER TABLE tawar RENAME harga TO nilai; ALTER TABLE tawar ADD sah int DEFAULT 1, DROP lama;"
                     "ALTER TABLE tawar RENAME TO penawaran; UPDATE penawaran SET nilai = 1 WHERE id = 2")
        self.work("UPDATE penawaran SET nilai = 0 WHERE id = 2; DELETE FROM penawaran WHERE id = 3;"
                  "INSERT INTO penawaran VALUES (3, 3, 0)")
        self.assertIn(slip, [one["index"] for one in self.listed("--table", "public.penawaran")])
        self.assertEqual(self.undo(slip)["dropped_columns"], ["public.penawaran.lama"])
        self.assert_as_twin()

        files = self.slip("UPDATE penawaran SET berkas = ''")
        self.migrate("ALTER TABLE penawaran ALTER sah TYPE bigint")
        self.undo(files)
        self.assert_as_twin()

        slips = [self.slip("UPDATE penawaran SET nilai = 0"), self.slip("DELETE FROM penawaran WHERE id = 9")]
        self.migrate("ALTER TABLE penawaran ALTER nilai TYPE numeric USING nilai * 100")
        self.assert_refused("public.penawaran.nilai, so its right value is unknown", slips[0])
        self.assert_refused("today's values of public.penawaran.nilai", slips[1])
        self.undo(*slips, "--set", "public.penawaran.nilai=nilai * 100")
        self.assert_as_twin()
        slip = self.slip("UPDATE penawaran SET berkas = ''")
        command = self.begin_undo(slip)
        self.migrate("ALTER TABLE penawaran DROP berkas, ADD berkas text DEFAULT ''")
        self.assertIn("has changed meanwhile", command.communicate("undo\n")[0])
        self.assert_refused("berkas, so its right value is unknown", slip)
        self.migrate("DROP TABLE penawaran")
        self.assert_refused("no table public.penawaran", slip)

    def test_rows_without_a_key_come_back_once_after_a_migration(self):
        self.open_twins("CREATE TABLE jejak (isi text); INSERT INTO jejak VALUES ('a'), ('a'), ('a'), ('b')")
        slip = self.slip("DELETE FROM jejak WHERE ctid > '(0,1)'")
        self.migrate("ALTER TABLE jejak ADD sah int DEFAULT 1; ALTER TABLE jejak RENAME TO riwayat")
        self.assertEqual(self.undo(slip)["returned"], 3)
        self.work("DELETE FROM riwayat WHERE isi = 'a'")
        self.assertEqual(self.undo(slip)["returned"], 0)
        self.assert_as_twin()

    def test_a_table_made_anew_and_commits_that_wait(self):
        self.open_twins("ALTER TABLE tawar ADD nilai float8 DEFAULT 80.1", application_name='"cermin"')
        slip = self.slip("UPDATE tawar SET nilai = 0.1; DELETE FROM paket WHERE id = 7")
        self.migrate("CREATE TABLE baru AS TABLE tawar; DROP TABLE tawar; ALTER TABLE baru RENAME TO tawar;"
                     "ALTER TABLE tawar ADD PRIMARY KEY (id), ADD FOREIGN KEY (paket) REFERENCES paket")
        self.work("UPDATE tawar SET nilai = 1 WHERE id = 2; UPDATE tawar SET nilai = 0.1 WHERE id = 2")
        self.server.set(synchronous_standby_names="cermin")
        self.server.reload()
        wait_for("commits to wait", lambda: self.sql("SHOW synchronous_standby_names") == "cermin")
        self.assertIn("cermin", self.cluster.ctl("--yes", "change", "undo", slip, "--dsn", self.dsn).err)
        self.assert_as_twin()

    def test_refusals(self):
        self.open_twins(TIED, NOTES)
        self.assert_refused("public.jejak, which has no primary key", self.slip("UPDATE jejak SET isi = 'b'"))
        for slip, later, cause, returned in (
                ("DELETE FROM tawar WHERE id IN (3, 4)", "INSERT INTO tawar VALUES (3, 9)", "key-taken", 1),
                ("DELETE FROM tawar WHERE id = 5", "DELETE FROM paket WHERE id = 5", "parent-missing", 0),
                ("UPDATE tawar SET paket = 1 WHERE id = 6", "DELETE FROM paket WHERE id = 6", "parent-missing", 0),
                ("DELETE FROM catatan WHERE id = 1", "DELETE FROM tawar WHERE id = 1", "parent-missing", 0)):
            with self.subTest(slip):
                number = self.slip(slip)
                self.sql(later)
                before = self.rows()
                self.assertEqual([row["cause"] for row in self.undo(number)["held_back"]], [cause])
                self.assertEqual(len(set(self.rows()) ^ set(before)), returned)
        for slip, later, cause in (
                ("UPDATE paket SET nama = id WHERE id < 9", "INSERT INTO paket VALUES (50, 'Jalan 7')", "Jalan 7"),
                ("UPDATE paket SET nama = 'x' WHERE id = 9", "INSERT INTO label VALUES (2, 'x')", "public.label/2"),
                ("UPDATE tawar SET harga = 0", "ALTER TABLE tawar ADD CHECK (harga < 150)", "tawar_harga_check")):
            with self.subTest(slip):
                number = self.slip(slip)
                self.sql(later)
                self.assert_refused(cause, number)
        # These look alike, but nothing is in doubt.
        before = self.rows()
        self.undo(self.slip("UPDATE paket SET nama = 'y' WHERE id = 10; DELETE FROM catatan WHERE id = 3;"
                            "UPDATE tawar SET paket = 11 WHERE id = 2; INSERT INTO jejak VALUES ('c')"))
        self.assertCountEqual(self.rows(), [*before, "jejak|(c)"])

    def test_a_log_that_does_not_know(self):
        self.open_twins()
        slip = self.slip("UPDATE tawar SET harga = 0")
        self.assert_refused("the agent does not record", slip, dsn=self.server.dsn(TWIN))
        for number in (0, 1, slip + 10**9):
            self.assert_refused("is not the number of a change", number)
        for words in (["undo", "12,345"], ["list", "--since", "kemarin"], ["list", "--since", "2999-01-01"]):
            self.assertEqual(self.cluster.try_ctl("change", *words).code, 2)
        self.assert_one_line_error(self.cluster.try_ctl("change", "list", "--table", "public.tiada"), "public.tiada")
        self.assertIn("not confirmed", self.begin_undo(slip).communicate("no\n")[0])
        self.agent.pause()
        self.sql("UPDATE tawar SET harga = 1 WHERE id = 1")
        self.assert_refused("has not caught up", slip, "--timeout", 2)
        self.agent.resume()
        self.agent.terminate()
        self.assert_refused("has not caught up", slip, "--timeout", 2)
        self.agent.start()
        self.assert_refused("no complete copy of public.baru", self.slip(
            "ALTER TABLE tawar RENAME TO baru; UPDATE baru SET harga = 2"))

    def test_spse_wins_a_deadlock(self):
        self.open_twins()
        slip = self.slip("UPDATE paket SET nama = id; UPDATE tawar SET harga = 0")
        spse, reader = open_session(self, self.server), open_session(self, self.server)
        ask(reader, "BEGIN; LOCK tawar IN ACCESS SHARE MODE")
        self.undo(self.slip("UPDATE tawar SET berkas = NULL"))  # a dump does not hold a plain update up
        ask(reader, "COMMIT")
        work = ["UPDATE tawar SET harga = 7 WHERE id = 1", "UPDATE paket SET nama = 'baru' WHERE id = 1"]
        ask(spse, "BEGIN; " + work[0])
        self.assertEqual(self.undo(slip, "--dry-run")["values"], 40)
        self.assert_refused("keeps a lock", slip, "--timeout", 20)
        command = self.begin_undo(slip)
        print("undo", file=command.stdin, flush=True)
        ask(spse, "DO $$ BEGIN WHILE NOT EXISTS (SELECT FROM pg_locks WHERE NOT granted) LOOP PERFORM pg_sleep(0.01);"
                  "END LOOP; END $$; " + work[1])
        self.read_until(command, "tries again")
        ask(spse, "COMMIT")
        self.read_until(command, "Undone: 38 values")
        self.server.sql(TWIN, ";".join(work))
        self.assert_as_twin()
        self.assertNotIn("deadlock", self.server.log_tail(1000))

    def test_a_large_object_comes_back_with_its_row(self):
        self.open_twins("ALTER TABLE tawar ADD isi oid; UPDATE tawar SET isi = lo_from_bytea(7001, 'abc') WHERE id = 1")
        wait_for("the object", lambda: "large-object/7001/0" in self.agent.tail.update().latest)
        self.undo(self.slip("UPDATE tawar SET isi = NULL; SELECT lo_unlink(7001)"))
        self.assertEqual(self.sql("SELECT lo_get(isi) FROM tawar WHERE id = 1"), r"\x616263")


if __name__ == "__main__":
    main()
