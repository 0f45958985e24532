#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""A package shows each document that it once had, and only the printed commands bring it back."""
import os
import shlex

from attachments_case import FILES, AttachmentsCase
from cluster import main
from documents_case import read
from interfaces import assert_keys_kept
from pg_case import DATABASE


class RemovedDocuments(AttachmentsCase):
    def type(self, command, *more):
        values = {"DSN": self.server.dsn(DATABASE, user="epns"), "DIR": self.uploads}
        words = shlex.split(command.partition("kembarctl ")[2])
        return self.cluster.ctl("--yes", *(values.get(word, word) for word in words), *more)

    def documents(self, package):
        return sorted(one["item"].removeprefix("document/") for one in self.show(package)["items"] if "flaw" in one)

    def changes(self, *words):
        return sorted(one["index"] for one in self.cluster.ctl_json("change", "list", *words)["changes"])

    def edit(self):
        """Each package loses its file in another way. Package 7 only moves it, and file 99 is in no package."""
        for number in (50, 60):
            self.upload(number, f"{number}.pdf")
        self.sql("""BEGIN; UPDATE dok_penawaran SET dok_id_attachment = NULL WHERE psr_id = 1;
              DELETE FROM content WHERE ctn_id_content = 1; COMMIT;
            DELETE FROM content WHERE ctn_id_content = 2 AND ctn_versi = 1;
            UPDATE dok_penawaran SET dok_id_attachment = NULL WHERE psr_id = 3;
            DELETE FROM content WHERE ctn_id_content = 3;
            UPDATE dok_penawaran SET dok_id_attachment = NULL WHERE psr_id = 4;
            UPDATE dok_penawaran SET dok_id_attachment = 50 WHERE psr_id = 5;
            BEGIN; UPDATE dok_penawaran SET dok_id_attachment = 61 WHERE psr_id = 6;
              UPDATE content SET ctn_id_content = 61 WHERE ctn_id_content = 60;
              DELETE FROM content WHERE ctn_id_content = 6; COMMIT;
            UPDATE content SET blb_path = replace(blb_path::text, '.pdf', '.baru')::json
              WHERE ctn_id_content IN (7, 99)""")
        for number in (1, 2, 3, 5, 6):
            os.remove(f"{self.uploads}/{number}.pdf")
        for number in (7, 99):
            os.rename(f"{self.uploads}/{number}.pdf", f"{self.uploads}/{number}.baru")
        self.wait_rows_and_files()

    def test_each_way_to_lose_a_document(self):
        self.open_office(7)
        for number in range(1, 8):
            self.upload(number, f"{number}.pdf")
            self.attach(number, number)
        self.upload(2, "teknis.pdf", version=2)
        self.upload(99, "99.pdf")
        self.use_mapping(self.shipped + FILES)
        self.wait_rows_and_files()
        self.edit()
        self.wait_packages(["complete"] * 7)
        self.assertEqual([len(self.changes("--package", f"paket/{n}")) for n in (1, 2, 3)], [1, 1, 2])
        self.assertEqual(self.show(7)["removed_documents"], [])
        self.assertRegex(self.text(2), r"^Complete\b.* 2.pdf was removed at .* kembarctl change undo \d+ ")

        said = self.type("kembarctl restore package paket/1 --dsn DSN --dir DIR").out
        self.assertIn("1.pdf was removed", said)
        self.assertNotIn("lacks nothing", said)
        self.assertFalse(os.path.exists(self.uploads + "/1.pdf"))

        for number in range(1, 7):
            (removed,) = self.show(number)["removed_documents"]
            self.assertEqual((removed["path"], removed["replaced"], removed["file_only"]),
                             (f"{number}.pdf", number >= 5, number == 6))
            for command in removed["commands"]:
                done = self.type(command)
                self.assertNotRegex(done.err + done.out, "incomplete|Not everything comes back")
            self.assertEqual(read(f"{self.uploads}/{number}.pdf"), self.sent[f"{number}.pdf"])
        assert_keys_kept("package show with a removed document", "package show", {"removed_documents": [removed]})
        self.wait_rows_and_files()
        self.assertEqual([self.documents(number) for number in range(1, 7)],
                         [["1.pdf"], ["2.pdf", "teknis.pdf"], ["3.pdf"], ["4.pdf"], ["5.pdf"], ["60.pdf"]])
        self.assertEqual(self.show(1)["removed_documents"], [])

        (move,) = self.changes("--package", "paket/7")
        undone = self.type(f"kembarctl change undo {move} --dsn DSN --dir DIR", "--output", "json").json()
        self.assertEqual([(one["package"], one["files"]) for one in undone["incomplete"]],
                         [("-", ["99.pdf"]), ("paket/7", ["7.pdf"])])
        assert_keys_kept("change undo with an incomplete package", "change undo", {"incomplete": undone["incomplete"]})
        for one in undone["incomplete"]:
            self.type(one["command"])
            self.assertEqual(read(f"{self.uploads}/{one['files'][0]}"), self.sent[one["files"][0]])


if __name__ == "__main__":
    main()
