#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""The application's own clean-up is one warning, which a person can accept for good. More than that is an incident."""
import re
import shlex
import shutil

from cluster import main, wait_for
from incident_case import IncidentCase, contents
from pg_case import DATABASE

LOGINS = """
CREATE TABLE sesi (id text PRIMARY KEY, waktu timestamptz);
INSERT INTO sesi SELECT md5(n::text), now() - n * interval '1 hour' FROM generate_series(1, 400) n;
CREATE TABLE rekanan (id serial PRIMARY KEY, waktu timestamptz);
INSERT INTO rekanan (waktu) SELECT waktu FROM sesi;
ALTER TABLE tawaran ADD pemenang int;
UPDATE tawaran SET pemenang = id % 400 + 1;"""


class Expiry(IncidentCase):
    def clean_up(self, table, hours):
        self.sql(f"DELETE FROM {table} WHERE waktu < now() - interval '{hours} hours 30 minutes'")

    def alarms(self):
        return [(one["id"], one["severity"]) for one in self.cluster.status("jambi")["alarms"]
                if one["id"].startswith(("rows-", "files-lost"))]

    def recorded(self):
        return set(re.findall(r"incident-expiry/\d+", self.cluster.ctl("--output", "json", "log", "read").out))

    def test_old_logins(self):
        self.open_office(files=False, more=LOGINS)
        self.clean_up("sesi", 250)
        self.wait_open("rows-expired", 150)
        wait_for("one warning", lambda: self.alarms() == [("rows-expired", "warning")])
        self.sql("INSERT INTO tawaran (paket_id, harga) VALUES (1, 7)")
        self.wait_standby(self.rows(self.server, DATABASE))
        for name, options, rows in (("baru", [], "250"), ("lama", ["--as-of", "last-good"], "400")):
            self.cluster.ctl("restore", "postgres", "--dsn", self.there.create_database(name), *options)
            self.assertEqual(self.there.sql(name, "SELECT count(*) FROM sesi").strip(), rows)

        [command] = [line for line in self.cluster.ctl("incident", "list").out.splitlines() if "--table" in line]
        self.cluster.ctl(*shlex.split(command)[1:])
        wait_for("the end of the warning", lambda: self.alarms() == [])
        self.assert_one_line_error(self.cluster.try_ctl("incident", "accept", "--table", "public.paket",
                                                        "--reason", "x"), "incident expect")
        self.clean_up("sesi", 50)
        wait_for("the second clean-up", lambda: len(self.recorded()) == 2, 60)
        self.assertEqual((self.alarms(), [one["open"] for one in self.incidents()]), ([], [False]))

        # Bids refer to the vendors, without a foreign key.
        self.agent.kill9()
        self.agent.start()
        self.clean_up("rekanan", 280)
        self.assertIn("120 rows", self.wait_critical("jambi", "rows-lost"))
        # The last 50 rows would be too few for an incident of their own.
        self.sql("DELETE FROM sesi")
        wait_for("the emptied table", lambda: self.alarms() == [("rows-lost", "critical")] * 2)

    def test_an_accepted_member(self):
        self.open_office(files=False, more="""ALTER TABLE tawaran ADD waktu timestamptz DEFAULT now();
            INSERT INTO tawaran (paket_id, waktu)
              SELECT 1, now() - n * interval '1 hour' FROM generate_series(1, 2000) n;""")
        self.cluster.ctl("incident", "accept", "--table", "public.tawaran", "--reason", "tiap malam")
        self.clean_up("tawaran", 1000)
        wait_for("the clean-up", self.recorded, 60)
        self.assertEqual(self.alarms(), [])
        self.assertIsNone(self.cluster.ctl_json("package", "show", "paket/1")["deleted"])
        self.sql("DELETE FROM tawaran WHERE waktu > now() - interval '700 hours'")
        self.wait_critical("jambi", "rows-lost")
        self.assertTrue(self.cluster.ctl_json("package", "show", "paket/1")["deleted"])

    def test_thumbnails(self):
        self.uploads = self.path("tebo-uploads")
        for number in range(450):
            self.upload(f"mini/{number % 3}/{number}.png", f"gambar {number}")
        self.open_office(database=False)
        self.cluster.ctl("incident", "accept", "--folder", "mini", "--reason", "dibuat ulang")
        for part in ("0", "1"):
            shutil.rmtree(f"{self.uploads}/mini/{part}")
            self.wait_warm(contents(self.uploads))
        self.assertEqual((self.alarms(), self.incidents()), ([], []))
        self.cluster.ctl("incident", "accept", "--folder", "mini/", "--undo")
        shutil.rmtree(f"{self.uploads}/mini")
        self.wait_critical("jambi", "files-lost")

    def test_a_folder_that_is_accepted_too_high(self):
        self.uploads = self.path("tebo-uploads")
        for number in range(1, 151):
            self.upload(f"berkas/mini/{number}.png", f"gambar {number}")
            self.upload(f"berkas/surat/{number}.pdf", f"surat {number}")
        self.open_office(more="CREATE TABLE surat (nama text PRIMARY KEY); "
                              "INSERT INTO surat SELECT 'surat/' || n || '.pdf' FROM generate_series(1, 150) n;")
        accept = ("incident", "accept", "--folder", "berkas", "--reason", "dibuat ulang")
        self.assertRegex(self.cluster.ctl(*accept).out, r"berkas/surat/ +0 +150")
        self.assertEqual(self.cluster.ctl("--output", "json", *accept).json()["folders"],
                         [{"name": "berkas/mini/", "covered": 150, "needed": 0},
                          {"name": "berkas/surat/", "covered": 0, "needed": 150}])
        shutil.rmtree(f"{self.uploads}/berkas/mini")
        self.wait_warm(contents(self.uploads))
        self.assertEqual((self.alarms(), self.incidents()), ([], []))
        shutil.rmtree(f"{self.uploads}/berkas/surat")
        self.wait_critical("jambi", "files-lost")


if __name__ == "__main__":
    main()
