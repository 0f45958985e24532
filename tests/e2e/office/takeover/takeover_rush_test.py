#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: restore/plan node/http kembarctl
"""The primary site is destroyed while small bids pass a large one on a slow link. Each bid that the application cannot
open afterwards is named, or lies after the stated time. No complete bid is called lost, and all outlets agree."""
import collections
import html
import itertools
import os
import time

from cluster import main, wait_for
from documents_case import read
from interfaces import assert_keys_kept
from local_office import Office
from office_applications import USER, Application
from office_links import proxied_link
from page_case import Visitor, add_page
from pg_case import DATABASE, PgTest
from waits import seconds_of, wait_mirrored

SCHEMA = """
CREATE TABLE paket (id int PRIMARY KEY, nama text);
CREATE TABLE satker (id int PRIMARY KEY, nama text);
CREATE TABLE paket_satker (paket int PRIMARY KEY, satker int);
CREATE TABLE konten (id serial PRIMARY KEY, jalur text, ukuran int);
CREATE TABLE penawaran (id serial PRIMARY KEY, paket int REFERENCES paket, konten int);
INSERT INTO paket VALUES (1, 'Jembatan'), (2, 'Obat'), (3, 'Jalan');
INSERT INTO satker VALUES (1, 'PUPR'), (2, 'RSUD');
INSERT INTO paket_satker VALUES (1, 1), (2, 2), (3, 1);
"""
RULES = """
package = [{table = "public.paket", prefix = "paket/", title = "nama"}]
unit = [{table = "public.satker", name = "nama"}]
member = [{table = "public.penawaran", column = "paket", parent = "public.paket"},
          {table = "public.paket_satker", column = "paket", parent = "public.paket", unit = "satker"}]
files = [{table = "public.konten", number = "id", path = "jalur", size = "ukuran"}]
attachment = [{table = "public.penawaran", column = "konten"}]
"""
LINK_BYTES_PER_S = 500_000
LARGE_BYTES = 240 * LINK_BYTES_PER_S  # it needs longer than the waits of this test may take
LISTED_WITHOUT_NAME = r"Jembatan \(?PUPR\)?\s*1 file\b|this package lacked 1 file\."
Bid = collections.namedtuple("Bid", "path sent")


class RushTest(PgTest):
    def setUp(self):
        super().setUp()
        self.office = Office(self, Application(SCHEMA, RULES), proxied_link(self, LINK_BYTES_PER_S))
        self.cluster, self.tebo, self.jambi = self.office.cluster, self.office.tebo, self.office.jambi

    def send(self, package, path, size=20_000):
        os.rename(self.path("staged", self.office.random.randbytes(size)), f"{self.tebo.dir}/{path}")
        self.tebo.server.sql(DATABASE, f"""
            WITH file AS (INSERT INTO konten (jalur, ukuran) VALUES ('{path}', {size}) RETURNING id)
            INSERT INTO penawaran (paket, konten) SELECT {package}, id FROM file""")
        return Bid(path, time.time())

    def opens(self, bid):
        rows = self.jambi.server.sql(DATABASE, "SELECT jalur FROM penawaran p JOIN konten k ON k.id = p.konten")
        there = f"{self.jambi.dir}/{bid.path}"
        return bid.path in rows.split() and os.path.exists(there) and read(there) == read(f"{self.tebo.dir}/{bid.path}")

    def wait_arrived(self, bids):
        def arrived():
            items = {record.get("item") for record in self.cluster.records("jambi")}
            rows = [one["time"] for one in self.cluster.status()["evidence"] if "capture/postgres/" in one["name"]]
            return all(f"document/{bid.path}" in items for bid in bids) and seconds_of(rows[0]) > bids[-1].sent + 1
        wait_for("the small bids to pass the large one", arrived, 120, 0.5)

    def visit(self, name, path="/?lang=en"):
        visitor = Visitor(self.cluster["jambi"])
        self.assertEqual(visitor.log_in(name, self.passwords[name]), 303)
        return html.unescape(visitor.read(path))

    def assert_told(self, account, takeover):
        """By the takeover, `status`, the page and the outage report."""
        self.assertEqual(self.cluster.status()["recovery"], account)
        self.assertEqual(self.cluster.ctl_json("report")["statement"]["recovery"], account)
        safe, rows = (rf"[^.]*{account[key][13:19]}[^.]*" for key in ("safe_until", "rows_until"))
        listed = r"(?<!least )1 tender lack(s|ed) files\..*paket/1 +Jembatan \(?PUPR.*besar\.rhs"
        for text, named in ((takeover, listed), (self.cluster.ctl("status").out, listed),
                            (self.visit("kepala"), f"(?:{LISTED_WITHOUT_NAME})")):
            self.assertRegex(" ".join(text.split()), (
                rf"up to{safe}and the database up to{rows}\..* after{rows}may be missing\..*{named}"
                rf".*Not proven after{safe}replaced files"))
            self.assertNotRegex(text, "kecil|is not in Jambi|send again what")
        report = " ".join(self.cluster.ctl("report").out.split())
        self.assertRegex(report, (
            rf"{listed}.*database rows is{rows}\. "
            rf"Everything else in the packages is complete up to{rows}\..*replaced after{safe}older version"))
        self.assertNotRegex(report, "kecil|is not in Jambi|send again what")
        for path in ("/?lang=en", "/report?lang=en"):
            self.assertRegex(self.visit("pupr", path), LISTED_WITHOUT_NAME)
            self.assertNotIn("besar.rhs", self.visit("pupr", path))
            self.assertRegex(self.visit("rsud", path), "No tender lack(s|ed) a file. Only the work units")
            self.assertNotRegex(self.visit("rsud", path), "paket/1|Jembatan|PUPR|besar.rhs")
        self.assertNotIn("besar.rhs", self.visit("kepala"))
        self.assertIn("1 tender kekurangan file", self.visit("kepala", "/?lang=id"))
        self.assertNotIn("besar.rhs", self.cluster.try_ctl("check").out)

    def test_only_what_is_missing_is_asked_for_again(self):
        bids = [self.send(1, "lama.rhs")]
        add_page(self.cluster["jambi"])
        self.office.start_split_agents()
        wait_mirrored(self.cluster)
        units = {"kepala": ["--all"], "pupr": ["--unit", "PUPR"], "rsud": ["--unit", "RSUD"]}
        self.passwords = {name: self.cluster.ctl_json("account", "add", name, *units[name])["password"]
                          for name in units}
        large = self.send(1, "besar.rhs", LARGE_BYTES)
        small = [self.send(package, f"kecil-{package}.rhs") for package in (1, 2, 3)]
        self.wait_arrived(small)
        self.tebo.agent.stop()
        self.cluster.wait_level()
        self.cluster["tebo"].kill9()
        bids += [large, *small, self.send(2, "akhir.rhs")]
        self.office.files_agent.stop()

        wait_for("the mirror to miss the primary", lambda: self.cluster.status().get("recovery") and
                 self.cluster.ctl_json("report")["statement"]["cause"] == "primary-silent")
        options = ["--without", "tebo", "--owner", USER]
        words = self.office.words(self.jambi, *options)
        planned = self.office.take_over(self.jambi, *options, "--dry-run").json()["recovery"]
        self.assert_told(planned, self.cluster.ctl(*words, "--dry-run").out)
        done = self.cluster.ctl("--yes", *words, seconds=120).out
        answer = self.office.take_over(self.jambi, *options).json()
        account = answer["recovery"]
        self.assert_told(account, done)
        self.assertIn("Ask again for the files that are missing in paket/1.", " ".join(done.split()))

        named = {path for one in account["missing"] for path in one["files"]}
        for bid in bids:
            given_up = bid.path in named or bid.sent > seconds_of(account["complete_until"])
            self.assertNotEqual(self.opens(bid), given_up, (bid, account))
        self.assertEqual(answer["safe_until"], account["safe_until"])
        self.assertLess(seconds_of(answer["safe_until"]), large.sent)

        package = self.visit("rsud", "/package?package=paket/2&lang=en")
        self.assertIn("The takeover restored all data of this package up to", package)
        for path in ("/?lang=en", "/report?lang=en", "/package?package=paket/1&lang=en"):
            self.assertRegex(self.visit("kepala", path), LISTED_WITHOUT_NAME)
            self.assertNotIn("besar.rhs", self.visit("kepala", path))
        stated = self.cluster.ctl_json("report")["statement"]
        stated = {"recovery": stated["recovery"], "takeovers": [{"recovery": stated["takeovers"][0]["recovery"]}]}
        for command, keys in (("takeover", {"recovery": account}), ("status", {"recovery": account}),
                              ("report", {"statement": stated})):
            assert_keys_kept(f"recovery of {command}", command, keys)

    def test_the_list_has_what_this_disaster_has_lost(self):
        """Beside an accepted gap and another old one, it loses one bid, and one file whose tender is not known."""
        def add_gap(package):
            self.tebo.server.sql(DATABASE, f"""
                WITH file AS (INSERT INTO konten (jalur, ukuran) VALUES ('lama-{package}.rhs', 9) RETURNING id)
                INSERT INTO penawaran (paket, konten) SELECT {package}, id FROM file""")
            wait_for("the gap", lambda: {"tebo", "jambi"} == {
                node for one in self.cluster.status()["alarms"] if f"paket/{package}" in one["subjects"]
                for node in one["nodes"]}, 90, 0.5)

        self.send(1, "lama.rhs")
        add_page(self.cluster["jambi"])
        self.office.start_split_agents()
        wait_mirrored(self.cluster)
        self.passwords = {name: self.cluster.ctl_json("account", "add", name, *units)["password"]
                          for name, units in (("kepala", ["--all"]), ("pupr", ["--unit", "PUPR"]))}
        add_gap(2)
        for site in ("tebo", "jambi"):
            self.cluster.ctl("acknowledge", site, "--id", "packages-incomplete", "--reason", "lost in 2019")
        add_gap(3)
        self.send(1, "besar.rhs", LARGE_BYTES)
        self.tebo.server.sql(DATABASE, "INSERT INTO konten (jalur, ukuran) VALUES ('tanpa-paket.rhs', 9)")
        self.wait_arrived([self.send(1, "kecil.rhs")])
        self.tebo.agent.stop()
        self.cluster.wait_level()
        self.cluster["tebo"].kill9()
        self.office.files_agent.stop()
        wait_for("the mirror to miss the primary", lambda: self.cluster.status().get("recovery") and
                 self.cluster.ctl_json("report")["statement"]["cause"] == "primary-silent")

        def assert_told(*texts):
            count = (r"At least 1 tender lack(s|ed) files\. At least 1 lost file has no known tender\..*Jembatan.*"
                     r"1 tender already lacked files at the recovery point: paket/3 Jalan \(PUPR\)\.")
            for text in (*texts, self.cluster.ctl("status").out, self.cluster.ctl("report").out):
                self.assertRegex(" ".join(text.split()), count + r" 1 earlier gap was accepted, and is not counted")
                self.assertIn("tanpa-paket.rhs", text)
                self.assertNotRegex(text.split("### Tenders that were open")[0], r"lama-\d|paket/2")
            for name, path in itertools.product(self.passwords, ("/?lang=en", "/report?lang=en")):
                page = " ".join(self.visit(name, path).split())
                self.assertRegex(page, count)
                self.assertNotIn("tanpa-paket", page)
                self.assertEqual("gap was accepted" in page, name == "kepala")

        assert_told()
        done = self.cluster.ctl("--yes", *self.office.words(self.jambi, "--without", "tebo", "--owner", USER),
                                seconds=120).out
        assert_told(done)
        self.assertIn("Ask again for the files that are missing in paket/1.", " ".join(done.split()))
        self.assertNotIn("has not brought all data", self.visit("kepala", "/package?package=paket/2&lang=en"))


if __name__ == "__main__":
    main()
