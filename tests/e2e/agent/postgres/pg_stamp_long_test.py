#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""The agent dumps the schema when the catalog's stamp has changed. So whatever changes a dump must change the stamp.
The agent's own queries are taken from the server's log, because its dumps would be ten seconds apart."""
import re
import subprocess
from pathlib import Path

from cluster import main, run, wait_for
from pg_case import DATABASE, SLOT
from pg_releases import fetch
from pg_session import ask, open_session
from routine_case import RoutineCase

TABLES = "CREATE TABLE paket (id int PRIMARY KEY, n int); INSERT INTO paket VALUES (1, 1)"
CHANGES = """
CREATE SCHEMA s; ALTER SCHEMA s OWNER TO epns; COMMENT ON SCHEMA public IS 'a'; GRANT ALL ON SCHEMA public TO epns;
CREATE TABLE t (a int, b text); ALTER TABLE t ALTER a SET DEFAULT 1; ALTER TABLE t ALTER a SET NOT NULL;
ALTER TABLE t ALTER b SET STATISTICS 5; ALTER TABLE t SET (fillfactor = 50);
ALTER TABLE t SET (toast.autovacuum_enabled = off); GRANT SELECT ON t TO PUBLIC; GRANT UPDATE (b) ON t TO PUBLIC;
GRANT SELECT (ctid) ON t TO epns; COMMENT ON COLUMN t.a IS 'a'; ALTER TABLE t ADD CONSTRAINT c CHECK (a > 0) NOT VALID;
ALTER TABLE t VALIDATE CONSTRAINT c; COMMENT ON CONSTRAINT c ON t IS 'a';
ALTER TABLE t ADD FOREIGN KEY (a) REFERENCES paket; CREATE UNIQUE INDEX i ON t (a); ALTER INDEX i RENAME TO j;
ALTER TABLE t CLUSTER ON j; ALTER TABLE t REPLICA IDENTITY USING INDEX j; CREATE STATISTICS st ON a, b FROM t;
CREATE POLICY p ON t USING (true); ALTER POLICY p ON t USING (false); ALTER TABLE t ENABLE ROW LEVEL SECURITY;
CREATE RULE r AS ON DELETE TO t DO NOTHING; ALTER TABLE t DISABLE RULE r;
CREATE TRIGGER g BEFORE UPDATE ON t FOR EACH ROW EXECUTE PROCEDURE suppress_redundant_updates_trigger();
ALTER TABLE t DISABLE TRIGGER g; CREATE TABLE h () INHERITS (t); ALTER TABLE h NO INHERIT t;
CREATE TABLE w (a int, b text) PARTITION BY LIST (a); ALTER TABLE w ATTACH PARTITION h FOR VALUES IN (1);
CREATE SEQUENCE q; ALTER SEQUENCE q INCREMENT 2; ALTER SEQUENCE q OWNED BY t.a; ALTER SEQUENCE q OWNED BY t.b;
ALTER TABLE paket ALTER id ADD GENERATED ALWAYS AS IDENTITY; CREATE VIEW v AS SELECT 1 AS a;
CREATE OR REPLACE VIEW v AS SELECT 2 AS a; CREATE MATERIALIZED VIEW m AS TABLE v;
CREATE TYPE e AS ENUM ('a'); ALTER TYPE e ADD VALUE 'b'; ALTER TYPE e RENAME VALUE 'a' TO 'c';
REVOKE ALL ON TYPE e FROM PUBLIC; CREATE TYPE k AS (a int); ALTER TYPE k ADD ATTRIBUTE b int; CREATE TYPE shell;
CREATE TYPE ra AS RANGE (subtype = text); CREATE DOMAIN d AS int[]; ALTER DOMAIN d SET NOT NULL;
ALTER DOMAIN d ADD CHECK (true); CREATE FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT 1'; ALTER FUNCTION f() COST 5;
CREATE AGGREGATE ag (int) (sfunc = int4pl, stype = int); CREATE CAST (e AS int) WITH INOUT;
CREATE OPERATOR === (leftarg = int, rightarg = int, procedure = int4eq);
ALTER OPERATOR === (int, int) SET (restrict = eqsel); CREATE OPERATOR FAMILY fa USING hash;
ALTER OPERATOR FAMILY fa USING hash ADD OPERATOR 1 === (int, int);
ALTER OPERATOR FAMILY fa USING hash ADD FUNCTION 1 hashint4(int);
CREATE OPERATOR CLASS cl FOR TYPE int USING btree AS OPERATOR 3 ===;
CREATE ACCESS METHOD am TYPE INDEX HANDLER bthandler;
CREATE COLLATION co FROM "C"; CREATE CONVERSION cv FOR 'LATIN1' TO 'UTF8' FROM iso8859_1_to_utf8;
CREATE LANGUAGE la HANDLER plpgsql_call_handler;
CREATE TRANSFORM FOR int LANGUAGE la (TO SQL WITH FUNCTION int4recv(internal));
CREATE TEXT SEARCH PARSER pa (start = prsd_start, gettoken = prsd_nexttoken, end = prsd_end, lextypes = prsd_lextype);
CREATE TEXT SEARCH TEMPLATE te (lexize = dsimple_lexize); CREATE TEXT SEARCH DICTIONARY di (template = simple);
CREATE TEXT SEARCH CONFIGURATION cf (parser = pa); ALTER TEXT SEARCH CONFIGURATION cf ADD MAPPING FOR word WITH di;
CREATE FOREIGN DATA WRAPPER fw; CREATE SERVER se FOREIGN DATA WRAPPER fw; CREATE FOREIGN TABLE ft (a int) SERVER se;
ALTER FOREIGN TABLE ft OPTIONS (a 'b'); CREATE FUNCTION ev() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END';
CREATE EVENT TRIGGER et ON sql_drop EXECUTE PROCEDURE ev(); ALTER EVENT TRIGGER et DISABLE;
CREATE EXTENSION tsm_system_rows; ALTER EXTENSION tsm_system_rows ADD FUNCTION f();
ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO epns; GRANT EXECUTE ON FUNCTION pg_reload_conf() TO epns;
GRANT SELECT ON pg_statistic TO epns; GRANT SELECT (rolname) ON pg_authid TO epns; DROP TABLE w"""
# The agent adds these to the text of pg_dump.
OF_ROLES = (f"ALTER DATABASE {DATABASE} SET timezone = 'UTC'; ALTER ROLE epns SET search_path = s; CREATE ROLE tamu;"
            "GRANT epns TO tamu; ALTER ROLE tamu LOGIN; ALTER ROLE tamu RENAME TO tuan")


class Stamp(RoutineCase):
    def programs(self):
        return None

    def setUp(self):
        super().setUp()
        self.open_office(TABLES, "canary_every_s = 0", programs=self.programs(), log_statement="all", autovacuum="off")
        self.log = Path(self.server.log_path)
        self.cluster.accept_lack("no-documents")
        self.pass_moment()

    def dump(self):
        done = run(f"{self.server.programs}/pg_dump", "-s", self.server.dsn(DATABASE))
        self.assertEqual(done.code, 0, str(done))
        return re.sub(r"\\(un)?restrict .*", "", done.out)

    def test_each_kind_of_object(self):
        self.agent.stop()
        query = re.search(r"PREPARE \w+ AS (WITH schemas .*)", self.log.read_text())[1]  # the sum of the stamp

        def stamp_after(sql):
            return self.server.admin.sql(DATABASE, f"{sql}; SET ROLE kembar; {query}")

        stamps, dumps, missed = [stamp_after("")], [self.dump()], []
        for sql in f"{CHANGES};{OF_ROLES}".split(";"):
            stamps.append(stamp_after(sql))
            dumps.append(self.dump())
            if sql not in OF_ROLES and self.programs() is None:  # an old pg_dump shows fewer of them
                self.assertNotEqual(dumps[-1], dumps[-2], sql)
            if stamps[-1] == stamps[-2]:
                missed.append(sql.strip())
        self.assertEqual(missed, [])
        # The first ANALYZE notes that t has no heir any more.
        self.assertEqual(stamp_after("ANALYZE t"), stamp_after(
            "UPDATE paket SET n = 2; VACUUM ANALYZE; CREATE TEMP TABLE x (a serial PRIMARY KEY, b text CHECK (true))"))

    def test_an_index_that_becomes_valid_later(self):
        reader = open_session(self, self.server)
        ask(reader, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT WHERE false")
        with subprocess.Popen([*self.server.psql_args(DATABASE), "-c",
                               "CREATE INDEX CONCURRENTLY lambat ON paket (n)"]):
            try:
                wait_for("the index", lambda: self.sql("SELECT 1 FROM pg_index WHERE indisready AND NOT indisvalid"))
                self.pass_moment()
            finally:
                ask(reader, "COMMIT")
        wait_for("its SQL", lambda: b"lambat" in self.agent.tail.update().latest["schema/post-data"], 40)

    def test_the_glance_reads_the_files_after_the_locks(self):
        ask(open_session(self, self.server), "BEGIN; CREATE TABLE baru (id int)")
        self.sql("UPDATE paket SET n = 2")
        self.server.wait_confirmed(SLOT)
        said = "\n".join(re.findall(r"epns-agent LOG:  statement: (.*)", self.log.read_text()))
        locks, hidden, files = (re.search(rf"PREPARE (\w+) AS {words}", said)[1]
                                for words in ("SELECT pg_current_wal_flush_lsn", "WITH l AS", "SELECT concat"))
        self.assertRegex(said, rf"READ COMMITTED; EXECUTE {locks}; EXECUTE {files}\nPREPARE .*\n"
                               rf".*READ COMMITTED; EXECUTE {hidden}; EXECUTE {files}\b")


class StampOfPostgresql10(Stamp):
    def programs(self):
        return fetch("10.6") or self.fail("PostgreSQL 10 cannot be fetched")


if __name__ == "__main__":
    main()
