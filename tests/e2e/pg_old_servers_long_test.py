#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What only old versions of PostgreSQL do. SPSE runs on version 10."""
import subprocess
import unittest

from cluster import die_with_parent, main, say, wait_for
from pg_case import DATABASE, PUBLICATION, PgTest
from pg_server import PgServer
from pg_versions_test import fetch

PUBLISHED = "SELECT count(*) FROM pg_publication_tables WHERE tablename = '{}'"


class OldServers(PgTest):
    def capture(self, version, sql, **settings):
        programs = fetch(version)
        if programs is None:
            raise unittest.SkipTest(f"PostgreSQL {version}: micromamba cannot fetch it here")
        server = PgServer(programs=programs)
        self.servers.append(server)
        server.start().create_database(DATABASE)
        server.sql(DATABASE, sql)
        cluster = self.start_cluster("tebo", "jambi")
        agent = self.start_agent(cluster, server, mapping="", **settings)
        self.wait_captured(agent)
        return server, cluster, agent

    def client(self, server, sql):
        """A session of the application that stays open, and takes more statements on its input."""
        process = subprocess.Popen(server.psql_args(DATABASE), stdin=subprocess.PIPE, stdout=subprocess.DEVNULL,
                                   text=True, env=server.environment(), preexec_fn=die_with_parent)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        process.stdin.write(sql + "\n")
        process.stdin.flush()
        return process

    def wait_copied(self, agent, table):
        wait_for(f"{table} to be copied",
                 lambda: "storage" in (agent.tail.update().json(f"table/public.{table}") or {}), 60)

    def assert_restored(self, cluster, server, agent):
        self.wait_captured(agent)
        self.restore(cluster, "jambi", server, "pulih")
        self.assert_same(server, DATABASE, server, "pulih")

    def test_table_joins_while_it_is_in_use(self):
        server, cluster, agent = self.capture("10.6", "CREATE TABLE paket (id int PRIMARY KEY)",
                                              lag_warn_s="4", lag_critical_s="4")
        migration = self.client(server, "CREATE TABLE baru (id int PRIMARY KEY); BEGIN; INSERT INTO baru VALUES (1);")
        wait_for("an alarm that names the table", lambda: "public.baru" in agent.get("/healthz")[1], 60)
        self.assertEqual(server.sql(DATABASE, PUBLISHED.format("baru")), "0")
        # Other writers go on while the agent tries, and so do other new tables. Nobody may change rows of this one.
        server.sql(DATABASE, "SET lock_timeout = '2s'; INSERT INTO baru VALUES (2); CREATE TABLE jejak (id int "
                             "PRIMARY KEY); REVOKE UPDATE, DELETE, TRUNCATE ON jejak FROM CURRENT_USER")
        wait_for("the other table to join", lambda: server.sql(DATABASE, PUBLISHED.format("jejak")) == "1")
        migration.communicate("COMMIT;\n")
        self.wait_copied(agent, "jejak")
        self.wait_copied(agent, "baru")
        server.sql(DATABASE, "INSERT INTO baru SELECT generate_series(3, 30); INSERT INTO jejak VALUES (1)")
        self.assert_restored(cluster, server, agent)
        say("a table that was in use when the agent found it: all its later rows are captured")

    def test_table_is_captured_again_while_commits_wait_for_the_agent(self):
        server, cluster, agent = self.capture(
            "11.5", "CREATE TABLE paket (id int PRIMARY KEY, n int); INSERT INTO paket VALUES (1, 0), (2, 0)")
        server.set(synchronous_standby_names=agent.name)
        server.reload()
        wait_for("commits to wait for the agent", lambda: agent.metric("kembar_agent_synchronous") == 1)
        writer = self.client(server, "WITH w AS (UPDATE paket SET n = n + 1 WHERE id = 1) SELECT pg_sleep(0) "
                                     "\\watch 0.001")
        wait_for("the writer", lambda: server.sql(DATABASE, "SELECT max(n) > 3 FROM paket") == "t")
        before = agent.metric("kembar_agent_reconciliations_total")
        server.sql(DATABASE, f"ALTER PUBLICATION {PUBLICATION} DROP TABLE paket")
        wait_for("a new copy", lambda: agent.metric("kembar_agent_reconciliations_total") > before, 60)
        self.wait_copied(agent, "paket")
        self.assertIsNone(writer.poll(), "a statement of the application has failed")
        writer.kill()
        server.sql(DATABASE, "UPDATE paket SET n = -1")
        server.set(synchronous_standby_names="")
        server.reload()
        self.assert_restored(cluster, server, agent)
        say("a table that is always in use is captured again")


if __name__ == "__main__":
    main()
