#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
# Subjects: node/store
"""A disk damages records and documents. The node finds that by itself, raises an alarm, and mends them from the other
site. If no site has a good copy, everything else stays readable."""
import glob
import hashlib
import os
import time

from cluster import main, wait_for
from interfaces import assert_keys_kept
from rot_case import RotCase, flip_where


class Rot(RotCase):
    def test_both_sites_mend_each_other_while_appends_go_on(self):
        self.start_office(records=8)
        for node, record, document in ((self.tebo, 2, 0), (self.jambi, 5, 1)):
            flip_where(node, "*.sst", self.payloads[f"tender/{record}"])
            flip_where(node, "blobs/**/*.pack", self.documents[document])
        for node in self.cluster:
            self.append(100)
            self.wait_scrubbed(node)
        for node in self.cluster:
            self.wait_intact(node)
            self.assertEqual(self.wait_own_alarm(node, "disk-repaired")["severity"], "warning")
        self.restart_all()
        for node in self.cluster:
            self.assertEqual(self.read_all(node), "right")
            self.wait_own_alarm(node, "disk-repaired")
        self.cluster.ctl("--yes", "acknowledge", "jambi")
        wait_for("the warning to end", lambda: "disk-repaired" not in self.alarms(self.jambi))
        self.assertIn("disk-repaired", self.alarms(self.tebo))

    def test_a_running_node_finds_deleted_files_without_reading_them(self):
        self.start_office(records=4, scrub_every_s=604_800)
        pack, = glob.glob(f"{self.jambi.data}/blobs/packs/*/*.pack")
        os.remove(pack)
        for path in glob.glob(f"{self.tebo.data}/*.sst") + glob.glob(f"{self.tebo.data}/MANIFEST-*"):
            os.remove(path)
        for node in self.cluster:
            self.wait_own_alarm(node, "disk-repaired")  # its deadline is the promised minute
        self.cluster.stop()
        for node in self.cluster:
            node.start()
            self.assertEqual(self.read_all(node), "right")
            node.stop()

    def test_damage_that_nobody_can_mend_is_an_alarm_at_both_sites(self):
        self.start_office(records=6)
        for node in self.cluster:
            self.assertEqual(node.terminate(), 0)
            flip_where(node, "*.sst", self.payloads["tender/3"])
            flip_where(node, "blobs/**/*.pack", self.documents[2])
        self.cluster.start()

        def names_all(node, name):
            alarm = self.alarms(node).get(name, {"text": ""})
            return "1 record and 1 document; packages: paket/2, tender/3" in alarm["text"] and alarm

        for node in self.cluster:
            for name in ("data-damaged", "peer-damaged"):
                alarm = wait_for(f"{name} at {node.name}", lambda node=node, name=name: names_all(node, name))
                self.assertEqual(alarm["severity"], "critical")
        # No scrub finds it again, so the node must remember it.
        self.cluster.configure()
        self.restart_all()
        wait_for("the alarm after a restart", lambda: names_all(self.jambi, "data-damaged"))
        wait_for("only these packages to be incomplete", lambda: {
            package: state for package, state in self.states(self.jambi).items() if state != "complete"}
            == {"paket/2": "incomplete", "tender/3": "incomplete"})
        self.append(100)

    def test_the_last_copy_gives_all_it_has(self):
        self.start_office(records=6, scrub_every_s=604_800)
        older = self.payloads["tender/1"]
        self.append(package="tender/1")
        self.append()
        self.restart_all()
        self.cluster.stop()
        self.tebo.wipe()
        for package in ("tender/1", "tender/4"):
            flip_where(self.jambi, "*.sst", self.payloads.pop(package))
        self.payloads["tender/1"] = older
        self.jambi.start()
        self.assertNotEqual(self.cluster.try_ctl("log", "read", "--at", "jambi").code, 0)
        wait_for("the packages to be named", lambda: "tender/1, tender/4" in self.alarms(self.jambi).get(
            "data-damaged", {"text": ""})["text"])
        failover = ("--yes", "failover", "--to", "jambi", "--without", "tebo")
        self.assert_one_line_error(self.cluster.try_ctl(*failover), "damaged", "records, of tender/1, tender/4")
        self.cluster.ctl(*failover, "--accept-loss")

        self.tebo.start()
        self.cluster.wait_level()
        self.append(100)
        self.cluster.wait_level()
        wait_for("the new mirror to know what it lacks", lambda: {
            package for package, state in self.states(self.tebo).items() if state == "incomplete"} == {"tender/1"})
        self.wait_own_alarm(self.tebo, "data-damaged")
        self.tebo.kill9()
        self.tebo.start()
        self.cluster.wait_level()
        for node in self.cluster:
            copy = self.path(f"copy-{node.name}")
            done = self.cluster.try_ctl("--output", "json", "export", "--to", copy, "--at", node.name, node=node.name)
            self.assertEqual(done.code, 1, str(done))
            lost = done.json()["damaged"]
            assert_keys_kept(f"damaged export of {node.name}", "export", {"damaged": lost})
            if node is self.jambi:
                self.assertEqual([one["package"] for one in lost["packages"]], ["tender/1", "tender/4"])
            else:
                self.assertEqual(len(lost["unnamed"]), 2, lost)
            with open(os.path.join(copy, "tebo.records"), "rb") as records:
                exported = records.read()
            self.assertEqual([name for name, payload in self.payloads.items() if payload not in exported], [])

    def test_a_pass_goes_on_after_a_restart(self):
        self.write("paket/9/besar.pdf", self.content(4_000_000))
        self.start_office(records=1, scrub_every_s=604_800)
        self.assertEqual(self.jambi.terminate(), 0)
        path = os.path.join(self.jambi.data, "scrub")

        def place():
            with open(path, encoding="ascii") as file:
                return file.readline().split()

        # Three days ago: a pass is due, and is not late. It reads 1 MiB a second.
        # It has come to its last part. A file of the earlier parts takes longer than the node runs here.
        scrubbed, begun = (str(int(time.time() - ago) * 10**6) for ago in (3 * 86_400, 60))
        text = f"{scrubbed} {begun} 4 0 x\n"

        def stopped_among_the_chunks():
            if place()[1] != begun:  # that pass is not under way
                with open(path, "w", encoding="ascii") as file:
                    file.write(text + hashlib.sha256(text.encode()).hexdigest() + "\n")
            self.jambi.start()
            self.cluster.wait_level()
            self.assertEqual(self.jambi.terminate(), 0)
            return place()[2] == "4" and place()[4] != "x" and place()

        stopped = wait_for("a stop within the last part of a pass", stopped_among_the_chunks, 60)
        self.assertEqual(stopped[:2], [scrubbed, begun])
        self.cluster.configure(node="scrub_every_s = 300000")  # now it is late, and hurries
        self.jambi.start()
        wait_for("that same pass to end", lambda: place()[:2] == [begun, "0"])


if __name__ == "__main__":
    main()
