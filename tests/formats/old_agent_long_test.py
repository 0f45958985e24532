#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: agent/postgres
"""The verdict among two versions. An old agent names no moment, so today's nodes name an earlier one that is true. Old
nodes take the reports of today's agent."""
import datetime
import time

from cluster import main, wait_for
from documents_case import DocumentsCase
from local_office import Office
from office_applications import HashedBids
from pg_case import PgTest
from releases import COMMITS, programs_of, using
from waits import wait_mirrored, wait_safe


class OldAgentTest(DocumentsCase):
    def safe_until(self, cluster):
        return datetime.datetime.fromisoformat(wait_safe(cluster.status, 40)["safe_until"]).timestamp()

    def test_an_old_agent_and_then_a_new_one(self):
        cluster = self.start_cluster("tebo", "jambi")
        self.write("paket/1/a.pdf", b"isi")
        with using(programs_of("b027521b")):
            agent = self.start_agent(cluster, "canary_every_s = 1")
        cluster.accept_lack()
        self.assertLess(self.safe_until(cluster), time.time() - 300)
        agent.terminate()
        upgraded = time.time()
        agent.start()
        wait_for("an exact moment", lambda: self.safe_until(cluster) > upgraded)

    def test_old_nodes_and_a_new_agent(self):
        old = programs_of("b027521b")
        with using(old):
            cluster = self.start_cluster("tebo", "jambi")
        wait_for("check to miss a source", lambda: "not protected yet" in cluster.try_ctl("check").out)
        self.write("paket/1/a.pdf", b"isi")
        self.start_agent(cluster, "canary_every_s = 1")
        self.identical(cluster)
        wait_for("the source", lambda: cluster.status()["sources"])
        self.assertLess(self.safe_until(cluster), time.time() - 300)
        with using(old):
            wait_for("the old check to be content", lambda: cluster.try_ctl("check").code == 0)


class OldAgentAtTheGate(PgTest):
    VERSION = "0.4.0"

    def test_a_bid_of_the_meantime_comes_too(self):
        bids = HashedBids()
        office = Office(self, bids)
        with using(programs_of(COMMITS[self.VERSION])):
            office.start_split_agents()
        wait_mirrored(office.cluster)
        office.interrupt_takeover(office.jambi)
        bids.bid(office.tebo, 2, 101)
        self.assertEqual(office.take_over(office.jambi).json()["losses"], [])
        self.assertEqual(bids.new_bids(office.jambi), ([101], [101]))


class AgentOf050AtTheGate(OldAgentAtTheGate):
    VERSION = "0.5.0"


class AgentOf060AtTheGate(OldAgentAtTheGate):
    VERSION = "0.6.0"


class AgentOf070AtTheGate(OldAgentAtTheGate):
    VERSION = "0.7.0"


class AgentOf080AtTheGate(OldAgentAtTheGate):
    VERSION = "0.8.0"


if __name__ == "__main__":
    main()
