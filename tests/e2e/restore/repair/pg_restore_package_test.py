#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""Somebody deletes a package or a file in the running application, and the agent records that. `package show` must
say so, and the command that it prints must bring everything back, with the plain role of the application.
"""
import os
import shlex
import shutil

from attachments_case import FILES, AttachmentsCase
from cluster import SOURCE, main, wait_for
from documents_case import read, snapshot
from pg_case import DATABASE

APPLICATION = 4711  # the user and the group of the uploads, if the test runs as root
TABLES = ["paket", "lelang_seleksi", "peserta", "dok_penawaran", "content", "kontrak", "ekontrak.pembayaran", "rekanan"]


class RestorePackageTest(AttachmentsCase):
    def setUp(self):
        super().setUp()
        self.open_office(3)
        for package in (1, 2, 3):
            self.upload(package, f"2026/{package}/harga.rhs")
            self.upload(package, f"2026/{package}/surat teknis.pdf", version=2)
            self.attach(package, package)
        self.sql("INSERT INTO kontrak (kontrak_id, lls_id) VALUES (1, 1);"
                 "INSERT INTO ekontrak.pembayaran VALUES (1, 1, 500), (1, 2, 700)")
        for folder, _, names in os.walk(self.uploads):
            os.chmod(folder, 0o700 if folder.endswith("/1") else 0o750)
            for path in [folder] + [os.path.join(folder, name) for name in names]:
                if os.geteuid() == 0:
                    os.chown(path, APPLICATION, APPLICATION)
        # The mapping does not name the payments. They hang on the package only by their foreign key.
        self.use_mapping(read(os.path.join(SOURCE, "deploy/config/spse-mapping.toml")).decode()
                         + FILES)
        self.wait_packages(["complete"] * 3)
        wait_for("the log to have the folder's mode", lambda: any(
            record["item"].endswith("/2026/1") and "0700" in record.get("payload", "")
            for record in self.cluster.records()), 60)
        self.dsn = self.server.dsn(DATABASE, user="epns")

    def state(self):
        owners = {}
        for folder, _, names in os.walk(self.uploads):
            for path in [folder] + [os.path.join(folder, name) for name in names]:
                facts = os.stat(path)
                owners[path] = (facts.st_uid, facts.st_gid, facts.st_mode)
        rows = self.sql("".join(f"SELECT t::text FROM {table} t ORDER BY 1;" for table in TABLES))
        return rows, snapshot(self.uploads), owners

    def restore(self, *words):
        return self.cluster.try_ctl("restore", "package", *words, "--dsn", self.dsn, "--dir", self.uploads)

    def remove_file(self, path):
        os.remove(os.path.join(self.uploads, path))

    def test_what_was_deleted_comes_back(self):
        self.check_a_whole_package()
        self.check_one_file()
        self.check_newer_data_stays()
        self.check_inherited_and_left_rows()
        self.check_a_row_of_another_package_is_named()

    def check_a_whole_package(self):
        self.sql("INSERT INTO lelang_seleksi (lls_id, pkt_id, lls_versi_lelang) VALUES (10074391000, 1, 2)")
        self.sql("INSERT INTO peserta (psr_id, lls_id, rkn_id) VALUES (9, 1, 2)")
        self.sql("DELETE FROM peserta WHERE psr_id = 9")  # he has withdrawn, and must not come back
        self.wait_rows_and_files()
        before = self.state()
        shutil.rmtree(os.path.join(self.uploads, "2026/1"))
        self.sql("DELETE FROM content WHERE ctn_id_content = 1")
        self.wait_captured(self.agent)
        self.sql("DELETE FROM paket WHERE pkt_id = 1")
        self.wait_rows_and_files()
        deleted = self.state()

        for word in ("Paket 1", "10074391000"):
            self.assertIn("paket/1", self.cluster.ctl("package", "find", word).out)
        told = self.cluster.ctl("package", "show", "1").out
        self.assertRegex(told, r"^This package was deleted at \d\d:\d\d:\d\d")
        self.assertNotIn("Complete", told)
        self.assertEqual(self.show(1)["state"], "deleted")
        self.assertRegex(self.text(1, "id"), "^Paket ini dihapus pada")
        old_way = self.cluster.ctl("restore", "postgres", "--dsn", self.dsn, "--package", "1")
        self.assertNotIn("repaired", old_way.out)
        self.assertIn("kembarctl restore package paket/1", old_way.err)

        self.assertIn("gets back 10 rows and 2 files", self.restore("1", "--dry-run").out)
        self.assertEqual(self.state(), deleted)
        self.sql("ALTER TABLE kontrak ADD CONSTRAINT ditutup CHECK (false)")
        self.assert_one_line_error(self.restore("1"), "ditutup", "nothing was written")
        self.assertEqual(self.state(), deleted)
        self.sql("ALTER TABLE kontrak DROP CONSTRAINT ditutup")

        printed = shlex.split(told.split("Next: ")[1])
        words = printed[printed.index("restore"):]
        self.assertIn("Restored: ", self.cluster.ctl(*[{"DSN": self.dsn, "DIR": self.uploads}.get(word, word)
                                                       for word in words]).out)
        self.assertEqual(self.state(), before)
        self.wait_packages(["complete"] * 3)
        self.wait_rows_and_files()
        self.cluster.ctl("compare", "postgres", "--dsn", self.dsn)
        self.assertIn("Nothing was restored", self.restore("1").out)
        self.assertEqual(self.state(), before)

    def check_one_file(self):
        before, path = self.state(), "2026/2/surat teknis.pdf"
        for restore in (["package", "2", "--dsn", self.dsn, "--dir", self.uploads],
                        ["documents", "--to", self.uploads, "--path", os.path.join(self.uploads, path)]):
            self.remove_file(path)
            self.wait_packages(["complete", "incomplete", "complete"])
            told = self.text(2)
            self.assertRegex(told, rf"(?s)was deleted at .*: {path}\..*Next: .*kembarctl restore package paket/2")
            self.assertNotIn("upload", told)
            self.cluster.ctl("restore", *restore)
            self.assertEqual(self.state(), before)
            self.wait_packages(["complete"] * 3)
        target, report = self.restore_documents(self.cluster, "--path", "2026/3")
        self.assertEqual((report["files"], len(snapshot(target))), (2, 2))
        self.assert_one_line_error(self.cluster.try_ctl("restore", "documents", "--to", target, "--path", "2026/3/h"),
                                   "has no file 2026/3/h")

    def check_newer_data_stays(self):
        self.wait_rows_and_files()
        before, moment = self.state(), str(self.cluster.status()["commit_index"])
        self.sql("UPDATE paket SET pkt_nama = 'Baru' WHERE pkt_id = 3; DELETE FROM peserta WHERE psr_id = 3")
        self.write("2026/3/harga.rhs", b"newer")
        self.remove_file("2026/3/surat teknis.pdf")
        self.wait_rows_and_files()
        changed = self.state()
        refused = self.restore("3", "--as-of", moment, "--yes")
        self.assertEqual(refused.code, 1, str(refused))
        self.assertRegex(refused.out, r"(?s)public\.paket +3 +pkt_nama.*2026/3/harga\.rhs")
        self.assertEqual(self.state(), changed)

        self.assertIn("got back 2 rows and 1 file", self.restore("3", "--as-of", moment, "--keep-newer").out)
        self.assertEqual(self.sql("SELECT pkt_nama FROM paket WHERE pkt_id = 3"), "Baru")
        self.assertEqual(read(os.path.join(self.uploads, "2026/3/harga.rhs")), b"newer")
        self.assertEqual(self.restore("3", "--as-of", moment, "--overwrite").code, 0)
        self.assertEqual(self.state()[:2], before[:2])
        wait_for("the package to be whole again", lambda: self.show(3)["deleted"] is None)

    def check_a_row_of_another_package_is_named(self):
        self.wait_rows_and_files()
        words = ["3", "--as-of", str(self.cluster.status()["commit_index"]), "--overwrite"]
        offer = [*words, "--dry-run", "--output", "json"]
        self.assertEqual(len(self.restore(*offer).json()["replaced_files"]), 1)
        self.assertNotIn("lacks nothing", self.restore(*words, "--dry-run").out)
        self.sql("UPDATE peserta SET lls_id = 2, rkn_id = 2 WHERE psr_id = 3")
        self.wait_rows_and_files()
        self.assertEqual(self.restore(*offer).json()["replaced_files"], [])
        self.assertRegex(self.restore(*words[:-1]).out, r"(?s)changed later.*paket/2 +public\.peserta +3")
        for more in (["--dry-run"], []):
            self.assertRegex(self.restore(*words, *more).out, r"(?s)other packages.*paket/2 +public\.peserta +3")
        self.wait_rows_and_files()
        # The row has taken its replaced file to the other package and back.
        for package, paths in (("2", []), ("3", ["2026/3/harga.rhs"])):
            offered = self.restore(package, "--dry-run", "--output", "json").json()["replaced_files"]
            self.assertEqual([one["path"] for one in offered], paths)

    def check_inherited_and_left_rows(self):
        self.sql("SET ROLE epns; CREATE TABLE peserta_2025 (PRIMARY KEY (psr_id)) INHERITS (peserta);"
                 "CREATE TABLE riwayat (id int PRIMARY KEY, paket int);"
                 "CREATE TABLE pengamat (LIKE riwayat INCLUDING ALL);"
                 "CREATE TABLE sesi (LIKE riwayat INCLUDING ALL);"
                 "INSERT INTO peserta_2025 (psr_id, lls_id, rkn_id) VALUES (71, 2, 1), (72, 3, 1);"
                 "INSERT INTO riwayat VALUES (51, 2), (52, 2), (53, 3); INSERT INTO pengamat VALUES (61, 2);"
                 "INSERT INTO sesi VALUES (2, 999)")
        tables = ("peserta_2025", "riwayat", "pengamat", "sesi")

        def counts():
            return [int(self.sql(f"SELECT count(*) FROM {table}")) for table in tables]

        wait_for("the new tables", lambda: {f"row/public.{table}" for table in tables} <= {
            record["item"].rsplit("/", 1)[0] for record in self.cluster.records()}, 60)
        self.wait_rows_and_files()
        moment = str(self.cluster.status()["commit_index"])
        self.sql("DELETE FROM peserta WHERE psr_id = 72")
        self.cluster.ctl("restore", "postgres", "--dsn", self.dsn, "--table", "public.peserta", "--as-of", moment)
        self.assertEqual(counts(), [2, 3, 1, 1])

        self.sql("DELETE FROM sesi")  # by chance at the same time
        self.sql("DELETE FROM pengamat WHERE paket = 2")
        self.sql("BEGIN; DELETE FROM riwayat WHERE paket = 2; DELETE FROM peserta WHERE lls_id = 2;"
                 "DELETE FROM paket WHERE pkt_id = 2; COMMIT")
        self.wait_rows_and_files()
        self.assertEqual([one["package"] for one in self.cluster.ctl_json("package", "list", "--state", "deleted")],
                         ["paket/2"])
        self.assertEqual(self.restore("2", "--dry-run", "--output", "json").json()["left_tables"],
                         [{"name": "public.pengamat", "rows": 1}, {"name": "public.riwayat", "rows": 2}])
        told = self.restore("2").out
        self.assertRegex(told, r"(?s)Restored: .*are not restored.*public\.riwayat +2")
        self.assertEqual(counts(), [2, 1, 0, 0])
        self.wait_rows_and_files()
        printed = shlex.split(told.splitlines()[-1])
        again = self.cluster.ctl(*[{"DSN": self.dsn, "DIR": self.uploads}.get(word, word)
                                   for word in printed[printed.index("restore"):]])
        self.assertNotIn("are not restored", again.out)
        self.assertEqual(counts(), [2, 3, 1, 0])
        self.assert_one_line_error(self.restore("2", "--also", "public.riwaya"), "public.riwaya")


if __name__ == "__main__":
    main()
