#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""The source is PostgreSQL 10, which writes floating-point numbers with more digits than the mirror's server. The
standby, compare, a repair and the drill must take both texts as the same number, and still see a real difference.
"""
import json
import os
import shlex

from cluster import main, program, run
from pg_case import DATABASE
from pg_server import PgServer
from standby_case import STANDBY, StandbyCase
from pg_releases import fetch

SCHEMA = """
CREATE DOMAIN weight AS real; CREATE TYPE offer AS (price numeric, score float8);
CREATE TABLE score (n int, f float8, w weight, a float8[], p point, o offer);
CREATE TABLE keyed (f float8 PRIMARY KEY, n int, a real[]);
INSERT INTO score SELECT n, n + 0.1, n + 0.3, ARRAY[n + 0.7], point(n, 0.1), (1.50, n + 0.9)::offer
  FROM generate_series(1, 700) n, generate_series(1, 2);
INSERT INTO keyed SELECT n + 0.1, n, ARRAY[n + 0.3] FROM generate_series(1, 5) n;
"""
SUMS = "SELECT count(*), sum(n), sum(f::numeric(9, 1)), (SELECT sum(n) FROM keyed) FROM score"


class OldSourceTest(StandbyCase):
    def setUp(self):
        super().setUp()
        self.programs = fetch("10.6")
        if self.programs is None:
            self.skipTest("PostgreSQL 10.6 cannot be fetched")
        source = PgServer("v10", programs=self.programs)
        self.servers.append(source)
        self.follow(source.start(), self.start_server("siaga"), SCHEMA)

    def compare(self, database):
        rows = self.cluster.try_ctl("--output", "json", "compare", "postgres", "--dsn",
                                    self.standby.dsn(database)).json()["rows"]
        return [rows[state] for state in ("identical", "differing", "missing", "extra")]

    def test_floats(self):
        self.change("UPDATE score SET f = 60.2 WHERE n = 1; DELETE FROM score WHERE n = 2;"
                    "UPDATE keyed SET n = 30 WHERE n = 3; DELETE FROM keyed WHERE n = 4", SUMS)
        self.assertEqual(self.sink.fillings(), 1)
        self.wait_captured(self.agent)
        self.restore(self.cluster, "jambi", self.standby, "pulih")
        for database in (STANDBY, "pulih"):
            self.assertEqual(self.compare(database), [1402, 0, 0, 0])

        # The smallest change of a number is a difference, and so is another scale of a numeric.
        self.standby.sql("pulih", """
            UPDATE score SET f = f + 1e-15 WHERE n = 5; UPDATE score SET o.price = 1.5 WHERE n = 6;
            UPDATE keyed SET a = '{1.3000001}' WHERE n = 1""")
        self.assertEqual(self.compare("pulih"), [1397, 1, 4, 4])

        # A repair adds what is missing once, and knows the older version of a row.
        self.standby.sql("pulih", """
            DELETE FROM score WHERE n IN (5, 6); DELETE FROM keyed WHERE n = 1;
            UPDATE keyed SET n = 3 WHERE n = 30""")
        report = self.cluster.ctl_json("restore", "postgres", "--dsn", self.standby.dsn("pulih"),
                                       "--table", "public.score", "--table", "public.keyed")
        self.assertEqual({table["name"]: (table["inserted"], table["updated"]) for table in report["tables"]},
                         {"public.score": (4, 0), "public.keyed": (1, 1)})
        self.assertEqual(self.compare("pulih"), [1402, 0, 0, 0])
        self.assertEqual(self.standby.sql("pulih", SUMS), self.source.sql(DATABASE, SUMS))

    def test_the_drill_where_postgresql_is_installed_as_on_centos_7(self):
        """Only this one command sees the changed /usr. It has neither Debian's servers nor the locale C.UTF-8."""
        os.chmod(self.folder, 0o755)
        upper, work, scratch = (self.path(name) for name in ("upper", "work", "scratch"))
        for folder in (upper, work, scratch):
            os.mkdir(folder)
        overlay = f"mount -t overlay -o lowerdir=/usr,upperdir={upper},workdir={work} overlay /usr"
        if run("unshare", "--mount", "sh", "-c", overlay).code != 0:
            self.skipTest("no overlay can be mounted here")
        os.symlink(os.path.dirname(self.programs), f"{upper}/pgsql-10")
        drill = [program("kembarctl"), "--node", self.cluster.addresses, "--output", "json", "drill", "run",
                 "--dir", scratch]
        done = run("unshare", "--mount", "sh", "-ec", f"""{overlay}
            mount -t tmpfs none /usr/lib/postgresql; mount -t tmpfs none /usr/lib/locale
            exec {shlex.join(drill)}""", seconds=120)
        self.assertEqual(done.code, 0, str(done))
        self.assertEqual(json.loads(done.out)["rows"], 1405)


if __name__ == "__main__":
    main()
