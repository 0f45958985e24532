#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""`takeover` when it is killed at twenty random points, with an open incident, and from and to PostgreSQL 10.
The nightly comparison of the warm standby."""
import os
import unittest

from chaos_faults import FAKETIME
from cluster import main, wait_for
from pg_case import DATABASE
from pg_releases import fetch
from takeover_case import TakeoverCase
from waits import wait_recorded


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
        wait_recorded(tebo)
        self.start_warm_copies(self.jambi, "epns_siaga")
        good = tebo.sums()
        tebo.server.sql(DATABASE, "DELETE FROM paket WHERE id > 5")
        for number in range(120):
            tebo.upload(f"paket/1/{number}.pdf", self.random.randbytes(100))
        wait_for("an incident of each source", lambda: len({one["source"] for one in self.open_incidents()}) == 2, 60)
        wait_recorded(tebo)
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

        # SPSE works in Jambi. Tebo comes back and is lost again, and somebody types the same command.
        self.cluster["tebo"].start()
        self.cluster.wait_level()
        self.cluster["tebo"].kill9()
        sums = self.jambi.sums()
        self.take_over(self.jambi, "--without", "tebo", "--as-of", "last-good")
        self.assert_has(self.jambi, sums)
        self.assertEqual(self.cluster.status()["state"], "solo")
        old = self.cluster.ctl("restore", "documents", "--to", self.path("old"), "--as-of", "last-good")
        self.assertRegex(old.err, r"No incident is open.* ago\.\s+It leaves out [1-9]")

    def test_the_newest_moment(self):
        self.have_an_incident()
        self.lose(self.tebo)
        self.take_over_as_of("newest", self.tebo.sums())


class NightTest(TakeoverCase):
    def test_the_standby_is_compared_each_night(self):
        jambi = self.jambi
        self.start_warm_copies(jambi, "epns_siaga")
        jambi.agent.terminate()
        jambi.agent.start(env={"LD_PRELOAD": FAKETIME, "FAKETIME_TIMESTAMP_FILE": self.path("clock", "+0d"),
                               "FAKETIME_NO_CACHE": "1", "DONT_FAKE_MONOTONIC": "1"})
        wait_for("the standby to follow", lambda: jambi.agent.get("/healthz")[1].count(": following") == 2)
        jambi.server.admin.sql("epns_siaga", "DELETE FROM paket WHERE id <= 20")
        os.replace(self.path("tomorrow", "+1d"), self.path("clock"))
        wait_for("the rows to come back",
                 lambda: jambi.server.admin.sql("epns_siaga", "SELECT count(*) FROM paket") == "50")
        self.assertIn("the database is not equal to the log: table public.paket", jambi.agent.log_tail(200))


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
        wait_recorded(tebo)
        self.assertIn("during a failback", " ".join(self.take_over(jambi, "--dry-run").json()["warnings"]))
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
