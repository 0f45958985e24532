#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""When the first safe moment follows the first copy, and what `status` says until then."""
import os

from cluster import main, wait_for
from pg_case import CaptureTest
from small_office import capture_database


class FirstMoment(CaptureTest):
    def copy(self, sql):
        schema = f"CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1); ANALYZE t; {sql}"
        return capture_database(self, schema, large_objects_every_s="3600")[:2]

    def status(self, cluster):
        return cluster.try_ctl("--output", "json", "status").out

    def test_large_objects_are_read_again_after_the_first_scan(self):
        server, cluster = self.copy("SELECT lo_from_bytea(0, 'bid')")
        wait_for("the database's moment", lambda: '"safe_until":"' in self.status(cluster))
        uploads = os.path.join(self.folder, "uploads")
        os.mkdir(uploads)
        files = self.make_agent(cluster, server, mapping="", name="files")
        files.write_sections(cluster, f'[documents]\nname = "up"\ndir = "{uploads}"\n').start()
        wait_for("the directory's moment", lambda: "documents/up is captured up to" in self.status(cluster))
        wait_for("the moment of both", lambda: '"safe_until":"' in self.status(cluster), 60)

    def test_an_unlogged_table_is_no_unfinished_copy(self):
        _, cluster = self.copy("CREATE UNLOGGED TABLE sesi (id int PRIMARY KEY)")
        wait_for("the alarm", lambda: "it is unlogged" in self.status(cluster))
        wait_for("the end of the first copy", lambda: "is not finished" not in self.status(cluster), 60)
        self.assertNotIn('"safe_until":"', self.status(cluster))


if __name__ == "__main__":
    main()
