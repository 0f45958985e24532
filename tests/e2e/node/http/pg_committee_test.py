#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""A member of the committee with a phone, in Chromium: he logs in, finds a tender by its code, reads what is missing,
and prints the statement. Then the office's server is lost, and the statement of disturbance is made at the mirror.

KEMBAR_PICTURES names a directory that keeps the pictures, and the statements as PDF."""
import base64
import datetime
import hashlib
import os
import time
import unittest

import browser
from attachments_case import FILES, AttachmentsCase
from cluster import main, program, run, wait_for
from interfaces import assert_keys_kept
from page_case import add_page

TENDERS = """
INSERT INTO satuan_kerja VALUES (901, 'pupr', 'Dinas PUPR'), (902, 'rsud', 'RSUD Sultan Thaha');
INSERT INTO paket_sirup (id, tahun) VALUES (901, 2026);
UPDATE paket SET pkt_nama = nama, pkt_pagu = pagu FROM (VALUES
  (1, 'Pembangunan Jembatan Sungai Alai', 9275400000), (2, 'Rekonstruksi Jalan Simpang Logpon', 14850000000),
  (3, 'Pengadaan Obat dan Bahan Medis', 3640000000), (4, 'Rehabilitasi Drainase Muara Tebo', 487300000)
) AS baru (id, nama, pagu) WHERE pkt_id = id;
INSERT INTO paket_satker VALUES (1, 901, 901), (2, 901, 901), (3, 902, 901), (4, 901, 901);
UPDATE lelang_seleksi SET lls_id = 10074000509 + 1000 * lls_id;
INSERT INTO jadwal (lls_id, thp_id, dtj_tglawal, dtj_tglakhir)
  SELECT lls_id, 18777, now() - interval '9 days', now() + (CASE pkt_id WHEN 4 THEN -5 ELSE 5 END) * interval '1 day'
  FROM lelang_seleksi"""
CODE = "10074001509"
OF_THE_HOSPITAL = "Obat|RSUD|10074003509|3[.,]640"
ENGLISH = r"\b(the|is|of|and|not|has|are|with)\b"


def seconds(text):
    return datetime.datetime.fromisoformat(text).timestamp()


@unittest.skipUnless(browser.CHROMIUM, "Chromium is not installed (deploy/install-deps.sh test)")
class CommitteeInBrowser(AttachmentsCase):
    def test_from_the_login_to_the_signature(self):
        self.open_office(4)
        self.sql(TENDERS)
        self.upload(10, "2026/dokumen_pemilihan.pdf")
        self.attach(10, 1, 2, 3, 4)
        self.upload(11, "2026/penawaran 1.rhs")
        self.announce(12, "2026/penawaran 2.rhs")
        self.attach(11, 1)
        self.attach(12, 1)
        self.use_mapping(self.shipped + FILES)
        for node in self.cluster:
            add_page(node)
        self.wait_captured(self.agent)
        self.wait_packages(["incomplete", "complete", "complete", "complete"])
        wait_for("a moment", lambda: self.cluster.status()["safe_until"], 60)
        self.cluster.ctl("page", "set", "--office", "LPSE Kabupaten Tebo", "--call", "Ruang server lt. 2 0744 555 0142",
                         "--schedule", "public.jadwal:dtj_tglawal:dtj_tglakhir:thp_id")
        self.password = self.cluster.ctl_json("account", "add", "agus", "--unit", "Dinas PUPR")["password"]
        self.cluster.wait_level()
        self.pictures = os.environ.get("KEMBAR_PICTURES") or self.folder
        self.browser = browser.Browser(self.folder)
        self.addCleanup(self.browser.close)
        self.browser.call("Security.setIgnoreCertificateErrors", ignore=True)  # committee_test.py checks it
        self.find_and_print()
        self.check_statement_of_package()
        self.lose_the_office()

    def look(self, name):
        """Returns the text of the page, which fits a phone, is Indonesian, and tells nothing of the hospital."""
        self.assertEqual(self.browser.troubles, [])
        for width in (1280, 390):
            self.browser.size(width, 844)
            self.browser.picture(os.path.join(self.pictures, f"committee-{name}-{width}.png"))
            self.assertLessEqual(self.browser.ask("document.documentElement.scrollWidth"), width)
        text = self.browser.ask("document.body.innerText")
        self.assertNotRegex(self.browser.ask("document.body.innerHTML"), OF_THE_HOSPITAL + "|kembarctl")
        self.assertNotRegex(text, ENGLISH)
        return text

    def log_in(self, node):
        self.browser.size(390, 844)
        self.browser.open(node.page + "/")
        self.look("login")
        self.browser.type("[name=name]", "agus")
        self.browser.type("[name=password]", self.password)
        self.browser.follow("Masuk")

    def print_page(self, name):
        """Presses the button, and returns the text that goes to paper."""
        self.browser.ask("window.print = () => window.printed = true")
        self.browser.press("Cetak")
        self.assertTrue(self.browser.ask("window.printed"))
        pdf = base64.b64decode(self.browser.call("Page.printToPDF", preferCSSPageSize=True)["data"])
        self.assertRegex(pdf, rb"(?s)^%PDF.*/Count 1\b", "one sheet")
        with open(os.path.join(self.pictures, f"committee-{name}.pdf"), "wb") as out:
            out.write(pdf)
        self.browser.call("Emulation.setEmulatedMedia", media="print")
        text = self.browser.ask("document.body.innerText")
        self.assertNotIn("Cetak", text)
        self.assertIn("Nama, jabatan, dan tanda tangan", text)
        return text

    def find_and_print(self):
        self.log_in(self.cluster["tebo"])
        home = self.look("home")
        for words in ("1 paket tidak lengkap. Nilainya Rp 9.275.400.000.", "3 paket senilai Rp 24.612.700.000"):
            self.assertIn(words, home)
        self.assertIn("Ruang server lt. 2 0744 555 0142", home)
        self.assertIsNone(self.browser.ask("document.querySelector('[href^=tel]')"))
        self.assertLess(self.browser.ask("document.querySelector('[name=q]').getBoundingClientRect().bottom"), 200)
        self.browser.type("[name=q]", "10074003509")
        self.browser.follow("Cari")
        self.assertIn("Tidak ada paket yang ditemukan", self.browser.ask("document.body.innerText"))
        self.browser.type("[name=q]", CODE)
        self.browser.follow("Cari")
        self.assertNotIn("Rekonstruksi", self.look("found"))
        self.browser.follow("Pembangunan Jembatan Sungai Alai")
        package = self.look("package")
        for words in ("Paket ini kekurangan 1 dokumen", "Dokumen 3 tidak ada", CODE,
                      "Download Dokumen Pemilihan"):
            self.assertIn(words, package)
        self.browser.follow("Cetak surat keterangan")
        self.look("statement")
        paper = self.print_page("statement")
        for words in (CODE, "Dokumen 3", hashlib.sha256(self.sent["2026/penawaran 1.rhs"]).hexdigest()):
            self.assertIn(words, paper)
        self.assertNotIn(".rhs", package + paper)

    def report(self, *args, language="en"):
        done = run(program("kembarctl"), "--node", self.cluster.addresses, "report", *args,
                   env={"KEMBAR_LANG": language})
        self.assertEqual(done.code, 0, str(done))
        return done.out

    def check_statement_of_package(self):
        digest = hashlib.sha256(self.sent["2026/penawaran 1.rhs"]).hexdigest()
        self.assertRegex(self.report(CODE), rf"\| 2026/penawaran 1.rhs \| \d+ \w+ 20\d\d [\d:]+ \S+ \| 3 kB "
                                            rf"\| Tebo and Jambi \| `{digest}` \|")
        self.assertIn(f"<dt>Kode tender<dd>{CODE}", self.report("paket/1", "--format", "html", language="id"))
        self.assertIn("Jembatan Sungai Alai", self.cluster.try_ctl("package", "show", CODE).out)
        self.assert_one_line_error(self.cluster.try_ctl("package", "show", "10074009509"), "no package")
        stated = self.cluster.ctl_json("report", CODE)["statement"]
        self.assertEqual([(one["name"], one["flaw"], one["sites"]) for one in stated["documents"]],
                         [("2026/penawaran 2.rhs", "no-file", []),
                          ("2026/dokumen_pemilihan.pdf", "", ["tebo", "jambi"]),
                          ("2026/penawaran 1.rhs", "", ["tebo", "jambi"])])
        self.assertEqual(self.cluster.ctl_json("report")["statement"]["cause"], "none")

    def lose_the_office(self):
        alive = time.time()
        self.sql("UPDATE paket SET pkt_status = 1")
        self.wait_captured(self.agent)
        self.agent.kill9()
        self.cluster["tebo"].kill9()
        lost = time.time()
        wait_for("jambi to notice", lambda: "utama tidak merespons" in self.cluster["jambi"].get("/")[1])
        self.log_in(self.cluster["jambi"])
        self.assertRegex(self.look("critical"), r"(?s)Data SPSE setelah .* mungkin hilang\. Selain kekurangan yang "
                         r"sudah ada sebelumnya, tidak ada tender yang kehilangan file\..*1 tender sudah kekurangan "
                         rf"file pada titik pemulihan: {CODE} Pembangunan Jembatan Sungai Alai \(Dinas PUPR\)")
        self.assertEqual(self.browser.ask("document.querySelector('.sites>.far').offsetTop"),
                         self.browser.ask("document.querySelector('.sites>*').offsetTop"), "both sites are in one row")
        self.browser.follow("Berita Acara Gangguan")
        self.look("disturbance")
        self.assertIn("Seluruhnya 2 paket, senilai Rp 24.125.400.000.", self.print_page("disturbance"))
        during = self.cluster.ctl_json("report")
        self.assertEqual((during["statement"]["cause"], during["statement"]["end"]), ("primary-silent", None))
        self.assertEqual(during["statement"]["safe_until"], during["safe_until"])
        for tender in during["statement"]["open"]["list"]:  # the database is in WIB, whatever the mirror's zone is
            self.assertAlmostEqual(seconds(tender["stage_ends"]), lost + 5 * 86400, delta=1800)

        failover = self.cluster.failover("jambi", "tebo")
        taken = time.time()
        self.assertIsNone(self.cluster.ctl_json("report")["statement"]["end"], "nothing is recorded yet")
        # The committee closes a tender afterwards. It was open all the same.
        self.sql("UPDATE jadwal SET dtj_tglakhir = dtj_tglawal")
        self.agent.start()
        wait_for("the end", lambda: self.cluster.ctl_json("report")["statement"]["end"], 60)
        after = self.cluster.ctl_json("report")["statement"]
        self.assertEqual((after["cause"], after["safe_until"]), ("failover", failover["safe_until"]))
        self.assertTrue(alive < seconds(after["start"]) < lost < taken < seconds(after["end"]), after)
        self.assertEqual([one["code"] for one in after["open"]["list"]], ["10074002509", CODE, "10074003509"])
        assert_keys_kept("open tenders", "report", {"statement": {"open": after["open"]}})
        self.assertIn("In all 3 packages, worth Rp 27,765,400,000.", self.report())
        self.assertNotRegex(self.report(language="id"), ENGLISH)
        stated = self.cluster.ctl_json("report", "--from", after["start"], "--until", after["end"])["statement"]
        self.assertEqual((stated["cause"], stated["open"]), ("stated", after["open"]))
        self.assert_one_line_error(self.cluster.try_ctl("report", "--from", "2099-01-01"), "future")
        self.assert_one_line_error(self.cluster.try_ctl("report", "10074009509"), "no package")


if __name__ == "__main__":
    main()
