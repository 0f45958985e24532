#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""A warm standby stays equal to its source when rows without a key are deleted."""
from cluster import main
from standby_case import STANDBY, StandbyCase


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
