#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: both, in the first with OnePlan.test_a_gap_a_lacking_file_and_a_bid_in_transit
# Subjects: office/takeover office/drills
"""For one boundary, every command that restores has the same plan and the same result."""
import datetime
import os
import re

from cluster import main, wait_for
from documents_case import read
from interfaces import assert_keys_kept
from local_office import Office
from office_applications import Bids
from pg_case import DATABASE, PgTest
from restore_plans import assert_takeover_brings, brief, restore_with_each_command
from waits import wait_mirrored, wait_no_difference, wait_recorded


def files_in(folder):
    return {one.name: read(one.path) for one in os.scandir(folder) if one.is_file() and one.name[0] != "."}


class OnePlan(PgTest):
    def test_a_gap_a_lacking_file_and_a_bid_in_transit(self):
        office = Office(self, Bids())
        cluster, tebo = office.cluster, office.tebo
        office.start_split_agents()
        wait_mirrored(cluster)
        tebo.sql("CREATE UNLOGGED TABLE sanggah (id int PRIMARY KEY);"
                 "INSERT INTO penawaran VALUES (7, 7, NULL, 'new.doc', NULL)")
        office.wait_loss("gap")
        office.files_agent.stop()
        tebo.upload("4.doc", b"the valid bid")
        tebo.sql("UPDATE konten SET ukuran = 13")
        wait_no_difference(cluster.try_ctl, *tebo.rows_to_compare())
        cluster.wait_level()
        moment = ["--as-of", str(office.ask("compare", *tebo.rows_to_compare())["as_of"])]
        gap = ("gap", ["public.sanggah"], None, 0, [])
        lacking = ("missing-files", ["new.doc"], 0, 1, ["paket/7"])
        losses, _, bid = restore_with_each_command(office)
        self.assertEqual((losses, bid), ([gap, lacking, ("mismatch", ["4.doc"], 0, 1, ["paket/4"])], b"bid 4"))
        drill = office.drill(code=1)
        self.assertEqual((drill["result"], brief(drill)), ("failed", losses))
        assert_keys_kept("losses", "drill run", {"losses": drill["losses"]})

        office.files_agent.start()
        tebo.sql("INSERT INTO penawaran VALUES (8, 2, 'late', NULL, NULL)")
        wait_recorded(tebo)
        planned = restore_with_each_command(office, *moment)
        self.assertEqual(planned[::2], ([gap, ("later-work", [], 1, 0, ["paket/2"]), lacking], b"the valid bid"))
        assert_takeover_brings(office, planned, *moment)

    def test_the_dry_run_names_a_function_that_no_restore_creates(self):
        office = Office(self, Bids())
        office.tebo.server.admin.sql(DATABASE, "CREATE FUNCTION public.digest(text, text) RETURNS bytea"
                                               " AS '$libdir/pgcrypto', 'pg_digest' LANGUAGE c")
        office.start_split_agents()
        wait_mirrored(office.cluster)
        refused = [("refused-parts", ["FUNCTION public.digest(text, text)"], 0, 0, [])]
        self.assertEqual(brief(office.take_over(office.jambi, "--dry-run", "--trust-schema", code=1).json()), refused)
        office.lose_tebo()
        self.assertEqual(brief(office.take_over(office.jambi, "--without", "tebo", code=1).json()), refused)

    def restore_a_time_in_an_outage(self, files_first):
        office = Office(self, Bids())
        cluster, tebo = office.cluster, office.tebo
        office.start_split_agents()
        wait_mirrored(cluster)
        agents = [(office.files_agent, tebo.files_to_compare()), (tebo.agent, tebo.rows_to_compare())]
        for agent, _ in agents:
            agent.stop()
        for path, content in (("4.doc", b"bid 4, again"), ("5.doc", b"bid 5, again"), ("7.doc", b"7"), ("8.doc", b"8")):
            tebo.upload(path, content)
        tebo.sql("UPDATE konten SET ukuran = 12;"
                 "INSERT INTO penawaran VALUES (7, 7, NULL, '7.doc', NULL), (8, 7, NULL, '8.doc', NULL)")
        moment = ["--as-of", datetime.datetime.now(datetime.timezone.utc).isoformat()]
        tebo.sql("DELETE FROM penawaran WHERE id IN (3, 7)")
        for path in ("2.doc", "8.doc", "note.txt"):
            tebo.upload(path, b"too late")
        os.remove(f"{tebo.dir}/3.doc")
        for agent, compared in agents[::1 if files_first else -1]:
            agent.start()
            wait_no_difference(cluster.try_ctl, *compared)
        wait_mirrored(cluster)

        losses, rows, bid = planned = restore_with_each_command(office, *moment)
        self.assertEqual([one for one in losses if one[0] != "later-work"],
                         [("missing-files", ["8.doc"], 0, 1, ["paket/7"])])
        self.assertEqual((len(rows), bid), (9, b"bid 4, again"))
        self.assertEqual(office.dry_run(*moment)["shortfall"]["incomplete"],
                         [{"package": "paket/7", "files": ["8.doc"]}])
        office.ask("restore", "documents", "--to", self.path("two"), "--path", "2.doc", "--path", "3.doc", *moment)
        self.assertEqual(files_in(self.path("two")), {"2.doc": b"bid 2", "3.doc": b"bid 3"})
        assert_takeover_brings(office, planned, *moment)
        self.assertEqual(files_in(office.jambi.dir), {"2.doc": b"bid 2", "3.doc": b"bid 3", "4.doc": b"bid 4, again",
                                                      "5.doc": b"bid 5, again", "7.doc": b"7"})

    def test_a_time_before_which_later_files_have_arrived(self):
        self.restore_a_time_in_an_outage(files_first=True)

    def test_a_time_whose_files_arrive_after_its_rows(self):
        self.restore_a_time_in_an_outage(files_first=False)

    def test_a_suspect_file_comes_back_in_its_trusted_version(self):
        office = Office(self, Bids())
        cluster, tebo, jambi = office.cluster, office.tebo, office.jambi
        office.start_split_agents()
        wait_mirrored(cluster)
        office.files_agent.stop()
        for name in ("2.doc", "4.doc"):  # as `cp -a` from a failing disk leaves them
            before = os.stat(f"{tebo.dir}/{name}")
            tebo.upload(name, b"b\0\0 \0")
            os.utime(f"{tebo.dir}/{name}", ns=(before.st_atime_ns, before.st_mtime_ns))
        office.files_agent.start()
        office.wait_loss("passed-over")
        wait_for("both files to be named", lambda: any(
            one["id"] == "upload-damaged" and "2.doc, 4.doc" in one["text"] for one in cluster.status()["alarms"]), 60)

        for page in (cluster["tebo"].get("/?lang=en"), cluster["jambi"].get("/healthz"),
                     office.files_agent.get("/healthz"), office.files_agent.get("/alarms")):
            self.assertIn("damaged 2 files", page[1])
            self.assertNotRegex(page[1], r"\d\.doc|--path")

        tebo.sql("DELETE FROM penawaran WHERE id = 2")
        wait_no_difference(cluster.try_ctl, *tebo.rows_to_compare())
        os.remove(f"{tebo.dir}/2.doc")
        change = max(one["index"] for one in cluster.ctl_json("change", "list")["changes"])
        told = cluster.ctl("--yes", "change", "undo", change, "--dsn", tebo.server.dsn(DATABASE), "--dir", tebo.dir)
        self.assertIn("last trusted versions come back: 2.doc", " ".join(told.err.split()))
        self.assertEqual(read(f"{tebo.dir}/2.doc"), b"bid 2")
        wait_for("the repaired file to be recorded",
                 lambda: brief(office.dry_run()) == [("passed-over", ["4.doc"], 0, 0, ["paket/4"])], 60)

        told = cluster.ctl("restore", "documents", "--to", self.path("trusted"), "--path", "4.doc")
        asked = re.search(r"--path 4.doc --as-of \d+", " ".join((told.out + told.err).split()))[0].split()
        cluster.ctl("restore", "documents", "--to", self.path("suspect"), *asked)
        self.assertEqual(files_in(self.path("suspect")), {"4.doc": b"b\0\0 \0"})

        planned = restore_with_each_command(office)
        self.assertEqual(planned[::2], ([("passed-over", ["4.doc"], 0, 0, ["paket/4"])], b"bid 4"))
        self.assertEqual(brief(office.drill(code=0)), planned[0])
        office.start_warm_copies(jambi, "siaga")
        self.assertEqual(read(f"{jambi.dir}/4.doc"), b"bid 4")
        jambi.agent.stop()
        assert_takeover_brings(office, planned)
        jambi.agent.start(wait=False)
        wait_for("the trusted version to be the newest", lambda: office.ask(
            "restore", "documents", "--to", self.path("again"), "--path", "4.doc")["losses"] == [], 60)


if __name__ == "__main__":
    main()
