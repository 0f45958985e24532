#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
# Subjects: agent/postgres
"""A first copy that cannot fit on PostgreSQL's disk is named by --check, and is not begun. `space` says which tables
take the room and grow.
"""
import os
import shutil

from cluster import main, wait_for
from pg_case import DATABASE, CaptureTest

NOISE = "(SELECT string_agg(md5(n::text || i::text), '') FROM generate_series(1, 300) i)"


class RoomTest(CaptureTest):
    def setUp(self):
        super().setUp()
        self.cluster = self.start_cluster("tebo", "jambi")
        self.server = self.start_server()
        self.server.create_database(DATABASE)
        self.assertEqual(os.stat(self.server.folder).st_dev, os.stat(self.folder).st_dev)
        self.server.sql(DATABASE, "CREATE TABLE arsip (id int PRIMARY KEY, isi text);"
                                  "CREATE TABLE akses (id int PRIMARY KEY, isi text);"
                                  f"INSERT INTO arsip SELECT n, {NOISE} FROM generate_series(1, 300) n")

    def agent_with_uploads(self, uploads, more=""):
        agent = self.make_agent(self.cluster, self.server, mapping="")
        with open(agent.config_path, "a", encoding="utf-8") as out:
            out.write(f'\n[documents]\nname = "uploads"\ndir = "{uploads}"\nsettle_ms = 200\n{more}')
        return agent

    def test_uploads_that_cannot_fit_wait_and_the_rows_do_not(self):
        uploads = os.path.join(self.server.folder, "uploads")
        os.makedirs(uploads + "/lama")
        with open(uploads + "/lama/dump.sql", "wb") as dump:
            dump.truncate(shutil.disk_usage(self.folder).total)  # a hole
        with open(uploads + "/a.pdf", "wb") as bid:
            bid.write(b"bid")
        agent = self.agent_with_uploads(uploads)
        self.assertRegex(self.check_setup(agent).out,
                         r"FIX  disk space at the sites: there is not enough disk space at tebo and jambi: "
                         r"the database needs .* and the uploads need .* for PostgreSQL's WAL.*\n +that disk lacks")
        agent.start()
        self.wait_captured(agent)
        wait_for("the alarm", lambda: any(alarm["id"] == "capture-blocked" and "has not started" in alarm["text"]
                                          for alarm in self.cluster.status()["alarms"]))
        self.assertEqual(agent.metric("kembar_agent_documents_bytes_sent_total"), 0)
        agent.terminate()

        agent = self.agent_with_uploads(uploads, 'exclude = ["lama"]\n')
        self.assertIn("ok   disk space at the sites\n", self.check_setup(agent).out)
        agent.start()
        wait_for("the bid", lambda: agent.metric("kembar_agent_documents_bytes_sent_total"))

        self.server.sql(DATABASE, f"INSERT INTO akses SELECT n, {NOISE} FROM generate_series(1, 100) n")
        self.wait_captured(agent)
        space = self.cluster.ctl_json("space")
        tables = [(one["name"], one["bytes"] // 10**5) for one in space["largest"] if one["kind"] == "table"]
        self.assertEqual(tables[:2], [("public.arsip", 29), ("public.akses", 9)])
        self.assertEqual(space["growing"][0]["name"], "public.akses")
        self.assertNotIn("public.arsip", [one["name"] for one in space["growing"]])


if __name__ == "__main__":
    main()
