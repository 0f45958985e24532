#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""As interfaces_test.py, for the answers of a bad day: a deleted package, an incident, and a takeover."""
import os
import sys

from cluster import main, wait_for
from interfaces_case import Finder
from pg_case import DATABASE
from takeover_case import TakeoverCase
from waits import wait_initial_sync, wait_recorded


class Recovery(TakeoverCase, Finder):
    def sql(self, text):
        self.tebo.server.sql(DATABASE, text)
        wait_recorded(self.tebo)

    def test_recovery(self):
        self.sql("INSERT INTO sesi VALUES ('1'); INSERT INTO paket (nama) SELECT n FROM generate_series(1, 400) n")
        self.deleted_package()
        self.files_without_a_package()
        self.incident()
        self.ask("support", "--to", self.path("support.txt"), "--dir", self.tebo.config_dir)
        self.takeover()
        self.ask("report")
        self.ask("source leave", "--config-dir", self.tebo.config_dir)
        self.compare("recovery")

    def deleted_package(self):
        places = "--dsn", self.tebo.server.dsn(DATABASE), "--dir", self.tebo.dir
        before = self.cluster.wait_level()["last_index"]
        os.remove(f"{self.tebo.dir}/paket/1/penawaran.pdf")
        self.path(f"{self.tebo.dir}/paket/2/laporan.pdf", "a newer one")
        self.sql("BEGIN; DELETE FROM paket WHERE id IN (1, 3); DELETE FROM sesi WHERE nama = '1'; COMMIT;"
                 "UPDATE paket SET nama = 'lain' WHERE id = 2")
        for command in ("package show", "package history", "report"):
            self.ask(command, "paket/1")
        self.ask("restore package", "paket/1", *places)
        self.ask("restore package", "paket/2", *places, "--as-of", before)

    def files_without_a_package(self):
        self.tebo.upload("lain/surat.pdf", b"no row names it")
        places = "--dsn", self.tebo.server.dsn(DATABASE), "--dir", self.tebo.dir
        self.ask("mapping propose", *places)
        wrong = self.path("wrong.toml", '[[package]]\ntable = "public.tiada"\nprefix = "x/"')
        self.ask("mapping check", wrong, *places)
        node = self.cluster["tebo"]
        wait_for("a note", lambda: node.metric("kembar_note"))
        self.note_metrics(node)
        self.ask("status")

    def incident(self):
        self.sql("DELETE FROM paket WHERE id > 2")
        [incident] = wait_for("the incident", lambda: self.ask("incident list"))
        self.ask("incident close", incident["id"], "--reason", "it was wanted")
        self.ask("incident list")
        self.ask("incident accept", "--folder", "lain", "--reason", "they are made anew")

    def takeover(self):
        wait_initial_sync(self.cluster)
        os.mkdir(self.jambi.dir)
        foreign = self.path(f"{self.jambi.dir}/asing.pdf", "it is in the way")
        self.assertTrue(self.ask(*self.words(self.jambi, "--dry-run"))["lacks"])
        os.remove(foreign)
        self.cluster.ctl("drill", "run", "--dir", self.folder)  # the dry run takes its time from it
        self.cluster.wait_level()
        self.ask(*self.words(self.jambi, "--dry-run"))
        self.ask(*self.words(self.jambi))
        self.start_agent_of(self.jambi)


if __name__ == "__main__":
    sys.argv = [word for word in sys.argv if word != "--update"]
    main()
