#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""A moment has its files, also if they are moved or converted on a thin line, and after a clock was ahead."""
import datetime
import itertools
import os
import time

from chaos_faults import FAKETIME
from cluster import main, wait_for
from documents_case import DocumentsCase, read
from waits import wait_recovery_point

MIB = 1 << 20
THIN = 'canary_every_s = 2\nupload_limit = "512KiB"'


class Moment(DocumentsCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.start_cluster("tebo", "jambi")
        self.first = self.write("paket/1/a.pdf", b"pertama")
        self.agent = self.start_agent(self.cluster, THIN)
        self.pass_recovery_point(time.time())

    def pass_recovery_point(self, after, meanwhile=lambda: None):
        def status():
            meanwhile()
            return self.cluster.status()

        wait_recovery_point(status, after, 120)

    def check_waiting_bid(self, change):
        """`change` takes a bid that is on its way, and returns what it has left as paket/2/b.rhs."""
        self.agent.terminate()
        path = self.write("paket/2/masuk/b.rhs", self.content(12 * MIB))
        accepted = time.time()
        self.agent.start()
        wait_for("its first chunks", lambda: (self.agent.documents("bytes_sent_total") or 0) >= 2 * MIB)
        content = change(path)
        self.pass_recovery_point(accepted)
        target, _ = self.restore_documents(self.cluster, "--at", "jambi")
        self.assertTrue(read(os.path.join(target, "paket/2/b.rhs")) == content)

    def test_a_waiting_bid_is_moved(self):
        def move(path):
            content = read(path)
            os.rename(path, os.path.join(self.uploads, "paket/2/b.rhs"))
            return content

        self.check_waiting_bid(move)

    def test_a_waiting_bid_is_converted(self):
        def convert(path):
            converted = self.write("paket/2/b.rhs", read(path)[::-1])
            os.remove(path)
            return read(converted)

        self.check_waiting_bid(convert)

    def test_a_recorded_bid_is_deleted_after_its_copy_is_recorded(self):
        self.write("paket/1/a.zip", self.content(22 * MIB))
        os.remove(self.first)
        self.identical(self.cluster, 180)
        items = [one["item"] for one in self.cluster.records() if one["package"] == "paket/1"]
        self.assertEqual([os.path.basename(item) for item in items], ["a.pdf", "a.zip", "a.pdf"])

    def test_temporary_files_do_not_stop_the_moment(self):
        numbers, files = itertools.count(), []

        def overlap():
            files.append(open(os.path.join(self.uploads, f"sementara{next(numbers)}"), "wb", buffering=0))
            self.addCleanup(files[-1].close)
            files[-1].write(b"x")
            if len(files) > 2:
                os.remove(files[0].name)
                files.pop(0).close()

        overlap()
        self.pass_recovery_point(time.time() + 2, overlap)

    def test_temporary_files_that_are_copied_do_not_stop_the_moment(self):
        numbers, files = itertools.count(), []

        def overlap():
            files.append(open(os.path.join(self.uploads, f"sementara{next(numbers)}"), "wb", buffering=0))
            self.addCleanup(files[-1].close)
            files[-1].write(self.content(100))
            if len(files) > 2:
                with files.pop(0) as oldest:
                    self.write(f"paket/{next(numbers)}/b.pdf", read(oldest.name))
                os.remove(oldest.name)

        self.pass_recovery_point(time.time() + 5, overlap)

    def test_a_bid_that_is_converted_on_and_on_holds_the_moment_and_is_named(self):
        paths = [self.write("paket/1/tahap0", b"penawaran")]
        files = [open(paths[0], "ab")]  # an open file does not settle, however slow this machine is
        accepted = time.time()

        def convert():
            paths.append(self.write(f"paket/1/tahap{len(paths)}", read(paths[-1]) + b"."))
            files.append(open(paths[-1], "ab"))
            os.remove(paths[-2])
            files.pop(0).close()

        wait_for("the note", lambda: convert() or "tahap" in str(self.cluster.status()["notes"]))
        self.assertLess(datetime.datetime.fromisoformat(self.cluster.status()["safe_until"]).timestamp(), accepted)
        files.pop().close()
        self.pass_recovery_point(accepted)

    def test_a_storm_of_new_owners_costs_no_reading(self):
        large = self.write("paket/1/besar.pdf", bytes(5 * MIB))
        self.agent.terminate()
        self.agent.write_config(self.cluster, self.uploads, 'audit_limit = "1KiB"').start()
        self.pass_recovery_point(time.time())
        self.cluster["jambi"].pause()  # the agent is busy with waiting
        self.write("paket/2/b.pdf", b"kedua")
        for _ in range(30_000):
            for path in (large, self.first):
                os.chown(path, os.geteuid(), -1)
        # After this, the agent reads the log's list of files again, and scans the folder.
        wait_for("an append to time out", lambda: "not acknowledged" in self.agent.log_tail(20))
        self.cluster["jambi"].resume()
        self.pass_recovery_point(time.time())
        self.assertEqual(self.agent.documents("events_lost_total"), 0)

    def test_the_canary_is_fresh_on_a_file_server_with_another_clock(self):
        self.agent.terminate()
        self.agent.start(env={"LD_PRELOAD": FAKETIME, "FAKETIME": "+7h", "FAKETIME_DONT_FAKE_MONOTONIC": "1",
                              "NO_FAKE_STAT": "1", "ASAN_OPTIONS": "verify_asan_link_order=0"})
        wait_for("a canary in the log", lambda: self.agent.documents("canary_age_seconds") != float("inf"))
        self.assertLess(self.agent.documents("canary_age_seconds"), 3600)
        self.assertNotIn("no canary", self.agent.get("/healthz")[1])

    def test_a_time_after_a_clock_was_ahead(self):
        def restart(env):
            self.cluster["tebo"].terminate()
            self.cluster["tebo"].start(env=env)

        restart({"LD_PRELOAD": FAKETIME, "FAKETIME": "+7h", "FAKETIME_DONT_FAKE_MONOTONIC": "1",
                 "ASAN_OPTIONS": "verify_asan_link_order=0"})
        self.write("paket/1/a.pdf", b"pengganti")
        self.identical(self.cluster)
        restart(None)
        self.write("paket/2/a.pdf", b"lain")
        self.identical(self.cluster)
        then = datetime.datetime.now(datetime.timezone.utc).isoformat()
        self.write("paket/1/a.pdf", b"terlambat")
        self.identical(self.cluster)
        target = self.path("paket")
        os.mkdir(target)
        self.cluster.ctl("--yes", "restore", "package", "paket/1", "--as-of", then, "--dir", target)
        self.assertEqual(read(os.path.join(target, "paket/1/a.pdf")), b"pengganti")


if __name__ == "__main__":
    main()
