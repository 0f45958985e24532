#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""Accounts of the committee's page: who can log in, for how long, and what each person can learn."""
import base64
import hashlib
import json
import os
import re
import shutil
import socket
import time
import unittest
import urllib.parse

import browser
from cluster import ClusterTest, main, program, run, wait_for
from page_case import Visitor, add_page, make_certificate

PASSWORD = "sandi yang cukup panjang"
# All that is told of the package of the other work unit.
SECRETS = ("Obat Rahasia", "RSUD", "paket/2", "paket%2F2", "7002509", "987.654", "987,654", "987654", "resep")


def name_id(*parts):
    return hashlib.sha256("\n".join(parts).encode()).hexdigest()[:16]


class CommitteeTest(ClusterTest):
    CERTIFICATES = True

    def setUp(self):
        super().setUp()
        self.cluster = self.make_cluster("tebo", "jambi")
        for node in self.cluster:
            add_page(node)
        self.cluster.start()
        self.cluster.create_log("tebo")
        self.tebo, self.jambi = self.cluster

    def append(self, package, item, payload, *options):
        self.cluster.ctl("--log", "tebo", "append", "--package", package, "--item", item, "--file",
                         self.path("payload", json.dumps(payload)), *options)

    def tender(self, number, title, unit, value):
        self.append(f"paket/{number}", f"row/public.lelang_seleksi/700{number}509", {},
                    "--title", title, "--unit", unit, "--value", value)
        self.append(f"paket/{number}", f"row/public.jadwal/{number}",
                    {"dtj_tglawal": "2020-01-01 08:00:00", "dtj_tglakhir": "2099-01-01 08:00:00+07"})
        self.append(f"paket/{number}", f"row/public.peserta/88{number}77", {"psr_harga": "31415926"})

    def add(self, name, *options):
        return self.cluster.ctl_json("--log", "tebo", "account", "add", name, "--password-file",
                                     self.path("password", PASSWORD + "\n"), *options)

    def visit(self, node, name, **more):
        self.cluster.wait_level()
        visitor = Visitor(node)
        self.assertEqual(visitor.log_in(name, PASSWORD, **more), 303)
        return visitor

    def test_a_person_learns_nothing_of_another_unit(self):
        self.tender(1, "Jembatan <b>Alai</b>", "Dinas PUPR", "1000")
        self.tender(2, "Obat Rahasia", "RSUD", "987654000")
        self.append("paket/2", "document/resep.pdf", {
            "path": "resep.pdf", "size": 5, "mode": "0644", "mtime_ns": "1763979600000000000", "sha256": "0" * 64,
            "chunks": ["0" * 64], "source": ""})
        self.assertEqual(self.add("Siti", "--unit", "dinas  pupr")["packages"], 1)
        self.add("kepala", "--all")
        siti, head = self.visit(self.jambi, "siti"), self.visit(self.jambi, "kepala")
        wait_for("the alarm", lambda: "1 paket tidak lengkap. Nilainya Rp 987.654.000." in head.read("/"))
        for typed in ("7002509", "88277", "rahasia+obat"):
            self.assertIn("Obat Rahasia", head.ask(f"/?q={typed}")[1])
        self.assertIn("Jembatan &lt;b&gt;Alai", siti.ask("/?q=7001509")[1])
        self.check_nothing_is_told(siti)

        self.cluster.ctl("log", "create", "kerinci", "--primary", f"jambi={self.jambi.address}",
                         "--mirror", f"tebo={self.tebo.address}")
        self.cluster.ctl("--log", "kerinci", "append", "--package", "paket/9", "--item", "i", "--file", os.devnull,
                         "--title", "Kantor Lain")
        for path in ("/", "/?log=kerinci", "/package?log=kerinci&package=paket/9", "/report?log=kerinci"):
            self.assertNotRegex(head.ask(path)[1], "Kantor Lain|Kerinci")
        self.assertNotIn("kerinci", Visitor(self.jambi).ask("/")[1])
        self.assertEqual(Visitor(self.jambi).log_in("kepala", PASSWORD, office="kerinci"), 403)

        self.tebo.kill9()
        siti = Visitor(self.jambi)
        self.assertEqual(siti.log_in("siti", PASSWORD, office="tebo"), 303)
        wait_for("jambi to notice", lambda: "Kembar di lokasi utama tidak merespons" in siti.ask("/")[1])
        self.assertIn("1 tender sedang berjalan, senilai Rp 1.000:", siti.read("/"))
        self.assertIn("2 tender sedang berjalan, senilai Rp 987.655.000:", head.read("/"))
        self.check_nothing_is_told(siti)

    def test_a_tender_of_two_units_is_found_by_both(self):
        def found(visitor, query):
            return re.findall(r"package=paket%2F(\d)", visitor.ask("/?lang=en&" + query)[1])

        def listed(*args):
            return [one["package"] for one in self.cluster.ctl_json("package", *args)]

        self.tender(1, "Jembatan Gantung, Desa Alai", "Dinas PUPR", "1000")
        self.tender(2, "Obat Rahasia", "RSUD", "987654000")
        self.tender(3, "Jembatan Besi", "Dinas PUPR", "300000000")
        for number, unit in enumerate(("Dinas PUPR", "RSUD")):
            self.append("paket/1", f"row/public.paket_satker/{number}", {}, "--unit", unit)
        units = {"siti": "Dinas PUPR", "dokter": "RSUD", "guru": "Dikbud"}
        self.assertEqual([self.add(name, "--unit", unit)["packages"] for name, unit in units.items()], [2, 2, 0])
        self.add("kepala", "--all")
        siti, doctor, teacher, head = (self.visit(self.jambi, name) for name in (*units, "kepala"))
        for path in ("/package?package=paket/1", "/report?package=7001509"):
            self.assertEqual([one.ask(path)[0] for one in (siti, doctor, teacher)], [200, 200, 404])
            self.assertIn("Dinas PUPR; RSUD", siti.read(path))
        self.assertEqual([found(siti, "q=rsud"), found(siti, "unit=RSUD"), found(doctor, "q=jembatan")], [["1"]] * 3)
        self.assertNotRegex(siti.ask("/?skip=0")[1], "Obat|<option value=.RSUD")
        self.assertEqual([sorted(found(head, "unit=" + one)) for one in ("RSUD", "Dinas+PUPR")],
                         [["1", "2"], ["1", "3"]])
        for when in ((), ("--as-of", str(self.cluster.records()[-1]["index"]))):
            self.assertEqual(listed("list", "--unit", "pupr", *when), ["paket/1", "paket/3"])
            self.assertEqual(listed("list", "--unit", "rsud", *when), ["paket/1", "paket/2"])

        for typed in ('"Jembatan Gantung"', "alai,jembatan", "“Gantung” (Alai).", "'7001509'"):
            self.assertEqual(found(head, urllib.parse.urlencode({"q": typed})), ["1"], typed)
            self.assertEqual(listed("find", *typed.split()), ["paket/1"], typed)
        self.assertEqual(found(head, "q=%22"), [])
        page = head.ask("/?unit=Dinas+PUPR&min=200000000&lang=en")[1]
        self.assertIn("Found: 1 package.", page)
        self.assertRegex(page.split("</header>")[0], 'name=unit value="Dinas PUPR".*name=min value="200000000"')

    def test_every_page_can_log_out_and_the_login_says_why_it_is_back(self):
        self.tender(1, "Jembatan", "Dinas PUPR", "1000")
        self.add("siti", "--all")
        siti = self.visit(self.tebo, "siti")
        for path in ("/", "/package?package=paket/1", "/package?package=no", "/report", "/report?package=paket/1",
                     "/report?package=no", "/guide", "/guide?page=99", "/runbook", "/alarm?id=solo", "/alarm", "/no"):
            self.assertIn("Keluar (siti)", siti.read(path), path)
        for start in ("2026-01-02T10:00", "2099-01-01T10:00", "kemarin"):
            status, page = siti.ask(f"/report?from={start}&to=2026-01-01T10:00&lang=en")
            self.assertEqual(status, 400)
            self.assertRegex(page, f'(?s)lies before the end.*name=from value="{start}".*name=to value="2026.*Log out')
        siti.ask("/logout?lang=en", {"x": "1"})
        after = Visitor(self.tebo).ask(siti.headers["Location"])[1]
        self.assertRegex(after, r'(?s)You have logged out\..*<form method=post action="/\?lang=en">')
        self.assertIn("Your session has ended.", siti.read("/guide?lang=en"))
        self.assertNotIn("role=alert", Visitor(self.tebo).ask("/")[1])

    def test_the_statement_says_that_a_file_came_back(self):
        for digit, written in (("1", "1"), ("2", "2"), ("1", "3")):
            self.append("paket/1", "document/a.pdf", {
                "path": "a.pdf", "size": 5, "mode": "0644", "mtime_ns": written, "sha256": digit * 64,
                "chunks": [digit * 64], "source": ""})
        earlier = self.cluster.ctl_json("report", "paket/1")["statement"]["earlier_versions"]
        self.assertEqual([(one["sha256"][0], one["came_back"]) for one in earlier],
                         [("2", None), ("1", earlier[0]["ended"])])
        self.assertEqual(self.cluster.ctl("report", "paket/1").out.count(", and came back at "), 1)

    @unittest.skipUnless(browser.CHROMIUM and shutil.which("pdftotext"), "see deploy/install-deps.sh test")
    def test_each_sheet_names_its_tender_and_no_signature_is_alone(self):
        chromium = browser.Browser(self.folder)
        self.addCleanup(chromium.close)
        self.tender(1, 'Jembatan "Alai" </style>', "Dinas PUPR", "1000")
        for count in range(1, 14):
            digest = f"{count:064x}"
            self.append("paket/1", f"document/{count}.pdf", {
                "path": f"{count}.pdf", "size": 5, "mode": "0644", "mtime_ns": "1", "sha256": digest,
                "chunks": [digest], "source": ""})
            html = self.cluster.ctl("report", "paket/1", "--format", "html").out
            chromium.open("file://" + self.path("statement.html", html))
            pdf = base64.b64decode(chromium.call("Page.printToPDF", preferCSSPageSize=True)["data"])
            sheets = run("pdftotext", "-layout", self.path("statement.pdf", pdf), "-").out.split("\f")[:-1]
            for number, sheet in enumerate(sheets, 1):
                self.assertIn('7001509 Jembatan "Alai" </style>', sheet)
                self.assertIn(f"Page {number} of {len(sheets)}", sheet)
            self.assertRegex(sheets[-1], "(?s)[0-9a-f]{64}.*signature:.*Made by Kembar", count)
        self.assertGreater(len(sheets), 1)

    def test_moved_packages_shared_files_and_hidden_names(self):
        def document(package, path, digit):
            self.append(package, f"document/{path}", {
                "path": path, "size": 5, "mode": "0644", "mtime_ns": "1763979600000000000", "sha256": digit * 64,
                "chunks": [digit * 64], "source": ""})

        def pages(visitor):
            return "".join(visitor.ask(path + "&lang=en")[1] for path in (
                "/?", "/package?package=paket/1", "/report?package=paket/1", f"/report?from={moment}"))

        self.tender(1, "Jembatan", "Dinas PUPR", "1000")
        self.tender(2, "Obat Rahasia", "Dinas PUPR", "987654000")
        document("paket/1", "maju-jaya.rhs", "1")
        document("paket/2", "resep.pdf", "2")
        self.append("-", f"attachment/{name_id('package', 'paket/1')}/{'0' * 16}", {
            "row": "row/public.peserta/88177", "package": "paket/1", "numbers": [{"table": "s.f", "number": "5"}]})
        self.append("-", f"attachment/{name_id('number', 's.f', '5')}/{'0' * 15}1", {
            "row": "row/s.f/5", "package": "-", "document": "document/resep.pdf", "name": "Resep Dokter.pdf"})
        second = int(time.time()) + 1
        wait_for("the next second", lambda: time.time() > second + 1)
        moment = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(second))
        self.append("paket/2", "row/public.satker/2", {}, "--unit", "RSUD")
        self.add("siti", "--unit", "Dinas PUPR")
        self.cluster.ctl("account", "add", "kepala", "--all", "--password-file",
                         self.path("notepad", (PASSWORD + " \r\n").encode("utf-8-sig")))
        self.cluster.ctl("page", "set", "--office", "LPSE Kabupaten Tebo")
        siti, head = self.visit(self.jambi, "siti"), self.visit(self.jambi, "kepala")
        for words in ("Obat Rahasia", "2" * 64):
            self.assertIn(words, pages(head))
        self.assertNotRegex(pages(siti), "(?i)Obat Rahasia|987,654|resep|2{64}")
        self.assertRegex(pages(siti), "(?s)Document 1.*A file of another work unit")

        stored = next(one for one in self.cluster.records() if one["item"] == "page/settings")
        self.assertTrue(json.loads(stored["payload"])["hide_names"], "a site on 0.9.0 reads it")
        for visitor in (siti, head):
            self.assertNotRegex(pages(visitor), "(?i)maju|resep|public.peserta")
            self.assertIn("Document 1", pages(visitor))
        for path in ("/", "/package?package=paket/1", "/report?package=paket/1"):
            self.assertNotRegex(self.tebo.get(path)[1], "maju|Jembatan")
        self.assertIn("maju-jaya.rhs", self.cluster.ctl("report", "paket/1").out)

        self.assertIn("LPSE Kabupaten Tebo", Visitor(self.jambi).read("/"))
        self.cluster.ctl("log", "create", "kerinci", "--primary", f"jambi={self.jambi.address}",
                         "--mirror", f"tebo={self.tebo.address}")
        self.cluster.ctl("--log", "kerinci", "page", "set", "--office", "Tebo")
        for office in ("Tebo ", "lpse  Kabupaten Tebo"):
            self.assertEqual(Visitor(self.jambi).log_in("siti", PASSWORD, office=office), 303, office)

    def check_nothing_is_told(self, siti):
        for path in ("/?", "/?skip=0&", "/?state=incomplete&", "/?state=open&", "/?min=200000000&", "/?q=paket&",
                     "/?q=o&", "/report?", "/report?format=markdown&", "/package?package=paket/1&",
                     "/report?package=7001509&", "/report?from=2020-01-01&"):
            for language in ("id", "en"):
                status, page = siti.ask(f"{path}lang={language}")
                self.assertEqual(status, 200, path)
                for secret in (*SECRETS, "31415926", "kembarctl"):
                    self.assertNotIn(secret, page, path)
                self.assertNotRegex(page, r"\b2 (paket|package|tender)|1 (paket tidak|package is inc)", path)
        for typed in ("7002509", "88277", "Rahasia"):
            self.assertIn("Tidak ada paket yang ditemukan", siti.ask(f"/?q={typed}")[1])
        self.assertIn("Tidak ada paket yang ditemukan", siti.ask("/?unit=RSUD")[1])
        absent = siti.ask("/package?package=paket/3")
        self.assertEqual(absent[0], 404)
        for path in ("/package?package=paket/2", "/package?package=-", "/report?package=paket/2", "/report?package=2",
                     "/report?package=7002509", "/report?package=88277", "/metrics", "/healthz"):
            self.assertEqual(siti.ask(path), absent, path)
        status, page = Visitor(siti.node).ask("/package?package=paket/1")
        self.assertEqual(status, 403)
        self.assertNotIn("Jembatan", page)

    def test_accounts_and_sessions(self):
        self.check_bad_input()
        made = self.cluster.ctl("account", "add", "budi", "--all").out
        password = re.search(r"\b(\w{4}-){3}\w{4}\b", made)[0]
        self.add("siti", "--unit", "Dinas PUPR", "--unit", "RSUD")
        self.assertEqual([(one["name"], one["all"], one["units"]) for one in self.cluster.ctl_json("account", "list")],
                         [("budi", True, []), ("siti", False, ["Dinas PUPR", "RSUD"])])
        self.assert_one_line_error(self.cluster.try_ctl("account", "add", "Siti", "--all"), "already", "--replace")
        self.assertNotRegex(json.dumps(self.cluster.records()), f"{password}|{PASSWORD}")

        siti = self.visit(self.tebo, "siti")
        self.assertRegex(siti.headers["Set-Cookie"], r"^__Host-[^=]+=[0-9a-f]{64}; .*Secure; HttpOnly; SameSite=")
        self.assertTrue(siti.is_in())
        self.assertIn("frame-ancestors 'none'", siti.headers["Content-Security-Policy"])
        for path in ("/guide?page=8", "/runbook"):
            self.assertIn("8. Mengambil alih", siti.ask(path)[1])
            self.assertEqual(Visitor(self.tebo).ask(path)[0], 403)
        self.assertEqual(siti.ask("/logout", {"x": "1"}, Origin="https://lain.example")[0], 403)
        self.assertEqual(siti.ask("/", method="PUT")[0], 405)
        self.assertTrue(siti.is_in())
        self.assertEqual(siti.ask("/logout", {"x": "1"})[0], 303)
        self.assertFalse(siti.is_in(), "the old cookie is worth nothing")

        siti = self.visit(self.tebo, "siti")
        self.add("siti", "--all", "--replace")
        wait_for("the session to end", lambda: not siti.is_in())
        siti = self.visit(self.jambi, "siti")
        self.cluster.ctl("account", "remove", "siti")
        wait_for("the session at the mirror to end", lambda: not siti.is_in())
        self.check_an_agent_makes_no_account()

        guesser = Visitor(self.tebo, "127.0.0.2")
        self.assertEqual([guesser.log_in("budi", "salah") for _ in range(6)], [403] * 5 + [429])
        self.assertEqual(guesser.log_in("budi", password), 429)
        self.assertEqual(Visitor(self.tebo).log_in("budi", password), 303)
        self.add("budi", "--all", "--replace")
        self.assertEqual(guesser.log_in("budi", PASSWORD), 303, "a new password ends the lockout")
        self.assertNotIn(password, self.tebo.log_tail(1000))

    def check_bad_input(self):
        for args, word in ((("add", "siti"), "--unit"), (("add", "a/b", "--all"), "name of an account"),
                           (("add", "siti", "--all", "--password-file", self.path("short", "pendek")), "12 to 256"),
                           (("add", "siti", "--all", "--password-file", self.path("absent")), "cannot be read"),
                           (("remove", "siti"), "no account siti")):
            self.assert_one_line_error(self.cluster.try_ctl("account", *args), word)
        for args, word in (((), "what is to be changed"), (("--zone", "Jakarta"), "WIB"),
                           (("--schedule", "public.jadwal"), "BEGINS"), (("--tenders", "public.x"), "public.x")):
            self.assert_one_line_error(self.cluster.try_ctl("page", "set", *args), word)
        self.assertEqual(self.cluster.ctl_json("account", "list"), [])

    def check_an_agent_makes_no_account(self):
        """It appends the account of a removed person again."""
        payload = next(one["payload"] for one in self.cluster.records() if one["item"] == "account/siti")
        agent = ("--tls-cert", os.path.join(self.cluster.folder, "agent-other.pem"))
        self.assert_one_line_error(self.cluster.try_ctl(*agent, "account", "add", "siti", "--all"), "only a person")
        refused = self.cluster.try_ctl(*agent, "append", "--package", "-", "--item", "account/siti", "--file",
                                       self.path("forged", payload))
        self.assertIn("only a person may append account/siti", refused.err)
        self.cluster.wait_level()
        self.assertEqual(Visitor(self.tebo).log_in("siti", PASSWORD), 403)
        self.assertEqual([one["name"] for one in self.cluster.ctl_json("account", "list")], ["budi"])

    def test_a_fault_of_the_page_is_an_alarm_and_stops_nothing(self):
        def has_alarm():
            return "the committee's page has a fault" in self.tebo.get("/healthz")[1]

        self.add("siti", "--all")
        siti = self.visit(self.tebo, "siti")
        make_certificate(self.tebo)
        self.tebo.reload()
        self.assertTrue(siti.is_in(), "with the new certificate, in the same session")

        certificate = os.path.join(self.tebo.folder, "page.pem")
        shutil.move(certificate, self.path("kept.pem"))
        with open(certificate, "w", encoding="ascii") as out:
            out.write("bukan sertifikat\n")
        self.tebo.reload()
        wait_for("the alarm", has_alarm)
        self.assertIn("page.pem", str(run(program("kembard"), "--config", self.tebo.config_path, "--check")))
        shutil.move(self.path("kept.pem"), certificate)
        self.assertTrue(siti.is_in(), "the certificate before it is still in use")

        self.assertEqual(self.tebo.terminate(), 0)
        with socket.create_server(("127.0.0.1", self.tebo.page_port)):
            self.tebo.start()
            wait_for("the alarm", has_alarm)
            self.cluster.wait_level()
        self.tebo.reload()
        wait_for("the alarm to end", lambda: not has_alarm())
        self.assertFalse(siti.is_in(), "a restart ends every session")


if __name__ == "__main__":
    main()
