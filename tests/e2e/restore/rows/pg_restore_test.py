#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""A restore into a server that lacks what the source had, of rows that break the source's own rules: all that
can come back does, and the rest is named, with its SQL in a file. No sequence gives out a number again."""
import os

import pg_checksum
from cluster import LOG, main, say, wait_for
from pg_case import DATABASE, CaptureTest

PAKET = """
CREATE TABLE paket (id serial PRIMARY KEY, nama text, pagu int);
INSERT INTO paket (nama, pagu) SELECT 'Paket ' || n, n FROM generate_series(1, 100) AS n;
"""
# Other people's databases had each of these.
ODD = """
ALTER DATABASE epns_prod SET search_path = "$user", public, arsip; ALTER DATABASE epns_prod SET app.rahasia = 'x';
CREATE ROLE auditor; ALTER ROLE auditor SET TimeZone = 'Asia/Jakarta'; CREATE POLICY periksa ON paket FOR SELECT TO auditor USING (true);
CREATE FUNCTION rapi(t text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT lower(t)';
CREATE FUNCTION kunci(t text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT rapi(t)';
CREATE TABLE turunan (id int PRIMARY KEY, a text, b text GENERATED ALWAYS AS (kunci(a)) STORED);
INSERT INTO turunan VALUES (1, 'ABC');
CREATE INDEX menurut_kunci ON paket (kunci(nama));
CREATE TABLE zbatas (maks int PRIMARY KEY); INSERT INTO zbatas VALUES (1000);
CREATE FUNCTION boleh(n int) RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN n <= (SELECT maks FROM zbatas); END';
ALTER TABLE paket ADD CONSTRAINT pagu_boleh CHECK (boleh(pagu));
CREATE FUNCTION baik(n int) RETURNS bool LANGUAGE sql IMMUTABLE AS 'SELECT n < 1000';
ALTER TABLE paket ADD CONSTRAINT pagu_baik CHECK (baik(pagu));
COMMENT ON CONSTRAINT pagu_boleh ON paket IS 'catatan';
CREATE FUNCTION sah(t text) RETURNS bool LANGUAGE sql IMMUTABLE AS 'SELECT length(t) > 1';
CREATE DOMAIN npwp AS text CHECK (sah(VALUE)); CREATE TABLE daftar (id int PRIMARY KEY, n npwp[]);
INSERT INTO daftar VALUES (1, '{ab}');
CREATE OR REPLACE FUNCTION baik(n int) RETURNS bool LANGUAGE sql IMMUTABLE AS 'SELECT n < 50';
CREATE TABLE anak (id int PRIMARY KEY, induk int CONSTRAINT punya_induk REFERENCES paket);
GRANT SELECT ON anak TO auditor;
SET session_replication_role = replica; INSERT INTO anak VALUES (1, 99999); SET session_replication_role = origin;
CREATE VIEW cermin AS SELECT 1 AS id; CREATE OR REPLACE VIEW cermin AS SELECT id FROM cermin;
CREATE MATERIALIZED VIEW rekap AS SELECT count(*) AS n FROM paket;
CREATE MATERIALIZED VIEW a_rekap AS SELECT n FROM rekap; CREATE UNIQUE INDEX ON a_rekap (n);
CREATE FUNCTION teks() RETURNS text LANGUAGE sql AS $f$ SELECT '
--
-- Name: palsu; Type: TABLE; Schema: public; Owner: -
--
SET work_mem = 1;' $f$;
CREATE FUNCTION saksi() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN RAISE EXCEPTION ''beku''; END';
CREATE EVENT TRIGGER beku ON ddl_command_end WHEN TAG IN ('CREATE INDEX', 'REFRESH MATERIALIZED VIEW')
  EXECUTE FUNCTION saksi();
"""
REFUSED = {("POLICY", "public.paket periksa"), ("VIEW", "public.cermin")}
NOT_VALID = {"public.anak punya_induk", "public.paket pagu_baik"}

SEQUENCES = """
CREATE SEQUENCE lama; CREATE TABLE kontrak (id bigint PRIMARY KEY DEFAULT nextval(('lama'::text)::regclass));
INSERT INTO kontrak DEFAULT VALUES;
CREATE SEQUENCE milik_tabel; CREATE TABLE spk (id numeric(19) PRIMARY KEY DEFAULT nextval('milik_tabel'));
INSERT INTO spk DEFAULT VALUES;
CREATE SEQUENCE bebas; CREATE TABLE sppbj (id int PRIMARY KEY); INSERT INTO sppbj SELECT nextval('bebas');
CREATE SEQUENCE memutar MAXVALUE 9999 CYCLE; CREATE TABLE bast (id int PRIMARY KEY DEFAULT nextval('memutar'));
INSERT INTO bast VALUES (9999), (1); SELECT nextval('memutar');
CREATE SEQUENCE kode; CREATE TABLE tender (kode text PRIMARY KEY DEFAULT 'TDR-' || nextval('kode'), n int);
INSERT INTO tender (n) VALUES (1);
"""
# The log has the rows of these at once, and the sequences' new values an hour later.
NUMBERED = """INSERT INTO kontrak SELECT FROM generate_series(1, 9); INSERT INTO spk SELECT FROM generate_series(1, 9);
INSERT INTO bast SELECT FROM generate_series(1, 9); INSERT INTO tender (n) SELECT generate_series(1, 9);
INSERT INTO sppbj SELECT nextval('bebas') FROM generate_series(1, 9)"""


class Restore(CaptureTest):
    def capture(self, sql, **settings):
        self.source = self.start_server("sumber")
        self.source.create_database(DATABASE)
        self.source.sql(DATABASE, sql)
        self.cluster = self.start_cluster("tebo", "jambi")
        self.agent = self.start_agent(self.cluster, self.source, mapping="", **settings)
        self.wait_captured(self.agent)

    def wait_schema(self):
        """Until the log has the SQL of now, which the agent looks for once a second."""
        self.source.sql(DATABASE, "CREATE TABLE penanda (id int PRIMARY KEY)")
        wait_for("the schema to be in the log",
                 lambda: b"penanda" in (self.agent.tail.update().latest.get("schema/pre-data") or b""))
        self.wait_captured(self.agent)

    def try_restore(self, server, database, *options):
        return self.cluster.try_ctl("--yes", "--output", "json", "--log", LOG, "restore", "postgres", "--dsn",
                                    server.create_database(database), *options, seconds=120)

    def test_what_the_server_refuses(self):
        self.OFFICE = None  # only a superuser can make these objects
        self.capture(PAKET)
        # From PostgreSQL 17 on, the function of an index finds no names without a schema.
        self.source.sql(DATABASE, ODD.replace("SELECT rapi", "SELECT public.rapi") if self.source.major() >= 17 else ODD)
        self.wait_schema()
        fresh, file = self.start_server("baru"), os.path.join(self.folder, "sisa.sql")
        done = self.try_restore(fresh, "ketat", "--strict")
        self.assertEqual(done.code, 1, str(done))
        self.assertEqual(fresh.sql("ketat", "SELECT count(*) FROM pg_class WHERE relname = 'paket'"), "0")

        done = self.try_restore(fresh, "pulih", "--left-out", file)
        self.assertEqual(done.code, 1, str(done))
        report = done.json()
        self.assertEqual({(x["type"], x["name"]) for x in report["left_out"]}, REFUSED, str(done))
        self.assertEqual({x["name"] for x in report["not_valid"]}, NOT_VALID)
        self.assertEqual(fresh.sql("pulih", "SELECT n FROM a_rekap"), "100")
        self.assertEqual(fresh.sql("pulih", "SELECT description FROM pg_description JOIN pg_constraint c "
                                   "ON c.oid = objoid WHERE conname = 'pagu_boleh'"), "catatan")
        self.assertEqual(fresh.sql("pulih", "SELECT count(*) FROM pg_constraint WHERE contypid = 'npwp'::regtype"), "1")
        self.assertEqual(fresh.sql("pulih", "SELECT setconfig FROM pg_db_role_setting"),
                         '{"search_path=\\"$user\\", public, arsip"}')
        for server, database in [(self.source, DATABASE), (fresh, "pulih")]:
            server.sql(database, "DROP INDEX menurut_kunci")  # the checksum finds no names without a schema
        different = {line.split(":")[0] for line in pg_checksum.difference(
            self.source.checksum(DATABASE), fresh.checksum("pulih"))}
        self.assertEqual({line for line in different if line.startswith(("rows", "index", "sequence"))}, set())

        done = self.try_restore(fresh, "berperan", "--roles", "--left-out", file + ".lain")
        self.assertEqual({x["name"] for x in done.json()["left_out"]}, {"public.cermin"}, str(done))
        self.assertEqual(fresh.sql("berperan", "SELECT has_table_privilege('auditor', 'anak', 'SELECT'), setconfig "
                                   "FROM pg_db_role_setting WHERE setrole = 'auditor'::regrole"), "t|{TimeZone=Asia/Jakarta}")
        with open(file, encoding="utf-8") as sql:
            fresh.try_sql("pulih", "\\set ON_ERROR_STOP 0\n" + sql.read())
        self.assertEqual(fresh.sql("pulih", "SELECT polname FROM pg_policy"), "periksa")
        say(f"{len(REFUSED)} objects left out by name, {len(NOT_VALID)} constraints NOT VALID, all rows there")

    def test_a_refused_row_of_one_empty_text(self):
        """COPY writes such a row as a single byte. The search for the refused row must still end."""
        function = "CREATE OR REPLACE FUNCTION nilai(t text) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT {}';"
        self.capture(function.format("1") + """
            CREATE TABLE kata (a text PRIMARY KEY, b int GENERATED ALWAYS AS (nilai(a)) STORED);
            INSERT INTO kata VALUES (''), ('x');""" + function.format("1 / length(t)"))
        done = self.try_restore(self.source, "pulih", "--left-out", os.path.join(self.folder, "sisa.sql"))
        self.assertEqual([(x["type"], x["name"]) for x in done.json()["left_out"]], [("ROWS", "public.kata")], str(done))
        self.assertIn({"name": "public.kata", "rows": 1}, done.json()["tables"])
        self.assertEqual(self.source.sql("pulih", "SELECT a FROM kata"), "x")

    def test_a_database_without_encoding(self):
        """Such a database holds bytes that are no UTF-8, and gets them back."""
        self.source = self.start_server("sumber")
        options = "ENCODING SQL_ASCII LC_COLLATE 'C' LC_CTYPE 'C'"
        self.source.create_database(DATABASE, "template0", options)
        self.source.sql(DATABASE, "SET client_encoding = SQL_ASCII; CREATE TABLE paket (nama text PRIMARY KEY);"
                                  "INSERT INTO paket VALUES (E'caf\\xe9'), (E'\\x93kutip\\x94')")
        self.cluster = self.start_cluster("tebo", "jambi")
        self.wait_captured(self.start_agent(self.cluster, self.source, mapping=""))
        self.source.create_database("pulih", "template0", options)
        done = self.cluster.try_ctl("--yes", "--log", LOG, "restore", "postgres", "--dsn", self.source.dsn("pulih"))
        self.assertEqual(done.code, 0, str(done))
        read = "SELECT string_agg(encode(nama::bytea, 'hex'), ' ' ORDER BY nama) FROM paket"
        self.assertEqual(self.source.sql("pulih", read), self.source.sql(DATABASE, read))

    def test_a_large_object_comes_with_its_row(self):
        """The superuser restores it, and the application can read it."""
        self.capture("CREATE TABLE dok (id int PRIMARY KEY, isi oid); INSERT INTO dok VALUES (1, lo_from_bytea(700001, 'abc'))")
        wait_for("the large object", lambda: self.agent.tail.update().latest.get("large-object/700001/0"))
        before = self.cluster.status()["last_index"]
        self.source.sql(DATABASE, "SELECT lo_unlink(isi) FROM dok; DELETE FROM dok")
        self.wait_captured(self.agent)
        self.cluster.ctl("--yes", "--log", LOG, "restore", "postgres", "--dsn", self.source.dsn(DATABASE),
                         "--table", "public.dok", "--as-of", str(before))
        self.assertEqual(self.source.sql(DATABASE, "SELECT convert_from(lo_get(isi), 'UTF8') FROM dok"), "abc")

    def test_a_repair_after_a_column_was_dropped(self):
        """The log still has deleted rows with that column."""
        self.capture("""CREATE TABLE berkunci (id int PRIMARY KEY, lama text); INSERT INTO berkunci VALUES (1, 'x'), (2, 'x');
            CREATE TABLE lepas (id int, lama text); ALTER TABLE lepas REPLICA IDENTITY FULL;
            INSERT INTO lepas VALUES (1, 'x'), (2, 'x');""")
        tables = ("berkunci", "lepas")
        for change in ("DELETE FROM {}", "ALTER TABLE {} DROP lama", "INSERT INTO {} VALUES (3)"):
            self.source.sql(DATABASE, ";".join(change.format(table) for table in tables))
            self.wait_captured(self.agent)
        wait_for("the new rows", lambda: sum(
            record.get("payload") == '{"id":"3"}' for record in self.cluster.records()) >= 2)
        self.wait_schema()
        self.source.sql("postgres", "CREATE DATABASE pulih")
        self.source.sql("pulih", "CREATE TABLE berkunci (id int PRIMARY KEY); CREATE TABLE lepas (id int)")
        for table in tables:
            self.cluster.ctl("--yes", "--log", LOG, "restore", "postgres", "--dsn", self.source.dsn("pulih"),
                             "--table", f"public.{table}")
            self.assertEqual(self.source.sql("pulih", f"SELECT id FROM {table}"), "3")

    def test_sequences(self):
        self.capture(SEQUENCES, sequences_every_s="3600")
        captured = self.source.sql(DATABASE, "SELECT last_value FROM lama")
        self.source.sql(DATABASE, NUMBERED)
        self.source.sql(DATABASE, "SELECT pg_logical_emit_message(true, 'uji', '')")
        self.source.wait_confirmed("kembar_uji")
        self.cluster.wait_level()
        done = self.try_restore(self.source, "pulih")
        self.assertEqual(done.code, 0, str(done))
        self.source.sql("pulih", NUMBERED)

        compare = ["--output", "json", "compare", "postgres", "--dsn", self.source.dsn("lagi")]
        self.assertEqual(self.try_restore(self.source, "lagi").code, 0)
        self.assertEqual(self.cluster.try_ctl(*compare).code, 0)
        self.source.sql("lagi", "SELECT setval('lama', 3)")
        done = self.cluster.try_ctl(*compare)
        self.assertEqual(done.code, 1, str(done))
        self.assertEqual([s["name"] for s in done.json()["sequences_behind"]], ["public.lama"])
        self.assertEqual(done.json()["sequences_behind"][0]["log"], captured)
        say("five kinds of sequences go on above their columns; compare names the one that was set back")


if __name__ == "__main__":
    main()
