#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: both, in the first with Incidents.test_ransomware
"""An accident at the source is not copied in silence: it is an incident with a last good moment, which the warm copies
keep and a restore gives. Ordinary work is none."""
import os
import re

from cluster import LOG, main, run, wait_for
from incident_case import FILES, STANDBY, IncidentCase, contents
from pg_case import DATABASE, HERE
from spse_workload import Workload

MIGRATIONS = [
    "ALTER TABLE {0} RENAME TO {0}_lama; ALTER TABLE {0}_lama ALTER id TYPE bigint, ADD catatan text DEFAULT 'x'",
    "CREATE TABLE {0} AS SELECT *, 2026 AS tahun FROM {0}_lama; ALTER TABLE {0} ADD PRIMARY KEY (id)",
    "DROP TABLE {0}_lama",
    "CREATE TEMP TABLE t AS SELECT * FROM {0}; BEGIN; TRUNCATE {0}; INSERT INTO {0} SELECT * FROM t; COMMIT",
]


class Incidents(IncidentCase):
    def test_ransomware(self):
        self.open_office()
        good_rows, good_files = self.rows(self.server, DATABASE), contents(self.uploads)
        for path in good_files:
            self.upload(path, os.urandom(6).hex())
        self.sql("DROP TABLE tawaran, paket")
        of_files, of_rows = self.wait_open("files-lost", FILES), self.wait_open("rows-lost", 480)
        self.assertEqual((of_rows["packages"], of_rows["value"]), (30, "30000000.00"))
        self.assertEqual(of_files["packages"], 12)
        self.assertIn("30 packages worth Rp 30,000,000.", self.wait_critical("tebo", "rows-lost"))

        # Recording goes on, also after a restart. The warm copies go back, and take new files only.
        self.agent.kill9()
        self.agent.start()
        self.upload("paket/1/baru.pdf", "baru")
        new_file = {"paket/1/baru.pdf": contents(self.uploads)["paket/1/baru.pdf"]}
        self.wait_warm({**good_files, **new_file})
        self.wait_standby(good_rows)

        # The mirror alone knows all of it, also after its own restart.
        self.cluster.wait_level()
        for node in self.cluster:
            node.kill9()
        self.cluster["jambi"].start()
        self.wait_critical("jambi", "files-lost")
        self.assertEqual([one["open"] for one in self.incidents("jambi")], [True, True])
        stated = self.cluster.ctl_json("report", node="jambi")["statement"]
        last_good = min(one["last_good_time"] for one in self.incidents("jambi"))
        self.assertEqual((stated["cause"], stated["safe_until"], stated["end"]), ("incident", last_good, None))
        self.assertIn("SPSE kehilangan banyak data sekaligus. Ini menyangkut 30 paket",
                      self.cluster["jambi"].get("/")[1])
        dsn = self.there.create_database("pulih")
        for command in (["restore", "postgres", "--dsn", dsn], ["restore", "documents", "--to", self.path("pulih")],
                        ["sink", "promote", "--dir", self.warm]):
            refused = self.cluster.try_ctl("--yes", *command, node="jambi")
            self.assertEqual(refused.code, 1, refused)
            self.assertIn("--as-of last-good or --as-of newest", refused.err)
            self.cluster.ctl("--yes", *command, "--as-of", "last-good", node="jambi")
        self.assertEqual(self.rows(self.there, "pulih"), good_rows)
        self.assertEqual(contents(self.path("pulih")), good_files)
        self.cluster.ctl("restore", "documents", "--to", self.path("rusak"), "--as-of", "newest", node="jambi")
        self.assertEqual(contents(self.path("rusak")), contents(self.uploads))
        self.cluster.ctl("sink", "promote", "--dsn", self.there.dsn(STANDBY), "--as-of", "last-good", node="jambi")
        self.assertEqual(self.rows(self.there, STANDBY), good_rows)

    def assert_loss_is_noticed_without_reading(self, mirror):
        """At the mirror, the watcher would ask for each lost row over the thin line, and be minutes late."""
        self.sql("INSERT INTO paket (nama) SELECT string_agg(md5(n::text), '') FROM generate_series(1, 100000) n "
                 "GROUP BY n % 100")
        self.sql("DELETE FROM tawaran")
        self.wait_open("rows-lost", 450)
        lines = run("ss", "-tnpiOH", "state", "established", f"dport = :{self.cluster[mirror].port}").out
        received = re.findall(rf"pid={self.agent.process.pid},.* bytes_received:(\d+)", lines)
        self.assertLess(sum(map(int, received)), 1_000_000, "the new rows have 3.2 MB")

    def test_the_watcher_waits_for_a_primary_that_restarts(self):
        self.open_office(files=False)
        self.cluster["tebo"].terminate()
        self.wait_critical("jambi", "no-primary")
        self.cluster.start("tebo")
        self.assert_loss_is_noticed_without_reading("jambi")

    def test_the_watcher_follows_a_switchover(self):
        self.open_office(files=False)
        self.cluster.ctl("--yes", "switchover", "--to", "jambi")
        self.assert_loss_is_noticed_without_reading("tebo")

    def test_small_deletions_while_the_agent_is_stopped_and_both_ways_to_end(self):
        self.open_office(files=False)
        self.agent.terminate()
        self.sql("INSERT INTO tawaran (paket_id, harga) VALUES (1, 7)")
        good_rows = self.rows(self.server, DATABASE)
        self.server.file(DATABASE, self.path("hapus.sql", "".join(
            f"DELETE FROM tawaran WHERE id = {number};\n" for number in range(1, 151))))
        self.agent.start()
        self.wait_open("rows-lost", 150)
        self.wait_standby(good_rows)
        self.cluster.ctl("--yes", "restore", "postgres", "--dsn", self.server.dsn(DATABASE), "--table",
                         "public.tawaran", "--as-of", "last-good")
        self.wait_none_open()

        self.sql("TRUNCATE tawaran")
        incident = self.wait_open("rows-lost", 451)
        self.assertEqual(self.cluster.try_ctl("--yes", "incident", "close", incident["id"]).code, 2)
        self.assertEqual(self.cluster.try_ctl("--yes", "incident", "close", "1", "--reason", "x").code, 1)
        # These words fit a released pattern, whose wording has changed since.
        self.cluster.ctl("--yes", "incident", "close", incident["id"], "--reason", "Jambi does not answer")
        self.assertIn(": Jambi does not answer", " ".join(self.cluster.ctl("incident", "list").out.split()))
        self.wait_standby(self.rows(self.server, DATABASE))
        self.assertEqual([(one["open"], one["closed_by"] is None) for one in self.incidents()],
                         [(False, True), (False, False)])

    def test_a_quiet_office(self):
        """The last loss is a real one. It is the only incident, so the agent has judged all that came before it."""
        seed, _ = self.seeded()
        self.server = server = self.start_server()
        server.create_database(DATABASE)
        server.file(DATABASE, os.path.join(HERE, "spse_schema.sql"))
        self.sql("CREATE TABLE besar (id int PRIMARY KEY, harga int, isi text);"
                 "CREATE TABLE sampah AS SELECT -n AS id FROM generate_series(1, 2000) n;"
                 "ALTER TABLE sampah ADD PRIMARY KEY (id);"
                 "INSERT INTO besar SELECT n, n, md5(n::text) FROM generate_series(1, 2000) n")
        self.cluster = self.start_cluster("tebo", "jambi")
        agent = self.start_agent(self.cluster, server)
        self.wait_captured(agent)
        Workload(server, DATABASE, 20, seed).start().wait_done()
        for migration in MIGRATIONS:
            self.sql(migration.format("besar"))
            self.wait_tables(agent)
        agent.terminate()
        agent = self.start_agent(self.cluster, server, mapping="")  # every row leaves its package
        wait_for("the new mapping", lambda: not agent.tail.update().latest.get("mapping/postgres/epns", "old"), 60)

        self.assertEqual(self.cluster.try_ctl("incident", "expect", "--for", "soon").code, 2)
        self.cluster.ctl("incident", "expect", "--for", "1h", "--reason", "bersih-bersih")
        self.sql("DELETE FROM sampah")
        self.wait_captured(agent)
        self.cluster.ctl("incident", "expect", "--for", "0")
        good = self.cluster.status()["commit_index"]
        self.sql("DELETE FROM besar")
        incident = self.wait_open("rows-lost", 2000)
        self.assertGreaterEqual(incident["last_good_index"], good)
        self.assertEqual(len(self.incidents()), 1)

    def wait_tables(self, agent):
        """Waits until the log has read exactly those of the migrated tables that the server has."""
        names = set(self.sql("SELECT 'table/public.' || tablename FROM pg_tables WHERE tablename ~ '^besar'").split())

        def read():
            tail = agent.tail.update()
            tables = {item: tail.json(item) for item, payload in tail.latest.items()
                      if payload and item.startswith("table/public.besar")}
            return set(tables) == names and all(table.get("storage") for table in tables.values())

        wait_for(f"the tables {names} in log {LOG}", read, 60)


if __name__ == "__main__":
    main()
