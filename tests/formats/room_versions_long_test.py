#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""Quotas, releases and handed keys beside the nodes and the tool of 0.3.0."""
import os

from cluster import BIN, main, wait_for
from content_releases import SHORT_WAIT
from release_case import ReleaseCase
from releases import COMMITS, programs_of, using

MIB = 1 << 20


class RoomVersionsTest(ReleaseCase):
    def start(self, old_site=None):
        self.old = programs_of(COMMITS["0.3.0"])
        self.cluster = self.make_cluster("tebo", "jambi")
        self.set_quota(4)
        for node in self.cluster:
            with using(self.old if node.name == old_site else BIN):
                node.start()
        self.cluster.create_log("tebo")
        self.fill(self.cluster)

    def set_quota(self, mebibytes):
        self.cluster["jambi"].tls = f'[[log]]\nid = "*"\nquota = "{mebibytes}MiB"\n'
        self.cluster.configure(node=SHORT_WAIT)

    def check_quota_and_release(self, old_site):
        self.start(old_site)
        tebo, jambi = self.cluster
        self.set_quota(2)
        jambi.reload()
        wait_for("the mirror's alarm", lambda: jambi.labelled("kembar_log_alarms", severity="critical"))
        self.write("paket/2/penawaran.pdf", self.content(2 * MIB))
        if old_site != "tebo":
            wait_for("the primary's alarm", lambda: tebo.labelled("kembar_alarm", id="peer-trouble"))
        with using(self.old):
            self.assertEqual(self.cluster.try_ctl("check").code, 2)
            self.assertRegex(self.cluster.try_ctl("status").out, "(?s)^Critical.*quota")
        self.assertNotRegex(self.cluster.try_ctl("status").out, "contradict|accept-loss")
        self.set_quota(40)
        jambi.reload()
        self.remove()
        self.releases.carry_out()
        self.releases.wait_erased(self.dump)
        for node in self.cluster:
            self.assertNotRegex(node.log_tail(1000), "message_refused|level=error.*link")

    def test_the_old_tool_and_the_old_alarm_notice_a_full_quota(self):
        self.check_quota_and_release(None)

    def test_an_old_mirror(self):
        self.check_quota_and_release("jambi")

    def test_an_old_primary(self):
        self.check_quota_and_release("tebo")

    def keys_at_jambi(self):
        return set(self.cluster.ctl("checkpoint", "--keys", "--at", "jambi").out.split())

    def test_old_programs_take_no_handed_key_for_the_sites_own(self):
        self.start()
        jambi, covering = self.cluster["jambi"], ("checkpoint", "--covering", self.then, "--at", "jambi")
        wait_for("a cosignature", lambda: self.cluster.try_ctl(*covering).code == 0)
        lost = {key for key in self.keys_at_jambi() if key.startswith("jambi+")}
        self.assertEqual(len(lost), 2)
        jambi.kill9()
        jambi.wipe()
        jambi.start()
        self.cluster.wait_level()
        wait_for("the handed keys", lambda: lost <= self.keys_at_jambi())
        self.assertTrue(os.path.exists(os.path.join(jambi.data, "checkpoints/tebo.handed")))
        with using(self.old):
            self.assertEqual(lost & self.keys_at_jambi(), set())
            wait_for("a note that it can check", lambda: self.cluster.try_ctl(*covering).code == 0)
            jambi.terminate()
            jambi.start()
            self.cluster.wait_level()
            self.assertEqual(lost & self.keys_at_jambi(), set())
        jambi.terminate()
        jambi.start()
        self.cluster.wait_level()
        self.assertLessEqual(lost, self.keys_at_jambi())


if __name__ == "__main__":
    main()
