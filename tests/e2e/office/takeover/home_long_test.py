#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""The gate of a takeover: what has happened to the target or to the old source since it was restored."""
import contextlib
import os
import threading

from cluster import main
from documents_case import read
from local_office import Office
from office_applications import HashedBids
from pg_case import DATABASE, PgTest
from waits import wait_mirrored

LOST = ("--without", "tebo")


class GateTest(PgTest):
    def setUp(self):
        super().setUp()
        self.bids = HashedBids()
        self.office = Office(self, self.bids)
        self.cluster, self.tebo, self.jambi = self.office.cluster, self.office.tebo, self.office.jambi
        self.office.start_split_agents()
        wait_mirrored(self.cluster)

    def accepted(self):
        return sorted({loss["kind"] for one in self.office.statement()["takeovers"] for loss in one["losses"]
                       if loss["accepted_by"]})

    def test_what_is_gone_is_restored_again(self):
        self.office.lose_tebo()
        self.office.interrupt_takeover(self.jambi, *LOST)
        os.remove(f"{self.jambi.dir}/4.doc")
        self.jambi.server.drop_database(DATABASE)
        self.office.take_over(self.jambi, *LOST)
        self.assertEqual(read(f"{self.jambi.dir}/4.doc"), b"bid 4")
        self.assertEqual(self.jambi.server.admin.sql(DATABASE, "SELECT count(*) FROM penawaran"), "6")

    def test_new_work_on_the_target_stays(self):
        self.office.lose_tebo()
        self.office.interrupt_takeover(self.jambi, *LOST)
        self.bids.bid(self.jambi, 3, 100)
        self.assertIn("That stays: 2 rows and 1 file, in 1 package (paket/3)",
                      self.office.take_over(self.jambi, *LOST).out)
        self.assertEqual(self.bids.new_bids(self.jambi), ([100], [100]))
        self.assertEqual(self.jambi.server.sql("postgres", "SELECT 1 FROM pg_roles WHERE rolname ~ 'takeover'"), "")

    def test_a_change_of_restored_data_needs_consent(self):
        self.office.lose_tebo()
        self.office.interrupt_takeover(self.jambi, *LOST)
        self.jambi.server.admin.sql(DATABASE, "DELETE FROM penawaran WHERE id = 2")
        self.jambi.upload("3.doc", b"another")
        self.assertIn("3.doc, public.penawaran", self.office.take_over(self.jambi, *LOST, code=1).err)
        self.office.take_over(self.jambi, *LOST, "--accept-loss")
        self.assertEqual((read(f"{self.jambi.dir}/3.doc"), self.accepted()), (b"another", ["changed-target"]))

    def test_work_at_both_sites_needs_a_choice(self):
        self.office.interrupt_takeover(self.jambi)
        self.bids.bid(self.jambi, 3, 100)
        self.bids.bid(self.tebo, 4, 101)
        for _ in range(2):
            self.assertRegex(self.office.take_over(self.jambi, code=1).err, "(?s)paket/4.*on this server too")
        self.office.take_over(self.jambi, "--accept-loss")
        self.assertEqual((self.bids.new_bids(self.jambi), self.accepted()), (([100], [100]), ["still-works"]))

    def test_a_silent_agent_needs_consent(self):
        self.office.interrupt_takeover(self.jambi)
        self.tebo.agent.stop()
        self.assertIn("not respond", self.office.take_over(self.jambi, code=1).err)
        self.assertNotIn("[2/6]", self.office.take_over(self.jambi, "--accept-loss").err)
        self.assertEqual(self.accepted(), ["silent-agent"])

    def work_in_jambi(self):
        self.office.lose_tebo()
        self.office.take_over(self.jambi, *LOST)
        self.jambi.agent.start(wait=False)
        self.bids.bid(self.jambi, 3, 100)
        self.cluster["tebo"].start()
        wait_mirrored(self.cluster)

    def test_a_restored_database_is_no_old_place(self):
        self.work_in_jambi()
        self.tebo.server.drop_database(DATABASE)
        self.office.interrupt_takeover(self.tebo)
        self.office.take_over(self.tebo)
        self.assertEqual(self.bids.new_bids(self.tebo), ([100], [100]))
        self.assertEqual(self.office.statement()["late"], [])

    @contextlib.contextmanager
    def spse_works(self):
        ended = threading.Event()

        def work():
            while not ended.wait(0.3):
                self.tebo.sql("UPDATE penawaran SET isi = clock_timestamp() WHERE id = 1")

        thread = threading.Thread(target=work)
        thread.start()
        try:
            yield
        finally:
            ended.set()
            thread.join()

    def test_a_second_change_is_refused(self):
        with self.spse_works():
            self.assertIn("SPSE still works", self.office.take_over(self.jambi, code=1).err)
        self.office.take_over(self.jambi)
        self.assertEqual(*(site.server.admin.sql(DATABASE, "SELECT isi FROM penawaran WHERE id = 1")
                           for site in (self.tebo, self.jambi)))
        self.assertEqual(self.office.statement()["takeovers"], [])

    def test_slow_dumps_do_not_keep_the_agent_from_answering(self):
        self.tebo.agent.stop()
        os.chmod(self.path("pg_dump", f'#!/bin/sh\nsleep 3\nexec {self.tebo.server.programs}/pg_dump "$@"\n'), 0o755)
        self.tebo.agent.start(env={"PATH": f"{self.folder}:{os.environ['PATH']}"})
        wait_mirrored(self.cluster)
        self.assertEqual(self.office.take_over(self.jambi).json()["losses"], [])


if __name__ == "__main__":
    main()
