#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""What a carried disk must not bring, and `kembard --restore` at a node that has joined."""
import os
import re
import shutil

from carried_case import TRICKLE, CarriedCase
from cluster import main, program, run, wait_for
from content_releases import DUMP, stores
from documents_case import read

MIB = 1 << 20


class CarriedDiskGuardsTest(CarriedCase):
    def restore(self, node, copy):
        node.stop()
        done = run(program("kembard"), "--config", node.config_path, "--restore", copy)
        self.assertEqual(done.code, 0, str(done))
        return done.out

    def export(self):
        self.wait_first_copy(self.cluster)
        self.cluster.ctl("export", "--to", self.path("export"))
        return self.path("export")

    def test_a_first_copy_leaves_room_for_bids(self):
        self.limit(0, at_jambi='[[log]]\nid = "*"\nquota = "10MiB"\n')
        dump = self.content(12 * MIB)
        self.put_on_disk("dump.sql", dump)
        self.assertEqual(self.carry("jambi", code=1)["no_room_bytes"], len(dump))
        for number in range(12):
            self.put_on_disk(f"paket/{number}/old.pdf", self.content(MIB - 50_000))
        self.assertEqual(self.carry("jambi", code=1)["stored_bytes"], 9 * (MIB - 50_000))
        self.assertEqual(self.carry("jambi", code=1)["stored_bytes"], 0)
        self.assertFalse(stores(self.jambi, dump))
        self.start_agent(self.cluster)
        self.write("paket/99/penawaran.pdf", self.content(500_000))
        self.wait_first_copy(self.cluster)

    def test_a_wrong_disk_gives_way_to_bids(self):
        self.limit(0, at_jambi='[[log]]\nid = "*"\nquota = "30MiB"\n')
        self.put_on_disk("paket/500/foreign.pdf", foreign := self.content(26 * MIB))
        self.assertEqual(self.carry("jambi")["stored_bytes"], len(foreign))
        self.jambi.kill9()
        self.jambi.start()
        self.cluster.wait_level()
        self.write("paket/1/penawaran.pdf", self.content(20 * MIB))
        self.start_agent(self.cluster)
        wait_for("the room of the wrong disk", lambda: not stores(self.jambi, foreign), 30, poll_s=1)
        self.wait_first_copy(self.cluster)
        self.wait_filled("jambi")

    def test_a_wrong_disk_gives_way_on_a_full_disk(self):
        self.jambi.kill9()
        small = self.small_disk(256)
        self.jambi.data = os.path.join(small, "data")
        self.limit(0)
        self.jambi.start()
        self.cluster.wait_level()
        self.put_on_disk("paket/500/foreign.pdf", self.content(50 * MIB))
        self.assertEqual(self.carry("jambi")["stored_bytes"], 50 * MIB)
        with open(os.path.join(small, "other"), "wb") as other:  # the reserve is 16 MiB
            os.posix_fallocate(other.fileno(), 0, shutil.disk_usage(small).free - 3 * MIB)
        self.write("paket/1/penawaran.pdf", self.content(5 * MIB))
        self.start_agent(self.cluster)
        wait_for("the room of the wrong disk", lambda: shutil.disk_usage(small).free > 40 * MIB, 30)
        self.wait_first_copy(self.cluster)
        self.wait_filled("jambi")

    def test_the_advice_leads_to_the_full_site(self):
        self.put_on_disk("paket/500/foreign.pdf", self.content(3_000_000))
        self.carry("jambi")
        self.limit(0, at_jambi='[[log]]\nid = "*"\nquota = "2MiB"\n')  # nothing waits, so the contents stay
        advised = wait_for("the advice", lambda: re.search(r"kembarctl (space.*)", self.cluster.try_ctl("status").out),
                           poll_s=0.5)
        self.assertRegex(self.cluster.ctl(*advised[1].split()).out, r"MB +other +contents without a record")

    def test_a_running_first_copy_tells_its_rest_and_ends_by_the_disk(self):
        self.limit(TRICKLE)
        for number in range(12):
            self.write(f"paket/{number}/a.pdf", self.content(MIB))
        self.copy_to_disk()
        os.symlink(self.uploads, os.path.join(self.disk, "link"))
        self.start_agent(self.cluster)
        wait_for("the rest", lambda: "documents/uji has 12.5 MB left" in self.cluster.ctl("status").out, poll_s=0.5)
        done = self.carry("jambi")
        self.assertEqual((done["first_copy"], done["left_bytes"], done["unread"]), (True, 0, 1))
        self.wait_first_copy(self.cluster)
        self.assertLess(self.crossed(), MIB)

    def test_no_disk_brings_released_contents_back(self):
        self.write("paket/2/kontrak.pdf", contract := self.content(MIB))
        self.fill(self.cluster)
        export = self.export()
        self.copy_to_disk()
        self.remove()
        self.write("paket/3/new.pdf", self.content(MIB))
        self.identical(self.cluster)
        self.releases.carry_out()
        self.releases.wait_erased(self.dump)
        self.limit(TRICKLE)
        for disk in (self.disk, export):
            self.give_new_disk(self.jambi)
            done = self.carry("jambi", disk=disk)
            self.assertEqual((done["released_bytes"], done["left_bytes"]), (len(self.dump), MIB))
            self.assertEqual((stores(self.jambi, contract), stores(self.jambi, self.dump)), (True, False))
        self.give_new_disk(self.jambi)
        self.assertIn("keeps its own", self.restore(self.jambi, export))
        self.assertEqual((stores(self.jambi, contract), stores(self.jambi, self.dump)), (True, False))

    def test_a_site_with_a_part_of_the_records_takes_nothing(self):
        self.put_on_disk("a.pdf", bid := self.content(900))
        for number in range(3):
            self.assertEqual(self.cluster.append(f"row-{number}", self.content(400_000).hex()).code, 0)
        self.jambi.kill9()
        self.jambi.wipe()
        self.line.forward.bytes_per_s = 20_000
        self.jambi.start()
        wait_for("jambi to know the log", lambda: self.jambi.metric("kembar_log_last_index") is not None)
        self.tebo.kill9()
        self.line.cut()
        self.cluster.wait_state("no-primary")
        done = self.cluster.try_ctl("--timeout", "2", "import", "contents", self.disk, "--at", "jambi")
        self.assert_one_line_error(done, "gets no more", notes="The records")
        self.jambi.terminate()
        self.jambi.start()
        done = self.cluster.try_ctl("--timeout", "2", "import", "contents", self.disk, "--at", "jambi")
        self.assert_one_line_error(done, "may not know all releases")
        self.assertFalse(stores(self.jambi, bid))

    def test_a_node_with_fewer_records_takes_the_contents_of_an_export(self):
        self.cluster.wait_level()
        self.cluster.ctl("--yes", "config", "set", "--mode", "max-performance")
        self.cluster.wait_level()
        self.jambi.stop()
        self.limit(TRICKLE)
        self.start_agent(self.cluster)
        self.write("paket/1/a.pdf", self.content(3 * MIB))
        self.identical(self.cluster)
        self.cluster.ctl("export", "--to", self.disk)
        self.assertIn("must fetch from the primary", self.restore(self.jambi, self.disk))
        self.jambi.start()
        self.cluster.wait_level()
        self.wait_filled("jambi")
        self.assertLess(self.crossed(), MIB)

    def test_an_export_gives_only_what_is_intact_and_not_excluded_and_of_this_log(self):
        self.fill(self.cluster)
        export = self.export()
        self.limit(TRICKLE)
        self.give_new_disk(self.jambi)
        chunks = read(os.path.join(export, "tebo.chunks"))
        shutil.copytree(export, self.disk)
        self.put_on_disk("tebo.chunks", chunks.replace(self.dump[:16], bytes(16)) + b"\xff" * 9)
        self.put_on_disk("bungo.chunks", chunks)
        self.put_on_disk("bungo.records", b"")
        self.assertEqual(self.carry("jambi", "--exclude", DUMP)["left_bytes"], len(self.dump))
        done = self.carry("jambi")
        self.assertEqual((done["left_bytes"], done["foreign_bytes"], done["unread"]), (MIB, MIB, 1))
        os.mkdir(empty := self.path("empty"))
        self.assert_one_line_error(self.cluster.try_ctl("import", "contents", empty, "--at", "jambi"), "mount the disk")


class CarriedDiskRightsTest(CarriedCase):
    CERTIFICATES = True

    def test_a_person_who_may_append_need_not_read(self):
        self.write("paket/2/kontrak.pdf", contract := self.content(MIB))
        self.fill(self.cluster)
        self.wait_first_copy(self.cluster)
        self.copy_to_disk()
        self.put_on_disk("foreign.pdf", self.content(700))
        self.remove()
        self.releases.carry_out()
        rights = '[[caller]]\nwho = "spiffe://tebo.go.id/person/siti"\nmay = ["status", "append"]\n'
        self.jambi.kill9()
        self.jambi.wipe()
        self.jambi.tls += f'access = "{self.path("access.toml", rights)}"\n'
        self.limit(TRICKLE)
        self.jambi.start()
        self.cluster.wait_level()
        self.assertIn('needs the right "read"', self.cluster.try_ctl("package", "list", "--at", "jambi").err)
        done = self.carry("jambi")
        self.assertEqual((done["released_bytes"], done["foreign_bytes"]), (len(self.dump), 700))
        self.assertEqual((stores(self.jambi, contract), stores(self.jambi, self.dump)), (True, False))


if __name__ == "__main__":
    main()
