#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""A bid passes what is on its way over a thin line. The wait is measured in chunks that the mirror gets meanwhile."""
import os
import time

from cluster import free_port, main, say, wait_for
from documents_case import DocumentsCase
from proxy import Proxy

MIB = 1 << 20


class PassingTest(DocumentsCase):
    def start(self, bytes_per_s, *options, more=""):
        self.cluster = cluster = self.make_cluster("tebo", "jambi")
        self.line = Proxy(free_port(), cluster["jambi"].address)
        self.addCleanup(self.line.stop)
        self.line.forward.bytes_per_s = self.line.backward.bytes_per_s = bytes_per_s
        cluster["tebo"].write_config([("jambi", self.line.address)])
        cluster["jambi"].write_config([("tebo", "")])
        cluster.start()
        cluster.create_log("tebo", *options)
        self.agent = self.start_agent(cluster, "canary_every_s = 0\n" + more)
        self.write("paket/1/a.pdf", b"first")
        self.identical(cluster)

    def write_dump(self):
        """50 GB, of which only the beginning takes room on the disk."""
        with open(self.path("dump"), "wb") as out:
            out.write(self.content(60 * MIB))
            out.truncate(50 * 10**9)
        os.rename(self.path("dump"), os.path.join(self.uploads, "dump.tar"))

    def at_mirror(self):
        return self.cluster["jambi"].metric("kembar_blob_bytes") or 0

    def check_bid_passes(self):
        wait_for("the first chunk at the mirror", lambda: self.at_mirror() >= MIB, 120)
        before, began = self.at_mirror(), time.monotonic()
        self.write("paket/2/penawaran.rhs", self.content(20_000))

        def complete():
            done = self.cluster.try_ctl("--output", "json", "package", "show", "paket/2")
            return done.code == 0 and [site["state"] for site in done.json()["sites"]] == ["complete"] * 2

        wait_for("the bid at both sites", complete, 60)
        say(f"the bid was at both sites after {time.monotonic() - began:.1f} s")
        self.assertLess(self.at_mirror() - before, 2 * MIB + 20_001)

    def waits_for(self):
        return [note["text"] for note in self.cluster.status("jambi")["notes"] if note["id"] == "moment-waits"]

    def test_a_large_file_is_passed_and_named_and_stops_when_it_is_deleted(self):
        self.start(125_000)
        self.write_dump()
        self.check_bid_passes()
        self.assertIn("dump.tar", wait_for("the note", self.waits_for, 60)[0])
        os.unlink(os.path.join(self.uploads, "dump.tar"))
        wait_for("the note to end", lambda: not self.waits_for(), 60)
        self.assertEqual(self.agent.documents("pending"), 0)
        self.assertLess(self.agent.documents("bytes_sent_total"), 20 * MIB)
        self.assertNotRegex(self.agent.log_tail(100), "level=(warning|error)")

    def test_many_files_of_middle_size_are_passed(self):
        self.start(250_000)
        for number in range(40):
            self.write(f"paket/1/{number}.pdf", self.content(3 * MIB))
        self.check_bid_passes()
        self.line.forward.bytes_per_s = self.line.backward.bytes_per_s = 100 * MIB
        self.identical(self.cluster, seconds=300)

    def test_a_low_upload_limit_holds_no_bid_back(self):
        self.start(100 * MIB, more='upload_limit = "32KiB"')
        self.write_dump()
        self.check_bid_passes()
        self.assertLess(self.agent.documents("bytes_sent_total"), 2 * MIB, "the next chunk is due after 32 s")

    def test_a_backlog_of_the_mirror_is_passed(self):
        self.start(250_000, "--mode", "max-performance")
        self.write("paket/1/besar.zip", self.content(100 * MIB))
        wait_for("the record", lambda: self.agent.documents("recorded_total") == 2, 120)
        self.check_bid_passes()


if __name__ == "__main__":
    main()
