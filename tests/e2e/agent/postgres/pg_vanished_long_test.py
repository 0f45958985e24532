#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: common/incidents
"""Rows that a damaged database has lost stay in the log, whatever follows. Ordinary work is not taken for damage."""
import json
import os
import re
import shlex
import signal
from unittest import mock

from cluster import main, run, wait_for
from incident_case import STANDBY
from pg_case import DATABASE, PUBLICATION, SLOT
from pg_releases import fetch
from pg_session import ask, open_session
from small_office import MAPPING, times_said
from takeover_case import TakeoverCase
from vanished_case import VanishedCase, flip, spoil

COUNT = "SELECT count(*) FROM tawaran"
KEYLESS = "CREATE TABLE jejak AS SELECT n FROM generate_series(1, 900) n;"
ORDINARY = [
    "DELETE FROM tawaran WHERE id = 400; UPDATE tawaran SET id = 4000 WHERE id = 401; VACUUM FULL",
    "TRUNCATE jejak; INSERT INTO jejak VALUES (1), (2), (3); ALTER TABLE tawaran ALTER id TYPE int USING id + 10000",
    "ALTER TABLE jejak ADD x int; DELETE FROM jejak WHERE n = 1;"
    "ALTER TABLE tawaran ALTER id TYPE int USING -id; UPDATE tawaran SET harga = harga + 1",
    "ALTER TABLE tawaran RENAME TO lain; DELETE FROM lain WHERE harga = 410; ALTER TABLE lain RENAME TO tawaran",
    "ALTER TABLE tawaran DROP CONSTRAINT tawaran_pkey, ADD PRIMARY KEY (id, harga); ALTER TABLE jejak RENAME TO bekas",
    f"ALTER PUBLICATION {PUBLICATION} DROP TABLE tawaran; DELETE FROM tawaran WHERE harga = 411",
    "CREATE TEMP TABLE t AS SELECT * FROM tawaran LIMIT 9; TRUNCATE tawaran; INSERT INTO tawaran SELECT * FROM t",
]


class Vanished(VanishedCase):
    def old_programs(self):
        return fetch("10.6") or self.skipTest("PostgreSQL 10.6 cannot be fetched")

    def unwatched(self, sql, lose_slot=False):
        """The agent sees only the end of these statements."""
        self.agent.stop()
        self.sql(sql)
        if lose_slot:
            wait_for("the slot to be dropped", lambda: self.server.admin.try_sql(
                DATABASE, f"SELECT pg_drop_replication_slot('{SLOT}')").code == 0)
        self.agent.start()
        self.audit()

    def check_garbage(self, programs):
        self.capture(programs=programs)
        good = self.rows(self.server, DATABASE)
        lost = self.damage(pages=[0], fill=b"\xa5")
        self.audit()
        alarm = self.alarm("tables-not-captured")
        self.assertIn("it is damaged", alarm["text"])
        self.assertNotIn("exclude", alarm["advice"] + self.cluster.try_ctl("audit").err)
        self.agent.stop()
        self.server.admin.sql(DATABASE, "SET zero_damaged_pages = on; VACUUM FULL tawaran;")
        self.agent.start()
        self.wait_open("rows-vanished", lost)
        self.assertEqual(self.at_mirror(COUNT), "450")
        self.type_advice()
        self.assertEqual(self.rows(self.server, DATABASE), good)

    def test_garbage(self):
        self.check_garbage(None)

    def test_garbage_on_postgres_10(self):
        self.check_garbage(self.old_programs())

    def check_ordinary_work(self, programs):
        self.capture(KEYLESS, programs)
        self.cluster.ctl("incident", "expect", "--for", "1h")  # it excuses large deletions, and no damage
        self.audit(meanwhile="DELETE FROM tawaran WHERE id = (SELECT min(id) FROM tawaran WHERE id < 300)")
        self.unwatched("DELETE FROM tawaran WHERE id = 399", lose_slot=True)
        wait_for("the note", lambda: "It concerns paket/10." in self.cluster.try_ctl("--output", "json", "status").out)
        self.path("mapping.toml", MAPPING.replace('"paket/', '"tender/'))
        for sql in ORDINARY:
            self.unwatched(sql)
            self.assertEqual(self.incidents(), [], sql)
        self.assertEqual(self.at_mirror(COUNT), "9")
        lost = self.damage(pages=[0])
        self.audit()
        self.wait_open("rows-vanished", lost)

    def test_ordinary_work(self):
        self.check_ordinary_work(None)

    def test_ordinary_work_on_postgres_10(self):
        self.check_ordinary_work(self.old_programs())

    def test_migrations_and_a_lost_slot(self):
        self.capture()
        lost = self.damage()
        self.unwatched("ALTER TABLE tawaran ADD tahun int NOT NULL DEFAULT 2026;"
                       "ALTER TABLE tawaran RENAME harga TO nilai")
        self.wait_open("rows-vanished", lost)
        self.unwatched("DELETE FROM tawaran WHERE id = 450", lose_slot=True)
        self.unwatched("ALTER TABLE tawaran RENAME TO baru; DELETE FROM baru WHERE id = 449")
        self.assertEqual([(one["lost"], one["tables"]) for one in self.incidents()], [(lost, ["public.baru"])])
        right = "SELECT count(*) FROM baru WHERE nilai = id AND tahun = 2026"
        self.assertEqual(self.at_mirror(right), "448")
        self.type_advice()
        self.assertEqual(self.sql(right), "448")

    def noted_record(self):
        """The record that the newest note names. No incident may be open."""
        note = wait_for("the note", lambda: self.agent.tail.update().json("office/postgres/epns/unseen-deletions"), 60)
        self.assertEqual(self.incidents(), [])
        return str(note["index"])

    def test_a_changed_key_gives_the_note(self):
        self.capture()
        self.cluster.ctl("incident", "expect", "--for", "1h")
        for change in ("ALTER id TYPE bigint", "DROP CONSTRAINT tawaran_pkey, ADD PRIMARY KEY (harga, paket_id)"):
            had = self.sql(COUNT)
            self.damage()
            self.unwatched(f"ALTER TABLE tawaran {change}")
            self.assertEqual(self.at_mirror(COUNT, "--as-of", self.noted_record()), had)

    def test_a_lost_row_gets_no_value_of_other_rows(self):
        self.capture()
        lost = self.damage()
        self.unwatched("ALTER TABLE tawaran ADD hasil text; UPDATE tawaran SET hasil = 'gugur'")
        self.wait_open("rows-vanished", lost)
        self.assertEqual(self.at_mirror(COUNT + " WHERE hasil IS NULL"), str(lost))

    def test_rows_stay_under_all_names_of_a_table(self):
        self.capture()
        self.stream_without_copy(
            "ALTER TABLE tawaran RENAME TO baru; CREATE TABLE tawaran (LIKE baru INCLUDING ALL);"
            "INSERT INTO tawaran VALUES (450, 1, 1); UPDATE baru SET harga = 7 WHERE id = 450;"
            "DELETE FROM baru WHERE id = 449; INSERT INTO baru VALUES (9999, 2, 8)")
        bids = "SELECT count(*), sum(harga) FROM baru"
        good = self.sql(bids)
        spoil(self.server, "baru", [int(self.sql("SELECT (ctid::text::point)[0] FROM baru WHERE id = 9999"))])
        self.agent.start()
        self.wait_open("rows-vanished", 450 - int(self.sql("SELECT count(*) FROM baru")))
        self.audit()
        self.assertEqual((self.at_mirror(bids), self.at_mirror(COUNT), len(self.incidents())), (good, "1", 1))

    def test_a_new_table_gets_no_value_of_its_namesake(self):
        self.capture("ALTER TABLE tawaran ADD isi text; UPDATE tawaran SET isi = 'lama'")
        session = open_session(self, self.server)
        ask(session, "BEGIN; UPDATE paket SET pagu = 5 WHERE id = 1")
        self.sql("BEGIN; ALTER TABLE tawaran RENAME TO lama; CREATE TABLE tawaran (LIKE lama INCLUDING ALL);"
                 "ALTER TABLE tawaran ALTER isi SET STORAGE EXTERNAL;"
                 "INSERT INTO tawaran SELECT n, 1, 0, repeat('x', 9000) FROM generate_series(1, 2) n; COMMIT")
        wait_for("its publication", lambda: self.sql("SELECT 1 FROM pg_publication_tables WHERE tablename = 'tawaran'"))
        self.sql("UPDATE tawaran SET harga = 7 WHERE id = 1")
        self.wait_captured(self.agent)
        ask(session, "COMMIT")
        self.audit()
        self.assertEqual((self.incidents(), self.at_mirror("SELECT sum(length(isi)) FROM tawaran")), ([], "18000"))

    def check_damaged_value(self, sql):
        flip(self.server, "paket", b"Jalan 17", b"Jxlan 17")
        self.unwatched(sql)
        self.wait_open("rows-vanished", 1)

    def test_the_first_rewrite_after_a_new_column_is_no_conversion(self):
        self.capture("ALTER TABLE paket ADD lokasi text DEFAULT '-'; UPDATE paket SET lokasi = nama, nama = 'x'")
        self.check_damaged_value("VACUUM FULL paket")

    def start_18(self, more=""):
        programs = fetch("18.6") or self.skipTest("PostgreSQL 18 cannot be fetched")
        self.enterContext(mock.patch.dict(os.environ, PATH=f"{programs}:{os.environ['PATH']}"))  # for its pg_dump
        self.capture(more, programs)

    def test_an_old_null_hides_no_damage_on_postgres_18(self):
        self.start_18("ALTER TABLE paket ADD kode text; ALTER TABLE paket ADD NOT NULL kode NOT VALID")
        self.server.stop()
        self.assertEqual(run(f"{self.server.programs}/pg_checksums", "--disable", "-N", self.server.data).code, 0)
        self.server.start()
        self.check_damaged_value("SELECT 1")

    def test_an_idle_slot_is_no_reset_on_postgres_18(self):
        self.start_18()
        self.agent.stop()
        self.sql("DELETE FROM tawaran WHERE id = 7")
        limit = "ALTER SYSTEM SET idle_replication_slot_timeout = {}; SELECT pg_reload_conf()"
        self.server.admin.sql(DATABASE, limit.format(1))
        wait_for("the slot's end", lambda: self.server.admin.sql(
            DATABASE, "CHECKPOINT; SELECT invalidation_reason FROM pg_replication_slots"))
        self.server.admin.sql(DATABASE, limit.format(0))
        self.agent.start()
        self.audit()
        self.assertEqual((self.incidents(), self.at_mirror(COUNT)), ([], "449"))
        self.assertTrue(times_said(self.agent, "idle_replication_slot_timeout"))

    def test_updates_between_two_migrations_are_no_inserts(self):
        self.capture("CREATE TABLE rekanan (id int PRIMARY KEY, n int);"
                     "INSERT INTO rekanan SELECT generate_series(1, 9);")
        for more in ("ADD x int", "DROP id, ADD kode serial PRIMARY KEY"):
            self.sql("BEGIN; ALTER TABLE rekanan ALTER id TYPE int USING -id; UPDATE rekanan SET n = id;"
                     f"ALTER TABLE rekanan {more}; COMMIT")
            self.audit()
            self.assertEqual((self.incidents(), self.at_mirror("SELECT count(*) FROM rekanan")), ([], "9"))

    def check_one_converted_key(self, programs):
        self.capture("INSERT INTO tawaran VALUES (451, NULL);", programs)
        convert = "ALTER TABLE tawaran ALTER id TYPE int USING CASE id WHEN {0} THEN -id ELSE id END;"
        update, delete = "UPDATE tawaran SET harga = 0 WHERE id = -{0};", "DELETE FROM tawaran WHERE id = -{0};"
        renamed = "ALTER TABLE tawaran RENAME TO t; DELETE FROM t WHERE id = -{0}; ALTER TABLE t RENAME TO tawaran"
        for row, sql in ((451, update), (450, update), (449, delete), (448, renamed)):
            self.unwatched((convert + sql).format(row))
            self.assertEqual(self.incidents(), [], sql)
        self.assertEqual(self.at_mirror(COUNT), "449")

    def test_work_on_the_only_converted_key_is_no_damage(self):
        self.check_one_converted_key(None)

    def test_work_on_the_only_converted_key_is_no_damage_on_postgres_10(self):
        self.check_one_converted_key(self.old_programs())

    def test_a_missed_update_of_a_converted_row_is_no_damage(self):
        self.capture("ALTER TABLE tawaran ADD isi text; ALTER TABLE tawaran ALTER isi SET STORAGE EXTERNAL;"
                     "UPDATE tawaran SET isi = repeat('x', 9000) WHERE id > 448;")
        sql = ("ALTER TABLE tawaran ALTER id TYPE int USING CASE id WHEN {0} THEN -id ELSE id END;"
               "UPDATE tawaran SET harga = 0 WHERE id < 0; DELETE FROM tawaran WHERE id < 0")
        self.unwatched(sql.format(450))
        self.assertEqual((self.incidents(), self.at_mirror(COUNT)), ([], "449"))

    def test_lost_rows_stay_after_a_table_got_its_name_back(self):
        self.capture()
        lost = self.damage()
        self.stream_without_copy("ALTER TABLE tawaran RENAME TO t; UPDATE t SET harga = 0 WHERE id = 1;"
                                 "ALTER TABLE t RENAME TO tawaran; INSERT INTO tawaran VALUES (9999, 2)")
        self.agent.start()
        self.wait_open("rows-vanished", lost)

    def convert_and_stop(self):
        self.stream_without_copy(
            "ALTER TABLE tawaran ALTER id TYPE int USING -id; UPDATE tawaran SET id = 9000 WHERE id = -3;"
            "INSERT INTO tawaran (paket_id) SELECT 1 FROM generate_series(1, 200);"
            "DELETE FROM tawaran WHERE id BETWEEN 640 AND 650;"
            "BEGIN; DELETE FROM tawaran WHERE id = -5; UPDATE tawaran SET id = -5 WHERE id = -6; COMMIT;"
            "BEGIN; DELETE FROM tawaran WHERE id = 500; INSERT INTO tawaran VALUES (500, 2), (9999, 2); COMMIT")

    def stream_without_copy(self, sql):
        """An open transaction holds the copy back, so the agent records only the stream, up to row 9999."""
        self.agent.stop()
        self.sql(sql)
        session = open_session(self, self.server)
        ask(session, "BEGIN; UPDATE paket SET pagu = 5 WHERE id = 1")
        self.agent.start()
        wait_for("the last row", lambda: any(one["item"].endswith("/9999") for one in self.cluster.records()), 60)
        self.agent.stop()
        ask(session, "COMMIT")
        self.assertEqual(self.incidents(), [])

    def convert_and_restart(self):
        self.convert_and_stop()
        self.agent.start()
        self.audit()

    def test_a_restart_after_a_converted_key_is_no_damage(self):
        self.capture()
        self.convert_and_restart()
        self.assertEqual((self.incidents(), self.at_mirror(COUNT)), ([], "639"))

    def reset_after_a_new_key(self, unseen="SELECT 1"):
        self.capture("ALTER TABLE tawaran ADD kode int; UPDATE tawaran SET kode = id + 5000;")
        self.stream_without_copy(
            "ALTER TABLE tawaran DROP CONSTRAINT tawaran_pkey, ADD PRIMARY KEY (kode);"
            "UPDATE tawaran SET harga = 1 WHERE id < 20; DELETE FROM tawaran WHERE id BETWEEN 18 AND 22;"
            "INSERT INTO tawaran (paket_id, kode) VALUES (1, 9999)")
        self.sql(unseen)
        self.server.stop()
        self.server.reset_wal()
        self.server.start()
        self.agent.start()
        self.audit()

    def test_work_under_a_new_key_is_no_loss_of_a_reset(self):
        self.reset_after_a_new_key()
        self.assertEqual((self.incidents(), self.at_mirror(COUNT)), ([], self.sql(COUNT)))

    def test_work_under_a_new_key_hides_no_loss_of_a_reset(self):
        self.reset_after_a_new_key("DELETE FROM tawaran WHERE id IN (3, 30)")
        self.wait_open("rows-vanished", 2)

    def check_refilling_is_no_damage(self, programs):
        self.capture("INSERT INTO tawaran VALUES (0, NULL);", programs)
        self.cluster.ctl("incident", "expect", "--for", "1h")
        convert = "ALTER TABLE tawaran ALTER id TYPE int USING id + 1000;"
        refill = "TRUNCATE tawaran; INSERT INTO tawaran VALUES (0, 1), (1, 1);"
        for sql in (refill, "TRUNCATE tawaran; INSERT INTO tawaran VALUES (7, NULL), (8, 1);"
                    "TRUNCATE tawaran; INSERT INTO tawaran VALUES (7, 1), (9, 1)",
                    convert + "INSERT INTO tawaran VALUES (7, 1);" + refill + convert,
                    convert + "INSERT INTO tawaran VALUES (1000, 1), (1001, 1); DELETE FROM tawaran WHERE id < 2000;" +
                    refill + convert):
            self.unwatched(sql)
            self.assertEqual((self.incidents(), self.at_mirror(COUNT)), ([], "2"), sql)

    def test_refilling_is_no_damage(self):
        self.check_refilling_is_no_damage(None)

    def test_refilling_is_no_damage_on_postgres_10(self):
        self.check_refilling_is_no_damage(self.old_programs())

    def test_damage_after_a_truncate_of_postgres_10_gives_the_note(self):
        self.capture(programs=self.old_programs())
        self.cluster.ctl("incident", "expect", "--for", "1h")
        self.agent.stop()
        self.sql("TRUNCATE tawaran; INSERT INTO tawaran (paket_id) SELECT 1 FROM generate_series(1, 500)")
        spoil(self.server, "tawaran")
        self.agent.start()
        self.audit()
        self.assertEqual(self.at_mirror(COUNT + " WHERE id > 450", "--as-of", self.noted_record()), "500")

    def test_a_rewrite_under_a_new_name_hides_no_damage_on_postgres_10(self):
        self.capture(programs=self.old_programs())
        lost = self.damage()
        self.unwatched("ALTER TABLE tawaran RENAME TO baru; VACUUM FULL baru")
        self.wait_open("rows-vanished", lost)

    def test_damage_during_a_broken_stream_is_noted_with_its_command(self):
        def commands():
            notes = self.cluster.try_ctl("--output", "json", "status").json()["notes"]
            return re.findall(r"kembarctl (restore package [^;)]*)", " ".join(one["text"] for one in notes))

        self.capture()
        self.damage()
        self.unwatched("UPDATE paket SET pagu = 5 WHERE id = 1", lose_slot=True)
        self.alarm("history-gap")
        self.damage(pages=[0])
        self.unwatched(f"ALTER PUBLICATION {PUBLICATION} DROP TABLE tawaran")
        wait_for("both commands, after a restart", lambda: len(commands()) == 2, 60)
        for command in commands():
            self.cluster.ctl(*shlex.split(command), "--dsn", self.agent.dsn)
        self.assertEqual(self.sql(COUNT + " JOIN paket p ON p.id = paket_id WHERE pagu = 5"), "15")

    def test_with_checksums_no_update_carries_a_damaged_value_along(self):
        self.capture()
        self.server.stop()
        self.assertEqual(run(f"{self.server.programs}/pg_checksums", "--enable", "-N", self.server.data).code, 0)
        flip(self.server.start(), "paket", b"Jalan 17", b"Jxlan 17")
        self.assertIn("invalid page", self.server.try_sql(DATABASE, "UPDATE paket SET pagu = 5 WHERE id = 17").err)
        self.server.admin.sql(DATABASE, "SET zero_damaged_pages = on; VACUUM FULL paket;")
        self.type_advice()
        self.assertEqual(self.sql("SELECT nama FROM paket WHERE id = 17"), "Jalan 17")

    def test_a_deletion_under_a_new_name_hides_no_damage(self):
        self.capture()
        lost = self.damage()
        self.unwatched("ALTER TABLE tawaran RENAME TO baru; DELETE FROM baru WHERE id = 1")
        self.wait_open("rows-vanished", lost)
        self.assertEqual(self.at_mirror("SELECT count(*) FROM baru"), "449")

    def test_a_good_value_outlasts_a_migration_an_update_and_a_lost_slot(self):
        self.capture()
        flip(self.server, "paket", b"Jalan 17", b"Jxlan 17")
        self.unwatched("ALTER TABLE paket ADD tahun int DEFAULT 2026")
        incident = self.wait_open("rows-vanished", 1)
        self.unwatched("UPDATE paket SET pagu = 5 WHERE id = 17")
        self.unwatched("UPDATE paket SET tahun = 2027 WHERE id = 17", lose_slot=True)
        row = "SELECT * FROM paket WHERE id = 17"
        self.assertEqual(self.at_mirror(row), "17|Jalan 17|5.00|2027")
        self.close(incident)
        wait_for("an audit without a difference", lambda: self.cluster.try_ctl("audit").code == 0)
        self.assertEqual(self.at_mirror(row), "17|Jxlan 17|5.00|2027")

    def check_rows_leave(self, sql):
        self.capture()
        lost = self.damage()
        self.audit()
        self.cluster.ctl("incident", "expect", "--for", "1h")
        self.unwatched(sql)
        self.audit()
        self.assertIn(f"{lost} rows", self.alarm("rows-lost")["text"])
        self.assertEqual(self.at_mirror(COUNT + " WHERE harga = id", "--as-of", "last-good"), "450")

    def test_computed_values_are_not_guessed(self):
        self.check_rows_leave("ALTER TABLE tawaran ALTER harga TYPE numeric USING harga * 100")

    def test_a_refilled_table_does_not_end_the_incident(self):
        self.check_rows_leave("CREATE TEMP TABLE t AS TABLE tawaran; TRUNCATE tawaran; INSERT INTO tawaran TABLE t")

    def test_the_warm_copy_follows_and_a_person_closes(self):
        self.open_office(files=False)
        lost = self.damage()
        self.audit()
        incident = self.wait_open("rows-vanished", lost)
        self.sql("INSERT INTO tawaran (paket_id) VALUES (1)")
        wait_for("old and new bids in the warm copy", lambda: self.there.sql(STANDBY, COUNT) == "451")
        self.close(incident)
        self.wait_standby(self.rows(self.server, DATABASE))
        wait_for("an audit without a difference", lambda: self.cluster.try_ctl("audit").code == 0)
        self.assertEqual(self.at_mirror(COUNT), str(451 - lost), "a restore looks for further incidents")

    def test_many_rows_without_a_key_come_back_while_no_agent_runs(self):
        self.capture(KEYLESS)
        lost = self.damage("jejak", [0, 2])
        self.audit()
        self.wait_open("rows-vanished", lost)
        self.agent.stop()
        self.cluster.ctl("restore", "postgres", "--dsn", self.agent.dsn, "--table", "public.jejak")
        self.agent.start()
        self.wait_none_open()
        self.assertEqual(self.at_mirror("SELECT count(*), sum(n) FROM jejak"), "900|405450")

    def test_a_table_without_a_key_gets_the_note_after_a_migration(self):
        self.capture(KEYLESS)
        self.unwatched("ALTER TABLE jejak ADD x int; INSERT INTO jejak VALUES (1)")
        self.assertEqual(self.incidents(), [])
        self.cluster.ctl("incident", "expect", "--for", "1h")
        self.damage("jejak")
        self.unwatched("ALTER TABLE jejak ADD y int")
        self.assertEqual(self.at_mirror("SELECT count(*) FROM jejak", "--as-of", self.noted_record()), "901")

    def test_only_a_restored_database_ends_the_keeping_of_rows(self):
        def accept():
            self.agent.start("--accept-new-database")
            self.wait_captured(self.agent)
            self.audit()

        def drop():
            self.agent.terminate()
            self.server.drop_database(DATABASE)

        self.capture(casts="")
        lost = self.damage(pages=[0])
        self.audit()
        self.wait_open("rows-vanished", lost)
        # A takeover has written its record, and was given up.
        record = {"stopped_at": self.cluster.status()["last_index"], "site": "jambi", "from": "tebo", "losses": []}
        self.cluster.ctl("append", "--package", "-", "--item", f"writer/takeover/{record['stopped_at']}/record",
                         "--file", self.path("record.json", json.dumps({**record, "as_of": record["stopped_at"]})))
        self.agent.terminate()
        accept()
        self.wait_open("rows-vanished", lost)
        dump = run(f"{self.server.programs}/pg_dump", "--no-publications", self.server.admin.dsn(DATABASE))
        drop()
        self.server.create_database(DATABASE)
        self.server.admin.sql(DATABASE, dump.out)
        accept()
        self.wait_open("rows-vanished", lost)
        self.assertEqual((len(self.incidents()), self.at_mirror(COUNT)), (1, "450"))
        drop()
        self.restore(self.cluster, "tebo", self.server, DATABASE, "--roles")
        self.sql("UPDATE tawaran SET id = 7000 WHERE id = 1; DELETE FROM tawaran WHERE id = 2")
        accept()
        self.wait_none_open()
        self.assertEqual(self.at_mirror(COUNT), "449")

    def test_duplicate_keys(self):
        self.capture()
        unique = "UPDATE pg_index SET indisunique = {} WHERE indrelid = 'tawaran'::regclass;"
        self.server.admin.sql(DATABASE, "BEGIN;" + unique.format(False) + "INSERT INTO tawaran VALUES (7, 8, -1);" +
                              unique.format(True) + "COMMIT")
        self.audit()
        self.assertIn("1 duplicate key, such as 7", self.alarm("tables-not-captured")["text"])
        self.sql("UPDATE tawaran SET id = 7000 WHERE harga = -1; REINDEX TABLE tawaran;")
        wait_for("the alarm to end", lambda: "tables-not-captured" not in self.alarms(), 120)
        self.assertEqual((self.at_mirror(COUNT), self.incidents()), ("451", []))


class Takeover(TakeoverCase):
    def open_kinds(self):
        return [one["kind"] for one in self.cluster.ctl_json("incident", "list", node="jambi") if one["open"]]

    def check_takeover(self, lost, warm=False):
        server, agent = self.tebo.server, self.tebo.agent
        if warm:
            self.start_warm_copies(self.jambi, "siaga")
        spoil(server, "paket", [0])
        self.wait_captured(agent)
        agent.process.send_signal(signal.SIGUSR1)
        wait_for("the incident", lambda: self.open_kinds() == ["rows-vanished"], 60)
        self.assertNotIn("rahasia", self.cluster.try_ctl("incident", "list").out)
        server.sql(DATABASE, "INSERT INTO paket (nama) VALUES ('sesudahnya')")
        self.wait_captured(agent)
        if lost:
            self.lose(self.tebo)
        told = self.take_over(self.jambi, *(["--without", "tebo"] if lost else [])).err
        self.assertIn("50 rows of public.paket that the database had lost", " ".join(told.split()))
        self.assertEqual(self.jambi.server.sql(DATABASE, "SELECT count(*) FROM paket"), "51")
        # SPSE works on a restored row before the agent has a slot.
        self.jambi.server.sql(DATABASE, "UPDATE paket SET id = 7000 WHERE id = 47")
        self.start_agent_of(self.jambi)
        wait_for("the incident to end", lambda: not self.open_kinds(), 60)

    def test_the_site_is_lost(self):
        self.check_takeover(lost=True)

    def test_a_warm_copy_takes_over(self):
        self.check_takeover(lost=True, warm=True)

    def test_the_office_leaves_the_failing_server(self):
        self.check_takeover(lost=False)


if __name__ == "__main__":
    main()
