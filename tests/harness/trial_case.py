# SPDX-License-Identifier: Apache-2.0
"""A user's own database and folder, and the trial on them. The role `reader` may only read."""
import contextlib
import glob
import os
import pathlib
import re

from cluster import BIN, SOURCE, ClusterTest, run
from pg_server import PgServer, absent

QUICKSTART = os.path.join(SOURCE, "deploy", "quickstart.sh")
PASSWORD = "sandi-rahasia-4417"
TENDERS = """
CREATE TABLE paket (id serial PRIMARY KEY, nama text, pagu numeric);
CREATE TABLE penawaran (id int PRIMARY KEY, paket_id int REFERENCES paket, berkas text);
INSERT INTO paket (nama, pagu) SELECT 'Pembangunan jalan desa ' || n, n * 25000000 FROM generate_series(1, 12) n;
INSERT INTO penawaran SELECT n, 1 + n % 12, 'bids/' || n || '.pdf' FROM generate_series(1, 24) n;
"""
# Each tender has a plan, which has a code and a title too, but no files. The key of paket is its first column.
PLANS = """
CREATE TABLE rencana (id bigint PRIMARY KEY, nama text);
INSERT INTO rencana SELECT 52110000 + 7 * n, 'Belanja modal ruas ' || n FROM generate_series(1, 30) n;
CREATE TABLE paket_rencana (paket_id bigint REFERENCES paket, rencana_id bigint REFERENCES rencana,
                            PRIMARY KEY (paket_id, rencana_id));
INSERT INTO paket_rencana SELECT id, 52110000 + 7 * row_number() OVER (ORDER BY id) FROM paket AS tender (id);
"""
PLAN_CODE = "52110021"
READER = f"CREATE ROLE reader LOGIN PASSWORD '{PASSWORD}'; GRANT SELECT ON ALL TABLES IN SCHEMA public TO reader;"


def processes_of(folder):
    """Each process of a run holds the lock of its folder."""
    found = set()
    for path in glob.glob("/proc/[0-9]*/fd/7"):
        with contextlib.suppress(OSError):
            if os.readlink(path).startswith(folder + "/"):
                found.add(int(path.split("/")[2]))
    return found


class TrialCase(ClusterTest):
    def setUp(self):
        if absent():
            self.skipTest(absent())
        super().setUp()
        self.dir, self.uploads = self.path("trial"), self.path("my uploads")
        self.environment = {"KEMBAR_BIN": os.path.abspath(BIN)}
        os.makedirs(self.uploads + "/bids")
        for number in range(1, 25):
            self.upload(f"bids/{number}.pdf")

    def upload(self, name):
        pathlib.Path(self.uploads, name).write_bytes(os.urandom(900))

    def open_database(self, sql=TENDERS, options="", wal_level="replica", programs=None):
        self.server = PgServer(settings={"wal_level": wal_level, "fsync": "off"}, programs=programs)
        self.addCleanup(self.server.destroy)
        rules = pathlib.Path(self.server.data, "pg_hba.conf")
        rules.write_text("host all reader 127.0.0.1/32 md5\n" + rules.read_text("utf-8"), "utf-8")
        self.server.start().create_database("own", "template0", options)
        self.server.sql("own", sql + READER)
        self.dsn = self.server.dsn("own", user="reader", password=PASSWORD)
        self.both = ["--dsn", self.dsn, "--uploads", self.uploads]

    def own_data(self):
        dump = run("pg_dumpall", "-d", self.server.dsn("postgres"))
        self.assertEqual(dump.code, 0, str(dump))
        return (re.sub(r"(?m)^\\(un)?restrict .*", "", dump.out),
                self.server.sql("own", "SELECT pg_postmaster_start_time(), pg_read_file('postgresql.auto.conf');"
                                       "SELECT slot_name FROM pg_replication_slots"),
                run("find", self.uploads, "-printf", "%p %C@ %n\n").out)

    def trial(self, *options, **environment):
        done = run(QUICKSTART, "--dir", self.dir, *options, env={**self.environment, **environment})
        self.assertNotIn(PASSWORD, done.out + done.err)
        self.assertEqual(run("grep", "-rl", PASSWORD, self.dir).out, "")
        self.assertEqual(processes_of(self.dir), set())
        return done

    def assert_report(self, done, *phrases, code=0):
        self.assertEqual((done.code, done.err), (code, ""), done.out + done.err)
        report = " ".join(done.out.split("Comparing every row")[1].split())
        for phrase in phrases:
            self.assertIn(phrase, report, done.out)
