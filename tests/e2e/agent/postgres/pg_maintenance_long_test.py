#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""The office maintains its PostgreSQL. No shutdown waits for the agent or its line, and pg_repack raises no alarm.

A shutdown waits until each logical reader has confirmed all that was sent: WalSndDone in PostgreSQL's walsender.c.
pg_repack makes the tables repack.log_N and repack.table_N, the type repack.pk_N and the trigger repack_trigger:
the view repack.tables in its pg_repack--1.4.8.sql.
"""
import glob
import os
import shutil
import signal
import subprocess
import tempfile

from cluster import main, run, wait_for
from pg_case import DATABASE, SLOT, CaptureTest
from pg_server import bin_dir
from pg_session import ask, open_session
from proxied_case import ProxiedTest
from standby_case import STANDBY, StandbyCase

TABLE = "CREATE TABLE isi (id int PRIMARY KEY, t text)"
# 60 MB that cannot be compressed much, which is more than the agent holds in its memory.
LARGE = ("INSERT INTO isi SELECT n, (SELECT string_agg(md5((n * 400 + k)::text), '') FROM generate_series(1, 310) k)"
         " FROM generate_series(1, 6000) n")


class Shutdown(CaptureTest, ProxiedTest):
    def capture(self):
        self.server = self.start_server()
        self.server.create_database(DATABASE)
        self.server.sql(DATABASE, TABLE)
        self.cluster, self.line = self.start_proxied()
        self.agent = self.start_agent(self.cluster, self.server, mapping="")
        self.wait_captured(self.agent)

    def test_a_fast_one_does_not_wait_for_the_line(self):
        self.capture()
        self.line.backward.bytes_per_s = 100_000  # the transaction would need five minutes
        self.server.sql(DATABASE, LARGE)
        wait_for("the server to wait for the agent", lambda: self.server.sql(
            "postgres", "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'WalSenderWriteData'") == "1", 60)
        self.server.stop("fast", seconds=20)
        self.line.backward.bytes_per_s = 0
        self.server.start()
        self.server.wait_confirmed(SLOT, 300)
        self.cluster.wait_level()
        self.assertEqual(self.agent.metric("kembar_agent_slots_lost_total"), 0)
        self.restore(self.cluster, "jambi", self.server, "pulih")
        self.assert_same(self.server, DATABASE, self.server, "pulih")

    def test_a_smart_one_waits_only_for_the_application(self):
        self.capture()
        session = open_session(self, self.server)
        ask(session, "SET work_mem = '1MB'")
        self.server.process.send_signal(signal.SIGTERM)
        wait_for("the shutdown to begin", lambda: "shutting down" in self.server.try_sql("postgres", "").err)
        ask(session, "DO 'BEGIN PERFORM pg_sleep(8); END'; INSERT INTO isi VALUES (1, 'terakhir')")
        wait_for("the last row", lambda: any(r["item"] == "row/public.isi/1" for r in self.cluster.records()))
        session.kill()
        wait_for("the server to end", lambda: not self.server.running(), 30)
        self.assertIsNotNone(self.server.start().slot(SLOT))


class Repack(StandbyCase):
    def server_with_repack(self):
        """A copy of the installed server, into which Debian's package is unpacked. Returns its folder of programs."""
        root = self.enterContext(tempfile.TemporaryDirectory(prefix="kembar-repack-"))
        os.chmod(root, 0o755)
        home = os.path.dirname(bin_dir())
        version = os.path.basename(home)
        fetched = run("env", "-C", root, "apt-get", "download", f"postgresql-{version}-repack", seconds=120)
        if fetched.code != 0:
            self.skipTest(f"pg_repack cannot be downloaded: {fetched.err}")
        self.assertEqual(run("dpkg", "-x", glob.glob(root + "/*.deb")[0], root).code, 0)
        for folder in (home, f"/usr/share/postgresql/{version}"):
            shutil.copytree(folder, root + folder, dirs_exist_ok=True, ignore=shutil.ignore_patterns("bitcode", "man"))
        return root + bin_dir()

    def test_its_work_tables_are_not_seen(self):
        programs = self.server_with_repack()
        server = self.start_server(programs=programs)
        self.follow(server, self.start_server("standby", programs=programs),
                    f"CREATE EXTENSION pg_repack; {TABLE}; INSERT INTO isi SELECT n, n FROM generate_series(1, 500) n;"
                    "CREATE TYPE tahap AS ENUM ('buka'); CREATE TABLE jadwal (id int PRIMARY KEY, t tahap)")
        before = dict(self.agent.tail.update().latest)
        fillings = self.sink.fillings()

        # pg_repack waits for each older transaction, when it has made its tables and copied the rows.
        session = open_session(self, server)
        ask(session, "BEGIN; LOCK jadwal IN ACCESS SHARE MODE")
        repack = subprocess.Popen([os.path.join(programs, "pg_repack"), "-d", DATABASE, "-h", "127.0.0.1", "-p",
                                   str(server.port), "-U", "postgres", "-t", "isi"])
        self.addCleanup(repack.kill)
        wait_for("its tables", lambda: server.sql(
            DATABASE, "SELECT count(*) FROM pg_tables WHERE schemaname = 'repack'") == "2")
        # A change of the schema shows that the agent has looked at all of it meanwhile.
        server.sql(DATABASE, "UPDATE isi SET t = 'baru' WHERE id = 7; CREATE INDEX tanda ON jadwal (t)")

        def schema():
            return {item: text for item, text in self.agent.tail.update().latest.items() if item.startswith("schema/")}

        wait_for("the new schema", lambda: "tanda" in str(schema()), 60)
        self.assertNotRegex(str(schema()), r"repack_trigger|repack\.(log|table|pk)_")
        self.assertEqual([item for item in self.agent.tail.latest if "repack" in item], [])
        self.assertEqual(self.agent.tail.latest["table/public.jadwal"], before["table/public.jadwal"])
        self.assertNotIn("repack", self.agent.get("/healthz")[1])
        wait_for("the standby to have the index", lambda: self.standby.try_sql(
            STANDBY, "SELECT to_regclass('tanda')").out == "tanda", 60)
        with_index = self.sink.fillings()
        self.assertLessEqual(with_index, fillings + 1)

        ask(session, "COMMIT")
        self.assertEqual(repack.wait(60), 0)
        self.change("UPDATE isi SET t = 'sesudah' WHERE id = 8", "SELECT md5(string_agg(t, ',' ORDER BY id)) FROM isi")
        self.wait_captured(self.agent)
        self.assertTrue(self.agent.get("/healthz")[1].startswith("ok\n"))
        self.assertEqual(self.sink.fillings(), with_index)


if __name__ == "__main__":
    main()
