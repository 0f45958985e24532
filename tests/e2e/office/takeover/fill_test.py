#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
# Subjects: agent/documents
"""A new server is filled over a slow link. SPSE starts with the files of its current work, and the old ones follow."""
import os
import time

from cluster import main, wait_for
from fill_case import FillCase
from local_office import tree
from waits import seconds_of, wait_recovery_point


class Fill(FillCase):
    def test_spse_works_while_the_old_files_follow(self):
        self.open_office(files=150, size=40_000)
        owners, began = tree(self.office.tebo.dir), time.time()
        new = self.replace_tebo(bytes_per_s=40_000)
        self.check_dry_run(new)
        done = self.office.take_over(new, "--wait-for", "open").json()
        self.assertEqual((done["old_files_follow"], done["losses"]), (True, []))
        self.assertEqual(self.contents(new), {path: self.files[path] for path in self.current})
        self.assertTrue(all(os.path.isdir(os.path.dirname(f"{new.dir}/{path}")) for path in self.old))

        new.agent.start(wait=False)
        fill = self.start_fill(new)
        self.bids.bid(new, 1, 100)
        new.upload("paket/1/0.pdf", b"SPSE's own")
        os.remove(f"{new.dir}/paket/6/baru.pdf")
        now = time.time()
        wait_for("the new work to reach Jambi", lambda: seconds_of(
            self.cluster.node_status("jambi")["data_until"]) > now, 90, poll_s=0.5)
        self.check_views(new)
        self.cluster.ctl("--yes", "restore", "package", "paket/2", "--dir", new.dir,
                         "--dsn", new.rows_to_compare()[-1])
        self.assertLessEqual({"2.doc", "paket/2/1.pdf"}, self.contents(new).keys())

        fill.kill()
        self.set_link(0)
        ended = self.cluster.ctl("--yes", *self.office.words(new), seconds=120)
        self.assertIn("paket/1/0.pdf", ended.out)
        self.assertNotIn("Stop SPSE in Jambi", ended.err)  # it has never run there
        wait_recovery_point(self.cluster.status, time.time(), 90, poll_s=0.5)
        self.assertEqual(self.alarms(), {})
        changed = {"paket/1/0.pdf": ["put", "put"], "paket/6/baru.pdf": ["put", "delete"]}
        self.assertEqual({path: kinds for path, kinds in self.versions().items() if kinds != ["put"]}, changed)
        self.assertEqual({path for path, _ in tree(new.dir).items() ^ owners.items()}, {"100.doc", *changed})
        self.assertEqual(self.contents(new)["paket/1/0.pdf"], b"SPSE's own")
        self.assertRegex(self.cluster.ctl("report", "--format", "markdown").out,
                         r"(?s)Open tenders restored\W+\d.*End of the fill with old files\W+\d")
        self.assertGreater(seconds_of(done["safe_until"]), began - 30)

    def check_dry_run(self, new):
        dry = self.cluster.ctl_json(*self.office.words(new, "--dry-run", "--wait-for", "open"))
        self.assertEqual((dry["ready"], dry["losses"], dry["warnings"].count("accept-loss")), (True, [], 0), dry)
        self.assertTrue(dry["safe_until"])
        self.assertLess(dry["expected_seconds_open"], dry["expected_seconds"])

    def check_views(self, new):
        self.assertRegex(self.alarms()["old-files-coming"], r"SPSE still lacks \d+ old files")
        self.assertNotIn("packages-incomplete", self.alarms())
        self.assertFalse(self.cluster.status()["safe"])
        states = {one["package"]: one["state"] for one in self.cluster.packages("tebo")}
        self.assertEqual((states["paket/3"], states["paket/7"]), ("arriving", "complete"), states)
        self.assertIn("still on the way", self.cluster.ctl("compare", *new.files_to_compare()).err)


if __name__ == "__main__":
    main()
