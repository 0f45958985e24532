#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""What only some versions of PostgreSQL do. SPSE runs on version 10."""
import os
import shlex
import shutil
import subprocess
import unittest

from cluster import die_with_parent, main, program, run, say, wait_for
from pg_case import DATABASE, PUBLICATION, SLOT, CaptureTest
from pg_releases import fetch
from waits import wait_copied

PUBLISHED = "SELECT count(*) FROM pg_publication_tables WHERE tablename = '{}'"
OPEN = "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'psql' AND backend_xid IS NOT NULL"
SMALL_DISK = 'mv "$1" "$1.old"; mkdir "$1"; mount --bind "$2" "$1"; cp -a "$1.old/." "$1"'


class OldServers(CaptureTest):
    def start_version(self, version, **settings):
        programs = fetch(version)
        if programs is None:
            raise unittest.SkipTest(f"PostgreSQL {version}: micromamba cannot fetch it here")
        return self.start_server(programs=programs, **settings)

    def capture(self, version, sql, server=None, **settings):
        server = server or self.start_version(version)
        server.create_database(DATABASE)
        server.sql(DATABASE, sql)
        cluster = self.start_cluster("tebo", "jambi")
        agent = self.make_agent(cluster, server, mapping="", **settings)
        agent.start(env={"PATH": server.programs + ":" + os.environ["PATH"]})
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
        wait_copied(agent, "jejak")
        wait_copied(agent, "baru")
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
        wait_copied(agent, "paket")
        self.assertIsNone(writer.poll(), "a statement of the application has failed")
        writer.kill()
        server.sql(DATABASE, "UPDATE paket SET n = -1")
        server.set(synchronous_standby_names="")
        server.reload()
        self.assert_restored(cluster, server, agent)
        say("a table that is always in use is captured again")

    def test_no_moment_after_a_truncate_is_wrong_in_silence(self):
        server, cluster, agent = self.capture(
            "10.6", "CREATE TABLE paket (id int PRIMARY KEY); CREATE TABLE daftar (id int PRIMARY KEY); "
                    "INSERT INTO daftar SELECT generate_series(1, 5)", schema_check_every_s="3600")
        # The stream has nothing about the truncated table.
        server.sql(DATABASE, "BEGIN; TRUNCATE daftar; INSERT INTO paket VALUES (7); COMMIT")
        self.wait_captured(agent)
        wait_copied(agent, "daftar")
        records = cluster.records()
        row = next(r["index"] for r in records if r["item"] == "row/public.paket/7")
        end = next(r["index"] for r in records if r["index"] > row and r["item"].startswith("transaction/"))
        then = self.restore(cluster, "jambi", server, "dulu", "--as-of", str(end))
        self.assertEqual(then["incomplete_tables"], ["public.daftar"])
        self.assert_restored(cluster, server, agent)
        say("TRUNCATE on version 10: the restore of that moment warns, and the next one is equal")

    def test_migration_that_replaces_a_key_as_the_guide_says(self):
        server, cluster, agent = self.capture(
            "10.6", "CREATE TABLE paket (id int PRIMARY KEY, kode int); INSERT INTO paket VALUES (1, 0), (2, 0)")
        agent.terminate()
        server.sql(DATABASE, f"ALTER PUBLICATION {PUBLICATION} SET (publish = 'insert')")
        server.sql(DATABASE, "ALTER TABLE paket DROP CONSTRAINT paket_pkey; UPDATE paket SET kode = 10 * id; "
                             "ALTER TABLE paket ADD PRIMARY KEY (kode)")
        # This transaction is open while the agent corrects the publication.
        client = self.client(server, "BEGIN; INSERT INTO paket VALUES (3, 30);")
        wait_for("the transaction", lambda: server.sql("postgres", OPEN) == "1")
        agent.start()
        wait_for("the correction", lambda: server.sql(DATABASE, "SELECT pubupdate FROM pg_publication") == "t")
        client.communicate("COMMIT;\n")
        wait_for("two copies", lambda: agent.metric("kembar_agent_reconciliations_total") >= 2, 60)
        server.sql(DATABASE, "UPDATE paket SET id = -id; DELETE FROM paket WHERE kode = 10")
        self.assert_restored(cluster, server, agent)
        say("a migration replaced a primary key: no statement failed, and later updates are captured")

    def test_truncate_while_commits_wait_for_the_agent(self):
        server, cluster, agent = self.capture("11.5", "CREATE TABLE jadwal (id int PRIMARY KEY)")
        server.set(synchronous_standby_names=agent.name)
        server.reload()
        wait_for("commits to wait for the agent", lambda: agent.metric("kembar_agent_synchronous") == 1)
        self.assertIn("one TRUNCATE stops every commit", self.check_setup(agent).out)
        client = self.client(server, "BEGIN; TRUNCATE jadwal; INSERT INTO jadwal VALUES (2); COMMIT;")
        alarm, = wait_for("the alarm", lambda: [a for a in cluster.status()["alarms"] if a["id"] == "commits-wait"], 60)
        self.assertEqual(alarm["severity"], "critical")
        self.assertIn("lock on public.jadwal_pkey, which session", alarm["text"])
        self.assertEqual(server.sql("postgres", OPEN), "1", "Kembar has released a commit by itself")
        words = shlex.split(alarm["advice"].split("runuser -u postgres -- psql ")[1])
        options = list(zip(words[::2], words[1::2], strict=True))
        self.assertIn(("-p", str(server.port)), options)
        server.sql("postgres", ";".join(value for option, value in options if option == "-c"))
        client.communicate("")
        self.assert_restored(cluster, server, agent)
        say("TRUNCATE stops all commits: a critical alarm names the session, and its advice works")

    def test_generated_columns_and_time_outs_of_version_18(self):
        server = self.start_version("18.6", idle_session_timeout="500ms", transaction_timeout="1s")
        server.sql("postgres", "ALTER ROLE postgres SET transaction_timeout = 0")
        generated = "ppn numeric GENERATED ALWAYS AS (harga * 0.11)"
        server, cluster, agent = self.capture(
            "18.6", f"CREATE TABLE a (harga numeric, {generated}); CREATE TABLE b (harga numeric); "
                    f"CREATE TABLE c (id int PRIMARY KEY, harga numeric, {generated} STORED)", server)
        server.sql(DATABASE, "INSERT INTO a VALUES (1); UPDATE a SET harga = 2; DELETE FROM a")
        server.sql(DATABASE, f"ALTER TABLE b ADD COLUMN {generated} STORED; INSERT INTO b VALUES (1)")
        wait_for("updates to work again", lambda: server.try_sql(DATABASE, "UPDATE b SET harga = 2").code == 0)
        wait_for("an alarm", lambda: "public.b (it has the generated column ppn" in agent.get("/healthz")[1])
        self.assertIn("public.a (it has the generated column ppn", self.check_setup(agent).out)
        self.wait_captured(agent)
        restored = self.restore(cluster, "jambi", server, "pulih")
        self.assertEqual(restored["incomplete_tables"], ["public.a", "public.b"])
        with open(server.log_path, encoding="utf-8") as log:
            self.assertEqual([line for line in log if "epns" in line and "terminating connection due to" in line], [])
        say("version 18: updates work, the tables are named, and no time-out ends a session of the agent")

    def test_line_is_cut_and_the_disk_is_small(self):
        """The agent is dead, too. The guard runs as a user who cannot enter the server's directory."""
        disk = self.small_disk(280)
        server = self.start_version("10.6", max_wal_size="48MB", min_wal_size="32MB")
        server.stop()
        self.assertEqual(run("sh", "-ec", SMALL_DISK, "sh", server.data, disk).code, 0)
        self.addCleanup(run, "umount", "--lazy", server.data)
        server, cluster, agent = self.capture(
            "10.6", "CREATE TABLE paket (id int PRIMARY KEY); CREATE TABLE sesi (isi text)", server.start(),
            exclude='["public.sesi"]', wal_free_min='"120MiB"')
        self.assertIn("PostgreSQL 10 has no limit", self.check_setup(agent).out)
        cluster["jambi"].kill9()
        agent.kill9()
        guard = [shutil.copy(program("kembar-agent"), server.folder), "--guard", "--config",
                 shutil.copy(agent.config_path, server.folder)]
        for number in range(20):  # they write more WAL than the disk holds
            server.sql(DATABASE, f"INSERT INTO paket VALUES ({number}); TRUNCATE sesi; "
                                 "INSERT INTO sesi SELECT repeat('x', 1000) FROM generate_series(1, 16000)")
            if server.sql("postgres", f"SELECT 1 FROM pg_replication_slots WHERE slot_name = '{SLOT}'"):
                done = run("runuser", "-u", "nobody", "--", *guard)
                self.assertEqual(done.code, 0, str(done))
        self.assertIn("a slot was given up", done.err)
        server.sql(DATABASE, "TRUNCATE sesi")
        agent.start()
        cluster["jambi"].start()
        wait_for("the alarm", lambda: "gave up its slot" in cluster.try_ctl("check").out, 60)
        self.assert_restored(cluster, server, agent)
        say("320 MB of WAL on a disk of 280 MB: the application went on, the alarm came, and the log is equal")


if __name__ == "__main__":
    main()
