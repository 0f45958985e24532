#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/takeover office/site
"""`unprotect` after the agent of an earlier release, on a PostgreSQL that was prepared by hand. That agent has made no
note. tests/office/leave_long_test.py tries the same on a server with systemd."""
import json
import os
import shutil

from cluster import main, program, run
from interfaces import assert_keys_kept
from pg_case import DATABASE, SLOT, CaptureTest
from pg_server import bin_dir
from releases import programs_of, using


class Unprotect(CaptureTest):
    def test_after_an_earlier_release(self):
        server = self.start_server()
        server.create_database(DATABASE)
        server.sql(DATABASE, "CREATE TABLE paket (id int PRIMARY KEY); CREATE TABLE sesi (a int);"
                             "CREATE TABLE penuh (a int); ALTER TABLE penuh REPLICA IDENTITY FULL")

        def schema():
            dump = run(os.path.join(bin_dir(), "pg_dump"), "-s", server.dsn(DATABASE)).out
            return [line for line in dump.split("\n") if "restrict " not in line]

        before = schema()
        with using(programs_of("8300af15")):
            agent = self.start_agent(self.start_cluster("tebo", "jambi"), server, mapping="")
            self.wait_captured(agent)
        self.assertNotEqual(schema(), before)
        folder = os.path.dirname(self.path("agent.toml"))
        shutil.copyfile(agent.config_path, os.path.join(folder, "agent.toml"))
        command = [program("kembarctl"), "--yes", "--output", "json", "unprotect", "--config-dir", folder]
        self.assertIn("another agent reads slot", run(*command).err)
        agent.stop()
        done = run(*command)
        self.assertEqual(done.code, 0, str(done))
        self.assertEqual([left["what"] for left in json.loads(done.out)["left"]],
                         ["public.penuh REPLICA IDENTITY FULL", "ROLE kembar, wal_level, pg_hba.conf"])
        assert_keys_kept("what unprotect leaves", "unprotect", done.json())
        self.assertEqual((schema(), server.slot(SLOT)), (before, None))


if __name__ == "__main__":
    main()
