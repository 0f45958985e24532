# SPDX-License-Identifier: Apache-2.0
"""The demo's invented SPSE (deploy/sample/invented_spse.py) for the tests. Import its names from here.

    class MyTest(SpseOfficeCase):       # a TakeoverCase: Tebo has 40 tenders with a bid each, and Jambi is empty
        def test_it(self):
            tender = self.spse.open_tenders[0]   # .package, .code, .title, .unit, .deadline, .file
            bid = self.send_bid(self.tebo, tender)
"""
import datetime
import os
import shutil
import sys
import zoneinfo

from cluster import SOURCE, wait_for
from pg_case import DATABASE, MAPPINGS, OFTEN, LogTail
from takeover_case import USER, Site, TakeoverCase

SAMPLE = os.path.join(SOURCE, "deploy", "sample")
sys.path.append(SAMPLE)

from invented_spse import Bid, Spse, Tender, empty_office, title  # noqa: E402

__all__ = ["Bid", "Spse", "SpseOfficeCase", "Tender", "empty_office", "mapping", "title"]


def mapping() -> str:
    """The mapping that users get, with the rules for this office's files."""
    text = ""
    for path in (MAPPINGS[0], os.path.join(SAMPLE, "invented-spse-files.toml")):
        with open(path, encoding="utf-8") as file:
            text += file.read() + "\n"
    return text


class SpseOfficeCase(TakeoverCase):
    ZONE = "Asia/Jakarta"  # that of the schedules

    def open_office(self, site: Site) -> None:
        self.spse = Spse(datetime.datetime.now(zoneinfo.ZoneInfo(self.ZONE)))
        self.bids = len(self.spse.tenders)
        entries = [*self.spse.tenders, *map(self.spse.bid, range(1, self.bids + 1))]
        os.makedirs(site.dir)
        shutil.chown(site.dir, USER, USER)
        for entry in entries:
            site.upload(entry.file.path, entry.file.content)
        site.server.create_database(DATABASE)
        site.server.sql(DATABASE, empty_office() + "".join(entry.sql() for entry in entries))
        self.start_office_agent(site)
        wait_for("the initial sync to end", lambda: self.cluster.node_status("jambi")["data_until"], 120)
        self.wait_recorded(site)

    def start_office_agent(self, site: Site) -> None:
        rules = self.path("mapping.toml", mapping())
        often = "".join(f"{key} = {value}\n" for key, value in OFTEN.items())
        agent = site.agent.write_sections(
            self.cluster, f'[postgres]\nname = "spse"\nmapping = "{rules}"\n{often}'
            f'dsn = "{site.server.dsn(DATABASE, user="kembar", password="rahasia")}"\n'
            f'[documents]\nname = "file_prod"\ndir = "{site.dir}"\nmapping = "{rules}"\nsettle_ms = 200\n')
        agent.server, agent.database, agent.cluster = site.server, DATABASE, self.cluster
        agent.tail = LogTail(self.cluster)
        self.wait_captured(agent.start())

    def send_bid(self, site: Site, tender: Tender | None = None, size: int | None = None) -> Bid:
        """As SPSE: first the file, and then the rows."""
        self.bids += 1
        bid = self.spse.bid(self.bids, tender, size)
        site.upload(bid.file.path, bid.file.content)
        site.server.sql(DATABASE, bid.sql())
        return bid

    def store_bid(self, site: Site) -> None:
        self.send_bid(site)
