#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""How much crosses the line with a carried disk, and what comes first without one.

KEMBAR_UPLOADS_MB is the size of the uploads. The times of the files have nothing to do with their paths or sizes.
"""
import glob
import os
import time

from carried_case import CarriedCase
from cluster import main, say, wait_for
from content_releases import stores

BYTES = int(os.environ.get("KEMBAR_UPLOADS_MB", 1000)) * 1_000_000
FILES = 2_000
SLOW_S = 600


class FillingTest(CarriedCase):
    def setUp(self):
        super().setUp()
        self.began = time.monotonic()
        weights = [self.random.expovariate(1) + 0.01 for _ in range(FILES)]
        scale = BYTES / sum(weights)
        self.sizes = {f"paket/{number // 20}/{number}.pdf": int(weight * scale) + 32
                      for number, weight in enumerate(weights)}
        for path, size in self.sizes.items():
            self.write(path, os.urandom(size))

    def await_first_copy(self):
        wait_for("the first copy", lambda: self.cluster.status()["safe_until"], SLOW_S, poll_s=1)

    def assert_share(self, what, part, most):
        say(f"{what}: {100 * part / BYTES:.1f} % of {BYTES // 1_000_000} MB, "
            f"after {time.monotonic() - self.began:.0f} s")
        self.assertLess(part, most * BYTES)

    def test_with_a_disk_little_crosses_the_line_in_each_direction(self):
        self.copy_to_disk()
        for number, path in enumerate(self.random.sample(sorted(self.sizes), FILES // 20)):
            os.remove(os.path.join(self.disk, path))
            if number % 2:
                self.put_on_disk(path, os.urandom(self.sizes[path]))
        self.put_on_disk("foreign.iso", os.urandom(BYTES // 100))
        self.carry("jambi")
        agent = self.start_agent(self.cluster)
        self.await_first_copy()
        self.assert_share("on the line in a first copy", self.crossed(), 0.15)

        agent.stop()
        self.cluster.ctl("--yes", "switchover", "--to", "jambi")
        self.limit(BYTES // 1_600)  # 5 Mbit/s for 1 GB. The line works while the disk is read.
        before = self.crossed()
        self.give_new_disk(self.tebo)
        left = self.carry("tebo")["left_bytes"]
        self.assert_share("said to be left", left, 0.1)
        self.limit(0)
        self.wait_filled("tebo", SLOW_S)
        self.assertGreater(self.crossed() - before, left)
        self.assert_share("on the line on the way back", self.crossed() - before, 0.15)

    def bytes_until_newest(self):
        """The packs have the chunks in the order of their arrival. Returns how much had come with the last chunk of the
        newest tenth of the files."""
        paths = sorted((os.path.join(self.uploads, path) for path in self.sizes), key=os.path.getmtime)
        awaited = set()
        for path in paths[-FILES // 10:]:
            with open(path, "rb") as file:
                awaited |= {chunk[-32:] for chunk in iter(lambda: file.read(1 << 20), b"")}
        before = 0
        for pack in sorted(glob.glob(os.path.join(self.jambi.data, "blobs/**/*.pack"), recursive=True)):
            with open(pack, "rb") as file:
                held = file.read()
            places = {end: held.find(end) for end in awaited}
            awaited = {end for end, place in places.items() if place < 0}
            if not awaited:
                return before + max(places.values())
            before += len(held)
        self.fail(f"{len(awaited)} chunks have not come")

    def test_without_a_disk_the_newest_files_are_whole_first(self):
        agent = self.start_agent(self.cluster)
        self.await_first_copy()
        self.assert_share("until the newest tenth in a first copy", self.bytes_until_newest(), 0.2)

        # Now the newest files are neither at the beginning of the log nor at its end.
        for number, year in enumerate((2025, 2010), 1):
            for path in list(self.sizes)[number::20]:
                os.utime(os.path.join(self.uploads, path), ((year - 1970) * 365 * 86_400,) * 2)
            wait_for("the new times", lambda: agent.documents("recorded_total") >= FILES + number * FILES // 20,
                     SLOW_S, poll_s=0.5)
        self.limit(BYTES // 1_000)
        self.give_new_disk(self.jambi)
        wait_for("the time left", lambda: "that takes about" in self.cluster.ctl("status").out, 60, poll_s=1)
        self.write("paket/new/penawaran.pdf", bid := self.content(5_000))
        wait_for("the bid to pass", lambda: stores(self.jambi, bid), 60, poll_s=0.5)
        self.assertGreater(self.lacking("jambi")["left_bytes"], BYTES * 0.8)
        self.jambi.kill9()
        self.limit(0)
        self.jambi.start()
        self.cluster.wait_level()
        wait_for("all documents", lambda: self.lacking("jambi")["missing"] == 0, SLOW_S, poll_s=1)
        self.assert_share("until the newest tenth at a new site", self.bytes_until_newest(), 0.2)


if __name__ == "__main__":
    main()
