#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/rebuild restore/rows
"""A takeover builds its database over several connections. No interruption leaves a part of it for SPSE."""
import shutil
import subprocess

from cluster import die_with_parent, main, program, wait_for
from pg_case import DATABASE
from pg_session import ask
from takeover_case import TakeoverCase

WORKER = "kembar_takeover_tebo"  # the role, and the database while it is built
DEFINITIONS = """SELECT indexdef FROM pg_indexes WHERE schemaname = 'public'
UNION ALL SELECT concat_ws(' ', conname, pg_get_constraintdef(oid), obj_description(oid, 'pg_constraint'))
  FROM pg_constraint WHERE connamespace = 'public'::regnamespace ORDER BY 1"""


class ParallelBuild(TakeoverCase):
    # Two indexes wait while their server has the role `tahan`. Their function needs the search path of a restore.
    # The third index meets a deadlock on the further connections, whose commits do not wait for the disk.
    MORE_SCHEMA = """
    CREATE FUNCTION tunggu() RETURNS void LANGUAGE plpgsql AS $$ BEGIN
      WHILE EXISTS (SELECT FROM pg_roles WHERE rolname = 'tahan') LOOP PERFORM pg_sleep(0.05); END LOOP; END $$;
    CREATE FUNCTION pintu(n int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN PERFORM tunggu(); RETURN n; END';
    CREATE FUNCTION buntu(n int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN
      IF current_setting('synchronous_commit') = 'off' THEN RAISE deadlock_detected; END IF; RETURN n; END $$;
    CREATE TABLE peserta AS SELECT n AS id, n AS lawan FROM generate_series(1, 20) n;
    CREATE TABLE sanggah AS TABLE peserta;
    ALTER TABLE peserta ADD PRIMARY KEY (id); ALTER TABLE sanggah ADD PRIMARY KEY (id);
    ALTER TABLE peserta ADD FOREIGN KEY (lawan) REFERENCES sanggah;
    ALTER TABLE sanggah ADD FOREIGN KEY (lawan) REFERENCES peserta;
    COMMENT ON CONSTRAINT peserta_pkey ON peserta IS 'kunci';
    CREATE INDEX ON peserta (pintu(id)); CREATE INDEX ON sanggah (pintu(id)); CREATE INDEX ON sanggah (buntu(id));
    """

    def setUp(self):
        super().setUp()
        self.before, self.definitions = self.tebo.sums(), self.tebo.server.admin.sql(DATABASE, DEFINITIONS)
        self.lose(self.tebo)

    def at_jambi(self, sql):
        return self.jambi.server.sql("postgres", sql)

    def databases(self):
        return self.at_jambi("SELECT datname FROM pg_database WHERE datname !~ '^(postgres|template)'").split()

    def start_held(self, builds):
        """Starts a takeover. Returns its process, and the sessions that build an index, when there are so many."""
        earlier = set(self.at_jambi("SELECT pid FROM pg_stat_activity").split())
        if not self.at_jambi("SELECT 1 FROM pg_roles WHERE rolname = 'tahan'"):
            self.at_jambi("CREATE ROLE tahan")
        process = self.enterContext(subprocess.Popen(
            [program("kembarctl"), "--node", self.cluster.addresses, "--yes",
             *self.words(self.jambi, "--without", "tebo")],
            stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, preexec_fn=die_with_parent))
        self.addCleanup(process.kill)

        def held():
            if process.poll() is not None:
                self.fail(process.stderr.read())
            pids = set(self.at_jambi("SELECT pid FROM pg_stat_activity WHERE state = 'active'"
                                     " AND query ~ '^CREATE INDEX.*pintu'").split()) - earlier
            return len(pids) == builds and pids

        return process, wait_for(f"{builds} indexes to be built at once", held)

    def assert_whole(self):
        server = self.jambi.server.admin
        self.assertEqual(self.databases(), [DATABASE])
        self.assert_has(self.jambi, self.before)
        self.assertEqual(server.sql(DATABASE, DEFINITIONS), self.definitions)
        self.assertEqual(server.sql(DATABASE, "SELECT DISTINCT tablename FROM pg_stats WHERE tablename IN"
                                              " ('paket', 'peserta', 'sanggah') ORDER BY 1").split(),
                         ["paket", "peserta", "sanggah"])
        self.assertNotIn("kembar.", self.at_jambi("SELECT setconfig FROM pg_db_role_setting"))

    def test_a_lost_connection_and_a_kill(self):
        process, sessions = self.start_held(builds=2)
        self.at_jambi(f"SELECT pg_terminate_backend({sessions.pop()})")
        wait_for("the takeover to end, although the other index waits", lambda: process.poll() is not None)
        said = process.stderr.read()
        self.assertEqual(process.returncode, 1, said)
        self.assertRegex(said.splitlines()[-1], "error: .*terminating connection.*the same command again")
        self.assertEqual(self.databases(), [])

        process, _ = self.start_held(builds=2)
        process.kill()
        process.wait()
        self.assertEqual(self.databases(), [WORKER])
        self.at_jambi("DROP ROLE tahan")
        self.take_over(self.jambi, "--without", "tebo")
        self.assert_whole()

    def test_few_free_connections(self):
        self.jambi.server.set(max_connections="8")  # three are reserved for superusers
        self.jambi.server.restart()
        process, sessions = self.start_held(builds=1)
        self.assertEqual({self.at_jambi(f"SELECT pid FROM pg_stat_activity WHERE usename = '{WORKER}'")}, sessions)
        self.at_jambi("DROP ROLE tahan")
        said = process.communicate()[1]
        self.assertEqual(process.returncode, 0, said)
        self.assert_whole()

    def test_a_journal_does_not_vouch_for_the_build_of_another_command(self):
        jambi = self.jambi
        process, _ = self.start_held(builds=2)
        # The comparison begins by changing the worker, so it waits for this transaction.
        with subprocess.Popen(jambi.server.psql_args("postgres"), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              text=True) as session:
            ask(session, f"BEGIN; ALTER ROLE {WORKER} BYPASSRLS")
            self.at_jambi("DROP ROLE tahan")
            wait_for("the comparison", lambda: self.at_jambi(
                "SELECT 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND query ~ '^ALTER ROLE'"))
            process.kill()
            process.wait()
        first = jambi.config_dir
        jambi.config_dir = shutil.copytree(first, self.path("other-etc"), ignore=shutil.ignore_patterns("takeover.*"))
        process, _ = self.start_held(builds=2)
        process.kill()
        process.wait()
        self.at_jambi("DROP ROLE tahan")
        jambi.config_dir = first
        self.assertIn("goes on", self.take_over(jambi, "--without", "tebo").err)
        self.assert_whole()


if __name__ == "__main__":
    main()
