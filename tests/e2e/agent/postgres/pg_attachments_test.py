#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: common/mapping
"""Packages whose rows hold numbers of a table of files: their states, what follows these numbers, and a mapping that
is changed and taken back."""
import os

from attachments_case import FILES, AttachmentsCase
from cluster import main, wait_for
from documents_case import read, snapshot
from pg_case import DATABASE

WHOLE, LACKS = "complete", "incomplete"
BY_PATH = '[[document]]\npath = "{key}/**"\npackage = "paket/{key}"\n'


class AttachmentsTest(AttachmentsCase):
    def test_each_flaw_makes_exactly_its_packages_incomplete(self):
        self.open_office(8)
        self.upload(10, "2019/bersama.pdf")
        self.attach(10, 1, 2, 3, 8)
        self.upload(11, "2019/satu.pdf")
        self.upload(11, "2019/satu lagi.pdf", version=2)
        self.attach(11, 1)
        self.announce(12, "2019/hilang.pdf")
        self.attach(12, 2, 7)
        self.upload(19, "2019/npwp.pdf")  # that of a vendor
        self.use_mapping(self.shipped + FILES)
        self.wait_captured(self.agent)
        # These come through the stream, and the rows that hold the numbers come first.
        for number, package in ((13, 3), (14, 4), (15, 5)):
            self.attach(number, package)
        self.write("2019/pendek.pdf", self.announce(13, "2019/pendek.pdf")[:1_000])
        self.write("2019/diubah.pdf", self.announce(14, "2019/diubah.pdf")[::-1])
        self.identical(self.cluster)
        self.wait_captured(self.agent)
        self.wait_packages([WHOLE, LACKS, LACKS, LACKS, LACKS, WHOLE, LACKS, WHOLE])
        self.check_texts()
        self.check_documents_follow()
        for name in ("hilang", "pendek", "diubah"):
            self.write(f"2019/{name}.pdf", self.sent[f"2019/{name}.pdf"])
        self.upload(15, "2019/terlambat.pdf")
        self.wait_packages([WHOLE] * 8)
        self.check_rows_follow()

    def check_texts(self):
        for package, flaw, english, indonesian in (
                (2, "no-file", "The file 2019/hilang.pdf is missing", "File 2019/hilang.pdf tidak ada"),
                (3, "size-differs", "pendek.pdf differs: it has 1,000 bytes, but SPSE states 3,000", "Ukuran file"),
                (4, "hash-differs", "The hash of the file 2019/diubah.pdf differs", "Hash file"),
                (5, "no-row", "The attachment 15 has no row in the table public.content", "Lampiran 15 tidak punya")):
            self.assertEqual([one["flaw"] for one in self.show(package)["flaws"]], [flaw])
            self.assertRegex(self.text(package), f"^Incomplete: .*{english}")
            self.assertIn(indonesian, self.text(package, "id"))
        self.assertRegex(self.text(1), r"^Complete\b.*: 3 of 3 documents")

    def check_documents_follow(self):
        target, _ = self.restore_documents(self.cluster, "--package", "1")
        self.assertEqual(sorted(snapshot(target)), [b"2019/bersama.pdf", b"2019/satu lagi.pdf", b"2019/satu.pdf"])
        self.assertEqual(read(os.path.join(target, "2019/satu.pdf")), self.sent["2019/satu.pdf"])
        for options in ((), ("--package", "2", "--package", "3", "--package", "4", "--package", "5")):
            _, report = self.restore_documents(self.cluster, *options, name=f"flawed{len(options)}")
            self.assertEqual([(one["package"], one["path"]) for one in report["dangling"]],
                             [("paket/2", "2019/hilang.pdf"), ("paket/5", "attachment/public.content/15")])
            self.assertEqual(sorted(one["package"] for one in report["differing"]), ["paket/3", "paket/4"])
        upload = self.sent["2019/hilang.pdf"]
        for content, dangling in ((upload[::-1], 1), (upload, 0)):  # in the folder, and not yet in the log
            with open(os.path.join(target, "2019/hilang.pdf"), "wb") as file:
                file.write(content)
            self.assertEqual(len(self.restore_documents(self.cluster, "--package", "2")[1]["dangling"]), dangling)
        os.chmod(self.folder, 0o755)  # the server of a drill runs as postgres where we are root
        os.mkdir(self.path("scratch"))
        drilled = self.cluster.try_ctl("drill", "run", "--dir", self.path("scratch"), seconds=240)
        self.assertRegex(drilled.err, "log lacks .* concerns 2 files.*\n.* their rows state.* concerns 2 files")
        os.remove(self.path("flawed0/2019/bersama.pdf"))
        compared = self.compare_documents(self.cluster, "--dir", self.path("flawed0")).json()
        self.assertEqual(sorted(one["package"] for one in compared["missing"] + compared["differing"]),
                         ["paket/1", "paket/2", "paket/3", "paket/8"])

    def check_rows_follow(self):
        self.wait_captured(self.agent)
        self.restore(self.cluster, "jambi", self.server, "pulih")
        dsn = self.server.dsn("pulih")
        self.server.sql("pulih", "DELETE FROM content WHERE ctn_id_content IN (11, 12, 19)")
        compared = self.cluster.try_ctl("--output", "json", "compare", "postgres", "--dsn", dsn).json()
        self.assertEqual([one["package"] for one in compared["differing"]], ["-", "paket/1", "paket/2", "paket/7"])
        self.cluster.ctl("--yes", "restore", "postgres", "--dsn", dsn, "--package", "1")
        self.assertEqual(self.server.sql("pulih", "SELECT ctn_id_content FROM content ORDER BY 1").split(),
                         ["10", "11", "11", "13", "14", "15"])
        # A row that is deleted while the agent is stopped leaves no trace that keeps its packages complete.
        self.assertEqual(self.agent.terminate(), 0)
        self.sql("DELETE FROM content WHERE ctn_id_content = 12")
        self.agent.start()
        self.wait_packages([WHOLE, LACKS, WHOLE, WHOLE, WHOLE, WHOLE, LACKS, WHOLE])

    def received(self):
        return {item["item"]: item["time"] for item in self.show(1)["items"] if "stored_in" in item}

    def living(self):
        """The rows and attachments of the log, each with its package and with the documents that it names."""
        newest = {(record["package"], record["item"]): record for record in self.cluster.records()
                  if record["item"].startswith(("row/public.", "attachment/", "document/"))}
        return {name: record.get("documents") for name, record in newest.items() if record["kind"] == "put"}

    def test_a_mapping_is_changed_and_taken_back(self):
        self.open_office(2)
        # No package has the key 0 or 3.
        self.sql("INSERT INTO log_aktivitas VALUES (1, '2019-07-08', 0), (2, '2019-07-08', 3)")
        self.upload(11, "1/penawaran.pdf")
        self.attach(11, 1)
        self.announce(12, "2/hilang.pdf")
        self.attach(12, 2)
        self.use_mapping(self.shipped)
        self.identical(self.cluster)
        self.wait_captured(self.agent)
        self.wait_packages(["unproven"] * 2)
        self.assertRegex(self.text(1), "^Unproven: rows complete, files not assigned")
        self.assertRegex(self.text(1, "id"), "^Belum terbukti: baris lengkap, file belum dikaitkan")
        self.assertEqual(len(self.cluster.ctl_json("package", "list", "--state", "unproven")), 2)
        restored = self.cluster.ctl("restore", "documents", "--to", self.path("none"), "--package", "1")
        self.assertIn("files not assigned", " ".join(restored.err.split()))
        before, rows = self.living(), self.server.checksum(DATABASE)
        first = {record["item"]: record["time"] for record in self.cluster.records()
                 if record["item"].startswith("document/")}

        self.use_mapping(self.shipped + BY_PATH)
        wait_for("the file to move", lambda: self.received() == first, 60)
        self.wait_packages([WHOLE, WHOLE])
        self.assertIn("a missing file cannot be noticed", self.text(2))

        self.use_mapping(self.shipped + FILES)
        wait_for("the file to move back", lambda: ("-", "document/1/penawaran.pdf") in self.living(), 60)
        self.wait_packages([WHOLE, LACKS])
        self.assertEqual(self.received(), first)
        self.assertNotIn("cannot be noticed", self.text(1))

        # Each of these rules is wrong.
        self.use_mapping(self.shipped.replace('prefix = "paket/"', 'prefix = "salah/"') + """
            [[member]]
            table = "public.content"
            column = "ctn_versi"
            parent = "public.lelang_seleksi"
            [[document_column]]
            table = "public.content"
            column = "blb_path"
            [[document_column]]
            table = "public.paket"
            column = "pkt_nama"
            """)
        wait_for("the rows to move", lambda: [(one["package"], one["state"]) for one in self.cluster.packages()] ==
                 [("salah/1", LACKS), ("salah/2", LACKS)], 60)

        self.use_mapping(self.shipped)
        wait_for("all to be as at first", lambda: self.living() == before, 60)
        self.wait_packages(["unproven"] * 2)
        self.assertEqual(self.server.checksum(DATABASE), rows)
        self.check_member_waits_over_a_restart()

    def check_member_waits_over_a_restart(self):
        self.assertEqual(self.agent.terminate(), 0)
        self.sql("INSERT INTO paket (pkt_id, pkt_nama) VALUES (3, 'Paket 3')")
        self.agent.start()
        wait_for("the member to join its package", lambda: ["-", "paket/3"] == sorted(
            package for package, item in self.living() if item.startswith("row/public.log_aktivitas")), 60)


if __name__ == "__main__":
    main()
