#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: replicator/health node/http kembarctl
"""Tebo burns down just before a deadline, while large bids are on a slow link. The committees know their tenders only
by code and title, so the takeover, `status`, the page and the outage report must all name them in that way."""
import html
import os
import re

from cluster import main, wait_for
from documents_case import read
from office_links import proxied_link
from page_case import committee_of
from pg_case import DATABASE, PgTest
from spse_office import open_spse_office

FAST_BYTES_PER_S, SLOW_BYTES_PER_S = 100_000_000, 125_000
LARGE_BYTES = 20_000_000


def flat(text):
    return " ".join(text.split())


class FireDuringRush(PgTest):
    def setUp(self):
        super().setUp()
        self.office = open_spse_office(self, proxied_link(self, FAST_BYTES_PER_S, dialer="tebo", usual_times=True))
        self.cluster, self.tebo, self.jambi = self.office.cluster, self.office.tebo, self.office.jambi
        self.link, self.spse = self.office.link.proxy, self.office.application.spse
        self.committee = committee_of(self.cluster)

    def rush(self):
        """Three large bids, each followed by small ones for other tenders. Returns all bids, and the large ones."""
        self.link.forward.bytes_per_s = SLOW_BYTES_PER_S
        tenders = self.spse.open_tenders
        repeated, longest = self.spse.tenders[35], max(tenders, key=lambda tender: len(tender.title))
        hit = [repeated, tenders[-1], longest]
        spared = [tender for tender in tenders if tender not in hit]
        small, large = [], []
        for turn, tender in enumerate(hit):
            large.append(self.office.application.send_bid(self.tebo, tender, LARGE_BYTES))
            small += [self.office.application.send_bid(self.tebo, other, 5_000) for other in spared[turn::len(hit)]]

        def small_ones_have_passed():
            items = {record["item"] for record in self.cluster.records("jambi")}
            return items >= {*(f"document/{bid.file.path}" for bid in small),
                             *(f"row/public.dok_penawaran/{dict(bid.rows)['dok_penawaran'][0]}" for bid in small)}

        wait_for("the small bids to pass the large ones", small_ones_have_passed, 90, poll_s=1)
        return small + large, large

    def burn(self):
        self.link.cut()
        self.cluster["tebo"].kill9()
        self.tebo.agent.kill9()
        self.tebo.server.stop("immediate")
        wait_for("Jambi to miss Tebo", lambda: self.cluster.try_ctl("status", node="jambi").out.startswith("Critical"),
                 90, poll_s=1)

    def unreadable(self, bids):
        """The bids that SPSE lists in Jambi, but cannot open."""
        listed = self.jambi.server.sql(DATABASE, "SELECT blb_path FROM content").split()
        return [bid for bid in bids if bid.file.path in listed and not (
            os.path.exists(path := f"{self.jambi.dir}/{bid.file.path}") and read(path) == bid.file.content)]

    def page(self, login=True):
        page = self.committee("jambi", "/?lang=en") if login else self.cluster["jambi"].get("/?lang=en")[1]
        return html.unescape(re.sub(r"(?s)<style.*?</style>|<[^>]*>", " ", page))

    def named_in(self, text, bids, with_files):
        """The codes of those bids' tenders that the text names with code, title, work unit and file, in its order."""
        codes = "|".join(str(tender.code) for tender in self.spse.tenders)
        entries = re.split(rf"\b(?=(?:{codes})\b)", flat(text))
        return list(dict.fromkeys(
            bid.tender.code for entry in entries for bid in bids if entry.startswith(str(bid.tender.code)) and
            all(part in entry for part in (bid.tender.title, bid.tender.unit)) and
            (bid.file.name in entry) == with_files))

    def test_each_view_names_the_tenders_that_lack_a_file(self):
        bids, large = self.rush()
        self.burn()
        verdict = re.search(r'(?s)<section class="verdict.*?</section>', self.cluster["jambi"].get("/")[1])[0]
        self.assertLessEqual(len(re.findall("<p>|<li>|<tr>", verdict)), 2, "on a phone, the steps must stay in sight")
        words = self.office.words(self.jambi, "--without", "tebo")
        views = {"status in the fire": self.cluster.try_ctl("status").out, "the page in the fire": self.page(),
                 "the dry run": self.cluster.ctl(*words, "--dry-run").out,
                 "the takeover": self.cluster.ctl("--yes", *words, seconds=120).out,
                 "status afterwards": self.cluster.try_ctl("status").out, "the page afterwards": self.page(),
                 "the outage report": self.cluster.try_ctl("report").out}
        self.assertEqual(self.unreadable(bids), large)
        wait_for("the page's step for the lost files",
                 lambda: "files that were lost in the takeover" in self.page(login=False))
        public = flat(self.page(login=False))
        self.assertRegex(public, r"SPSE has moved to Jambi.*\b3 tenders\b")
        self.assertEqual([bid for bid in large if bid.tender.title in public or bid.file.name in public], [])

        by_deadline = [bid.tender.code for bid in sorted(large, key=lambda bid: bid.tender.deadline)]
        self.assertEqual(len({bid.tender.deadline for bid in large}), len(large), "the order must not be ambiguous")
        for view, text in views.items():
            with self.subTest(view):
                self.assertEqual(self.named_in(text, bids, with_files="page" not in view), by_deadline, text)
                self.assertRegex(flat(text), r"\b3 tenders\b")


if __name__ == "__main__":
    main()
