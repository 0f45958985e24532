#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""Mistakes around a captured database. Each gives one clear line and an exit code, and nothing is half done:
settings of the server, configuration, mapping, another database under the same name, a restore over
existing rows, and a restore that is killed."""
import signal
import subprocess

import spse_workload
from cluster import die_with_parent, main, program, run, say, wait_for
from pg_case import DATABASE, SLOT, CaptureTest
from pg_session import ask, open_session

SMALL = ("CREATE TABLE t (id integer PRIMARY KEY, isi text); INSERT INTO t SELECT n, md5(n::text) "
         "FROM generate_series(1, 5000) AS n")


class BadInput(CaptureTest):
    def small(self, sql=SMALL, **settings):
        server = self.start_server(**settings)
        server.create_database(DATABASE)
        server.sql(DATABASE, sql)
        return server

    def refused(self, agent, *words):
        self.assert_one_line_error(agent.start_refused(), *words)

    def nothing_written(self, cluster):
        self.assertEqual([r["item"] for r in cluster.records() if r["source"]], [])

    def test_a_removal_needs_the_guard_only_if_its_role_exists(self):
        cluster, server = self.start_cluster("tebo", "jambi"), self.small()
        agent = self.make_agent(cluster, server, mapping="")
        agent.write_config(cluster, server.dsn(DATABASE, user="penjaga"))
        removal = (program("kembar-agent"), "--config", agent.config_path, "--removal", "release")
        self.assertEqual(run(*removal).code, 0)
        server.sql("postgres", "CREATE ROLE penjaga NOLOGIN")
        self.assertIn("needs its guard", run(*removal).err)

    def test_server_and_configuration(self):
        cluster = self.start_cluster("tebo", "jambi")
        server = self.small(wal_level="replica")
        self.refused(self.make_agent(cluster, server, mapping=""), "wal_level", "logical")
        server.set(wal_level="logical")
        server.restart()
        agent = self.make_agent(cluster, server, mapping="")
        agent.write_config(cluster, "hots=127.0.0.1 dbname=epns_prod")
        # may contain a password, so it is not printed
        self.refused(agent, "DSN", "connection option")
        agent.write_config(cluster, server.dsn(DATABASE), postgres='slotname = "x"')
        self.refused(agent, agent.config_path, "slotname")
        self.check_mappings(cluster, server)
        self.nothing_written(cluster)
        say("wal_level, DSN, configuration, mapping: refused in one line, nothing in the log")

    def check_mappings(self, cluster, server):
        member = '[[member]]\ntable = "public.a"\ncolumn = "x"\nparent = "{}"\n'
        package = '[[package]]\ntable = "public.p"\nprefix = "p/"\n'
        for text, words in [
                (package + 'titel = "x"\n', ["titel"]), ("[[packet]]\n", ["packet"]),
                (member.format("public.b"), ["public.b"]), (member.format("public.a"), ["public.a"]),
                (package + package, ["public.p"]), ('[[package]]\ntable = "paket"\nprefix = "p/"\n', ["paket"]),
                ('[[package]\n', [":1"]), ('[[package]]\nprefix = "p/"\n', ["table"])]:
            path = self.path("salah.toml", text)
            self.refused(self.make_agent(cluster, server, mapping=path), "salah.toml", *words)
        self.refused(self.make_agent(cluster, server, mapping="/tidak/ada.toml"), "/tidak/ada.toml")

    def test_table_without_key(self):
        cluster = self.start_cluster("tebo", "jambi")
        server = self.small(SMALL + "; CREATE TABLE lama (a integer, b text)")
        self.refused(self.make_agent(cluster, server, mapping="", set_replica_identity="false"),
                     "public.lama", "REPLICA IDENTITY FULL")
        self.assertIn("FIX  start: tables without a primary key", self.check_setup(self.agents[-1]).out)
        self.nothing_written(cluster)
        self.assertIsNone(server.slot(SLOT), "a slot was left behind")
        server.sql(DATABASE, "UPDATE lama SET b = ''; DELETE FROM lama")
        agent = self.start_agent(cluster, server, mapping="", set_replica_identity="false",
                                 exclude='["public.lama"]')
        self.wait_captured(agent)
        say("a table without key: refused by name; left out when told")

    def test_slot_of_somebody_else(self):
        cluster = self.start_cluster("tebo", "jambi")
        server = self.small()
        server.admin.sql(DATABASE, f"SELECT pg_create_physical_replication_slot('{SLOT}')")
        self.refused(self.make_agent(cluster, server, mapping=""), SLOT, "is not ours")
        say("a slot of this name that belongs to somebody else: refused")

    def test_a_restart_while_the_slot_is_created(self):
        """The server goes on with the slot of the killed agent, first for the first copy, then after a lost slot."""
        cluster = self.start_cluster("tebo", "jambi")
        server = self.small()
        agent = self.make_agent(cluster, server, mapping="")
        session = open_session(self, server)
        ask(session, "SET application_name = spse")  # psql might be loading a dump
        for row in (-1, -2):
            ask(session, f"BEGIN; INSERT INTO t VALUES ({row}, 'terbuka')")
            for _ in range(2):
                agent.start()
                wait_for("the open transaction to be named", lambda: "idle in transaction" in agent.get("/healthz")[1])
                agent.kill9()
            agent.start()
            ask(session, "COMMIT")
            self.wait_captured(agent)
            self.assertIn(f"row/public.t/{row}", [record["item"] for record in cluster.records()])
            agent.terminate()
            wait_for("the slot to be dropped", lambda: server.admin.try_sql(
                DATABASE, f"SELECT pg_drop_replication_slot('{SLOT}')").code == 0)

    def test_a_restart_while_a_snapshot_is_created(self):
        """The server goes on with the snapshot of an ended session, and then with that of a killed agent."""
        server = self.small()
        agent = self.start_agent(self.start_cluster("tebo", "jambi"), server, mapping="")
        self.wait_captured(agent)
        session, makers = open_session(self, server), []
        ask(session, "SET application_name = spse; BEGIN; INSERT INTO t VALUES (-1, 'terbuka')")

        def only_a_new_one():
            found = server.sql(DATABASE, "SELECT active_pid FROM pg_replication_slots WHERE temporary").split()
            return len(found) == 1 and found[0] not in makers and found

        server.sql(DATABASE, "CREATE TABLE baru (id int PRIMARY KEY); INSERT INTO baru VALUES (1)")
        makers += wait_for("the first snapshot", only_a_new_one)
        server.admin.sql(DATABASE, "SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots "
                                   "WHERE NOT temporary")
        makers += wait_for("the snapshot of the next session", only_a_new_one)
        agent.kill9()
        agent.start()
        wait_for("the snapshot of the next agent", only_a_new_one)
        ask(session, "COMMIT")
        wait_for("the copy", lambda: "storage" in (agent.tail.update().json("table/public.baru") or {}))

    def captured_once(self):
        """A log that holds a database, whose agent has stopped."""
        cluster = self.start_cluster("tebo", "jambi")
        server = self.small()
        agent = self.start_agent(cluster, server, mapping="")
        self.wait_captured(agent)
        agent.terminate()
        return cluster, server, agent

    def test_other_database_under_the_same_name(self):
        cluster, server, agent = self.captured_once()
        before = cluster.status()["last_index"]
        other = self.small("CREATE TABLE lain (id integer PRIMARY KEY)")
        stranger = self.make_agent(cluster, other, mapping="")
        self.refused(stranger, "epns")
        self.assertIn("FIX  start: the log holds another database", self.check_setup(stranger).out)
        self.assertEqual(cluster.status()["last_index"], before)
        agent.start()
        server.sql(DATABASE, "INSERT INTO t VALUES (0, 'lagi')")
        self.wait_captured(agent)
        say("another server's database under the same name: refused, nothing ended in the log")
        self.check_wrong_reloads(agent, server, other)

    def check_wrong_reloads(self, agent, server, other):
        with open(agent.config_path, encoding="utf-8") as config:
            right = config.read()

        def reload(old="", new=""):
            self.assertIn(old, right)
            with open(agent.config_path, "w", encoding="utf-8") as config:
                config.write(right.replace(old, new))
            return agent.reload()

        self.assertIn("stays as it was", reload(agent.dsn, server.dsn("salah")))
        self.assertIn("stays as it was", reload('[postgres]\nname = "epns"', '[postgres]\nname = "salah"'))
        self.assertEqual(agent.labelled("kembar_agent_state", state="streaming"), 1)
        self.assertIn("read again", reload(agent.dsn, other.dsn(DATABASE, user="kembar")))
        wait_for("a critical alarm", lambda: (
            lambda status, text: status == 503 and "holds another database" in text)(*agent.get("/healthz")))
        server.sql(DATABASE, "INSERT INTO t VALUES (-1, 'sementara')")
        self.assertIn("read again", reload())
        self.wait_captured(agent)
        self.assertEqual(agent.metric("kembar_agent_slots_lost_total"), 0)
        say("a mistake in a reloaded file: refused, or a critical alarm; the agent runs on, and nothing is lost")

    def test_second_database_in_one_log(self):
        cluster, server, agent = self.captured_once()
        before = cluster.status()["last_index"]
        other = self.small("CREATE TABLE t (id integer PRIMARY KEY, isi text); INSERT INTO t VALUES (7, 'lain')")
        second = self.make_agent(cluster, other, mapping="", name="lain")
        self.refused(second, "already holds the database postgres/epns", "kembarctl source retire postgres/epns")
        self.assertEqual(cluster.status()["last_index"], before)
        cluster.ctl("source", "retire", "postgres/epns")
        self.wait_captured(second.start())
        self.refused(agent, "already holds the database postgres/lain")
        self.restore(cluster, "jambi", other, "pulih")
        self.assert_same(other, DATABASE, other, "pulih")
        say("a second database in one log: refused, until the capture of the first was retired")

    def test_restore(self):
        cluster = self.start_cluster("tebo", "jambi")
        server = self.small()

        def restore(dsn, *options):
            return cluster.try_ctl("--yes", "restore", "postgres", "--dsn", dsn, *options)

        dsn = server.create_database("pulih")
        self.assert_one_line_error(restore(dsn), "database")  # the log holds none
        agent = self.start_agent(cluster, server, mapping="")
        self.wait_captured(agent)
        server.sql("pulih", "CREATE TABLE t (id integer)")
        before = server.checksum("pulih")
        self.assert_one_line_error(restore(dsn), "public.t")
        self.assertEqual(server.checksum("pulih"), before)
        server.sql("pulih", "DROP TABLE t")
        for bad, words in [(server.dsn("tidak_ada"), ["tidak_ada"]), ("hots=1", ["DSN"]),
                           ("host=127.0.0.1 port=1 dbname=x", ["port"])]:
            self.assert_one_line_error(restore(bad), *words)
        for options, words in [(["--as-of", "99999999"], ["99999999"]), (["--as-of", "kemarin"], ["kemarin"]),
                               (["--package", "paket/404"], ["paket/404"]), (["--nonsense"], ["--nonsense"])]:
            self.assert_one_line_error(restore(dsn, *options), *words)
        self.assertEqual(server.sql("pulih", "SELECT count(*) FROM pg_tables WHERE schemaname = 'public'"), "0")
        done = restore(dsn)
        self.assertEqual(done.code, 0, str(done))
        self.assert_same(server, DATABASE, server, "pulih")
        say("restore over something, from nothing, to nowhere, of an unknown moment: refused, nothing written")

    def test_killed_restore_leaves_nothing(self):
        cluster = self.start_cluster("tebo", "jambi")
        server = self.start_server()
        server.create_database(DATABASE)
        spse_workload.fill(server, DATABASE, 300, 1)
        agent = self.start_agent(cluster, server)
        self.wait_captured(agent)
        dsn = server.create_database("pulih")
        # Foreign keys and triggers come after the rows. This lock holds the restore there.
        locker = self.enterContext(subprocess.Popen(server.psql_args("pulih"), stdin=subprocess.PIPE,
                                                    stdout=subprocess.PIPE, text=True))
        print("BEGIN; LOCK pg_trigger IN SHARE MODE; SELECT 'locked';", file=locker.stdin, flush=True)
        self.assertEqual(locker.stdout.readline(), "locked\n")
        process = subprocess.Popen(
            [program("kembarctl"), "--node", cluster.addresses, "--yes", "restore", "postgres", "--dsn", dsn],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
            preexec_fn=die_with_parent)
        copying = "SELECT count(*) FROM pg_stat_activity WHERE datname = 'pulih' AND backend_xid IS NOT NULL"
        wait_for("the restore to write", lambda: process.poll() is not None or
                 server.sql("postgres", copying + " AND wait_event_type = 'Lock'") != "0")
        self.assertIsNone(process.poll(), "the restore was over before it could be killed")
        process.send_signal(signal.SIGKILL)
        process.wait()
        locker.communicate()
        wait_for("its connection to end", lambda: server.sql("postgres", copying) == "0")
        self.assertEqual(server.sql("pulih", "SELECT count(*) FROM pg_class WHERE relname = 'paket'"), "0")
        done = cluster.try_ctl("--yes", "restore", "postgres", "--dsn", dsn)
        self.assertEqual(done.code, 0, str(done))
        self.assert_same(server, DATABASE, server, "pulih")
        say("a restore killed in the middle left nothing; repeated it is whole")


if __name__ == "__main__":
    main()
