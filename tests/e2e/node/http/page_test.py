#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""The status page in Chromium, in each state: safe, in need of a look, critical, several logs, one package, no log.

The first sentence and its colour say what is so. The page fits a phone, loads nothing else, runs no script, can be
read in light and dark, and says when it is old. During an alarm, the IT staff sees the first step without scrolling,
and the committee sees no steps. KEMBAR_PICTURES names a directory that keeps the pictures.
"""
import html
import json
import os
import re
import time
import unittest
import urllib.parse

import browser
from cluster import SOURCE, ClusterTest, main, say, wait_for
from page_case import add_page
from printed import PAGES, text_of

SIZES = [("phone", 390, 844, False), ("phone-dark", 390, 844, True), ("desk", 1280, 800, False)]
GUIDE = [f"/guide?{page}lang={language}" for language in ("en", "id")
         for page in ("", *(f"page={name}&" for name in (*PAGES, "move")))]
COLOURS = {"ok": "rgb(238, 246, 241)", "warn": "rgb(253, 244, 227)", "bad": "rgb(165, 29, 24)"}

# The lowest contrast of a text with what lies behind it (WCAG 2), and that text.
CONTRAST = """(() => {
  const parts = c => (c.match(/[\\d.]+/g) || []).map(Number);
  const light = c => { const [r, g, b] = parts(c).map(v => v / 255).map(
    v => v <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4); return 0.2126 * r + 0.7152 * g + 0.0722 * b; };
  const behind = e => { for (; e; e = e.parentElement) { const c = getComputedStyle(e).backgroundColor;
    if (parts(c)[3] !== 0) return c; } return 'rgb(255, 255, 255)'; };
  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  let lowest = [99, ''];
  while (texts.nextNode()) {
    const text = texts.currentNode, e = text.parentElement;
    if (!text.data.trim() || !e.checkVisibility({checkVisibilityCSS: true})) continue;
    const style = getComputedStyle(e), a = light(e.closest('svg') ? style.fill : style.color), b = light(behind(e));
    const contrast = (Math.max(a, b) + 0.05) / (Math.min(a, b) + 0.05);
    if (contrast < lowest[0]) lowest = [contrast, text.data];
  }
  return lowest;
})()"""

# The options of the steps' commands that lie on two lines.
BROKEN_OPTIONS = """[...document.querySelectorAll('.steps pre')].flatMap(pre => {
  const texts = document.createTreeWalker(pre, NodeFilter.SHOW_TEXT), range = new Range(), broken = [];
  while (texts.nextNode()) for (const option of texts.currentNode.data.matchAll(/--[a-z-]+/g)) {
    range.setStart(texts.currentNode, option.index);
    range.setEnd(texts.currentNode, option.index + option[0].length);
    if (range.getClientRects().length > 1) broken.push(option[0]);
  }
  return broken;
})"""


class GuideTest(ClusterTest):
    def test_each_link_of_the_guide_leads_somewhere(self):
        node, _ = self.start_cluster("tebo", "jambi")
        alarms = re.findall(r"(?m)^## ([a-z-]+)$", text_of("docs/reference/alarms.md"))
        self.assertIn("no-primary", alarms)
        waiting, pages = [("", "/"), *(("", f"/alarm?id={alarm}&lang=id") for alarm in alarms)], {}
        while waiting:
            source, link = waiting.pop()
            path, anchor = urllib.parse.urldefrag(urllib.parse.urljoin(source, link))
            if path not in pages:
                status, pages[path] = node.get(path)
                self.assertEqual(status, 200, f"{source} links to {link}")
                links = map(html.unescape, re.findall(r'(?:href|src)="(.*?)"', pages[path]))
                of_manual = path.startswith(("/guide", "/runbook", "/alarm"))
                waiting += [(path, each) for each in links if of_manual or each.startswith("guide")]
            if anchor:
                self.assertEqual(pages[path].count(f' id="{anchor}"'), 1, f"{source} links to {link}")
        self.assertEqual([path for path in GUIDE if path not in pages], [], "no link leads to these")
        files = set(re.findall(r'id="file-\d+"><code>/usr/share/doc/kembar-tools/(.*?)<', "".join(pages.values())))
        self.assertIn("docs/more/archive.md", files)
        self.assertEqual([file for file in files if not os.path.isfile(os.path.join(SOURCE, file))], [])


@unittest.skipUnless(browser.CHROMIUM, "Chromium is not installed (deploy/install-deps.sh test)")
class PageTest(ClusterTest):
    def setUp(self):
        super().setUp()
        self.pictures = os.environ.get("KEMBAR_PICTURES") or self.path("pictures")
        os.makedirs(self.pictures, exist_ok=True)
        self.browser = browser.Browser(self.folder)
        self.addCleanup(self.browser.close)

    def look(self, name, node, path="/", look=None, *words):
        """Opens the page in each size. `words` stand in its first sentences."""
        for size, width, height, dark in SIZES:
            with self.subTest(page=name, size=size):
                self.browser.size(width, height, dark)
                self.browser.open(node.http + path)
                self.browser.picture(os.path.join(self.pictures, f"{name}-{size}.png"))
                self.assertEqual(self.browser.troubles, [])
                self.assertEqual(self.browser.ask("document.scripts.length"), 0)
                self.assertLessEqual(self.browser.ask("document.documentElement.scrollWidth"), width)
                contrast, text = self.browser.ask(CONTRAST)
                self.assertGreaterEqual(contrast, 4.5, text)
                verdict = self.browser.ask("document.querySelector('.verdict').innerText")
                for word in words:
                    self.assertIn(word, verdict)
                if look and not dark:
                    self.assertEqual(self.browser.ask(
                        "getComputedStyle(document.querySelector('.verdict')).backgroundColor"), COLOURS[look])

    def headings(self):
        """Those that the reader sees without opening anything, after the verdict."""
        return self.browser.ask("[...document.querySelectorAll('section:not(.verdict) > h2')]"
                                ".filter(e => e.checkVisibility()).map(e => e.innerText)")

    def check_both_pages(self, name, node, log, alarm):
        """The order of the staff's page and of the committee's, in both languages. The browser has logged in."""
        for language in ("id", "en"):
            for reader, address in (("staff", node.http), ("committee", node.page)):
                for width, height in ((390, 844), (1280, 800)):
                    self.browser.size(width, height)
                    self.browser.open(f"{address}/?log={log}&lang={language}")
                    self.browser.picture(os.path.join(self.pictures, f"{reader}-{name}-{language}-{width}.png"))
                    self.assertLessEqual(self.browser.ask("document.documentElement.scrollWidth"), width)
                    self.assertEqual(self.browser.ask(BROKEN_OPTIONS), [])
                if reader == "staff" and alarm:
                    step = "document.querySelector('.steps > li')"
                    self.assertTrue(self.browser.ask(f"{step}?.checkVisibility()"), "the first step is hidden")
                    self.assertLessEqual(self.browser.ask(f"{step}.getBoundingClientRect().bottom"), 800)
                else:
                    self.assertFalse(self.browser.ask("!!document.querySelector('.steps')"))
                if language == "en":
                    first = ["Next steps"] * alarm + ["Last 30 days", "Latest checks and disk space"]
                    self.assertEqual(self.headings(), first * (reader == "staff") + ["Packages"])

    def log_in(self, cluster, node):
        password = cluster.ctl_json("account", "add", node.name, "--all")["password"]
        cluster.wait_level()
        self.browser.call("Security.setIgnoreCertificateErrors", ignore=True)  # committee_test.py checks it
        self.browser.open(node.page + "/")
        self.browser.type("[name=name]", node.name)
        self.browser.type("[name=password]", password)
        self.browser.follow("Masuk")

    def check_old_page(self):
        """After five minutes it loses its colours and says so; here, after its animations were wound forward."""
        seen = "document.querySelector('.old').checkVisibility({checkVisibilityCSS: true})"
        self.assertFalse(self.browser.ask(seen))
        self.browser.ask("document.getAnimations().forEach(each => each.finish())")
        self.assertTrue(self.browser.ask(seen))
        self.assertIn("grayscale", self.browser.ask("getComputedStyle(document.querySelector('main')).filter"))

    def month_of_delays(self, node, log):
        """Gives the node a past: 2 s to the other site, twelve hours without a link, three hours without a measurement,
        and eleven days in which it was off."""
        delays, outages = (os.path.join(node.data, name) for name in ("delays", "outages"))
        self.assertEqual(node.terminate(), 0)
        now, day = int(time.time()), 86_400
        with open(delays, "w", encoding="ascii") as file:
            for ago in set(range(1, 96)) - set(range(8, 20)):
                delay_ms = 64_800_000 - ago * 900_000 if 24 <= ago < 72 else 2_000
                file.write(f'"{log}" 900 {now // 900 - ago} {delay_ms} -1\n')
            for ago in range(90, 110):  # as 0.9.0 has measured it: one more day of trouble
                file.write(f'"{log}" 21600 {now // 21_600 - ago} {3_600_000 if ago == 100 else 2_000} 31000\n')
        with open(outages, encoding="ascii") as file:
            key, _, *last_look = next(line for line in reversed(list(file)) if line.startswith('"')).split()
        with open(outages, "w", encoding="ascii") as file:
            print("kembar-outages 1", file=file)
            print(key, (now - 40 * day) * 10**6, *last_look, file=file)
            for cause, start, end, site in ((3, 14 * day, 3 * day, "tebo"), (2, 64_800, 21_600, "jambi")):
                print(cause, (now - start) * 10**6, (now - end) * 10**6, 1, 0, f'"{site}"', file=file)
            print(-1, file=file)
        node.start()

    def lose_document(self, cluster, package):
        """A document whose contents are nowhere."""
        document = {"path": f"{package}/penawaran.pdf", "size": 5, "mode": "0644", "mtime_ns": "1763979600000000000",
                    "sha256": "0" * 64, "chunks": ["0" * 64], "source": ""}
        cluster.ctl("append", "--package", package, "--item", f"document/{package}/penawaran.pdf", "--file",
                    self.path("document.json", json.dumps(document)))

    def package_page(self, cluster, package):
        return f"/package?log={cluster.log}&package={urllib.parse.quote(package, safe='')}"

    def test_the_guide_and_its_drawings_fit_a_phone(self):
        node, _ = self.start_cluster("tebo", "jambi")
        self.browser.size(390, 844)
        hidden = []  # of each drawing, in pixels
        for path in GUIDE:
            self.browser.open(node.http + path)
            self.assertEqual(self.browser.troubles, [], path)
            self.assertLessEqual(self.browser.ask("document.documentElement.scrollWidth"), 390, path)
            hidden += self.browser.ask(
                "[...document.querySelectorAll('.language-diagram')].map(e => e.scrollWidth - e.clientWidth)")
        self.assertEqual(set(hidden), {0})

    def test_every_state(self):
        cluster = self.start_cluster("tebo", "jambi")
        tebo, jambi = cluster
        cluster.ctl("import", "rup", self.sample("--packages", "6"))
        cluster.wait_level()
        package = cluster.packages()[0]["package"]
        self.month_of_delays(tebo, cluster.log)
        add_page(tebo)
        add_page(jambi)
        cluster.wait_level()
        for node in cluster:
            wait_for("the page to be safe", lambda node=node: all(
                words in node.get("/")[1] for words in ("6 paket lengkap", "<title>Aman")))
        self.look("safe", tebo, "/", "ok", "Aman", "tersimpan di Tebo dan di Jambi", "Tidak ada yang perlu dilakukan")
        self.check_old_page()
        history = tebo.get("/?lang=en")[1]
        self.assertNotIn("no trouble", history)
        self.assertIn("Network between the sites<small class=warn>last trouble from ", history)
        self.assertIn(re.search(r'<path class=warn d="([^"]*)', history)[1].count("M"), (13, 14))
        self.assertIn("No data for 3 h (shaded)", history)
        self.log_in(cluster, tebo)
        self.check_both_pages("safe", tebo, cluster.log, alarm=False)
        self.look("safe-english", jambi, "/?lang=en", "ok", "Safe", "is stored in Tebo and in Jambi")
        self.look("package", tebo, self.package_page(cluster, package), None, "Lengkap")
        back = self.browser.ask("document.querySelector('main a').href")
        self.assertEqual(back, f"{tebo.http}/?log={cluster.log}&lang=id")

        self.lose_document(cluster, package)
        wait_for("the package to be incomplete", lambda: "<h2>1 paket tidak lengkap" in tebo.get("/")[1])
        self.look("warning", tebo, "/", "warn", "Peringatan", "1 paket tidak lengkap")
        self.check_both_pages("warning", tebo, cluster.log, alarm=True)
        self.look("package-incomplete", tebo, self.package_page(cluster, package), None, "Tidak lengkap")

        self.log_in(cluster, jambi)
        cluster.ctl("log", "create", "kerinci", "--primary", f"jambi={jambi.address}", "--mirror", f"tebo={tebo.address}")
        self.look("hub", jambi, "/", None, "2 kantor")
        tebo.kill9()
        wait_for("jambi to notice", lambda: "utama tidak merespons" in jambi.get(f"/?log={cluster.log}")[1])
        self.look("critical", jambi, f"/?log={cluster.log}", "bad", "Kritis",
                  "Kembar di lokasi utama tidak merespons sejak ")
        self.check_both_pages("critical", jambi, cluster.log, alarm=True)
        say(f"{len(os.listdir(self.pictures))} pictures")


if __name__ == "__main__":
    main()
