#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: both, in the first with UndoFiles.test_files_come_back_with_their_rows
"""`change undo` brings back the files of the rows that it revives, and no others."""
import os
import shlex

from attachments_case import FILES, AttachmentsCase
from cluster import main
from documents_case import MAPPING, read
from interfaces import assert_keys_kept
from pg_case import DATABASE

FIRST_TWO = ["1/bid%201.pdf", "2/bid%202.pdf"]  # as JSON has them
PHOTOS = '[[document_column]]\ntable = "public.foto"\ncolumn = "berkas"\n'


class UndoFiles(AttachmentsCase):
    def open_bids(self, count):
        self.open_office(count)
        for number in range(1, count + 1):
            self.upload(number, f"{number}/bid {number}.pdf")
            self.attach(number, number)
        self.upload(99, "other.pdf")  # the agent takes an empty folder for a missing disk
        self.use_mapping(self.shipped + FILES)
        self.wait_rows_and_files()

    def delete(self, sql, *files):
        """The application deletes the files first. Returns the number of the change."""
        for number in files:
            os.remove(f"{self.uploads}/{number}/bid {number}.pdf")
            os.rmdir(f"{self.uploads}/{number}")
        self.identical(self.cluster)
        self.sql(f"BEGIN; {sql}; COMMIT")
        self.wait_captured(self.agent)
        return max(one["index"] for one in self.cluster.ctl_json("change", "list")["changes"])

    def undo(self, *words):
        return self.cluster.ctl_json("--yes", "change", "undo", *words, "--dsn", self.server.dsn(DATABASE, user="epns"))

    def files(self):
        paths = [os.path.join(folder, name) for folder, _, names in os.walk(self.uploads) for name in names]
        return {os.path.relpath(path, self.uploads): read(path) for path in paths if ".kembar-canary" not in path}

    def test_files_come_back_with_their_rows(self):
        self.open_bids(5)
        slip = self.delete("DELETE FROM dok_penawaran WHERE psr_id < 5; DELETE FROM content WHERE ctn_id_content < 5"
                           " AND ctn_id_content <> 2", 1, 2, 3, 4, 5)
        self.assertRegex(self.cluster.ctl("change", "list").out, r"1/bid 1\.pdf, 3/bid 3\.pdf, 4/bid 4\.pdf")
        del self.sent["5/bid 5.pdf"], self.sent["4/bid 4.pdf"]
        own = self.sent["3/bid 3.pdf"]
        self.upload(30, "3/bid 3.pdf")
        self.upload(4, "4/other.pdf", version=2)
        self.wait_rows_and_files()
        before = self.files()
        planned = self.undo(slip, "--dir", self.uploads, "--dry-run")
        self.assertEqual(self.files(), before)
        self.check_that_a_restore_meets_the_same_conflicts(slip)
        answer = self.undo(slip, "--dir", self.uploads)
        for one in (planned, answer):
            self.assertEqual((one["returned"], one["files"]), (3, FIRST_TWO))
            self.assertEqual([row["cause"] for row in one["held_back"]], ["file-taken"] * 4)
        self.assertEqual(self.files(), self.sent)
        self.assertEqual(self.sql("SELECT psr_id FROM dok_penawaran ORDER BY 1").split(), ["1", "2", "5"])
        self.assertEqual(self.undo(slip, "--dry-run")["held_back"], answer["held_back"])  # the log knows it too

        self.sql("DELETE FROM content WHERE ctn_id_content = 30")
        os.remove(self.uploads + "/3/bid 3.pdf")
        self.assertEqual(self.undo(slip, "--dir", self.uploads)["returned"], 2)
        self.assertEqual(self.files(), self.sent | {"3/bid 3.pdf": own})

    def check_that_a_restore_meets_the_same_conflicts(self, slip):
        words = ["--output", "json", "restore", "postgres", "--dsn", self.server.dsn(DATABASE, user="epns"), "--as-of",
                 str(slip - 1), "--table", "public.content", "--table", "public.dok_penawaran", "--dry-run"]
        refused = self.cluster.try_ctl(*words)
        self.assertEqual((refused.code, refused.json()["tables"]), (1, []), str(refused))
        kept = self.cluster.ctl(*words, "--keep-newer").json()
        for one in (refused.json(), kept):
            self.assertEqual([row["cause"] for row in one["held_back"]], ["file-taken"] * 4)
        self.assertEqual(sum(table["inserted"] for table in kept["tables"]), 3)
        self.assertEqual([file["path"] for file in kept["missing_files"]], FIRST_TWO)

    def test_without_the_folder_it_names_one_command(self):
        self.open_bids(2)
        slip = self.delete("DELETE FROM dok_penawaran; DELETE FROM content WHERE ctn_id_content < 3", 1, 2)
        answer = self.undo(slip)
        self.assertEqual((answer["returned"], [one["path"] for one in answer["missing_files"]]), (4, FIRST_TWO))
        assert_keys_kept("change undo with files", "change undo",
                         {key: answer[key] for key in ("files", "missing_files", "files_command", "unchecked_files")})
        words = shlex.split(answer["files_command"].partition("kembarctl ")[2])
        self.cluster.ctl(*(self.uploads if word == "DIR" else word for word in words))
        self.assertEqual(self.files(), self.sent)

        os.remove(self.uploads + "/2/bid 2.pdf")
        again = self.undo(slip, "--dir", self.uploads)
        self.assertEqual((again["returned"], again["files"], again["files_command"]), (0, FIRST_TWO[1:], None))
        self.assertEqual(self.files(), self.sent)

    def test_many_files_by_column_and_by_path(self):
        self.open_office(2)
        self.sql("CREATE TABLE foto AS SELECT 'foto/' || n AS berkas FROM generate_series(1, 120) n")
        for path in [*(f"foto/{n}" for n in range(1, 121)), "paket/1/a", "paket/2/a"]:
            self.sent[path] = self.content(50)
            self.write(path, self.sent[path])
        self.use_mapping(self.shipped + MAPPING + PHOTOS)
        self.wait_rows_and_files()
        slip = self.delete("DELETE FROM foto; DELETE FROM peserta WHERE psr_id = 1;"
                           "DELETE FROM lelang_seleksi WHERE lls_id = 1; DELETE FROM paket WHERE pkt_id = 1")
        for path in ("foto/1", "foto/10", "paket/1/a", "paket/2/a"):
            os.remove(f"{self.uploads}/{path}")
        del self.sent["paket/2/a"]
        self.assertEqual(self.undo(slip, "--dir", self.uploads)["files"], ["foto/1", "foto/10", "paket/1/a"])
        self.assertEqual(self.files(), self.sent)


if __name__ == "__main__":
    main()
