#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/propose
"""Nothing proves which column holds the numbers of files. Packages are unproven until a person at a terminal confirms
the files of three of them. A part of the bids is in a table that inherits. A file outside the packages is shown to
that person, and raises a warning when it vanishes."""
import os

from cluster import main, wait_for
from documents_case import read
from pg_case import DATABASE
from proposal_case import ProposalCase
from proposal_schemas import Application


class Unproven(Application):
    SCHEMA = """
    CREATE TABLE paket (id int PRIMARY KEY, nama text, pagu bigint);
    CREATE TABLE tawaran (id int PRIMARY KEY, paket_id int, c1 int);
    CREATE TABLE tawaran_lama (PRIMARY KEY (id)) INHERITS (tawaran);
    CREATE TABLE isi (id int PRIMARY KEY, letak text, asli text);
    """

    def begin(self):
        pass

    def package(self, title, value):
        key = self.next("paket")
        self.insert("paket", key, title, value)
        for _ in range(2):
            number, path = self.next("isi"), self.token()
            self.store(path, self.content(), f"paket/{key}")
            self.insert("isi", number, path, f"Penawaran {number}.pdf")
            self.insert("tawaran_lama" if key < 4 else "tawaran", number, key, number)


class DoubtsTest(ProposalCase):
    def answer(self, file, keys, *options):
        return self.at_terminal(keys, *options, "mapping", "check", file)

    def test_a_person_confirms_a_doubtful_rule(self):
        self.open(Unproven)
        proposed = self.mapping_command("propose").out
        self.assertIn('#? column = "c1"', proposed)
        file = self.path("proposed.toml", proposed)
        self.assertNotIn("Penawaran", self.mapping_command("check", file).err)
        for keys, options, code in ((b"yes\n", ["--yes"], 0), (b"later\n", [], 0), (b"no\n", [], 1)):
            self.assertEqual(self.answer(file, keys, *options).returncode, code)
            self.assertEqual(read(file).decode(), proposed)
        self.capture(proposed, "unproven")

        done = self.answer(file, b"yes\n")
        self.assertEqual(done.returncode, 0, done)
        self.assertIn("Peningkatan Jalan Desa 8: 2 files\n  Penawaran 15.pdf\n  Penawaran 16.pdf\n", done.stderr)
        self.assertEqual(done.stderr.count(": 2 files"), 3)
        self.assertIn("The mapping fits", self.mapping_command("check", file).out)
        confirmed = read(file).decode()
        unconfirmed = self.path("unconfirmed.toml", confirmed.replace("confirmed = true", ""))
        self.assertIn("nothing proves that public.tawaran.c1", self.mapping_command("check", unconfirmed).out)

        self.agent.kill9()
        self.path(os.path.join(os.path.dirname(self.agent.config_path), "mapping.toml"), confirmed)
        self.agent.start()
        self.wait_incomplete(set())
        self.assertEqual(self.files_of("paket/1"), self.application.needs["paket/1"])
        self.server.sql(DATABASE, "INSERT INTO tawaran_lama VALUES (99, 2, 99)")
        self.wait_incomplete({"paket/2"})

    def test_files_outside_the_packages(self):
        self.open(Unproven)
        self.write("izin usaha.pdf", b"izin")
        self.server.sql(DATABASE, "INSERT INTO isi VALUES (99, 'izin usaha.pdf', 'Izin.pdf')")
        file = self.path("proposed.toml", self.mapping_command("propose").out)
        done = self.answer(file, b"yes\n")
        self.assertIn("1 file belongs to no package, such as:\n  izin usaha.pdf\nIs any of them a bid", done.stderr)
        self.assertIn("The mapping fits", done.stdout)
        confirmed = read(file).decode()
        for keys in (b"yes\nyes\n", b"yes\n"):  # only a no takes the yes back
            self.assertIn("some files of tenders belong to no package", self.answer(file, keys).stdout)
        self.capture(read(file).decode(), "unproven")
        self.assertIn("The mapping fits", self.answer(file, b"yes\nno\n").stdout)
        self.assertEqual(read(file).decode(), confirmed)

        def wait_missing(key, sites):
            def told():
                found = [one for one in self.cluster.status()[key] if one["id"] == "files-missing"]
                self.assertTrue(all(one["text"].startswith("1 file is missing") for one in found), found)
                return {node for one in found for node in one["nodes"]} == sites
            wait_for(f"{key} at {sites}", told, 90, poll_s=0.3)

        for _ in range(2):  # an accepted gap does not cover a second loss
            os.remove(os.path.join(self.uploads, "izin usaha.pdf"))
            wait_missing("alarms", {"tebo", "jambi"})
            self.assertIn("1 file is missing outside the packages: izin usaha.pdf", self.cluster.try_ctl("status").out)
            self.cluster["jambi"].stop()
            self.cluster["jambi"].start()
            wait_missing("alarms", {"tebo", "jambi"})
            self.cluster.ctl("acknowledge", "tebo", "--id", "files-missing", "--reason", "lost")
            wait_missing("notes", {"tebo"})
            self.write("izin usaha.pdf", b"izin")
            wait_missing("alarms", set())
            wait_missing("notes", set())


if __name__ == "__main__":
    main()
