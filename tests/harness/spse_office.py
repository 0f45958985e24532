# SPDX-License-Identifier: Apache-2.0
"""The demo's invented SPSE (deploy/sample/invented_spse.py) for the tests. Import its names from here.

    office = open_spse_office(test)                    # Tebo has 40 tenders with a bid each, and Jambi is empty
    tender = office.application.spse.open_tenders[0]   # .package, .code, .title, .unit, .deadline, .file
    bid = office.application.send_bid(office.tebo, tender)
"""
import datetime
import os
import sys
import zoneinfo

from cluster import SOURCE
from local_office import QUICK_KEYS, Office, Site
from office_applications import Application
from office_links import Link
from pg_case import DATABASE, MAPPINGS, PgTest
from waits import wait_initial_sync, wait_recorded

SAMPLE = os.path.join(SOURCE, "deploy", "sample")
sys.path.append(SAMPLE)

from invented_spse import Bid, Spse, Tender, empty_office, title  # noqa: E402

__all__ = ["Bid", "Spse", "Tender", "empty_office", "mapping", "open_spse_office", "title"]


def mapping() -> str:
    """The mapping that users get, with the rules for this office's files."""
    text = ""
    for path in (MAPPINGS[0], os.path.join(SAMPLE, "invented-spse-files.toml")):
        with open(path, encoding="utf-8") as file:
            text += file.read() + "\n"
    return text


class SpseApplication(Application):
    def __init__(self) -> None:
        self.spse = Spse(datetime.datetime.now(zoneinfo.ZoneInfo("Asia/Jakarta")))  # the zone of the schedules
        self.bids = len(self.spse.tenders)
        self.entries = [*self.spse.tenders, *map(self.spse.bid, range(1, self.bids + 1))]
        super().__init__(empty_office() + "".join(entry.sql() for entry in self.entries), mapping())

    def install(self, office: Office) -> None:
        super().install(office)
        for entry in self.entries:
            office.tebo.upload(entry.file.path, entry.file.content)

    def send_bid(self, site: Site, tender: Tender | None = None, size: int | None = None) -> Bid:
        """As SPSE: first the file, and then the rows."""
        self.bids += 1
        bid = self.spse.bid(self.bids, tender, size)
        site.upload(bid.file.path, bid.file.content)
        site.server.sql(DATABASE, bid.sql())
        return bid


def open_spse_office(test: PgTest, link: Link | None = None) -> Office:
    """Returns when both nodes have recorded it."""
    office = Office(test, SpseApplication(), link)
    test.wait_captured(office.start_agent(office.rows_section(),
                                          office.files_section(office.mapping_key() + QUICK_KEYS)))
    wait_initial_sync(office.cluster, 120)
    wait_recorded(office.tebo)
    return office
