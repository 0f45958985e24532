#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""A package with 86 files and no value, in Chromium: its documents have their own names, and its page is short.

KEMBAR_PICTURES names a directory that keeps the pictures."""
import hashlib
import json
import os
import unittest

import browser
from attachments_case import BASE, FILES, AttachmentsCase
from cluster import main, wait_for


@unittest.skipUnless(browser.CHROMIUM, "Chromium is not installed (deploy/install-deps.sh test)")
class LongPackage(AttachmentsCase):
    def upload_named(self, names):
        rows = []
        for number, name in enumerate(names, 1):
            content = self.content(3_000)
            path = f"2026/{hashlib.md5(content).hexdigest()}.bin"
            self.write(path, content)
            rows.append(f"({number}, 1, now(), '{json.dumps({'filepath': BASE + path, 'name': name})}')")
        self.sql(f"INSERT INTO content VALUES {', '.join(rows)};"
                 "INSERT INTO dok_penawaran (dok_id, psr_id, dok_id_attachment)"
                 f" SELECT n, 1, n FROM generate_series(1, {len(names)}) n")

    def test_it_is_a_short_page_with_names(self):
        self.open_office(3)
        self.upload_named(["Dokumen Pemilihan.pdf"] + [f"Penawaran CV Maju {n:02}.rhs" for n in range(85)])
        self.use_mapping(self.shipped + FILES.replace("base =", 'name = "blb_path->name"\nbase ='))
        self.wait_captured(self.agent)
        self.wait_packages(["complete"] * 3)
        self.assertIn("Dokumen Pemilihan.pdf", self.text(1))
        self.assertEqual(len({item["name"] for item in self.show(1)["items"] if "name" in item}), 86)
        tebo = self.cluster["tebo"]
        wait_for("the page to be safe", lambda: "<title>Aman" in tebo.get("/")[1], 120)
        pictures = os.environ.get("KEMBAR_PICTURES") or self.folder
        page = browser.Browser(self.folder)
        self.addCleanup(page.close)
        for name, path in (("home", "/?"), ("package", "/package?package=paket/1&")):
            for language in ("id", "en"):
                for width in (1280, 390):
                    page.size(width, 844)
                    page.open(f"{tebo.http}{path}lang={language}")
                    page.picture(os.path.join(pictures, f"long-{name}-{language}-{width}.png"))
                    self.assertLessEqual(page.ask("document.documentElement.scrollWidth"), width)
                    # The staff's history and checks are never folded, so they come on top of the two screens.
                    unfolded = page.ask("document.querySelector('.two').offsetHeight") if name == "home" else 0
                    self.assertLess(page.ask("document.documentElement.scrollHeight") - unfolded, 2 * 844)
                    self.assertNotRegex(page.ask("document.body.innerText"), r"Rp|–|[0-9a-f]{32}|\bwhole\b")
                    self.assertEqual(page.ask("document.querySelectorAll('select').length"), 0)
        self.assertIn("Dokumen Pemilihan.pdf", page.ask("document.body.innerText"))
        page.ask("document.querySelectorAll('details').forEach(fold => fold.open = true)")
        self.assertRegex(page.ask("document.body.innerText"), r"Penawaran CV Maju 84.rhs\s+[0-9a-f]{64}")
        for statement in (self.cluster.ctl("report", "paket/1").out, self.cluster.ctl("report").out):
            self.assertNotRegex(statement, "Rp|Value")


if __name__ == "__main__":
    main()
