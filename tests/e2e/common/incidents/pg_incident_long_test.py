#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""More kinds of incident: a database that is made anew, a dropped schema, files that are encrypted under new names or
that keep their size and time, a mount that hides uploads, and a site that is lost before its agent could tell."""
import json
import os
import signal
import time

from cluster import main, run, wait_for
from incident_case import FILES, IncidentCase, contents
from pg_case import DATABASE
from small_office import TABLES


class MoreIncidents(IncidentCase):
    def test_a_database_that_is_made_anew_waits_for_a_person(self):
        self.open_office(files=False)
        self.sql("INSERT INTO tawaran (paket_id, harga) SELECT n, n FROM generate_series(1, 5) n")
        good_rows = self.rows(self.server, DATABASE)
        self.wait_standby(good_rows)
        self.agent.terminate()
        self.server.drop_database(DATABASE)
        self.server.create_database(DATABASE)
        self.agent.start()
        self.wait_open("database-made-anew", 485)
        self.sql(TABLES)  # an old dump, which lacks five bids
        incident = self.wait_open("database-made-anew", 5)
        self.assertEqual((incident["packages"], incident["value"]), (5, "5000000.00"))
        self.wait_critical("jambi", "database-made-anew")
        self.restore(self.cluster, "jambi", self.there, "terbaru", "--as-of", "newest")
        self.assertEqual(self.rows(self.there, "terbaru"), good_rows, "the old dump was recorded")
        self.close(incident)
        self.wait_standby(self.rows(self.server, DATABASE))
        self.assertEqual([one["open"] for one in self.incidents()], [False])

    def test_a_dropped_schema_and_a_restored_database(self):
        self.open_office(files=False)
        good_rows = self.rows(self.server, DATABASE)
        self.server.admin.sql(DATABASE, "DROP SCHEMA public CASCADE")
        self.wait_open("rows-lost", 480)
        self.wait_standby(good_rows)
        self.agent.terminate()
        self.server.drop_database(DATABASE)
        self.restore(self.cluster, "tebo", self.server, DATABASE, "--roles", "--as-of", "last-good")
        self.agent.start("--accept-new-database")
        self.wait_none_open()
        self.sql("INSERT INTO tawaran (paket_id, harga) VALUES (1, 7)")
        self.wait_standby(self.rows(self.server, DATABASE))

    def test_a_restore_sees_a_loss_that_the_agent_could_not_tell(self):
        self.open_office(files=False)
        good_rows = self.rows(self.server, DATABASE)
        self.sql("DELETE FROM tawaran")
        wait_for("the deletions in the log", lambda: any(
            record["kind"] == "delete" for record in self.cluster.records("jambi")))
        self.agent.process.send_signal(signal.SIGKILL)
        dsn = self.there.create_database("pulih")
        refused = self.cluster.try_ctl("restore", "postgres", "--dsn", dsn, "--package", "paket/1")
        self.assertIn("is open, so the newest state may be damaged", refused.err)
        self.cluster["tebo"].kill9()
        self.assertEqual(self.cluster.try_ctl("restore", "postgres", "--dsn", dsn, node="jambi").code, 1)
        self.assertEqual([(one["open"], one["lost"]) for one in self.incidents("jambi")], [(True, 450)])
        self.cluster.ctl("restore", "postgres", "--dsn", dsn, "--as-of", "last-good", node="jambi")
        self.assertEqual(self.rows(self.there, "pulih"), good_rows)

    def test_the_agent_tells_how_far_it_has_judged(self):
        self.open_office(files=False)
        self.cluster.ctl("--yes", "incident", "expect", "--for", "10m")
        self.sql("DELETE FROM tawaran")

        def judged():
            notes = [one for one in self.cluster.records() if one["item"].startswith("incident-watch/")]
            return json.loads(notes[-1]["payload"]).get("judged")

        up_to = wait_for("a note of the agent", judged, 90)
        self.assertGreater(up_to, max(one["index"] for one in self.cluster.records() if one["kind"] == "delete"))

    def test_files_that_are_encrypted_under_new_names(self):
        self.open_office(database=False)
        good_files = contents(self.uploads)
        self.agent.terminate()
        for path in good_files:
            self.upload(path + ".locked", os.urandom(8).hex())
            os.remove(os.path.join(self.uploads, path))
        self.agent.start()
        incident = self.wait_open("files-lost", FILES)
        self.wait_warm({**good_files, **contents(self.uploads)})
        self.cluster.ctl("restore", "documents", "--to", self.path("pulih"), "--as-of", "last-good")
        self.assertEqual(contents(self.path("pulih")), good_files)
        self.close(incident)  # this one word is enough for the source and for the warm directory
        self.wait_warm(contents(self.uploads))
        self.assertEqual([one["open"] for one in self.incidents()], [False])

    def test_files_that_keep_size_and_time_go_back_and_a_restore_ends_it(self):
        self.open_office(database=False)
        good_files = contents(self.uploads)
        for path in good_files:
            before = os.stat(os.path.join(self.uploads, path))
            self.upload(path, os.urandom(6).hex())
            os.utime(os.path.join(self.uploads, path), ns=(before.st_atime_ns, before.st_mtime_ns))
        self.wait_open("files-lost", FILES)
        self.wait_warm(good_files)
        self.cluster.ctl("restore", "documents", "--to", self.uploads, "--overwrite", "--as-of", "last-good")
        self.wait_none_open()
        self.upload("paket/1/0.pdf", "ralat")
        self.wait_warm(contents(self.uploads))

    def test_renamed_files_and_an_announced_clean_up(self):
        self.open_office(database=False)
        os.rename(os.path.join(self.uploads, "paket"), os.path.join(self.uploads, "arsip"))
        self.wait_warm(contents(self.uploads))
        self.cluster.ctl("incident", "expect", "--for", "10m", "--source", "documents/berkas")
        for path in sorted(contents(self.uploads))[5:]:
            os.remove(os.path.join(self.uploads, path))
        self.wait_warm(contents(self.uploads))
        self.assertEqual(self.incidents(), [])

    def test_an_announcement_ends_while_the_primary_is_away(self):
        self.open_office(database=False)
        self.cluster.ctl("incident", "expect", "--for", "10s")
        ends = time.time() + 10
        os.remove(os.path.join(self.uploads, "paket/1/0.pdf"))
        good = contents(self.uploads)
        self.wait_warm(good)
        self.cluster["tebo"].terminate()
        wait_for("the end of the announcement", lambda: time.time() > ends)
        for path in sorted(good)[5:]:
            os.remove(os.path.join(self.uploads, path))
        self.cluster.start("tebo")
        self.wait_open("files-lost", len(good) - 5)
        self.wait_warm(good)

    def test_uploads_on_a_disk_that_is_mounted_while_the_agent_runs(self):
        disk = self.small_disk(4)
        self.open_office(database=False)
        covered = os.path.join(self.uploads, "paket", "3")
        self.assertEqual(run("mount", "--bind", disk, covered).code, 0)
        self.addCleanup(run, "umount", "-l", covered)
        self.upload("paket/3/baru.pdf", "penawaran")
        wait_for("the new upload to be recorded", lambda: any(
            record["item"] == "document/paket/3/baru.pdf" for record in self.cluster.records()), 40)

    def test_a_mount_hides_a_few_uploads(self):
        disk = self.small_disk(4)
        self.open_office(database=False)
        good_files = contents(self.uploads)
        self.agent.terminate()
        hidden = os.path.join(self.uploads, "paket", "3")
        self.assertEqual(run("mount", "--bind", disk, hidden).code, 0)
        self.addCleanup(run, "umount", "-l", hidden)
        self.agent.start()
        self.assertIn("a mount hides", self.wait_critical("jambi", "capture-blocked"))
        self.agent.kill9()
        self.agent.start()
        wait_for("the deletions to be held", lambda: self.agent.metric("kembar_agent_documents_held_deletions") == 10)
        self.assertEqual(contents(self.warm), good_files)
        self.cluster.ctl("restore", "documents", "--to", self.uploads, "--as-of", "newest")
        self.assertEqual(contents(self.uploads), good_files)
        wait_for("the end of the hold", lambda: self.agent.metric("kembar_agent_documents_held_deletions") == 0)
        self.assertEqual(self.incidents(), [])


if __name__ == "__main__":
    main()
