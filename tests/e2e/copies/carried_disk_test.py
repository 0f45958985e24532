#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""A disk brings the files of a first copy, and those of a new site. carried_disk_long_test.py has the guards."""
from carried_case import TRICKLE, CarriedCase
from cluster import main, wait_for
from content_releases import stores

FILES, SIZE = 20, 150_000


class CarriedDiskTest(CarriedCase):
    def test_only_what_the_disk_lacks_crosses_the_line(self):
        for number in range(FILES):
            self.write(f"paket/{number}/penawaran.pdf", self.content(SIZE))
        self.copy_to_disk()
        outdated, dump = self.content(SIZE), self.content(900)
        self.put_on_disk("paket/0/penawaran.pdf", outdated)
        self.put_on_disk("backup/dump.sql", dump)
        last = self.cluster.wait_level()["last_index"]
        self.assertEqual(self.carry("jambi", "--exclude", "backup")["stored_bytes"], FILES * SIZE)
        again = self.cluster.ctl("import", "contents", self.disk, "--at", "jambi", "--exclude", "backup")
        self.assertRegex(again.out, r"(?s)taken 0 B.*within a week")
        self.assertRegex(again.err, "Read .* of 3 MB")
        self.assertEqual(self.cluster.status()["last_index"], last)
        agent = self.start_agent(self.cluster)
        self.wait_first_copy(self.cluster)
        agent.stop()
        self.assertLess(self.crossed(), 3 * SIZE)

        self.limit(TRICKLE)
        self.give_new_disk(self.jambi)
        wait_for("jambi to say it", lambda: "Jambi is being filled" in self.cluster.ctl("status").out)
        shown = self.cluster.ctl("status").out
        self.assertRegex(shown, r"Jambi still lacks \d+ documents, with up to [\d.]+ MB left")
        self.assertNotIn("accept", shown)
        back = self.carry("jambi")
        self.assertEqual((back["first_copy"], back["foreign_bytes"]), (False, SIZE + len(dump)))
        self.assertEqual(back["left_bytes"], SIZE)
        self.assertFalse(stores(self.jambi, outdated) or stores(self.jambi, dump))
        self.limit(0)
        self.wait_filled("jambi")


if __name__ == "__main__":
    main()
