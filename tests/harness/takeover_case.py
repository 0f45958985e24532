# SPDX-License-Identifier: Apache-2.0
"""Common parts of the tests about `takeover`: an `Office` with the application `Tenders`, which both nodes have
recorded. The test has the office's parts and operations under their own names."""
from cluster import wait_for
from local_office import OFTEN_KEYS, Office, Site, require_root
from office_applications import Tenders
from office_links import direct_link
from pg_case import DATABASE, PgTest
from waits import wait_initial_sync, wait_recorded


class TakeoverCase(PgTest):
    CERTIFICATES = True
    TEBO_PROGRAMS = None  # the installed PostgreSQL
    MORE_SCHEMA = MORE_RULES = ""
    ZONES = {}  # of the servers, by site. Tebo's database is in Asia/Jakarta in any case.

    def setUp(self):
        super().setUp()
        require_root(self)
        link = direct_link(self, self.CERTIFICATES)
        self.tebo = Site(self, "tebo", zone=self.ZONES.get("tebo"), programs=self.TEBO_PROGRAMS)
        self.jambi = Site(self, "jambi", zone=self.ZONES.get("jambi"), timezone="UTC")
        office = self.office = Office(self, Tenders(self.MORE_SCHEMA, self.MORE_RULES), link, self.tebo, self.jambi)
        self.cluster, self.random, self.store_bid = office.cluster, office.random, office.application.store_bid
        self.lose, self.words, self.take_over = office.lose, office.words, office.take_over
        self.kill_takeover, self.assert_has = office.kill_takeover, office.assert_has
        self.start_warm_copies = office.start_warm_copies

        agent = office.start_agent(office.rows_section(OFTEN_KEYS + 'exclude = ["public.temp_*"]\n'),
                                   office.files_section())
        self.wait_captured(agent)
        for item in ("large-object/7003/0", "place/documents/file_prod/kosong/dalam"):
            wait_for(f"{item} to be recorded", lambda: agent.tail.update().latest.get(item))
        wait_initial_sync(self.cluster)
        wait_recorded(self.tebo)

    def start_agent_of(self, site):
        """With the file that the takeover has written. Returns when it has recorded a bid."""
        site.agent.stop()
        site.agent.start(wait=False)
        self.store_bid(site)
        wait_recorded(site, level=False)

    def move_with_a_kill(self, old, new, lost):
        """The office moves, although the first command is killed. The other site then comes back."""
        self.store_bid(old)
        if lost:
            wait_recorded(old)
            self.lose(old)
        sums, options = old.sums(), ["--without", old.name] if lost else []
        self.kill_takeover(new, *options)
        done = self.take_over(new, *options).json()
        self.assertEqual((done["primary"], done["database"], done["dir"]), (new.name, DATABASE, new.dir))
        self.assert_has(new, sums)
        old.agent.stop()
        if lost:
            self.cluster[old.name].start()
        self.start_agent_of(new)
        self.cluster.wait_level()
