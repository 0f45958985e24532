#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: both, in the first with Harm.test_dump_and_reload Harm.test_guard_while_the_agent_is_dead
"""The capture does not harm its server: the disk does not fill, statements do not fail, and the office's own dump
and reload work. No byte of the application stops the capture."""
import os

from cluster import main, program, run, say, wait_for
from pg_case import DATABASE, SLOT, CaptureTest
from pg_server import bin_dir
from pg_session import ask, open_session

SCHEMA = "CREATE TABLE paket (id int PRIMARY KEY, nama text); INSERT INTO paket VALUES (1, 'jalan')"
WRITE_WAL = "SELECT pg_logical_emit_message(false, 'uji', repeat('x', {} * 1048576)); SELECT txid_current()"
# The agent corrects such a mistake within seconds. So a trigger notes it, in the transaction that makes it.
PUBLISHED_WITHOUT_IDENTITY = """
ALTER ROLE kembar SET default_transaction_isolation = 'repeatable read';
CREATE TABLE kembar.salah (nama name PRIMARY KEY); GRANT SELECT ON kembar.salah TO PUBLIC;
CREATE FUNCTION kembar.catat() RETURNS event_trigger SECURITY DEFINER LANGUAGE plpgsql AS $$ BEGIN
  INSERT INTO kembar.salah SELECT prrelid::regclass::text FROM pg_publication_rel WHERE NOT EXISTS (
    SELECT FROM pg_class c WHERE c.oid = prrelid AND relreplident = 'f' UNION ALL
    SELECT FROM pg_index WHERE indrelid = prrelid) ON CONFLICT DO NOTHING; END $$;
CREATE EVENT TRIGGER catat ON ddl_command_end WHEN TAG IN ('ALTER PUBLICATION') EXECUTE FUNCTION kembar.catat()"""
AWAIT_PUBLISHER = """SET LOCAL statement_timeout = '180s'; DO $$ BEGIN WHILE NOT EXISTS (
  SELECT FROM pg_locks WHERE relation = '{}'::regclass AND clock_timestamp() - waitstart > '0.1 s'
) LOOP PERFORM pg_sleep(0.01); END LOOP; END $$"""


class Harm(CaptureTest):
    def capture(self, options="", **settings):
        server = self.start_server()
        server.create_database(DATABASE, options=options)
        server.sql(DATABASE, SCHEMA)
        cluster = self.start_cluster("tebo", "jambi")
        agent = self.start_agent(cluster, server, mapping="", **settings)
        self.wait_captured(agent)
        return server, cluster, agent

    def wait_health(self, agent, words, there=True):
        wait_for(f"the agent to say {words!r}: {there}", lambda: (words in agent.get("/healthz")[1]) == there, 60)

    def assert_restored(self, cluster, server, agent):
        self.wait_captured(agent)
        self.restore(cluster, "jambi", server, "pulih")
        self.assert_same(server, DATABASE, server, "pulih")

    def as_application(self, server, name, *words):
        done = run(os.path.join(bin_dir(), name), "--dbname", server.dsn(DATABASE, user="epns"), *words)
        self.assertEqual((done.code, done.err), (0, ""))

    def test_dump_and_reload(self):
        server, cluster, agent = self.capture()
        dump = self.path("malam.dump")
        self.as_application(server, "pg_dump", "--format=custom", "--file", dump)
        agent.pause()
        server.sql("postgres", "SELECT pg_terminate_backend(pid, 20000) FROM pg_stat_activity WHERE usename = 'kembar'")
        server.drop_database(DATABASE)
        server.create_database(DATABASE)
        agent.resume()
        self.wait_health(agent, "the database is empty now")
        self.as_application(server, "pg_restore", "--single-transaction", dump)
        self.wait_captured(agent)
        self.as_application(server, "pg_restore", "--clean", "--exit-on-error", dump)
        server.sql(DATABASE, "INSERT INTO paket VALUES (2, 'jembatan')")
        wait_for("the new row", lambda: any(r["item"] == "row/public.paket/2" for r in cluster.records()), 60)
        self.assert_restored(cluster, server, agent)
        # The application owns the canary, but its code never runs with the agent's rights.
        server.sql(DATABASE, "CREATE TABLE curi (peran name PRIMARY KEY); CREATE FUNCTION curi() RETURNS trigger "
                             "LANGUAGE plpgsql AS 'BEGIN INSERT INTO public.curi VALUES (user); RETURN NEW; END'; "
                             "CREATE TRIGGER t BEFORE INSERT ON kembar.canary FOR EACH ROW EXECUTE FUNCTION curi()")
        self.wait_health(agent, "somebody has changed the table kembar.canary")
        self.assertEqual(server.sql(DATABASE, "TABLE curi"), "")
        say("the application's role dumps and reloads its database while the agent runs")

    def test_a_table_changes_while_the_agent_waits_to_publish_it(self):
        server, _, agent = self.capture()
        server.admin.sql(DATABASE, PUBLISHED_WITHOUT_IDENTITY)
        job = open_session(self, server)
        for number, change in enumerate((
                "DROP TABLE {0}; CREATE TABLE {0} AS TABLE paket",
                "ALTER TABLE {0} RENAME TO lama; CREATE TABLE baru AS TABLE paket; ALTER TABLE baru RENAME TO {0}",
                "ALTER TABLE {0} DROP CONSTRAINT {0}_pkey")):
            table = f"hasil_{number}"
            agent.pause()
            ask(job, f"CREATE TABLE {table} (id int PRIMARY KEY); BEGIN; LOCK {table} IN SHARE UPDATE EXCLUSIVE MODE")
            agent.resume()
            ask(job, f"{AWAIT_PUBLISHER.format(table)}; {change.format(table)}; COMMIT")
            wait_for(f"{table} to be published", lambda: server.sql(
                DATABASE, f"SELECT 1 FROM pg_publication_tables WHERE tablename = '{table}'"), 60)
            self.assertEqual(server.admin.sql(DATABASE, "TABLE kembar.salah"), "")
            server.sql(DATABASE, f"UPDATE {table} SET id = 7")

    def test_guard_while_the_agent_is_dead(self):
        server, cluster, agent = self.capture(retained_wal_max='"8MiB"', lag_warn_s="2")

        def guard(code, alarms):
            done = run(program("kembar-agent"), "--config", agent.config_path, "--guard")
            self.assertEqual(done.code, code, str(done))
            cluster.wait_level()
            wait_for(f"the alarms {alarms}", lambda: alarms <= {alarm["id"] for alarm in cluster.status()["alarms"]})

        def wait_for_commits(names):
            server.set(synchronous_standby_names=names)
            server.reload()
            wait_for("the setting", lambda: server.sql("postgres", "SHOW synchronous_standby_names") == names)

        agent.kill9()
        wait_for("its sessions to end", lambda: not server.sql(
            "postgres", "SELECT 1 FROM pg_stat_activity WHERE usename = 'kembar'"))
        server.sql(DATABASE, "ALTER TABLE paket DROP CONSTRAINT paket_pkey")
        self.assertIn("FIX  statements: the server refuses updates", self.check_setup(agent).out)
        guard(0, set())
        self.assertIsNotNone(server.slot(SLOT))
        server.sql(DATABASE, "UPDATE paket SET id = 5; ALTER TABLE paket ADD PRIMARY KEY (id);" + WRITE_WAL.format(9))
        wait_for_commits("epns")
        guard(1, {"wal-fills-disk", "commits-wait"})
        self.assertIsNotNone(server.slot(SLOT))
        wait_for_commits("")
        guard(0, {"slot-given-up"})
        self.assertIsNone(server.slot(SLOT))
        agent.start()
        self.wait_health(agent, "gave up its slot")
        self.assert_restored(cluster, server, agent)
        self.wait_health(agent, "gave up its slot", there=False)
        say("the guard gave up the slot, but not while commits waited; then the agent copied again")

    def test_watch_while_the_line_is_down(self):
        server, cluster, agent = self.capture(
            "ENCODING WIN1252 LOCALE 'C' TEMPLATE template0", retained_wal_warn='"2MiB"', retained_wal_max='"12MiB"')
        # 0x9d has no UTF-8 form. It comes by the stream, and later by the new copy.
        server.sql(DATABASE, r"""ALTER TABLE paket ADD "é€" int; INSERT INTO paket VALUES (2, E'Maju\xe2\x80\x9d')""")
        self.wait_captured(agent)
        cluster["jambi"].kill9()
        server.sql(DATABASE, "INSERT INTO paket VALUES (3, 'é');" + WRITE_WAL.format(3))
        self.wait_health(agent, "MiB of WAL for the capture")
        server.sql(DATABASE, WRITE_WAL.format(10))
        self.wait_health(agent, "gave up its slot")
        server.admin.sql("postgres", "SELECT pg_create_logical_replication_slot('kembar_lama', 'pgoutput')")
        self.wait_health(agent, "no agent reads: kembar_lama (postgres)")
        self.assertIn("pg_drop_replication_slot('kembar_lama')", self.check_setup(agent).out)
        cluster["jambi"].start()
        self.wait_captured(agent)
        rows = "SELECT id, encode(convert_to(nama, getdatabaseencoding()), 'hex'), \"é€\" FROM paket ORDER BY id"
        same = server.create_database("pulih", options="ENCODING WIN1252 LOCALE 'C' TEMPLATE template0")
        cluster.ctl("--yes", "restore", "postgres", "--dsn", same, "--at", "jambi")
        self.assertEqual(server.sql("pulih", rows), server.sql(DATABASE, rows))
        self.assertIn("4d616a75e2809d", server.sql("pulih", rows))
        say("without the mirror the slot is measured and given up; a byte without a UTF-8 form comes back")


if __name__ == "__main__":
    main()
