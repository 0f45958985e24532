#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: both, in the first with ChangeList.test_a_package_has_its_changes_between_much_other_work
"""`change list` finds a small mistake and guesses none, and `--as-of TIME` warns of commits that arrived late."""
import datetime
import re
import subprocess

from cluster import main, wait_for
from printed import text_of
from undo_case import UndoCase


class ChangeList(UndoCase):
    def numbers(self, *words):
        self.shown = " ".join(self.cluster.ctl("change", "list", *words).out.split())
        return [int(number) for number in re.findall(r"Change (\d+) at", self.shown)]

    def test_the_text_ranks_by_what_was_overwritten(self):
        self.open_twins("CREATE TABLE content (id int PRIMARY KEY); INSERT INTO content VALUES (1);")
        self.slip("INSERT INTO tawar (paket, harga) SELECT 1, n FROM generate_series(1, 80) n")
        self.assertEqual(self.numbers("--table", "public.tawar"), [])
        self.assertRegex(self.shown, "knows the database up to .* restore postgres .*--table public.tawar --as-of TIME")
        small = self.slip("UPDATE tawar SET harga = 0 WHERE id IN (1, 2, 3)")
        for _ in range(11):
            self.sql("INSERT INTO tawar (paket, harga) SELECT 2, n FROM generate_series(1, 5) n")
        again = self.slip("UPDATE tawar SET harga = 1 WHERE id = 1; UPDATE tawar SET harga = 2 WHERE id = 1")
        wide = self.slip("UPDATE paket SET nama = 'x' || id;"
                         "DELETE FROM tawar WHERE id IN (3, 4);"
                         "INSERT INTO tawar VALUES (9000, 1); DELETE FROM tawar WHERE id = 9000")
        self.assertEqual(self.numbers(), [wide, small, again])
        self.assertEqual(self.numbers("--table", "public.tawar"), [small, wide, again])
        self.assertRegex(self.shown, rf"Change {wide} at [^;]* public.tawar: 2 rows deleted")
        self.assertEqual(self.numbers("--table", "public.tawar", "--top", 1), [small])
        self.assertRegex(self.shown, "3 changes have .* change undo N$")
        self.assertEqual(self.listed("--top", 1)[0]["inserted"], 80)

        pipe = re.search(r"\|\s+(grep -B1 .*)\)\n", text_of("docs/reference/limits.md"))[1]
        picked = subprocess.run(pipe, shell=True, check=True, text=True, capture_output=True,
                                input=self.cluster.ctl("change", "list", "--table", "public.tawar").out)
        self.assertEqual(picked.stdout.split(), [str(small), str(again)])

        self.slip("UPDATE paket SET nama = 'y' || id; UPDATE content SET id = id; INSERT INTO content VALUES (2);"
                  "INSERT INTO tawar (paket, harga) VALUES (1, 1); DELETE FROM tawar WHERE id = 5")
        self.numbers("--top", 1, "--package", "paket/1", "--table", "public.paket")
        self.assertRegex(self.shown, "public.paket: .* public.tawar: 1 row deleted, 1 row inserted public.content: ")

        outside = self.slip("DELETE FROM content WHERE id = 1")
        self.assertEqual(self.numbers("--table", "public.content"), [outside])
        self.assertRegex(self.shown, r": 1 row public.content: 1 row deleted")

    def test_a_package_has_its_changes_between_much_other_work(self):
        self.open_twins("")
        own = []
        for price in (5, 6, 7):
            self.sql("INSERT INTO tawar (paket, harga) SELECT 2, n FROM generate_series(1, 2100) n")
            own.append(self.slip(f"UPDATE tawar SET harga = {price} WHERE paket = 1"))
        other = self.slip("UPDATE tawar SET harga = 0 WHERE paket = 2")
        self.assertEqual(self.numbers("--package", "paket/1"), own[::-1])
        self.assertEqual(self.numbers("--package", "paket/1", "--package", "paket/2"), [other, *own[::-1]])
        self.assertEqual(self.numbers("--package", "paket/3"), [])

    def test_a_time_has_the_commits_that_arrived_after_it(self):
        self.open_twins("")
        self.slip("UPDATE tawar SET harga = 5 WHERE id = 1")
        quiet = self.clock()
        self.agent.stop()
        self.sql("UPDATE tawar SET harga = 6 WHERE id = 1")
        then = self.clock()
        self.sql("UPDATE tawar SET harga = 7 WHERE id = 1")
        self.agent.start()
        wait_for("both changes", lambda: len(self.numbers("--table", "public.tawar")) == 3)

        for as_of, price in ((quiet, "5"), (then, "6")):
            self.repair("postgres", "--table", "public.tawar", "--overwrite", "--as-of", as_of)
            self.assertEqual(self.sql("SELECT harga FROM tawar WHERE id = 1"), price)

    @staticmethod
    def clock():
        return datetime.datetime.now(datetime.timezone.utc).isoformat()


if __name__ == "__main__":
    main()
