#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""What PostgreSQL's stream does not tell is noticed: types and names that change the text of rows which nobody
wrote, and a publication that somebody has changed."""
from cluster import main, payload_of, say, wait_for
from pg_case import DATABASE, PUBLICATION, CaptureTest

SCHEMA = """
CREATE TYPE alamat AS (jalan text, kota text);
CREATE TABLE kantor (id int PRIMARY KEY, a alamat, b alamat[]);
INSERT INTO kantor VALUES (1, ROW('Jl. 1', 'Tebo'), ARRAY[ROW('x', 'y')::alamat]);
CREATE TABLE lama (id int PRIMARY KEY);
CREATE TABLE rujukan (id int PRIMARY KEY, r regclass);
INSERT INTO rujukan VALUES (1, 'lama');
CREATE TABLE t (id int PRIMARY KEY, v int);
INSERT INTO t VALUES (1, 1);
"""


class UnseenTest(CaptureTest):
    def wait_row(self, cluster, item, text):
        def newest():
            found = [record for record in cluster.records() if record["item"] == item]
            return found and text in payload_of(found[-1]).decode()
        wait_for(f"{item} to hold {text}", newest, 60)

    def unseen(self, server, before, sql, after):
        """In one transaction, so that the agent cannot look in between."""
        alter = f"ALTER PUBLICATION {PUBLICATION}"
        server.sql(DATABASE, f"BEGIN; {alter} {before}; {sql}; {alter} {after}; COMMIT")

    def capture_anew(self, cluster, server):
        """Somebody has damaged a row in the log. An operator has its table captured anew."""
        cluster.ctl("append", "--package", "-", "--item", "row/public.t/5", "--file",
                    self.path("salah.json", '{"id":"5","v":"99"}'))
        self.wait_row(cluster, "row/public.t/5", '"v":"99"')
        server.sql(DATABASE, f"ALTER PUBLICATION {PUBLICATION} DROP TABLE t")
        self.wait_row(cluster, "row/public.t/5", '"v":"5"')

    def large_object_comes_and_goes(self, cluster, server):
        """No reconciliation happens meanwhile, and yet the agent must see what it has written itself."""
        def kinds():
            return [record["kind"] for record in cluster.records() if record["item"].startswith("large-object/")]
        server.sql(DATABASE, "SELECT lo_from_bytea(700001, 'x')")
        wait_for("the large object", kinds, 60)
        server.sql(DATABASE, "SELECT lo_unlink(700001)")
        wait_for("the large object to be deleted", lambda: kinds()[-1] == "delete", 60)

    def test_it(self):
        server = self.start_server()
        server.create_database(DATABASE)
        server.sql(DATABASE, SCHEMA)
        cluster = self.start_cluster("tebo", "jambi")
        agent = self.start_agent(cluster, server, mapping="")
        self.wait_captured(agent)
        self.large_object_comes_and_goes(cluster, server)
        server.sql(DATABASE, "ALTER TYPE alamat ADD ATTRIBUTE kodepos text")
        self.wait_row(cluster, "row/public.kantor/1", "Tebo,)")
        server.sql(DATABASE, "ALTER TABLE lama RENAME TO baru")
        self.wait_row(cluster, "row/public.rujukan/1", "public.baru")
        # Somebody leaves updates out for a moment, and takes care that nothing is seen of it.
        self.unseen(server, "SET (publish = 'insert')", "UPDATE t SET v = 2",
                    "SET (publish = 'insert, update, delete, truncate')")
        self.wait_row(cluster, "row/public.t/1", '"v":"2"')
        self.unseen(server, "DROP TABLE t", "UPDATE t SET v = 3", "ADD TABLE t WHERE (id < 0)")
        self.wait_row(cluster, "row/public.t/1", '"v":"3"')
        server.sql(DATABASE, "INSERT INTO t VALUES (5, 5)")
        self.wait_row(cluster, "row/public.t/5", '"v":"5"')
        self.capture_anew(cluster, server)
        self.wait_captured(agent)
        self.restore(cluster, "jambi", server, "pulih")
        self.assert_same(server, DATABASE, server, "pulih")
        say("a composite type, a name behind a regclass, a changed publication: the rows are read anew. One table is captured anew")


if __name__ == "__main__":
    main()
