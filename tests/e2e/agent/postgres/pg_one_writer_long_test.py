#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: common/target
"""A database has one writer: the agent on a clone of the server is refused until the source is moved to it.
`switchover` waits for the last row and sequence, and names an agent that does not answer."""
from alarm_text import alarm_text
from cluster import main, run, wait_for
from pg_case import DATABASE, CaptureTest
from pg_server import PgServer
from small_office import capture_database

SOURCE = "postgres/epns"
SELDOM = {"canary_every_s": "0", "sequences_every_s": "3600", "schema_check_every_s": "3600"}


class PgOneWriterTest(CaptureTest):
    def begin(self):
        server, cluster, agent = capture_database(self, """CREATE TABLE penawaran (id serial PRIMARY KEY, harga bigint);
                                                           INSERT INTO penawaran (harga) VALUES (1)""", **SELDOM)
        wait_for("the source to be listed", lambda: cluster.ctl_json("source", "list"))
        return cluster, server, agent

    def rows(self, cluster):
        return [(record["kind"], record["item"].rsplit("/", 1)[1]) for record in cluster.records()
                if record["item"].startswith("row/public.penawaran/")]

    def test_a_clone(self):
        cluster, server, _ = self.begin()
        server.stop()
        clone = PgServer("latihan", None, None, self.OFFICE)
        self.servers.append(clone)
        clone.wipe()
        self.assertEqual(run("cp", "-a", server.data, clone.data).code, 0)
        clone.set(port=clone.port, unix_socket_directories=clone.folder)
        server.start()
        clone.start()
        self.start_agent(cluster, clone, mapping="", **SELDOM)
        self.assertIn(f"port={clone.port}", wait_for("the clone's name", lambda: alarm_text(cluster, "writer-refused")))
        clone.sql(DATABASE, "INSERT INTO penawaran VALUES (99, 0)")
        server.sql(DATABASE, "INSERT INTO penawaran (harga) VALUES (2)")
        wait_for("the real row", lambda: len(self.rows(cluster)) > 1)
        self.assertEqual(self.rows(cluster), [("put", "1"), ("put", "2")])

        cluster.ctl("--yes", "source", "move", SOURCE)
        self.assertIn(f"port={server.port}", wait_for("the old name", lambda: alarm_text(cluster, "writer-replaced")))
        server.sql(DATABASE, "INSERT INTO penawaran (harga) VALUES (3)")
        wait_for("the log to become the clone", lambda: len(self.rows(cluster)) > 3)
        clone.sql(DATABASE, "INSERT INTO penawaran VALUES (100, 0)")
        wait_for("the clone's next row", lambda: ("put", "100") in self.rows(cluster))
        self.assertEqual(sorted(self.rows(cluster)[2:]), [("delete", "2"), ("put", "100"), ("put", "99")])

    def test_switchover_waits(self):
        cluster, server, agent = self.begin()
        server.sql(DATABASE, "INSERT INTO penawaran (harga) SELECT n FROM generate_series(1, 5000) n;"
                             "CREATE VIEW termurah AS SELECT min(harga) FROM penawaran")
        self.assertEqual(cluster.ctl_json("--yes", "switchover", "--to", "jambi")["not_waited_for"], [])
        agent.kill9()
        self.restore(cluster, "jambi", server.admin, "pulih")
        self.assertEqual(server.admin.sql("pulih", "SELECT count(*), nextval('penawaran_id_seq'), "
                                                   "(SELECT * FROM termurah) FROM penawaran"), "5001|5002|1")
        back = cluster.ctl("--yes", "switchover", "--to", "tebo")
        self.assertIn(f"{SOURCE} may not be in the log: its agent is not responding", " ".join(back.out.split()))


if __name__ == "__main__":
    main()
