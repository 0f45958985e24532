#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: common/mapping
"""So many attachments that nodes and kembarctl read them all at once, instead of looking each one up."""
import os
import time

from attachments_case import BASE, FILES, AttachmentsCase
from cluster import main, say, wait_for
from documents_case import snapshot

PACKAGES = 9
FILES_IN_ALL = int(os.environ.get("KEMBAR_FILES", "3000"))


class ManyAttachmentsTest(AttachmentsCase):
    def test_three_bad_files_among_thousands(self):
        self.open_office(PACKAGES)
        each = f"FROM generate_series(0, {FILES_IN_ALL - 1}) n"
        self.sql(f"INSERT INTO content SELECT n, 1, now(), "
                 f"jsonb_build_object('filepath', '{BASE}' || n % 50 || '/' || n), "
                 f"length('bid ' || n), decode(md5('bid ' || n), 'hex') {each};"
                 f"INSERT INTO dok_penawaran (dok_id, psr_id, dok_id_attachment) "
                 f"SELECT n, 1 + n % {PACKAGES}, n {each}")
        stored = {number: f"bid {number}" for number in range(FILES_IN_ALL)} | {6: "bid", 7: "BID 7"}
        del stored[8]
        for number, content in stored.items():
            self.write(f"{number % 50}/{number}", content.encode())
        self.use_mapping(self.shipped + FILES)
        self.identical(self.cluster, seconds=120)
        self.wait_captured(self.agent)
        self.wait_packages(["complete"] * 6 + ["incomplete"] * 3, seconds=180, poll_s=3)
        began = time.monotonic()
        self.assertEqual(sum(package["documents"] for package in self.cluster.packages()), len(stored))
        say(f"package list took {time.monotonic() - began:.2f} s for {FILES_IN_ALL} files")
        wait_for("no note to say that rows or files belong to no package", lambda: not any(
            note["id"].startswith("loose-") for note in self.cluster.status()["notes"]), 180, 1)
        target, report = self.restore_documents(self.cluster, "--package", "7", "--package", "9")
        self.assertEqual(set(snapshot(target)), {f"{n % 50}/{n}".encode() for n in stored if n % PACKAGES in (6, 8)})
        self.assertEqual([one["path"] for one in report["dangling"] + report["differing"]], ["8/8", "6/6"])


if __name__ == "__main__":
    main()
