# SPDX-License-Identifier: Apache-2.0
"""An office that is lost while a job moves its bids. Rows and files have an agent each, so either can fall behind."""
import datetime
import os
import shlex
import shutil
import time

from cluster import Agent, wait_for
from documents_case import MAPPING, read
from pg_case import DATABASE, OFTEN
from takeover_case import USER, TakeoverCase

SCHEMA = """
CREATE TABLE paket (id int PRIMARY KEY, nama text);
CREATE TABLE konten (id int PRIMARY KEY, jalur text, ukuran int);
CREATE TABLE penawaran (id int PRIMARY KEY, paket int REFERENCES paket, isi text, berkas text, konten int);
INSERT INTO paket SELECT n, 'Jembatan ' || n FROM generate_series(1, 7) n;
INSERT INTO konten VALUES (40, '4.doc', 5);
INSERT INTO penawaran VALUES (1, 1, 'bid 1', NULL, NULL), (2, 2, NULL, '2.doc', NULL), (3, 3, NULL, '3.doc', NULL),
  (4, 4, NULL, NULL, 40), (5, 5, NULL, '5.doc', NULL), (6, 6, NULL, NULL, NULL);
"""
RULES = MAPPING + """
[[package]]
table = "public.paket"
prefix = "paket/"
title = "nama"
[[member]]
table = "public.penawaran"
column = "paket"
parent = "public.paket"
[[document_column]]
table = "public.penawaran"
column = "berkas"
[[files]]
table = "public.konten"
number = "id"
path = "jalur"
size = "ukuran"
[[attachment]]
table = "public.penawaran"
column = "konten"
"""
BY_PATH = "paket/6/surat 'asli'.doc"  # no row names it
JOB = """
UPDATE penawaran SET isi = NULL, berkas = '1.doc' WHERE id = 1;
UPDATE penawaran SET berkas = 'renamed.doc' WHERE id = 2;
UPDATE penawaran SET berkas = '3.pdf' WHERE id = 3;
UPDATE konten SET ukuran = 12;
UPDATE penawaran SET isi = 'bid ' || id, berkas = NULL WHERE id IN (5, 6);
INSERT INTO penawaran VALUES (7, 7, NULL, 'new.doc', NULL);
"""


class ShortfallCase(TakeoverCase):
    RULES = RULES

    def open_office(self, site):
        site.server.create_database(DATABASE)
        site.server.sql(DATABASE, SCHEMA)
        os.makedirs(site.dir)
        shutil.chown(site.dir, USER, USER)
        for number in range(2, 7):
            site.upload(BY_PATH if number == 6 else f"{number}.doc", b"bid %d" % number)
        self.of_files = Agent("files", site.config_dir)
        self.agents.append(self.of_files)

    def start_agents(self, documents="", rows=True):
        tebo, mapping = self.tebo, self.path("mapping.toml", self.RULES)
        often = "".join(f"{key} = {value}\n" for key, value in OFTEN.items())
        dsn = tebo.server.dsn(DATABASE, user="kembar", password="rahasia")
        tebo.agent.write_config(self.cluster, dsn, mapping, often)
        if rows:
            tebo.agent.start()
        self.of_files.write_sections(self.cluster, f'[documents]\nname = "file_prod"\ndir = "{tebo.dir}"\n'
                                     f'mapping = "{mapping}"\nsettle_ms = 200\ncanary_every_s = 1\n{documents}').start()

    def wait_safe(self):
        now = time.time()

        def reached():
            until = self.cluster.node_status("jambi")["data_until"]
            return until and datetime.datetime.fromisoformat(until).timestamp() > now
        wait_for("the moment to pass all bids", reached, 60)

    def wait_equal(self, what):
        where = ["--dsn", self.tebo.server.dsn(DATABASE)] if what == "postgres" else ["--dir", self.tebo.dir]
        wait_for(f"the {what} to be recorded", lambda: self.cluster.try_ctl("compare", what, *where).code == 0, 60)

    def run_job(self):
        for path, content in (("1.doc", b"bid 1"), ("3.pdf", b"bid 3 as PDF"), ("4.doc", b"bid 4 as PDF"),
                              ("new.doc", b"bid 7")):
            self.tebo.upload(path, content)
        os.rename(f"{self.tebo.dir}/2.doc", f"{self.tebo.dir}/renamed.doc")
        self.tebo.server.sql(DATABASE, JOB)
        for path in ("3.doc", "5.doc", BY_PATH):
            os.remove(f"{self.tebo.dir}/{path}")

    def lose_tebo(self):
        self.of_files.stop()
        self.tebo.agent.stop()
        self.cluster.wait_level()
        self.lose(self.tebo)

    def unreadable(self):
        """The bids from before the job that SPSE cannot open in Jambi."""
        lost = []
        for line in self.jambi.server.sql(DATABASE, """
                SELECT format('%s,%s,%s,%s', p.id, isi, coalesce(berkas, jalur), ukuran)
                FROM penawaran p LEFT JOIN konten k ON k.id = p.konten WHERE p.id < 7 ORDER BY p.id""").splitlines():
            number, content, path, size = line.split(",")
            path = f"{self.jambi.dir}/{path or BY_PATH}"
            if not content and os.path.exists(path):
                content = read(path).decode()
            if not content.startswith(f"bid {number}") or size not in ("", str(len(content))):
                lost.append(int(number))
        return lost

    def type_all(self, commands):
        for command in commands:
            name, *words = shlex.split(command)
            self.assertEqual(name, "kembarctl")
            self.cluster.ctl(*words)

    def take_over_and_name(self, spoiled, incomplete):
        """Every outlet names the same packages. Returns the commands of the last lines."""
        def commands_in(text):
            return [line.strip() for line in text.splitlines() if line.startswith("    kembarctl restore")]

        planned = self.take_over(self.jambi, "--without", "tebo", "--dry-run").json()["shortfall"]
        self.assertEqual([one["package"] for one in planned["spoiled"]], [f"paket/{n}" for n in spoiled])
        self.assertEqual((planned["incomplete"], planned["unfinished"], planned["unknown"]), (incomplete, [], None))
        commands = [one["command"] for one in planned["spoiled"]]
        words = self.words(self.jambi, "--without", "tebo")
        self.assertEqual(commands_in(self.cluster.ctl(*words, "--dry-run").out), commands)
        done = self.cluster.ctl("--yes", *words, seconds=120)
        self.assertEqual(commands_in(done.err.split("[1/")[0]), commands)
        self.assertEqual(commands_in(done.out), commands)
        self.assertEqual(self.take_over(self.jambi, "--without", "tebo").json()["shortfall"], planned)

        stated = self.cluster.try_ctl("--output", "json", "report").json()["statement"]["shortfall"]
        text = self.cluster.try_ctl("report").out
        for one in stated["spoiled"] + planned["spoiled"]:
            self.assertIn(one.pop("command").split(" --overwrite")[0], text)
        self.assertEqual(stated, planned)
        self.assertEqual(self.unreadable(), spoiled)
        return commands

    def lose_during_job(self, rows_ahead, warm):
        self.start_agents()
        self.wait_safe()
        if warm:
            self.start_warm_copies(self.jambi, "epns_siaga")
        (self.of_files if rows_ahead else self.tebo.agent).stop()
        self.run_job()
        self.wait_equal("postgres" if rows_ahead else "documents")
        self.lose_tebo()
        if rows_ahead:
            return self.take_over_and_name([1, 2, 3, 4], [{"package": "paket/7", "files": ["new.doc"]}])
        return self.take_over_and_name([6], [])
