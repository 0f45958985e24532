#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
# Subjects: common/incidents
"""A page of zeros deletes nothing at the mirror, and the alarm's command brings its rows back."""
from cluster import main, wait_for
from small_office import times_said
from vanished_case import VanishedCase, flip

BIDS = "SELECT count(*), sum(harga) FROM tawaran WHERE id <= 450"


class Vanished(VanishedCase):
    def test_a_page_of_zeros(self):
        self.capture()
        good = self.sql(BIDS)
        lost = self.damage()
        self.audit()
        incident = self.wait_open("rows-vanished", lost)
        self.assertIn("30 packages worth Rp 30,000,000 (paket/1, ", self.wait_critical("jambi", "rows-vanished"))

        self.agent.kill9()
        self.agent.start()
        # New bids fill the empty page, to which the index still points.
        self.sql("VACUUM tawaran; INSERT INTO tawaran (paket_id, harga) SELECT 1, 1 FROM generate_series(1, 300)")
        self.audit()
        self.assertEqual(self.incidents(), [incident])
        self.assertNotIn("audit-differences", self.alarms())
        self.assertEqual(self.cluster.try_ctl("audit").code, 1)
        self.assertEqual(self.at_mirror(BIDS), good)

        self.type_advice()
        self.assertEqual(self.sql("SET enable_seqscan = off;" + BIDS), good)
        self.assertEqual(self.sql("SELECT count(*) FROM tawaran"), "750")
        wait_for("an audit without a difference", lambda: self.cluster.try_ctl("audit").code == 0)

    def test_a_damaged_value(self):
        self.capture()
        flip(self.server, "paket", b"Jalan 17", b"Jxlan 17")
        self.wait_captured(self.agent)
        self.audit()
        self.assertIn("(paket/17)", self.alarm("rows-vanished")["text"])
        name = "SELECT nama FROM paket WHERE id = 17"
        self.assertEqual(self.at_mirror(name), "Jalan 17")
        self.type_advice()
        self.assertEqual(self.sql(name), "Jalan 17")
        self.assertEqual(times_said(self.agent, "listing all rows"), 1, "the second session has listed them again")


if __name__ == "__main__":
    main()
