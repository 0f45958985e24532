#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""Incidents beside ordinary work: a job that refills a table, one loss after another, a folder that is moved, paths
that come back without their contents, a clone that ran for a moment, and a clock that was ahead."""
import datetime
import os
import shutil
import time

from chaos_faults import FAKETIME
from cluster import main, run, wait_for
from incident_case import FILES, IncidentCase, contents
from pg_case import DATABASE
from waits import wait_no_difference

OTHER_TABLES = """
CREATE TABLE rekanan (id int PRIMARY KEY, diambil timestamptz DEFAULT now());
CREATE TABLE akses (id int PRIMARY KEY); INSERT INTO akses SELECT generate_series(1, 3000);"""
FILL = "INSERT INTO rekanan SELECT generate_series(1, 150)"


class IncidentsAndWork(IncidentCase):
    def test_a_job_and_one_loss_after_another(self):
        self.open_office(files=False, more=OTHER_TABLES + FILL)
        self.sql("TRUNCATE rekanan")
        job = self.wait_open("rows-lost", 150)
        self.assertEqual(job["tables"], ["public.rekanan"])
        self.sql("INSERT INTO tawaran (paket_id, harga) SELECT n, 7 FROM generate_series(1, 30) n")
        good_rows = self.rows(self.server, DATABASE)
        self.sql("DELETE FROM tawaran")
        loss = self.wait_open("rows-lost", 480)
        self.restore(self.cluster, "jambi", self.there, "pulih", "--as-of", str(loss["last_good_index"]))
        self.assertEqual(self.rows(self.there, "pulih"), good_rows)

        self.agent.kill9()
        self.agent.start()
        self.sql(FILL)
        wait_for("the job's incident to end", lambda: not self.incidents()[0]["open"], 60)
        self.wait_standby(good_rows)
        self.assertEqual([(one["id"], one["open"]) for one in self.incidents()],
                         [(job["id"], False), (loss["id"], True)])

    def test_moved_folders_and_paths_without_their_contents(self):
        self.open_office(database=False)
        first, second, third = (os.path.join(self.uploads, name) for name in ("paket", "lama", "arsip"))
        for source, target in ((first, second), (second, third), (third, first)):
            os.rename(source, target)
            self.wait_warm(contents(self.uploads))
        shutil.copytree(first, second, copy_function=shutil.copy)
        shutil.rmtree(first)
        good_files = contents(self.uploads)
        self.wait_warm(good_files)
        # A folder and its copy that go within two seconds are one loss, and the last good point has both.
        over = time.time() + 5
        wait_for("the move to be in the past", lambda: time.time() > over)
        shutil.rmtree(second)
        self.wait_open("files-lost", FILES)
        self.assertEqual(len(self.incidents()), 1)

        for path in good_files:
            self.upload(path, "")
        wait_no_difference(self.cluster.try_ctl, "documents", "--dir", self.uploads)
        self.upload("baru.pdf", "baru")
        self.wait_warm({**good_files, "baru.pdf": contents(self.uploads)["baru.pdf"]})
        self.assertEqual([one["open"] for one in self.incidents()], [True])
        self.cluster.ctl("restore", "documents", "--to", self.uploads, "--overwrite", "--as-of", "last-good")
        self.wait_none_open()
        self.assertEqual(len(self.incidents()), 1)

    def exchange_disk(self, other):
        self.server.stop()
        os.rename(self.server.data, other + ".tukar")
        os.rename(other, self.server.data)
        os.rename(other + ".tukar", other)
        self.server.start()

    def test_a_clone_that_ran_for_a_moment(self):
        self.open_office(files=False)
        image = self.server.data + ".salinan"
        self.server.stop()
        self.assertEqual(run("cp", "-a", self.server.data, image).code, 0)
        self.server.start()
        self.sql("INSERT INTO tawaran (paket_id, harga) SELECT n, 7 FROM generate_series(1, 5) n")
        self.wait_captured(self.agent)
        self.agent.terminate()
        self.sql("UPDATE tawaran SET harga = 1 WHERE id <= 9")  # an upgrade of the application

        self.exchange_disk(image)
        self.agent.start()
        self.wait_critical("jambi", "database-set-back")
        self.agent.terminate()
        self.exchange_disk(image)
        self.agent.start()
        self.wait_none_open()
        self.wait_standby(self.rows(self.server, DATABASE))
        self.assertEqual((len(self.incidents()), self.agent.metric("kembar_agent_slots_lost_total")), (1, 0))

    def test_a_clock_that_was_ahead(self):
        self.open_office()
        ahead = {"LD_PRELOAD": FAKETIME, "FAKETIME": "+7h", "FAKETIME_DONT_FAKE_MONOTONIC": "1",
                 "ASAN_OPTIONS": "verify_asan_link_order=0"}
        for env in (ahead, None):
            self.cluster["tebo"].terminate()
            self.cluster["tebo"].start(env=env)
            self.wait_captured(self.agent)
        self.upload("paket/3/penawaran.pdf", "penawaran")
        item, = wait_for("the bid", lambda: [one for one in self.cluster.ctl_json("package", "show", "paket/3")["items"]
                                             if "penawaran.pdf" in one["item"]], 60)
        self.assertLess(abs(datetime.datetime.fromisoformat(item["time"]).timestamp() - time.time()), 600)
        self.cluster.ctl("incident", "expect", "--for", "1s")
        over = time.time() + 2
        wait_for("the announcement to be over", lambda: time.time() > over)
        self.sql("DELETE FROM tawaran")
        self.wait_open("rows-lost", 450)


if __name__ == "__main__":
    main()
