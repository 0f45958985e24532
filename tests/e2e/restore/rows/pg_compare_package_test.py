#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""`compare postgres --package` finds what the whole comparison finds in that package, and reads only its rows."""
from cluster import main, wait_for
from pg_case import DATABASE, CaptureTest

COPY = "pulih"
BIDS = 3000
TABLES = f"""
CREATE TABLE paket (id int PRIMARY KEY, nama text);
CREATE TABLE peserta (id bigint PRIMARY KEY, paket_id int, nilai float8) PARTITION BY RANGE (id);
CREATE TABLE peserta_1 PARTITION OF peserta FOR VALUES FROM (0) TO (20);
CREATE TABLE peserta_2 PARTITION OF peserta FOR VALUES FROM (20) TO (MAXVALUE);
CREATE TABLE penawaran (id int PRIMARY KEY, peserta_id int, berkas_id int);
CREATE TABLE catatan (peserta_id int, isi text);
CREATE TABLE pesan (id int PRIMARY KEY, tujuan text);
CREATE TABLE berkas (id int PRIMARY KEY, jalur text);
CREATE INDEX ON penawaran (peserta_id);
INSERT INTO paket SELECT n, 'Paket ' || n FROM generate_series(1, 13) n;
INSERT INTO peserta SELECT n, (n - 1) % 12 + 1, n / 7.0 FROM generate_series(1, 24) n;
INSERT INTO peserta VALUES (99, 13, 1);
INSERT INTO penawaran SELECT n, CASE WHEN n <= 24 THEN n ELSE 99 END, CASE WHEN n <= 24 THEN n END
  FROM generate_series(1, {BIDS}) n;
INSERT INTO catatan SELECT n % 24 + 1, 'baik' FROM generate_series(1, 48) n;
INSERT INTO pesan SELECT n, 'paket:' || n FROM generate_series(1, 12) n;
INSERT INTO berkas SELECT n, n || '.pdf' FROM generate_series(1, 120) n;
"""
MAPPING = """
package = [{table = "public.paket", prefix = "paket/", title = "nama"}]
member = [{table = "public.peserta", column = "paket_id", parent = "public.paket"},
  {table = "public.penawaran", column = "peserta_id", parent = "public.peserta"},
  {table = "public.catatan", column = "peserta_id", parent = "public.peserta"},
  {table = "public.pesan", column = "{tujuan:6..99}", parent = "public.paket", where = "{tujuan:0..6}", is = "paket:"}]
files = [{table = "public.berkas", number = "id", path = "jalur"}]
attachment = [{table = "public.penawaran", column = "berkas_id"}]
"""
# Package 1 stays as it is, although its file's number begins like that of a changed one.
DAMAGE = """
UPDATE berkas SET jalur = 'lain' WHERE id IN (2, 100); DELETE FROM berkas WHERE id = 14;
DELETE FROM paket WHERE id = 3; INSERT INTO peserta VALUES (30, 3, 0); INSERT INTO penawaran VALUES (9001, 30, NULL);
UPDATE peserta SET paket_id = 5 WHERE id = 4;
DELETE FROM peserta WHERE id = 6;
INSERT INTO catatan VALUES (7, 'baik'), (7, 'baru'); DELETE FROM catatan WHERE peserta_id = 19;
INSERT INTO pesan VALUES (50, 'paket:8'), (51, 'surat:8');
INSERT INTO penawaran SELECT 9100 + n, 9, NULL FROM generate_series(1, 20) n;
UPDATE penawaran SET peserta_id = 9 WHERE id = 10;
DELETE FROM paket WHERE id = 11; DELETE FROM peserta WHERE paket_id = 11; DELETE FROM pesan WHERE id = 11;
DELETE FROM penawaran WHERE peserta_id IN (11, 23); DELETE FROM catatan WHERE peserta_id IN (11, 23);
UPDATE peserta SET nilai = 0.1 WHERE id = 24;
INSERT INTO paket VALUES (14, 'Baru'); INSERT INTO peserta VALUES (31, 14, 0);
ANALYZE;
"""


class ComparePackage(CaptureTest):
    def compare(self, *packages):
        return self.cluster.try_ctl("--output", "json", "compare", "postgres", "--dsn", self.server.dsn(COPY),
                                    *(word for package in packages for word in ("--package", package)))

    def bids_read(self):
        """A session reports its counts when it ends."""
        others = f"SELECT count(*) FROM pg_stat_activity WHERE datname = '{COPY}'"
        wait_for("the sessions to end", lambda: self.server.sql("postgres", others) == "0")
        return int(self.server.sql(COPY, "SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_user_tables "
                                         "WHERE relname = 'penawaran'"))

    def test_it_finds_the_same_in_few_rows(self):
        self.server = self.start_server()
        self.server.create_database(DATABASE)
        self.server.sql(DATABASE, TABLES)
        self.cluster = self.start_cluster("tebo", "jambi")
        agent = self.start_agent(self.cluster, self.server, mapping=self.path("mapping.toml", MAPPING))
        self.wait_captured(agent)
        agent.stop()
        self.restore(self.cluster, "tebo", self.server, COPY)
        self.server.sql(COPY, DAMAGE)

        whole, kinds = self.compare().json(), ("differing", "missing", "extra")
        self.assertEqual([sorted(int(one["package"][6:]) for one in whole[kind] if one["package"] != "-")
                          for kind in kinds], [[2, 3, 4, 6, 7, 10, 12], [11], [3, 7, 8, 9, 14]])
        before = self.bids_read()
        for numbers in (*([n] for n in (*range(1, 13), 14)), [4, 5], [9, 10]):
            packages = [f"paket/{n}" for n in numbers]
            with self.subTest(packages):
                done = self.compare(*packages)
                expected = [[one for one in whole[kind] if one["package"] in packages] for kind in kinds]
                self.assertEqual([done.json()[kind] for kind in kinds], expected)
                self.assertEqual(done.code, int(any(expected)), str(done))
        self.assertLess(self.bids_read() - before, BIDS)
        self.assertEqual(self.compare("paket/1").json()["rows"],
                         {"compared": 12, "identical": 12, "differing": 0, "missing": 0, "extra": 0})
        self.assertIn("is neither in the log nor in", str(self.compare("paket/satu")))


if __name__ == "__main__":
    main()
