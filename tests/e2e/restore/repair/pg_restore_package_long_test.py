#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""`restore package` beside the work that has gone on since package 1 was deleted."""
import os
import re

from attachments_case import FILES, AttachmentsCase
from cluster import SOURCE, main, wait_for
from documents_case import read, snapshot
from interfaces import assert_keys_kept
from pg_case import DATABASE
from pg_session import ask, open_session

BID = "2026/harga.rhs"
TABLES = ("paket", "lelang_seleksi", "peserta", "dok_penawaran", "content", "catatan", "balasan")
NEW_BIDDER = "INSERT INTO peserta (psr_id, lls_id, rkn_id) VALUES (1, 2, 2)"
NO_RULE = """
SET ROLE epns;
CREATE TABLE catatan (id int PRIMARY KEY, pkt_id numeric REFERENCES paket ON DELETE CASCADE, nomor text UNIQUE);
CREATE TABLE balasan (id int PRIMARY KEY, catatan int REFERENCES catatan ON DELETE CASCADE);
INSERT INTO catatan VALUES (1, 1, 'BA-1'); INSERT INTO balasan VALUES (1, 1);
"""


class DeletedPackage(AttachmentsCase):
    RULES = re.sub(r"(size|hash|algorithm) = .*\n", "", FILES)  # nothing in a row tells two files apart

    def setUp(self):
        super().setUp()
        self.open_office(2)
        self.sql(NO_RULE)
        self.upload(1, BID)
        self.attach(1, 1)
        self.use_mapping(read(os.path.join(SOURCE, "deploy/config/spse-mapping.toml")).decode() + self.RULES)
        self.dsn = self.server.dsn(DATABASE, user="epns")
        self.moment, self.whole = self.recorded(), self.state()
        self.sql("BEGIN; DELETE FROM paket WHERE pkt_id = 1; DELETE FROM content; COMMIT")
        os.remove(os.path.join(self.uploads, BID))
        self.recorded()

    def recorded(self):
        self.wait_rows_and_files()
        return str(self.cluster.status()["commit_index"])

    def state(self):
        rows = self.sql("".join(f"SELECT '{table}', t::text FROM {table} t;" for table in TABLES))
        return set(rows.splitlines()) | {str(file) for file in snapshot(self.uploads).items()}

    def run_restore(self, *words):
        return self.cluster.try_ctl("restore", "package", "1", *words, "--dsn", self.dsn, "--dir", self.uploads)

    def restore(self, *words, code=0):
        done = self.run_restore(*words, "--output", "json")
        self.assertEqual(done.code, code, str(done))
        return done.json()

    def expect_conflict(self, taken, tied):
        """`taken` are the tables and paths in which package 2 must be named. Rows of the tables `tied` stay away."""
        def named(answer):
            return {(one["package"], one.get("path") or one["table"].removeprefix("public."))
                    for one in answer["taken_rows"] + answer["taken_files"]}

        before, expected = self.state(), {("paket/2", one) for one in taken}
        for words in ([], ["--dry-run"], ["--as-of", self.moment]):
            self.assertEqual(named(self.restore(*words, code=1)), expected)
        self.assertEqual("paket/2" in self.run_restore().out, bool(taken))
        self.assertEqual(named(self.restore("--overwrite", "--dry-run")), expected)
        self.assertEqual(self.state(), before)
        kept = self.restore("--keep-newer")
        self.assertEqual({one["table"] for one in kept["tied_rows"]}, {f"public.{table}" for table in tied})
        self.assertLess(before, self.state())
        self.assertEqual({row.split("|")[0] for row in self.state() - before} & {*taken, *tied}, set())
        self.assertEqual(named(self.restore("--as-of", self.moment, "--overwrite")), expected)
        self.assertLessEqual(self.whole, self.state())
        return kept


class Taken(DeletedPackage):
    def test_keys(self):
        self.sql(f"{NEW_BIDDER}; INSERT INTO catatan VALUES (1, 2)")
        self.recorded()
        self.expect_conflict(["peserta", "catatan"], ["dok_penawaran", "balasan"])

    def test_keys_that_the_log_has_not_seen(self):
        self.agent.stop()
        self.sql(f"{NEW_BIDDER}; INSERT INTO catatan VALUES (1, 2)")
        refused = self.cluster.try_ctl("restore", "postgres", "--dsn", self.dsn, "--package", "1", "--as-of",
                                       self.moment)
        self.assertEqual((refused.code, "paket/2" in refused.out), (1, True), str(refused))
        spared = self.restore("--overwrite", "--keep", "row/public.peserta/1", "--dry-run")
        self.assertEqual(spared["tied_rows"], [{"table": "public.dok_penawaran", "key": "101"}])
        self.expect_conflict(["peserta", "catatan"], ["dok_penawaran", "balasan"])

    def test_a_path(self):
        self.upload(7, BID)
        self.attach(7, 2)
        self.recorded()
        self.expect_conflict([BID], ["content", "dok_penawaran"])

    def test_a_number_with_its_key_and_path(self):
        self.upload(1, BID)
        self.attach(1, 2)
        self.recorded()
        kept = self.expect_conflict(["content", BID], ["dok_penawaran"])
        assert_keys_kept("taken keys", "restore package", {key: kept[key] for key in (
            "taken_rows", "taken_files", "tied_rows")})

    def test_a_number_under_another_key(self):
        self.upload(1, "lain.rhs", version=2)
        self.attach(1, 2)
        self.recorded()
        self.expect_conflict(["content"], ["dok_penawaran"])

    def test_a_table_alone_gets_no_row_that_leads_to_another_packages_file(self):
        self.upload(1, "lain.rhs")
        self.attach(1, 2)
        self.recorded()
        before = self.state()
        answer = self.cluster.ctl_json("restore", "postgres", "--dsn", self.dsn, "--table", "public.dok_penawaran",
                                       "--as-of", self.moment, "--overwrite")
        self.assertEqual([row["cause"] for row in answer["held_back"]], ["file-taken"])
        self.assertEqual(self.state(), before)  # nor its parents

    def test_a_number_that_the_log_has_not_seen(self):
        self.agent.stop()
        self.upload(1, BID)
        self.attach(1, 2)
        self.expect_conflict([], ["dok_penawaran"])

    def test_a_taker_that_is_gone_again(self):
        self.sql(f"{NEW_BIDDER}; INSERT INTO catatan VALUES (1, 2)")
        self.upload(1, BID)
        self.attach(1, 2)
        self.recorded()
        self.sql("DELETE FROM peserta WHERE psr_id = 1; TRUNCATE dok_penawaran, content, catatan CASCADE")
        os.remove(os.path.join(self.uploads, BID))
        self.recorded()
        self.restore()
        self.assertEqual(self.state(), self.whole)

    def test_a_unique_value(self):
        self.sql("INSERT INTO catatan VALUES (2, 2, 'BA-1')")
        before = self.state()
        for words in ([], ["--keep-newer"], ["--overwrite"]):
            self.assert_one_line_error(self.run_restore(*words), "BA-1", notes="The tables are in use.")
        self.assertEqual(self.state(), before)


class TakenFolder(DeletedPackage):
    RULES = re.sub(r"path = .*\nbase = .*\n", 'folder = "202{ctn_versi}"\n', DeletedPackage.RULES)

    def upload(self, number, path, version=6):
        super().upload(number, path, version)

    def test_no_file_goes_into_the_folder_of_another_package(self):
        self.upload(7, "2026/lain.rhs")
        self.attach(7, 2)
        self.recorded()
        self.expect_conflict([BID], ["content", "dok_penawaran"])


class DryRun(DeletedPackage):
    def expect_no_trial(self, why):
        answer = self.restore("--dry-run")
        self.assertEqual((answer["rows"], answer["files"], answer["write_tried"]), (7, 1, False))
        self.assertIn(f"not tried, because {why}", " ".join(self.run_restore("--dry-run").out.split()))

    def test_it_answers_where_it_cannot_write(self):
        self.agent.stop()
        before = self.state()
        self.assertTrue(self.restore("--dry-run")["write_tried"])
        session = open_session(self, self.server)
        for work in ("UPDATE paket SET pkt_nama = 'Baru'", "LOCK peserta IN ACCESS SHARE MODE"):
            ask(session, f"BEGIN; {work}")
            self.expect_no_trial("these tables are in use")
            ask(session, "ROLLBACK")
        self.server.admin.sql(DATABASE, "CREATE ROLE pembaca LOGIN")
        self.dsn = self.server.dsn(DATABASE, user="pembaca")
        for rights in ("SELECT", "ALL"):  # only an owner can suspend the foreign keys
            self.sql(f"GRANT {rights} ON ALL TABLES IN SCHEMA public TO pembaca")
            self.expect_no_trial("this role lacks the rights")
        self.assertEqual(self.state(), before)
        self.path(os.path.join(self.server.data, "standby.signal"), "on")
        os.chmod(os.path.join(self.server.data, "standby.signal"), 0o666)
        self.server.stop()
        self.server.start(wait=False)
        wait_for("the standby", lambda: self.server.try_sql(DATABASE, "SELECT 1").code == 0)
        self.dsn = self.server.dsn(DATABASE, user="epns")
        self.expect_no_trial("this database can only be read")


class Keys(DeletedPackage):
    def test_the_keys_of_rare_answers(self):
        self.upload(7, "lain.rhs")
        self.attach(7, 2)
        self.attach(8, 2)  # no row has this number
        self.sql("SET ROLE epns; CREATE SEQUENCE urut; SELECT setval('urut', 50)")
        self.recorded()
        self.write("lain.rhs", b"a second version")
        self.recorded()
        wait_for("the sequence", lambda: b"50" in self.agent.tail.update().latest.get("sequence/public.urut", b""))
        assert_keys_kept("needed files", "package show", {"items": self.show(2)["items"]})
        self.agent.stop()
        self.sql("UPDATE peserta SET rkn_id = 2, psr_id = 1; ALTER TABLE peserta ADD baru int")
        for command, words in (("restore package", ["2", "--dir", self.uploads, "--dry-run"]),
                               ("restore postgres", ["--package", "1", "--as-of", self.moment])):
            self.sql("SELECT setval('urut', 1)")
            done = self.cluster.try_ctl("--output", "json", *command.split(), *words, "--dsn", self.dsn, "--overwrite")
            assert_keys_kept(f"rare keys of {command}", command, done.json())


if __name__ == "__main__":
    main()
