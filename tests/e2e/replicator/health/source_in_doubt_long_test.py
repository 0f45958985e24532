#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: agent/base notify office/takeover
"""The two captures check each other: SPSE leaves the folder, or a database whose files only their paths assign. Other
work in the uploads raises no alarm. If SPSE has left both places, a note asks after three days."""
import json
import os
import shutil
import time

from chaos_faults import FAKETIME, timers_ahead_by
from cluster import main, wait_for
from doubt_case import ALARM, DoubtCase
from notify_case import NotifyCase, Webhook, webhook_to
from takeover_case import TakeoverCase
from waits import seconds_of, wait_alarm, wait_recovery_point, wait_reports

PAST_THE_ALARM_S = 40


class DoubtTest(DoubtCase, NotifyCase):
    def test_spse_leaves_the_folder(self):
        self.open_with_bids()
        first = self.bid(4, 1, file=False)
        self.wait_packages(["incomplete", "complete", "complete"])
        for node in self.cluster:
            self.cluster.ctl("acknowledge", node.name, "--id", "packages-incomplete", "--reason", "one lost file")
        self.wait_safe_without_doubt()
        for number in (5, 6):
            self.bid(number, 2, file=False)
        self.wait_doubt("documents/uji", first, time.time())
        self.wait_packages(["incomplete", "incomplete", "complete"])
        self.assertEqual(self.cluster.try_ctl("acknowledge", "tebo", "--id", ALARM, "--reason", "x").code, 1)
        for node in self.cluster:
            self.cluster.ctl("acknowledge", node.name, "--id", "packages-incomplete", "--reason", "two more")
        self.save("catatan.txt")
        wait_reports(self.cluster, 2, seconds=90)
        self.assertTrue(self.said("alarms", ALARM))
        self.assertLess(self.recovery_point(), first)
        self.assertIn("or to work somewhere else", self.cluster["jambi"].get("/?lang=en")[1])

        for number in (4, 5, 6):
            self.save(f"2026/08/{number}.pdf", self.sent[f"2026/08/{number}.pdf"])
        wait_for("the alarm to end", lambda: not self.said("alarms", ALARM), 60)
        self.wait_packages(["complete"] * 3)
        self.wait_safe_without_doubt()

    def test_other_work_in_the_uploads_raises_nothing(self):
        self.open_with_bids(9)
        for number in range(1, 10):
            self.save(f"thumbnails/{number}_100.png")
            self.save(f"2026/08/{number}_kecil.jpg")
            self.save(f"2026/08/rekap-2026-08-{number:02}.pdf")
        for number in (1, 2, 3):
            os.unlink(f"{self.uploads}/2026/08/{number}.pdf")
        self.wait_packages(["incomplete"] * 3 + ["complete"] * 6)
        for number in (1, 2, 3):
            self.save(f"2026/08/{number}.pdf", self.sent[f"2026/08/{number}.pdf"])
        self.wait_packages(["complete"] * 9)
        self.wait_safe_without_doubt(PAST_THE_ALARM_S)
        self.assertEqual(self.said("notes", "files-without-rows"), [])

        # A migration changes the paths row by row, and moves the files much later.
        for number in range(1, 10):
            self.sql(f"UPDATE content SET blb_path = replace(blb_path::text, '2026/08/', '2026/09/')::jsonb "
                     f"WHERE ctn_id_content = {number}")
        due = time.time() + PAST_THE_ALARM_S
        wait_for("the recovery point to pass the migration", lambda: self.recovery_point() > due, 120, 1)
        self.assertEqual(self.said("alarms", ALARM), [])
        shutil.move(f"{self.uploads}/2026/08", f"{self.uploads}/2026/09")
        self.wait_packages(["complete"] * 9)

    def test_a_mapping_without_rules_for_files_gives_a_note(self):
        self.open_office(1)
        self.use_mapping(self.shipped)
        self.wait_safe_without_doubt()
        for number in (1, 2, 3):
            self.bid(number, 1, rows=False)
        self.wait_safe_without_doubt(PAST_THE_ALARM_S)
        self.assertTrue(self.said("notes", "files-without-rows"))
        self.sql("UPDATE paket SET pkt_nama = 'Jalan'")
        wait_for("the note to end", lambda: not self.said("notes", "files-without-rows"))

    def test_four_silent_days(self):
        self.open_with_bids()
        self.bid(4, 1)
        self.wait_safe_without_doubt()
        wrote = [source["last_write"] for source in self.cluster.status()["sources"]]
        self.assertRegex(self.cluster.ctl("status").out, r"(?s)Database.*last write \d")
        self.assertRegex(self.cluster["jambi"].get("/?lang=en")[1], r"database: last write \d")
        self.assertEqual(self.said("notes", "spse-silent"), [])

        timers = self.preloaded(timers_ahead_by(4 * 86400))["LD_PRELOAD"]
        later = {"LD_PRELOAD": f"{timers} {FAKETIME}", "FAKETIME": "+4d",
                 "FAKETIME_DONT_FAKE_MONOTONIC": "1", "FAKETIME_FORCE_MONOTONIC_FIX": "0", "NO_FAKE_STAT": "1"}
        for daemon in (self.agent, *self.cluster):
            daemon.terminate()
        os.environ.update(later)
        self.addCleanup(lambda: [os.environ.pop(name) for name in later])
        self.cluster.start()
        self.agent.start()
        note, = wait_for("the note", lambda: self.said("notes", "spse-silent"), 90)
        self.assertIn("nothing to postgres/uji for 4 days", note["text"])
        wait_for("the log to be safe", lambda: self.cluster.try_ctl("check").code == 0, 90)
        self.assertEqual([source["last_write"] for source in self.cluster.status()["sources"]], wrote)
        chat = self.serve(Webhook)
        self.configure(self.cluster, webhook_to(chat))
        self.notify()
        self.assertRegex(chat.received[0], r"(?s)Kembar at tebo: Note: tebo: does SPSE still work here\?.*"
                                           r"Weekly report: all is well.*database: last write")


class TakeoverTest(TakeoverCase):
    """Here only its path assigns a file to a package."""

    def test_a_takeover_states_the_earlier_recovery_point(self):
        for package in (11, 12, 13):
            self.tebo.upload(f"paket/{package}/penawaran.pdf", b"whole")
            self.tebo.server.sql("epns_prod", f"UPDATE paket SET nama = 'has a bid' WHERE id = {package}")
        wait_recovery_point(self.cluster.status, time.time(), 90, 0.5)
        first = time.time()
        for package in (21, 22, 23):
            self.tebo.upload(f"paket/{package}/penawaran.pdf", b"its row is in another database")
        wait_alarm(self.cluster.status, ALARM, seconds=90, poll_s=0.5)
        for node in self.cluster:
            wait_for("the count", lambda node=node: node.labelled("kembar_log_packages", state="incomplete") == 3)
            self.assertEqual([one["package"] for one in self.cluster.packages(node.name)
                              if one["state"] == "incomplete"], ["paket/21", "paket/22", "paket/23"])

        done = self.take_over(self.jambi)
        self.assertNotIn("nothing is lost", done.err)
        self.assertIn("SPSE seems to have left postgres/spse", " ".join(done.err.split()))
        self.assertTrue(0 < seconds_of(json.loads(done.out)["safe_until"]) < first)
        self.assertLess(seconds_of(json.loads(done.out)["recovery"]["rows_until"]), first)
        self.start_agent_of(self.jambi)
        wait_recovery_point(self.cluster.status, time.time(), 90, 0.5)
        self.assertNotIn(ALARM, [alarm["id"] for alarm in self.cluster.status()["alarms"]])


if __name__ == "__main__":
    main()
