#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""What cannot be captured stops nothing else. It is named at every site with its reason, and tried again."""
import signal

from cluster import LOG, main, payload_of, say, wait_for
from pg_case import DATABASE, CaptureTest

SCHEMA = """
CREATE TABLE paket (id int PRIMARY KEY, nama text);
INSERT INTO paket SELECT n, 'paket ' || n FROM generate_series(1, 1000) n;
CREATE TABLE aneh (a int, b int GENERATED ALWAYS AS (a * 2) STORED PRIMARY KEY);
CREATE FUNCTION rapi(t text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT lower(t)';
CREATE FUNCTION kunci(t text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT rapi(t)';
CREATE INDEX ON paket (kunci(nama));
"""


# What `check` says at last. That these agents have no mapping is only a note.
ALL_WELL = "KEMBAR OK"


class RefusedTest(CaptureTest):
    def start(self, sql, **settings):
        server = self.start_server(**settings)
        server.create_database(DATABASE)
        server.sql(DATABASE, sql)
        return server, self.start_cluster("tebo", "jambi")

    def wait_said(self, cluster, *words, absent=()):
        """Until `check` says so at each node alone."""
        for node in cluster:
            wait_for(f"{node.name} to say {words} and not {absent}", lambda node=node: (
                lambda out: all(w in out for w in words) and not any(w in out for w in absent))(
                    cluster.try_ctl("check", node=node.name).out), 60)

    def rows(self, cluster, table):
        """Keys of the living rows in the log."""
        living = {}
        for record in cluster.records():
            if record["item"].startswith(f"row/{table}/"):
                living[record["item"].rsplit("/", 1)[1]] = record["kind"] == "put"
        return sorted(key for key, there in living.items() if there)

    def test_tables(self):
        server, cluster = self.start(SCHEMA)
        agent = self.start_agent(cluster, server, mapping="")
        self.wait_captured(agent)
        self.assertEqual(len(self.rows(cluster, "public.paket")), 1000)
        self.wait_said(cluster, "public.aneh", "generated column b")
        server.sql(DATABASE, "INSERT INTO paket VALUES (0, 'after')")
        self.wait_captured(agent)
        self.assertIn("0", self.rows(cluster, "public.paket"))
        self.assertEqual(self.restore(cluster, "jambi", server, "pulih")["incomplete_tables"], ["public.aneh"])
        # What is mended is captured, also by a new session.
        agent.terminate()
        server.sql(DATABASE, "ALTER TABLE aneh DROP COLUMN b, ADD PRIMARY KEY (a); INSERT INTO aneh VALUES (7)")
        agent.start()
        wait_for("the mended table to be captured", lambda: self.rows(cluster, "public.aneh") == ["7"], 60)
        self.wait_said(cluster, ALL_WELL, absent=["not captured"])
        say("a table without a usable key, a function without its schema: the rest goes on")

    def test_another_owner(self):
        server, cluster = self.start("SELECT 1")
        server.sql(DATABASE, "CREATE SCHEMA spse; CREATE TABLE spse.paket (id int PRIMARY KEY); CREATE SEQUENCE spse.nomor")
        agent = self.start_agent(cluster, server, mapping="", set_replica_identity="false")
        self.wait_captured(agent)
        server.admin.sql(DATABASE, "CREATE TABLE spse.baru (id serial PRIMARY KEY); INSERT INTO spse.baru VALUES (1); "
                                   "SELECT lo_from_bytea(700002, 'x')")
        self.wait_said(cluster, "spse.baru", "must be owner of table baru", "no right to read 700002")
        self.check_audits(cluster, server, agent)
        server.sql(DATABASE, "SELECT setval('spse.nomor', 90000); INSERT INTO spse.paket VALUES (1); "
                             "CREATE TABLE spse.sendiri (id int PRIMARY KEY); INSERT INTO spse.sendiri VALUES (2)")
        wait_for("the other tables to be captured", lambda: self.rows(cluster, "spse.sendiri") == ["2"] and
                 self.rows(cluster, "spse.paket") == ["1"], 60)
        wait_for("the other sequence to be captured", lambda: any(
            record["item"] == "sequence/spse.nomor" and b"90000" in payload_of(record) for record in cluster.records()), 60)
        server.admin.sql(DATABASE, "ALTER TABLE spse.baru OWNER TO epns; ALTER LARGE OBJECT 700002 OWNER TO epns")
        wait_for("the table to be captured", lambda: self.rows(cluster, "spse.baru") == ["1"], 60)
        self.wait_said(cluster, ALL_WELL, absent=["spse.baru"])
        say("somebody else's table: named with its reason, captured as soon as it can be; the rest goes on")

    def test_another_owner_of_a_table_without_a_key(self):
        server, cluster = self.start("SELECT 1")
        self.wait_captured(self.start_agent(cluster, server, mapping=""))
        server.admin.sql(DATABASE, "CREATE TABLE indeks (kata text)")
        self.wait_said(cluster, "public.indeks", "it belongs to the role postgres", absent=["primary key"])

    def check_audits(self, cluster, server, agent):
        """No audit may pass in silence over a table that is not captured."""
        agent.process.send_signal(signal.SIGUSR1)
        wait_for("the agent's audit", lambda: any(r["item"] == "audit/postgres/epns" for r in cluster.records()), 60)
        recorded = cluster.try_ctl("--output", "json", "--log", LOG, "audit")
        self.assertEqual(recorded.code, 1, str(recorded))
        unequal = {table["name"]: table["not_captured"] for table in recorded.json()["tables"] if not table["equal"]}
        self.assertIn("must be owner of table baru", unequal["spse.baru"])
        for command in (["audit"], ["compare", "postgres"]):
            done = cluster.try_ctl("--log", LOG, *command, "--dsn", server.dsn(DATABASE))
            self.assertIn("the log does not have them: spse.baru", done.out, str(done))

    def test_open_transaction(self):
        server, cluster = self.start("CREATE TABLE paket (id int PRIMARY KEY)", max_prepared_transactions="5")
        agent = self.start_agent(cluster, server, mapping="", lag_warn_s="2", lag_critical_s="5")
        self.wait_captured(agent)
        server.sql(DATABASE, "BEGIN; INSERT INTO paket VALUES (0); PREPARE TRANSACTION 'lupa'")
        server.sql(DATABASE, "CREATE TABLE baru (id int PRIMARY KEY); INSERT INTO baru VALUES (1); "
                             "INSERT INTO paket VALUES (1)")
        self.wait_said(cluster, "public.baru (it is not copied yet)", "prepared transaction 'lupa'")
        wait_for("the other table to go on", lambda: self.rows(cluster, "public.paket") == ["1"])
        server.sql(DATABASE, "ROLLBACK PREPARED 'lupa'")
        self.wait_said(cluster, ALL_WELL, absent=["public.baru"])
        self.assertEqual(self.rows(cluster, "public.baru"), ["1"])
        say("an open transaction holds up the copy of a new table: both are named at both sites")


if __name__ == "__main__":
    main()
