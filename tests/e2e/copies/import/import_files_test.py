#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""Files as offices save them, against a real log: workbooks, corrections, releases out of order, and files that are
too large. The readers themselves are tested in tests/unit/copies/import."""
import datetime
import decimal
import json
import os
import sys
import zipfile

from cluster import ClusterTest, main, program, run

sys.path.append("/usr/lib/python3/dist-packages")  # for a Python that is not Debian's
import xlsxwriter  # noqa: E402

COLUMNS = ["package", "title", "unit", "value", "method", "vendor", "contract_number", "contract_date"]
HEADER = ";".join(COLUMNS) + "\n"
ROW = "manual/1;Meja kantor;Dinas A;999995334.78;PL;CV Satu;001;2026-08-05\n"
GIB = 1 << 30


def release(number, day, title, amount):
    return {"ocid": "ocds-a-1", "id": number, "date": f"2026-01-{day}T00:00:00Z",
            "tender": {"title": title, "value": {"amount": amount, "currency": "IDR"}}}


class ImportFiles(ClusterTest):
    def setUp(self):
        super().setUp()
        self.cluster = self.start_cluster("tebo", "jambi")

    def load(self, form, *paths, code=0):
        done = self.cluster.try_ctl("--output", "json", "import", form, *paths)
        self.assertEqual(done.code, code, str(done))
        return done.json()

    def stated(self):
        return {one["package"]: (one["title"], one["value"]) for one in self.cluster.packages()}

    def capped(self, memory, *words):
        return run("prlimit", f"--as={memory}", program("kembarctl"), "--node", self.cluster.addresses, *words)

    def workbook(self, name, **options):
        """Returns a workbook with a cover, a hidden sheet and one contract, and the sheet of that contract."""
        book = xlsxwriter.Workbook(self.path(name), options)
        book.add_worksheet("Sampul").write(0, 0, "Pemerintah Kabupaten")
        hidden = book.add_worksheet("Lama")
        hidden.write_row(0, 0, COLUMNS)
        hidden.write_row(1, 0, ["manual/lama"] * 8)
        hidden.hide()
        sheet = book.add_worksheet("Kontrak")
        sheet.merge_range("B1:I1", "DAFTAR PENGADAAN")
        sheet.write_row(2, 1, [column.upper() for column in COLUMNS])
        sheet.write_row(3, 1, ["manual/1", "", "Dinas A", "", "PL", "CV\r\nSatu"])
        sheet.write_rich_string(3, 2, "Meja ", book.add_format({"bold": True}), "kantor")
        rupiah = book.add_format({"num_format": '"IDR "#,##0'})
        sheet.write_formula(3, 4, "=2*499997667.39", rupiah, decimal.Decimal("999995334.77999997"))
        sheet.write_number(3, 7, 1, book.add_format({"num_format": "000"}))
        sheet.write_datetime(3, 8, datetime.date(2026, 8, 5), book.add_format({"num_format": "[$-421]dd mmmm yyyy"}))
        return book, sheet

    def test_a_workbook_gives_the_same_as_its_csv(self):
        self.load("manual", self.path("clean.csv", HEADER + ROW))
        for options in ({}, {"date_1904": True}, {"constant_memory": True}):
            self.workbook("same.xlsx", **options)[0].close()
            answer = self.load("manual", self.path("same.xlsx"))
            self.assertEqual((answer["read"], answer["unchanged"]), (1, 1), options)
        self.assertIn('the sheet "Sampul" is not read',
                      self.cluster.ctl("import", "manual", self.path("same.xlsx")).err)

        book, sheet = self.workbook("faults.xlsx")
        for row in (5, 6, 7):
            sheet.write_row(row, 1, ["manual/2", "Atap", "Dinas A", 5, "PL", "CV", "002", "5 Agustus 2026"])
        sheet.write_number(5, 7, 2026080500000001.0)
        sheet.write_datetime(6, 7, datetime.date(2026, 1, 1), book.add_format({"num_format": 17}))
        sheet.write_formula(7, 6, "=NA()", None, "#N/A")
        book.close()
        rejected = self.load("manual", self.path("faults.xlsx"), code=1)["rejected"]
        self.assertEqual([one["row"] for one in rejected], [6, 7, 8])
        for one, cause in zip(rejected, ("has lost digits", "has become a date", '"VENDOR": "#N/A" is an error')):
            self.assertIn(cause, one["reason"])

        book, _ = self.workbook("two.xlsx")
        second = book.add_worksheet("September")
        second.write_row(0, 0, COLUMNS)
        second.write_row(1, 0, ROW.split(";"))
        book.close()
        self.assert_one_line_error(self.cluster.try_ctl("import", "manual", self.path("two.xlsx")),
                                   '"Kontrak" and "September"', code=1)

        with xlsxwriter.Workbook(self.path("rup.xlsx")) as book:
            sheet = book.add_worksheet()
            sheet.write_row(0, 0, ["Kode RUP", "Nama Paket", "Pagu (Rp)"])
            sheet.write_row(1, 0, [7000, "", 5])
            sheet.write_row(2, 0, [7001, "", 750000])
            sheet.merge_range("B2:B3", "Kursi")
        self.assert_one_line_error(self.cluster.try_ctl("import", "manual", self.path("rup.xlsx")),
                                   "import rup", code=1)
        self.load("rup", self.path("rup.xlsx"))
        self.assertEqual(self.stated()["rup/7001"], ("Kursi", "750000"))

    def test_the_last_import_counts(self):
        right = self.path("right.csv", HEADER + ROW)
        wrong = self.path("wrong.csv", HEADER + ROW.replace("999995334.78", "15").replace("manual/1", "1"))
        for path, value in ((right, "999995334.78"), (wrong, "15"), (right, "999995334.78"), (wrong, "15")):
            self.assertEqual(self.load("manual", path)["appended"], 1)
            self.assertEqual(self.stated(), {"manual/1": ("Meja kantor", value)})
        self.assertEqual(self.load("manual", right, wrong)["appended"], 0, "the log ends with these two")

        newer = self.path("newer.json", json.dumps(release(2, 20, "Baru", 9)))
        older = self.path("older.json", json.dumps([release(1, 15, "Lama", 5), release(0, 10, "Awal", 4)]))
        for paths, appended in (([newer], 1), ([older], 2), ([older], 0), ([newer, older], 0)):
            self.assertEqual(self.load("ocds", *paths)["appended"], appended)
            self.assertEqual(self.stated()["ocds-a-1"], ("Baru", "9"))

    def test_a_log_with_a_misread_row_is_mended(self):
        row = '{"id":1,"nama":"Meja","total_pagu":"Rp 750.000"}'
        self.cluster.ctl("append", "--package", "rup/1", "--item", "rup", "--file", self.path("row", row),
                         "--title", "Meja")
        path = self.path("rup.json", f"[{row}]")
        self.assertEqual([self.load("rup", path)["appended"] for _ in range(2)], [1, 0])
        self.assertEqual(self.stated()["rup/1"], ("Meja", "750000"))
        contract = dict(zip(COLUMNS[1:], ROW.strip().replace("001", "001\u00a0").split(";")[1:]),
                        recommendation_letter="", attachments=[])
        self.cluster.ctl("append", "--package", "manual/1", "--item", "manual/001\u00a0",
                         "--file", self.path("contract", json.dumps(contract)))
        self.assertEqual(self.load("manual", self.path("pasted.csv", HEADER + ROW))["appended"], 0, "no twin appears")

    def test_reasons_are_few_and_in_the_readers_language(self):
        path = self.path("dates.csv", "DAFTAR\n" + HEADER + ROW.replace("2026-08-05", "kemarin") * 2000)
        done = run(program("kembarctl"), "--node", self.cluster.addresses, "import", "manual", path,
                   env={"KEMBAR_LANG": "id"})
        self.assertEqual((done.code, done.out), (1, "dibaca 2.000, ditambahkan 0, tidak berubah 0, ditolak 2.000\n"))
        lines = done.err.splitlines()
        self.assertEqual(len(lines), 12, done.err)
        self.assertRegex(lines[1], r' 3 +kolom "contract_date": "kemarin" bukan tanggal')
        self.assertRegex(lines[-1], r" 13-2002 .* 1\.990 lagi")
        self.assertEqual(len(self.load("manual", path, code=1)["rejected"]), 2000, "programs get every row")

    def test_limits_come_before_memory(self):
        with open(program("kembarctl"), "rb") as binary:
            memory = "unlimited" if b"__asan_init" in binary.read() else GIB  # the sanitizer reserves terabytes
        big = self.path("big.bin", "")
        os.truncate(big, 3 * GIB)
        for words, limit in ((["append", "--package", "p", "--item", "i", "--file"], "16 MiB"),
                             (["import", "ocds"], "512 MiB"), (["import", "manual"], "128 MiB")):
            for path in (big, "/dev/zero"):
                self.assert_one_line_error(self.capped(memory, *words, path), "larger than " + limit, code=1)

        self.workbook("small.xlsx")[0].close()
        sheet = "xl/worksheets/sheet3.xml"
        for pieces, cause in (([b" " * (1 << 20)] * 257, "unpacks to more than 256 MiB"),
                              ([b"<a>" * 200], "nested deeper"),
                              ([b'<!DOCTYPE a [<!ENTITY b "c">]><a/>'], "damaged"), ([b"<worksheet><row>"], "damaged")):
            with zipfile.ZipFile(self.path("small.xlsx")) as small, \
                    zipfile.ZipFile(self.path("odd.xlsx"), "w", zipfile.ZIP_DEFLATED, compresslevel=1) as odd:
                for name in set(small.namelist()) - {sheet}:
                    odd.writestr(name, small.read(name))
                with odd.open(sheet, "w") as part:
                    part.writelines(pieces)
            self.assert_one_line_error(self.capped(memory, "import", "manual", self.path("odd.xlsx")), cause, code=1)

        wide = json.dumps([{"id": 4, "nama": "a", "k" * 60_000: {str(i): 0 for i in range(60_000)}}])
        for form, content in (("rup", wide), ("manual", HEADER + ROW + ";;;;;;;\n" * 1_048_573)):
            done = self.capped(memory, "import", form, self.path("proportion", content))
            self.assertEqual((done.code, done.out), (0, "read 1, appended 1, unchanged 0, rejected 0\n"), str(done))


if __name__ == "__main__":
    main()
