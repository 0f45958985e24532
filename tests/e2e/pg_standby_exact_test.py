#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A warm standby stays equal to its source when rows without a key are deleted."""
import os

from cluster import main, wait_for
from pg_case import DATABASE, PgTest
from pg_sink_test import SinkAgent

STANDBY = "siaga"


class StandbyCase(PgTest):
    def follow(self, source, standby, schema):
        self.source, self.standby = source, standby
        source.create_database(DATABASE)
        source.sql(DATABASE, schema)
        self.cluster = self.start_cluster("tebo", "jambi")
        self.agent = self.start_agent(self.cluster, source, mapping="")
        self.wait_captured(self.agent)
        self.sink = SinkAgent("siaga", os.path.join(self.folder, "sink"))
        self.agents.append(self.sink)
        self.sink.fill(self.cluster, standby.create_database(STANDBY)).start()
        wait_for("the standby to be filled", lambda: self.sink.state() == "following", 60)

    def change(self, sql, query):
        """Changes the source, and waits until the standby gives the same answer to `query`."""
        self.source.sql(DATABASE, sql)
        right = self.source.sql(DATABASE, query)
        wait_for(f"the standby to answer {right!r}", lambda: self.standby.try_sql(STANDBY, query).out == right, 40)


class StandbyExactTest(StandbyCase):
    def test_rows_without_a_key(self):
        server = self.start_server()
        self.follow(server, server, """
            CREATE TYPE pair AS (a int, b int); CREATE TABLE note (n int, t text, p pair, c char(4), b bit(3));
            INSERT INTO note VALUES (1, NULL, NULL, 'a', '101'), (1, '', NULL, 'a', '101'), (2, 'x', (NULL, NULL),
              NULL, NULL), (2, 'x', NULL, NULL, NULL), (3, 'y', NULL, NULL, NULL), (4, 'z', NULL, NULL, NULL)""")
        rows = "SELECT string_agg(note::text, ' ' ORDER BY note::text) FROM note"
        self.change("DELETE FROM note WHERE t = '' OR (n = 2 AND num_nulls(p) = 1)", rows)
        self.assertEqual(self.sink.fillings(), 1)
        # Somebody has changed the standby, so the next delete finds no row there.
        server.sql(STANDBY, "UPDATE note SET t = 'changed' WHERE n = 3")
        self.change("DELETE FROM note WHERE n = 3", rows)
        self.assertIn("has only 0 of 1 rows that the log deletes", self.sink.log_tail())


if __name__ == "__main__":
    main()
