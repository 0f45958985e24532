#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`takeover` when it is killed at twenty random points, with an open incident, and from and to PostgreSQL 10."""
import os
import unittest

from cluster import main, wait_for
from pg_case import DATABASE
from pg_releases import fetch
from takeover_case import TakeoverCase


class KillTest(TakeoverCase):
    def test_twenty_kills(self):
        """The office moves twenty times, after a disaster or as planned."""
        old, new = self.tebo, self.jambi
        self.start_warm_copies(new, "epns_siaga")
        for _ in range(20):
            self.move_with_a_kill(old, new, lost=self.random.random() < 0.5)
            old, new = new, old


class IncidentTest(TakeoverCase):
    def open_incidents(self):
        return [one for one in self.cluster.ctl_json("incident", "list") if one["open"]]

    def have_an_incident(self):
        """Most rows are deleted, and most files are overwritten. Returns the sums from before."""
        tebo = self.tebo
        tebo.server.sql(DATABASE, "INSERT INTO paket (nama) SELECT 'Paket ' || n FROM generate_series(1, 500) n")
        for number in range(120):
            tebo.upload(f"paket/1/{number}.pdf", b"%d" % number)
        self.wait_recorded(tebo)
        self.start_warm_copies(self.jambi, "epns_siaga")
        good = tebo.sums()
        tebo.server.sql(DATABASE, "DELETE FROM paket WHERE id > 5")
        for number in range(120):
            tebo.upload(f"paket/1/{number}.pdf", self.random.randbytes(100))
        wait_for("an incident of each source", lambda: len({one["source"] for one in self.open_incidents()}) == 2, 60)
        self.wait_recorded(tebo)
        return good

    def take_over_as_of(self, choice, sums):
        refused = self.take_over(self.jambi, "--without", "tebo", code=1)
        self.assertRegex(refused.err, r"(?s)--as-of last-good.*--as-of newest")
        self.assertEqual(self.cluster.status()["primary"], "tebo")
        self.kill_takeover(self.jambi, "--without", "tebo", "--as-of", choice)
        self.take_over(self.jambi, "--without", "tebo", "--as-of", choice)
        self.assert_has(self.jambi, sums)
        self.start_agent_of(self.jambi)
        self.assertEqual(self.open_incidents(), [])

    def test_the_last_good_moment(self):
        good = self.have_an_incident()
        self.lose(self.tebo)
        self.take_over_as_of("last-good", good)

    def test_the_newest_moment(self):
        self.have_an_incident()
        self.lose(self.tebo)
        self.take_over_as_of("newest", self.tebo.sums())


class OldOfficeTest(TakeoverCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.TEBO_PROGRAMS = fetch("10.6")
        if cls.TEBO_PROGRAMS is None:
            raise unittest.SkipTest("PostgreSQL 10 could not be fetched")

    def test_from_version_10_and_back(self):
        tebo, jambi = self.tebo, self.jambi
        tebo.server.admin.sql(DATABASE, "CREATE EXTENSION pg_trgm")
        tebo.server.sql(DATABASE, "CREATE INDEX mirip ON paket USING gin (nama gin_trgm_ops)")
        wait_for("the index to be recorded", lambda: b"mirip" in tebo.agent.tail.update().latest["schema/post-data"])
        self.wait_recorded(tebo)
        self.assertIn("on the way home", " ".join(self.take_over(jambi, "--dry-run").json()["warnings"]))
        rights = tebo.sums()[1]
        self.lose(tebo)
        self.take_over(jambi, "--without", "tebo")
        self.assertEqual(jambi.sums()[1], rights)
        self.cluster["tebo"].start()
        self.start_agent_of(jambi)
        self.cluster.wait_level()

        self.take_over(tebo)
        self.assertEqual(tebo.sums()[1:], jambi.sums()[1:])
        self.start_agent_of(tebo)
        self.assertEqual(tebo.server.rows(DATABASE, "SELECT count(*), count(diubah), 'mirip'::regclass FROM paket"),
                         [["52", "52", "mirip"]], "the trigger must have fired for the new bid")
        self.assertTrue(os.path.exists(f"{tebo.dir}/paket/1/baru/penawaran.pdf"))


if __name__ == "__main__":
    main()
