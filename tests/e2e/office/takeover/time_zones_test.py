#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: node/view
"""SPSE stores deadlines without a zone, and reads them in that of its server. The office is in WITA, its database was
initialised in WIB, and the server that takes over is in another zone."""
import datetime
import json

from cluster import main, wait_for
from takeover_case import TakeoverCase

DAY = datetime.date.today() + datetime.timedelta(days=3)
WITA, WIB = f"{DAY}T07:00", f"{DAY}T08:00"  # 15:00 there, in UTC


def now():
    return datetime.datetime.now(datetime.timezone.utc).isoformat()


class TimeZonesTest(TakeoverCase):
    ZONES = {"tebo": "Asia/Makassar", "jambi": "UTC"}
    MORE_SCHEMA = f"""
        CREATE TABLE jadwal (id int PRIMARY KEY, paket int REFERENCES paket, thp_id text, dtj_tglawal timestamp,
                             dtj_tglakhir timestamp);
        INSERT INTO jadwal VALUES (1, 1, 'Upload Dokumen Penawaran', '2020-01-01 08:00', '{DAY} 15:00');"""
    MORE_RULES = '[[member]]\ntable = "public.jadwal"\ncolumn = "paket"\nparent = "public.paket"\n'

    def assert_deadline(self, since, expected):
        self.cluster.wait_level()
        for site in ("tebo", "jambi"):
            tenders = self.cluster.ctl_json("report", "--at", site, "--from", since)["statement"]["open"]["list"]
            self.assertEqual([one["stage_ends"][:len(expected)] for one in tenders], [expected], site)

    def zone_warnings(self, site):
        return [one for one in self.take_over(site, "--dry-run").json()["warnings"] if "time zone" in one]

    def test_every_site_shows_the_deadline_that_spse_keeps(self):
        tebo, jambi = self.tebo, self.jambi
        before = now()
        self.assert_deadline(before, WITA)
        jambi.env = {"TZ": "Asia/Ujung_Pandang"}
        self.assertEqual(self.zone_warnings(jambi), [])
        jambi.env = {"TZ": "UTC"}
        warning, = self.zone_warnings(jambi)
        self.assertRegex(warning, "is UTC, but the office's is WITA.*\n  timedatectl set-timezone Asia/Makassar$")

        self.assertIn(warning, self.take_over(jambi).json()["remarks"])
        tebo.agent.stop()
        self.start_agent_of(jambi)
        self.assert_deadline(now(), WITA)
        self.assertEqual(self.zone_warnings(tebo), [], "the failback brings the deadlines back")

        jambi.agent.launcher = ["env", "TZ=Asia/Jakarta"]
        self.start_agent_of(jambi)
        wait_for("the new zone to be recorded",
                 lambda: json.loads(tebo.agent.tail.update().latest["office/postgres/spse"])["zone"] == "WIB")
        self.assert_deadline(now(), WIB)
        self.assert_deadline(before, WITA)
        self.assertIn("It was WITA earlier", self.zone_warnings(tebo)[0])

        self.cluster.ctl("page", "set", "--zone", "WIT")
        for since in (before, now()):
            self.assert_deadline(since, f"{DAY}T06:00")


if __name__ == "__main__":
    main()
