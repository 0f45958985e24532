#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""A warm standby at the mirror's site, while clients play tenders at the source. The sink, the standby's server
and the nodes are killed at random, the schema changes, and the primary's site is lost. After each kill, the
standby must be exactly at a transaction of the log. At the end it must equal the source, and SPSE works on it."""
import collections
import os

import metric_names
import pg_checksum
from pg_server import SqlError
from pg_session import ask, open_session
from cluster import LOG, Awaited, main, say, wait_for
from pg_case import DATABASE, HERE, SLOT, CaptureTest
from spse_workload import Workload
from sink_agent import SinkAgent

ROUNDS = int(os.environ.get("KEMBAR_ROUNDS", "6"))
PACKAGES = int(os.environ.get("KEMBAR_PACKAGES", "60"))  # each time the clients are started
STANDBY = "epns_siaga"
NEW_TABLES = 5
# After each of these, the sink must fill the standby again. The third needs SQL that comes into the
# log after the rows.
CHANGES = [
    "ALTER TABLE rekanan ADD COLUMN rkn_catatan text DEFAULT 'bawaan'; UPDATE rekanan SET rkn_catatan = 'x' "
    "WHERE rkn_id < 20",
    "CREATE TABLE ekontrak.baru (id serial PRIMARY KEY, isi text);"
    "INSERT INTO ekontrak.baru (isi) VALUES ('a'), (NULL); CREATE INDEX akhir ON paket (pkt_status)",
    "ALTER TYPE jabatan_panitia ADD VALUE 'W' BEFORE 'A'",
]
USES_CHANGE = ("UPDATE anggota_panitia SET agp_jabatan = 'W' WHERE pnt_id = 1;"
               "INSERT INTO ekontrak.baru (isi) VALUES ('c')")
# Of all this, the documented user of a standby may not create the extensions and the event trigger.
EXTENSIONS = "CREATE EXTENSION cube; CREATE EXTENSION earthdistance;"
FOR_SUPERUSERS = EXTENSIONS + """
CREATE TABLE lokasi (id int PRIMARY KEY, di earth); INSERT INTO lokasi VALUES (1, ll_to_earth(-1.5, 102));
CREATE TYPE titik AS (x int, label text); CREATE TABLE peta (di titik PRIMARY KEY, isi text);
INSERT INTO peta VALUES ((1, 'a, b'), 'lama'), ((2, NULL), 'lama'), ((3, ''), 'lama');
CREATE TABLE pribadi (id int PRIMARY KEY);
ALTER TABLE pribadi ENABLE ROW LEVEL SECURITY; ALTER TABLE pribadi FORCE ROW LEVEL SECURITY;
CREATE FUNCTION catat() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END';
CREATE EVENT TRIGGER catat ON sql_drop EXECUTE FUNCTION catat();
"""


class SinkTest(CaptureTest):
    def test_standby(self):
        self.seed, self.rng = self.seeded()
        self.prepare()
        self.exports_the_documented_metrics()
        self.refuses_what_is_not_empty()
        self.follows_through_faults()
        self.follows_changes_of_the_schema()
        self.follows_after_failover()
        self.serves_afterwards()

    def test_the_documented_user(self):
        """The sink's user owns the database and is no superuser. Extensions that a superuser has created stay, and
        what the user may not create is an alarm until the standby is promoted."""
        self.OFFICE = None  # only a superuser can make these objects
        self.source = self.standby = server = self.start_server()
        server.create_database(DATABASE)
        server.sql(DATABASE, FOR_SUPERUSERS)
        self.cluster = self.start_cluster("tebo", "jambi")
        self.wait_captured(self.start_agent(self.cluster, server, mapping=""))
        server.create_database(STANDBY)
        server.sql("postgres", "CREATE ROLE siaga LOGIN; GRANT SET ON PARAMETER session_replication_role TO siaga;"
                               f"ALTER DATABASE {STANDBY} OWNER TO siaga")
        server.sql(STANDBY, EXTENSIONS)
        self.sink = self.make_sink("siaga", server.dsn(STANDBY, user="siaga")).start()
        self.agents.append(self.sink)
        self.wait_state("following")
        self.assertIn("EVENT TRIGGER catat", self.sink.get("/healthz")[1])

        server.sql(DATABASE, "INSERT INTO pribadi VALUES (1); INSERT INTO lokasi VALUES (2, NULL);"
                             "UPDATE peta SET isi = 'baru' WHERE (di).x < 3; DELETE FROM peta WHERE (di).x = 3")
        self.wait_applied()
        self.assertEqual(server.sql(STANDBY, "SELECT string_agg(isi || (di).x, ' ' ORDER BY di) FROM peta"),
                         "baru1 baru2")
        self.assertEqual(self.sink.fillings(), 1, "filled anew, though only rows were to be applied")
        server.sql(DATABASE, "ALTER TABLE pribadi ADD COLUMN nama text")
        wait_for("the column in the standby", lambda: server.sql(
            STANDBY, "SELECT count(*) FROM information_schema.columns WHERE column_name = 'nama'") == "1", 60)
        self.assertEqual(server.sql(STANDBY, "SELECT count(di), count(*) FROM lokasi"), "1|2")

        # The warm copy of an office that was set up alike has the same index and LSN, but another time.
        self.wait_applied()
        self.sink.kill9()
        server.sql(STANDBY, "UPDATE kembar.sink_position SET committed = committed - interval '1 microsecond';"
                            "UPDATE peta SET isi = 'kantor lain'")
        self.sink.start()
        self.wait_state("following")
        self.assertEqual(server.sql(STANDBY, "SELECT DISTINCT isi FROM peta"), "baru")

        report = self.cluster.ctl_json("--log", LOG, "--timeout", "90", "sink", "promote", "--dsn",
                                       server.dsn(STANDBY), seconds=120)
        self.assertEqual(report["left_out"], [])
        self.assertEqual(server.sql(STANDBY, "SELECT relforcerowsecurity, evtname FROM pg_class, pg_event_trigger "
                                    "WHERE relname = 'pribadi'"), "t|catat")
        say("extensions and their tables stay; row security and an event trigger come with the promotion")

    def follow_a_table_with_rules(self):
        self.source = self.standby = server = self.start_server()
        server.create_database(DATABASE)
        server.sql(DATABASE, "CREATE TABLE t (id int PRIMARY KEY CONSTRAINT positif CHECK (id > 0), isi text NOT NULL)")
        self.cluster = self.start_cluster("tebo", "jambi")
        self.agent = self.start_agent(self.cluster, server, mapping="", schema_check_every_s="5")
        self.wait_captured(self.agent)
        self.sink = self.make_sink("siaga", server.create_database(STANDBY)).start()
        self.agents.append(self.sink)
        self.wait_state("following")
        return server

    def test_a_filling_waits_for_the_sql_of_a_second_migration(self):
        server = self.follow_a_table_with_rules()
        self.sink.kill9()
        server.sql(DATABASE, "CREATE TABLE baru (id int PRIMARY KEY)")
        wait_for("its copy", lambda: "storage" in (self.agent.tail.update().json("table/public.baru") or {}))
        session = open_session(self, server)
        ask(session, "BEGIN; LOCK baru")  # no dump of the schema ends meanwhile
        server.sql(DATABASE, "ALTER TABLE t DROP CONSTRAINT positif; INSERT INTO t VALUES (-1, '')")
        wait_for("the row", lambda: any(one["item"] == "row/public.t/-1" for one in self.cluster.records("jambi")))
        self.sink.start()
        wait_for("the server to refuse it", lambda: "ROWS public.t is left out" in self.sink.log_tail())
        ask(session, "COMMIT")
        wait_for("the row in the warm copy", lambda: server.sql(STANDBY, "SELECT id FROM t") == "-1")
        self.wait_state("following")
        self.assertEqual(self.sink.metric("kembar_agent_sink_fillings_total"), 1)

    def test_a_loosened_rule_waits_for_its_sql(self):
        server = self.follow_a_table_with_rules()
        for rows, change in enumerate(("DROP CONSTRAINT positif; INSERT INTO t VALUES (-1, '')",
                                       "ALTER isi DROP NOT NULL; INSERT INTO t VALUES (2, NULL)"), 1):
            server.sql(DATABASE, f"ALTER TABLE t {change}")
            wait_for("the row in the standby",
                     lambda rows=rows: server.try_sql(STANDBY, "SELECT count(*) FROM t").out.strip() == str(rows), 60)
        self.assertNotIn("ROWS public.t is left out", self.sink.log_tail(200))

    def prepare(self):
        self.source, self.standby = self.start_server("sumber"), self.start_server("siaga")
        self.source.create_database(DATABASE)
        self.source.file(DATABASE, os.path.join(HERE, "spse_schema.sql"))
        self.cluster = self.start_cluster("tebo", "jambi")
        self.works = []
        self.play()
        self.agent = self.start_agent(self.cluster, self.source)
        self.wait_captured(self.agent)
        self.sink = self.make_sink("siaga", self.standby.create_database(STANDBY)).start()
        self.agents.append(self.sink)  # their logs are printed after a failure
        self.wait_state("following")

    def exports_the_documented_metrics(self):
        # One metric appears only after such a change.
        self.source.sql(DATABASE, "UPDATE rekanan SET rkn_tawaran = rkn_tawaran WHERE rkn_id = 1")
        wait_for("a row that belongs to no package", lambda: self.agent.metric("kembar_agent_unmapped_rows_total"))
        for prefix, agent in ((metric_names.POSTGRES, self.agent), (metric_names.SINK, self.sink)):
            self.assertEqual(metric_names.not_exported(prefix, agent.get("/metrics")[1]), [])

    def make_sink(self, name, dsn):
        return SinkAgent(name, os.path.join(self.folder, f"sink-{name}")).fill(self.cluster, dsn)

    def play(self):
        first = 1 + 10_000 * len(self.works)
        work = Workload(self.source, DATABASE, PACKAGES, self.seed, clients=1, first=first).start()
        self.addCleanup(work.stop)
        self.works.append(work)

    def go_on(self, least, most):
        """Waits until the clients have committed some more transactions."""
        if not self.works[-1].running():
            self.play()
        work = self.works[-1]
        work.wait_transactions(work.transactions + self.rng.randrange(least, most))

    def refuses_what_is_not_empty(self):
        dsn = self.standby.create_database("lain")
        self.standby.sql("lain", "CREATE TABLE paket (milik text); INSERT INTO paket VALUES ('orang lain')")
        done = self.make_sink("lain", dsn).start_refused()
        self.assert_one_line_error(done, "lain", "is not empty", "public.paket", code=1)
        self.assertEqual(self.standby.sql("lain", "SELECT milik FROM paket"), "orang lain")

    def follows_through_faults(self):
        faults = [self.kill_sink, self.crash_standby, self.kill_mirror, self.kill_primary, self.kill_all]
        counts = collections.Counter()
        for number in range(ROUNDS):
            self.go_on(20, 100)
            # Each fault at least once, then at random.
            fault = faults[number] if number < len(faults) else self.rng.choice(faults)
            fault()
            counts[fault.__name__] += 1
        self.wait_applied()
        self.assertEqual(self.sink.fillings(), 1, "filled anew, though only transactions were to be applied")
        said = ", ".join(f"{name} {count}" for name, count in counts.items())
        say(f"{self.transactions()} transactions, {said}: filled once, and killed the standby stood at a transaction")

    def kill_sink(self):
        self.sink.kill9()
        self.check_stands_at_a_transaction()
        self.sink.start()

    def crash_standby(self):
        self.standby.stop("immediate")
        self.go_on(0, 60)
        self.standby.start()

    def kill_mirror(self):
        """Stops the mirror. The sink reads from the primary until the mirror is back."""
        self.cluster["jambi"].kill9()
        self.go_on(0, 60)
        self.cluster["jambi"].start()

    def kill_primary(self):
        self.cluster["tebo"].kill9()
        self.go_on(0, 60)
        self.cluster["tebo"].start()

    def kill_all(self):
        for node in self.cluster:
            node.kill9()
        self.sink.kill9()
        self.standby.stop("immediate")
        self.cluster.start()
        self.standby.start()
        self.sink.start()

    def check_stands_at_a_transaction(self):
        index = self.standby.sql(STANDBY, "SELECT log_index FROM kembar.sink_position")
        done = self.cluster.try_ctl("--log", LOG, "compare", "postgres", "--dsn", self.standby.dsn(STANDBY), "--at",
                                    "jambi", "--as-of", index, seconds=120)
        self.assertEqual(done.code, 0, f"standby at index {index} (seed {self.seed}): {done}")

    def follows_changes_of_the_schema(self):
        before = self.sink.fillings()
        self.source.sql(DATABASE, "CREATE INDEX tambahan ON rekanan (rkn_nama)")
        wait_for("the index in the standby",
                 lambda: self.standby.sql(STANDBY, "SELECT to_regclass('tambahan') IS NOT NULL") == "t", 90)
        self.source.sql(DATABASE, "DROP INDEX tambahan")
        wait_for("the index to go from the standby",
                 lambda: self.standby.sql(STANDBY, "SELECT to_regclass('tambahan') IS NULL") == "t", 90)
        self.assertEqual(self.sink.fillings(), before, "filled anew for an index")
        self.follows_new_tables()
        for change in CHANGES:
            self.go_on(5, 50)
            self.source.sql(DATABASE, change)
        self.source.sql(DATABASE, USES_CHANGE)
        if self.rng.random() < 0.5:  # perhaps while it fills the standby
            self.sink.kill9()
            self.sink.start()
        self.wait_applied()
        say(f"{len(CHANGES)} schema changes: filled anew {self.sink.fillings() - 1} times")

    def follows_new_tables(self):
        """The SQL that makes a table often reaches the log before the table's own record. The sink must not wait
        for SQL that it has."""
        for number in range(NEW_TABLES):
            self.source.sql(DATABASE, f"CREATE TABLE ekontrak.tambahan_{number} (id serial PRIMARY KEY, isi text)")
            wait_for("the table in the standby", lambda name=f"ekontrak.tambahan_{number}": self.standby.sql(
                STANDBY, f"SELECT to_regclass('{name}') IS NOT NULL") == "t", 60)
            self.wait_applied(60)

    def follows_after_failover(self):
        self.go_on(20, 100)
        self.cluster["tebo"].kill9()
        self.cluster["tebo"].wipe()
        self.cluster.failover("jambi", "tebo")
        self.go_on(20, 100)
        self.works[-1].wait_done()
        self.wait_equal()
        wait_for("a lag of 0", lambda: self.sink.sink_metric("lag_seconds") == 0)
        wait_for("the sink to be well", lambda: self.sink.get("/healthz")[0] == 200)
        tables, objects = self.assert_same(self.source, DATABASE, self.standby, STANDBY, f"seed {self.seed}")
        say(f"{self.transactions()} transactions, failed over: {tables} tables, {objects} objects equal, lag 0")

    def wait_equal(self):
        """Waits, because DDL reaches the log a little later than rows."""
        def equal():
            try:
                self.seen = pg_checksum.difference(self.source.checksum(DATABASE), self.standby.checksum(STANDBY))
            except SqlError as error:  # the sink has just replaced a table while we read it
                if "could not open relation" not in str(error):
                    raise
                self.seen = str(error)
            return not self.seen

        try:
            wait_for("the standby to equal the source", equal, 60)
        except Awaited as late:
            health = self.sink.get("/healthz")[1]
            self.fail(f"{late} (seed {self.seed})\n{health}" + "\n".join(self.seen[:30]))

    def serves_afterwards(self):
        """SPSE uses the standby: the sink must end, and roles, triggers and sequences must work."""
        self.source.admin.sql(DATABASE, "CREATE ROLE pokja LOGIN; GRANT pokja TO kembar; GRANT SELECT ON paket TO pokja;"
                                        "ALTER TABLE jejak_audit OWNER TO pokja")
        self.source.sql(DATABASE, "CREATE TABLE penanda (id int PRIMARY KEY)")
        wait_for("the schema in the standby",
                 lambda: self.standby.sql(STANDBY, "SELECT to_regclass('penanda') IS NOT NULL") == "t", 90)
        report = self.cluster.ctl_json("--log", LOG, "--timeout", "90", "sink", "promote", "--dsn",
                                       self.standby.dsn(STANDBY), seconds=120)
        self.assertEqual(report["left_out"], [])
        self.assertEqual(self.standby.sql(STANDBY, "SELECT has_table_privilege('pokja', 'paket', 'SELECT'), "
                                          "tableowner FROM pg_tables WHERE tablename = 'jejak_audit'"), "t|pokja")
        wait_for("the sink to end", lambda: not self.sink.running())
        self.assertEqual(self.sink.process.returncode, 1)
        # It ends while it follows, or when it has just connected again.
        self.assertRegex(self.sink.log_tail(1), "it was taken away from the agent|is not empty")
        before = int(self.standby.sql(STANDBY, "SELECT count(*) FROM jejak_audit"))
        work = Workload(self.standby, STANDBY, 20, self.seed, clients=2, first=900_001).start()
        self.addCleanup(work.stop)
        work.wait_done()
        self.assertGreater(int(self.standby.sql(STANDBY, "SELECT count(*) FROM jejak_audit")), before)
        self.assert_one_line_error(self.sink.start_refused(), STANDBY, "is not empty", code=1)
        say(f"{work.transactions} transactions on the standby afterwards")

    def transactions(self):
        return sum(work.transactions for work in self.works)

    def wait_state(self, state):
        wait_for(f"the sink to be {state}", lambda: self.sink.state() == state, 60)

    def wait_applied(self, seconds=90):
        """Waits until everything that is committed now is in the log and in the standby. It fails if the standby
        stands still for so long.
        """
        self.source.sql(DATABASE, "SELECT pg_logical_emit_message(true, 'uji', '')")
        self.source.wait_confirmed(SLOT)
        end = self.cluster.status()["last_index"]

        def applied():
            return self.sink.sink_metric("applied_index") or 0

        try:
            while (index := applied()) < end:
                wait_for(f"the standby to go on from {index} to {end}", lambda: applied() > index, seconds, poll_s=0.3)
        except Awaited as late:
            self.fail(f"{late} (seed {self.seed})\n{self.sink.get('/healthz')[1]}")


if __name__ == "__main__":
    main()
