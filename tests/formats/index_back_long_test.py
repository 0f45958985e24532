#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: node/store
"""The programs of 0.5.0 use an index that is compressed with zstd, and today's use what they add to it."""
from pathlib import Path

from cluster import BIN, main
from pg_case import DATABASE, CaptureTest
from releases import COMMITS, programs_of, using
from small_office import capture_database


class IndexBack(CaptureTest):
    def test_down_and_up_again(self):
        server, cluster, agent = capture_database(
            self, "CREATE TABLE t AS SELECT generate_series(10001, 30000) AS id, 0 AS n;"
                  "ALTER TABLE t ADD PRIMARY KEY (id)")
        for name, programs in (("lama", programs_of(COMMITS["0.5.0"])), ("baru", BIN)):
            agent.stop()
            for node in cluster:
                node.terminate()
            compressed = [path for path in Path(cluster["jambi"].data, "index").glob("*.sst")
                          if b"ZSTD" in path.read_bytes()]
            self.assertTrue(compressed, "the index has zstd, and was not made anew")
            with using(programs):
                cluster.start()
                agent.start()
                server.sql(DATABASE, "UPDATE t SET n = n + 1 WHERE id % 100 = 0")
                self.wait_captured(agent)
                cluster.ctl("verify")
                self.restore(cluster, "jambi", server, name)
            self.assert_same(server, DATABASE, server, name)
        for node in cluster:
            self.assertNotRegex(node.log_tail(1000), "file_damaged|level=critical")


if __name__ == "__main__":
    main()
