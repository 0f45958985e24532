#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""What `takeover` will not bring: with warm copies, when files have passed their rows, and during the first copy."""
import os

from cluster import main, wait_for
from local_office import Office, tree
from office_applications import USER, Bids
from pg_case import DATABASE, PgTest
from shortfalls import lose_during_job
from waits import wait_metric, wait_mirrored, wait_no_difference, wait_recorded


class ShortfallLongTest(PgTest):
    def setUp(self):
        super().setUp()
        self.bids = Bids()
        self.office = Office(self, self.bids)
        self.cluster, self.tebo, self.jambi = self.office.cluster, self.office.tebo, self.office.jambi

    def check(self, **how):
        self.office.type_all(lose_during_job(self.office, **how))
        self.assertEqual(self.bids.unreadable(self.jambi), [])
        self.assertEqual({facts[0] for facts in tree(self.jambi.dir).values()}, {USER})

    def test_rows_ahead_warm(self):
        self.check(rows_ahead=True, warm=True)

    def test_files_ahead_cold(self):
        self.check(rows_ahead=False, warm=False)

    def test_files_ahead_warm(self):
        self.check(rows_ahead=False, warm=True)

    def test_half_of_a_transaction_hides_no_file(self):
        self.office.start_split_agents()
        wait_mirrored(self.cluster)
        os.rename(f"{self.tebo.dir}/2.doc", f"{self.tebo.dir}/renamed.doc")
        wait_mirrored(self.cluster)
        self.tebo.server.sql(DATABASE, "BEGIN; UPDATE penawaran SET berkas = 'renamed.doc' WHERE id = 2;"
                                       "INSERT INTO penawaran (id) SELECT generate_series(100, 5000); COMMIT")
        wait_mirrored(self.cluster)
        records = self.cluster.ctl("--output", "json", "log", "read").json_lines()
        half = max(one["index"] for one in records if one["item"].startswith("transaction-part/"))
        self.cluster.ctl("restore", "documents", "--to", self.tebo.dir + "-half", "--as-of", str(half))
        self.assertIn("2.doc", os.listdir(self.tebo.dir + "-half"))
        self.office.lose_tebo()
        self.office.take_over(self.jambi, "--without", "tebo", "--as-of", str(half))
        self.assertEqual(self.jambi.server.sql(DATABASE, "SELECT berkas FROM penawaran WHERE id = 2"), "2.doc")
        self.assertEqual(self.bids.unreadable(self.jambi), [])

    def test_a_lost_bid_is_missing_although_its_number_is_used_again(self):
        self.office.start_split_agents()
        wait_mirrored(self.cluster)
        self.office.files_agent.stop()
        held = self.cluster.node_status("tebo")["durable_index"]
        self.cluster["jambi"].pause()
        self.tebo.server.sql(DATABASE, "INSERT INTO penawaran SELECT generate_series(8, 107), 1, 'only in Tebo'")
        wait_for("Tebo to hold the bids", lambda: self.cluster.node_status("tebo")["durable_index"] > held + 100)
        self.cluster["jambi"].kill9()
        self.office.lose(self.tebo)
        self.cluster["jambi"].start()
        self.office.take_over(self.jambi, "--without", "tebo")
        self.jambi.agent.start(wait=False)
        self.jambi.server.sql(DATABASE, "INSERT INTO penawaran VALUES (8, 1, 'of another bidder')")
        wait_recorded(self.jambi, level=False)
        self.cluster["tebo"].start()
        wait_for("the quarantine", lambda: self.cluster.ctl_json("quarantine", "list"))
        done = self.cluster.ctl("--yes", "--output", "json", "quarantine", "resubmit").json()
        self.assertEqual({one["item"] for one in done["missing"]}, {f"row/public.penawaran/{n}" for n in range(8, 108)})

    def test_a_content_leaves_its_row_before_the_table_is_copied(self):
        self.office.start_split_agents(rows=False)
        wait_mirrored(self.cluster)
        self.office.files_agent.stop()
        self.bids.run_job(self.tebo)
        self.tebo.agent.start()
        wait_for("the moment of the rows", lambda: any(
            one["item"].startswith("progress/postgres/") and "until" in one["payload"]
            for one in self.cluster.records("jambi")))
        self.assertIsNone(self.cluster.node_status("jambi")["data_until"])
        index = str(self.cluster.node_status("jambi")["commit_index"])
        self.office.lose_tebo()
        self.assertIsNone(self.office.take_over(self.jambi, "--without", "tebo", "--as-of", index).json()["safe_until"])

    def test_a_late_file_is_named_only_if_no_row_brings_it(self):
        self.office.start_split_agents()
        wait_mirrored(self.cluster)
        self.office.files_agent.stop()
        for path in ("new.doc", "paket/6/late.doc"):
            self.tebo.upload(path, b"late")
        self.tebo.server.sql(DATABASE, "INSERT INTO penawaran VALUES (7, 7, NULL, 'new.doc', NULL)")
        wait_no_difference(self.cluster.try_ctl, *self.tebo.rows_to_compare())
        index = str(self.cluster.node_status("tebo")["commit_index"])
        self.office.files_agent.start()
        wait_mirrored(self.cluster)
        self.office.lose_tebo()
        named = self.office.take_over(self.jambi, "--without", "tebo", "--as-of", index).json()["shortfall"]
        self.assertTrue(os.path.exists(f"{self.jambi.dir}/new.doc"))
        self.assertEqual([one["files"] for one in named["spoiled"] + named["incomplete"]], [["paket/6/late.doc"]])

    def test_during_the_first_copy(self):
        self.tebo.upload("paket/1/gambar.zip", self.office.random.randbytes(60_000_000))
        self.office.start_split_agents('upload_limit = "200KiB"\n')
        wait_no_difference(self.cluster.try_ctl, *self.tebo.rows_to_compare())
        wait_metric(self.office.files_agent, "kembar_agent_documents_files", lambda count: count >= 5)
        self.office.lose_tebo()
        lost = ["--without", "tebo"]
        planned = self.office.take_over(self.jambi, *lost, "--dry-run", code=1).json()
        self.assertIn("documents/file_prod", planned["shortfall"]["unfinished"])
        self.assertIn("--accept-loss", self.office.take_over(self.jambi, *lost, code=1).err)
        self.assertEqual((self.cluster.status()["primary"], os.path.exists(self.jambi.dir)), ("tebo", False))
        done = self.cluster.ctl("--yes", *self.office.words(self.jambi, *lost, "--accept-loss"), seconds=120)
        for text in (done.err, done.out, self.cluster.try_ctl("report").out):
            self.assertIn("The initial sync of documents/file_prod was not finished.", text)


if __name__ == "__main__":
    main()
