#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""The first large clean-up is an incident, and its message says how to accept the later ones for good."""
import shlex
import shutil

from cluster import main, wait_for
from incident_case import IncidentCase, contents
from pg_case import DATABASE

LOGINS = """
CREATE TABLE sesi (id text PRIMARY KEY, waktu timestamptz);
INSERT INTO sesi SELECT md5(n::text), now() - n * interval '1 hour' FROM generate_series(1, 400) n;
CREATE TABLE rekanan (id serial PRIMARY KEY, waktu timestamptz);
INSERT INTO rekanan (waktu) SELECT waktu FROM sesi;"""
LETTERS = """
[[member]]
table = "public.surat"
column = "paket_id"
parent = "public.paket"
[[document_column]]
table = "public.surat"
column = "nama"
"""


class CleanUps(IncidentCase):
    def clean_up(self, table, hours):
        self.sql(f"DELETE FROM {table} WHERE waktu < now() - interval '{hours} hours 30 minutes'")

    def alarms(self):
        return [(one["id"], one["severity"]) for one in self.cluster.status("jambi")["alarms"]
                if one["id"].startswith(("rows-", "files-lost"))]

    def type_offer(self, start):
        """Types the one command of `incident list` that begins so."""
        shown = self.cluster.ctl("incident", "list").out
        self.assertNotIn("takeover", shown)
        [command] = [line for line in shown.splitlines() if line.strip().startswith(start) and "--overwr" not in line]
        words = shlex.split(command)[1:]
        if "--dsn" in words:  # a person would type it as PostgreSQL's user
            words[words.index("--dsn") + 1] = self.server.dsn(DATABASE)
        self.cluster.ctl("--yes", *words)

    def assert_no_new_incident(self, before):
        """Without a primary, `incident list` judges the newest records itself, and waits for no agent."""
        self.cluster.wait_level()
        self.cluster["tebo"].terminate()
        self.assertEqual([one["open"] for one in self.incidents("jambi")], [False] * before)
        self.cluster.start("tebo")

    def test_old_logins(self):
        self.open_office(files=False, more=LOGINS)
        for offer, rows in (("kembarctl restore postgres", "400"), ("kembarctl incident accept", "250")):
            self.clean_up("sesi", 250)
            self.wait_open("rows-lost", 150)
            self.wait_critical("tebo", "rows-lost")
            self.type_offer(offer)
            wait_for("the end of the alarm", lambda: self.alarms() == [], 60)
            self.assertEqual(self.sql("SELECT count(*) FROM sesi"), rows)
        self.assert_one_line_error(self.cluster.try_ctl("incident", "accept", "--table", "public.paket",
                                                        "--reason", "x"), "incident expect")
        self.clean_up("sesi", 50)
        self.sql("INSERT INTO tawaran (paket_id, harga) VALUES (1, 7)")
        self.wait_standby(self.rows(self.server, DATABASE))
        self.assert_no_new_incident(2)

        self.agent.kill9()
        self.agent.start()
        self.clean_up("rekanan", 280)
        self.assertIn("120 rows", self.wait_critical("jambi", "rows-lost"))
        # The last 50 rows would be too few for an incident of their own.
        self.sql("DELETE FROM sesi")
        wait_for("the emptied table", lambda: self.alarms() == [("rows-lost", "critical")] * 2, 60)

    def test_an_accepted_member(self):
        self.open_office(files=False, more="""ALTER TABLE tawaran ADD waktu timestamptz DEFAULT now();
            INSERT INTO tawaran (paket_id, waktu)
              SELECT 1, now() - n * interval '1 hour' FROM generate_series(1, 2000) n;""")
        self.cluster.ctl("incident", "accept", "--table", "public.tawaran", "--reason", "tiap malam")
        self.clean_up("tawaran", 1000)
        self.wait_standby(self.rows(self.server, DATABASE))
        self.assertIsNone(self.cluster.ctl_json("package", "show", "paket/1")["deleted"])
        self.assert_no_new_incident(0)
        self.sql("DELETE FROM tawaran")
        self.wait_critical("jambi", "rows-lost")

    def test_thumbnails(self):
        self.uploads = self.path("tebo-uploads")
        for number in range(450):
            self.upload(f"mini/{number % 3}/{number}.png", f"gambar {number}")
        self.open_office(database=False)
        good = contents(self.uploads)
        for offer in ("kembarctl restore documents", "kembarctl incident accept --folder mini/0 "):
            shutil.rmtree(f"{self.uploads}/mini/0")
            self.wait_open("files-lost", 150)
            self.wait_warm(good)
            self.type_offer(offer)
            self.wait_none_open()
            self.assertEqual(contents(self.uploads) == good, "restore" in offer)
        self.cluster.ctl("incident", "accept", "--folder", "mini", "--reason", "dibuat ulang")
        shutil.rmtree(f"{self.uploads}/mini/1")
        self.wait_warm(contents(self.uploads))
        self.assert_no_new_incident(2)
        self.cluster.ctl("incident", "accept", "--folder", "mini/", "--undo")
        shutil.rmtree(f"{self.uploads}/mini")
        self.wait_critical("jambi", "files-lost")

    def test_a_folder_that_is_accepted_too_high(self):
        self.uploads = self.path("tebo-uploads")
        for number in range(1, 151):
            self.upload(f"berkas/mini/{number}.png", f"gambar {number}")
            self.upload(f"berkas/surat/{number}.pdf", f"surat {number}")
        self.open_office(more="CREATE TABLE surat (id serial PRIMARY KEY, paket_id int, nama text); INSERT INTO surat "
                              "SELECT n, 1, 'berkas/surat/' || n || '.pdf' FROM generate_series(1, 150) n;",
                         rules=LETTERS)
        accept = ("incident", "accept", "--folder", "berkas", "--reason", "dibuat ulang")
        self.assertRegex(self.cluster.ctl(*accept).out, r"berkas/surat/ +0 +150")
        self.assertEqual(self.cluster.ctl("--output", "json", *accept).json()["folders"],
                         [{"name": "berkas/mini/", "covered": 150, "needed": 0},
                          {"name": "berkas/surat/", "covered": 0, "needed": 150}])
        shutil.rmtree(f"{self.uploads}/berkas/mini")
        self.wait_warm(contents(self.uploads))
        self.assert_no_new_incident(0)
        shutil.rmtree(f"{self.uploads}/berkas/surat")
        self.wait_critical("jambi", "files-lost")


if __name__ == "__main__":
    main()
