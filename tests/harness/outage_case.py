# SPDX-License-Identifier: Apache-2.0
"""Common parts of the tests about an outage of the link: an office with default settings, which is level in Jambi."""
import os

from cluster import wait_for
from documents_case import read
from local_office import Office
from office_applications import HashedBids
from office_links import proxied_link
from pg_case import PgTest
from waits import wait_mirrored, wait_no_difference


class OutageCase(PgTest):
    BYTES_PER_S = 0

    def setUp(self):
        super().setUp()
        self.bids = HashedBids()
        office = self.office = Office(self, self.bids, proxied_link(self, self.BYTES_PER_S, usual_times=True))
        self.cluster, self.proxy, self.tebo, self.jambi = office.cluster, office.link.proxy, office.tebo, office.jambi
        self.agent = office.start_agent(office.rows_section(keys=""), office.files_section(office.mapping_key()))
        wait_mirrored(self.cluster)

    def at_tebo(self, *words, **options):
        return self.cluster.try_ctl(*words, node="tebo", **options)

    def wait_recorded_in_tebo(self):
        for words in (self.tebo.files_to_compare(), self.tebo.rows_to_compare()):
            wait_no_difference(self.at_tebo, *words, "--as-of", "newest", poll_s=0.5)

    def restored(self, path, *options):
        """The content that a restore gives this file."""
        target = os.path.join(self.folder, f"restored{len(os.listdir(self.folder))}")
        self.cluster.ctl("--yes", "restore", "documents", "--to", target, "--path", path, *options)
        return read(os.path.join(target, path))

    def make_synchronous(self):
        self.tebo.server.set(synchronous_standby_names=self.agent.name)
        self.tebo.server.reload()

    def wait_waiting_commit(self):
        waiting = "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep' LIMIT 1"
        wait_for("a COMMIT that waits", lambda: self.tebo.server.sql("postgres", waiting))
