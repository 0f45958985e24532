#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""A warm standby stays equal to its source when it must delete more large objects than its server has locks."""
from cluster import main, wait_for
from pg_case import DATABASE
from standby_case import STANDBY, StandbyCase

OBJECTS = 2_400
LARGE_OBJECTS = """SELECT count(*), md5(string_agg(oid || ':' || md5(lo_get(oid)), ',' ORDER BY oid))
  FROM pg_largeobject_metadata"""


class StandbyObjectsTest(StandbyCase):
    def test_more_large_objects_than_locks(self):
        standby = self.start_server("siaga", max_locks_per_transaction=10, max_connections=10)
        self.follow(self.start_server(), standby, f"""
            CREATE TABLE scan (id int PRIMARY KEY);
            SELECT lo_from_bytea(100000 + n, ('scan ' || n)::bytea) FROM generate_series(1, {OBJECTS}) n""")
        self.change("ALTER TABLE scan ADD COLUMN name text; INSERT INTO scan VALUES (1, 'a')", "TABLE scan")
        self.assertEqual(standby.sql(STANDBY, LARGE_OBJECTS), self.source.sql(DATABASE, LARGE_OBJECTS))
        fillings = self.sink.fillings()
        self.cluster.ctl("incident", "expect", "--for", "1h")
        self.change("SELECT lo_unlink(100001)", LARGE_OBJECTS)
        self.change("SELECT lo_unlink(oid) FROM pg_largeobject_metadata WHERE oid > 100300", LARGE_OBJECTS)
        self.assertEqual(self.sink.fillings(), fillings)
        # A new filling deletes what the log does not have.
        standby.sql(STANDBY, f"SELECT lo_create(200000 + n) FROM generate_series(1, {OBJECTS}) n")
        self.change("ALTER TABLE scan DROP COLUMN name", LARGE_OBJECTS)
        wait_for("the list of objects to be gone",
                 lambda: standby.sql(STANDBY, "SELECT to_regclass('kembar.sink_to_unlink')") == "")


if __name__ == "__main__":
    main()
