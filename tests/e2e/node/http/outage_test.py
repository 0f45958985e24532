#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: both, in the first with OutageTest.test_a_statement_beside_a_gap
"""The page, its history and the report tell an outage alike, during and after it. A statement has no contradiction."""
import datetime
import re
import time

from cluster import main, wait_for
from local_office import Office
from office_applications import Bids
from page_case import committee_of
from pg_case import DATABASE, PgTest
from waits import wait_mirrored

KEPT_S = 60  # a shorter interruption is not kept
EVERYTHING, RECORDED = "Everything that SPSE accepted before", "What Kembar has recorded of SPSE up to"


def seconds(text):
    return datetime.datetime.fromisoformat(text).timestamp()


def clock(text):
    """What the page shows of this time in any zone."""
    return datetime.datetime.fromisoformat(text).strftime(":%M:%S")


class OutageTest(PgTest):
    def setUp(self):
        super().setUp()
        self.office = Office(self, Bids())
        self.cluster = self.office.cluster
        self.committee = committee_of(self.cluster)
        self.office.start_split_agents()
        wait_mirrored(self.cluster)

    def stated(self, site):
        return self.cluster.try_ctl("--output", "json", "report", "--at", site).json()["statement"]

    def text(self, site, path):
        """The state needs no login."""
        page = self.cluster[site].get("/?lang=en")[1] if path == "/?" else self.committee(site, path + "lang=en")
        return re.sub("<[^>]*>", " ", page)

    def wait_undisturbed(self):
        wait_for("Safe", lambda: all("Undisturbed since" in self.text(node.name, "/?") for node in self.cluster), 90)

    def test_a_stop_of_the_mirror(self):
        jambi = self.cluster["jambi"]
        self.wait_undisturbed()
        before = time.time()
        self.assertEqual(jambi.terminate(), 0)
        stopped = time.time()
        time.sleep(KEPT_S + 2)
        during = self.stated("tebo")
        self.assertEqual((during["cause"], during["end"]), ("mirror-silent", None))
        red_box = re.search(r'(?s)class="verdict bad.*?</section>', self.committee("tebo", "/?lang=en"))[0]
        self.assertRegex(red_box, "(?s)The mirror site Jambi is not responding.*Data up to [^<]*" +
                         clock(during["safe_until"]))

        returned = time.time()
        jambi.start()
        self.wait_undisturbed()
        after = {site: self.stated(site) for site in ("tebo", "jambi")}
        self.assertEqual((after["tebo"]["start"], after["tebo"]["safe_until"]), (during["start"], during["safe_until"]))
        for site, stated in after.items():
            self.assertEqual(stated["cause"], "mirror-silent")
            self.assertTrue(before - 3 < seconds(stated["start"]) < stopped < returned < seconds(stated["end"]), stated)
            self.assertLess(seconds(stated["safe_until"]), stopped)
            start, end = clock(stated["start"]), clock(stated["end"])
            # The first reports after the return may be late too, and that counts as a short disturbance.
            soon = "|".join(time.strftime(":%M:%S", time.gmtime(seconds(stated["end"]) + late)) for late in range(15))
            self.assertRegex(self.text(site, "/?"), f"(?s)Undisturbed since [^.]*({soon}).*"
                             f"Network between the sites last trouble from [^;]*?{start} .*? to [^ ]*{end}")
            report = self.text(site, "/report?")
            self.assertRegex(report, f"The mirror site Jambi did not respond from [^.]*{start}")
            self.assertNotIn("could not confirm", report)
        middle = datetime.datetime.fromtimestamp(stopped + 30, datetime.timezone.utc).isoformat()
        self.assertRegex(self.cluster.ctl("report", "--at", "tebo", "--from", middle).out,
                         f"(?s)Jambi did not respond.*{EVERYTHING} [^.]*{clock(during['safe_until'])}")

        for node in self.cluster:
            node.kill9()
            node.start()
        self.wait_undisturbed()
        for site, stated in after.items():
            now = self.stated(site)
            for key in ("cause", "start", "end", "safe_until"):
                self.assertEqual(now[key], stated[key], (site, key))

    def test_a_statement_beside_a_gap(self):
        def statement(package):
            return self.cluster.try_ctl("report", package).out

        self.wait_undisturbed()
        self.assertIn(EVERYTHING, statement("paket/2"))
        self.office.tebo.server.sql(DATABASE, "INSERT INTO penawaran VALUES (7, 7, NULL, 'lost.doc', NULL)")
        wait_for("the gap", lambda: "lost.doc" in statement("paket/7") and "lacks 1 document" in statement("paket/7"))
        self.assertIn(RECORDED, statement("paket/7"))
        self.assertNotIn(EVERYTHING, statement("paket/7"))

        self.office.lose_tebo()
        self.office.take_over(self.office.jambi, "--without", "tebo")
        self.cluster.ctl("append", "--package", "paket/8", "--item", "row/public.paket/8", "--file",
                         self.path("row.json", '{"id": "8"}'))
        for path in ("/report?package=", "/package?package="):
            self.assertRegex(self.text("jambi", path + "paket/2&"), "SPSE has moved to Jambi.*may be missing")
            newer = self.text("jambi", path + "paket/8&")
            self.assertIn("paket/8", newer)
            self.assertNotRegex(newer, "has moved|old server|takeover")


if __name__ == "__main__":
    main()
