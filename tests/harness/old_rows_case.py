# SPDX-License-Identifier: Apache-2.0
"""Common parts of the tests in which a tender is deleted, SPSE changes its tables, and the tender comes back."""
from cluster import wait_for
from pg_case import DATABASE, CaptureTest

TABLES = """
CREATE TABLE paket (id serial PRIMARY KEY, nama text UNIQUE);
CREATE TABLE tawar (id serial PRIMARY KEY, paket int REFERENCES paket ON DELETE CASCADE, harga numeric, berkas text);
INSERT INTO paket (nama) SELECT 'Jalan ' || n FROM generate_series(1, 20) n;
INSERT INTO tawar (paket, harga, berkas) SELECT n, n * 10, 'b' || n FROM generate_series(1, 20) n;
"""
MAPPING = """package = [{table = "public.paket", prefix = "paket/"}]
member = [{table = "public.tawar", column = "paket", parent = "public.paket"}]
"""
SHAPES = """SELECT relname, relfilenode, string_agg(attname, ',' ORDER BY attnum) FROM pg_class c JOIN pg_attribute
  ON attrelid = c.oid AND attnum > 0 AND NOT attisdropped WHERE relnamespace = 'public'::regnamespace AND relkind = 'r'
  GROUP BY 1, 2"""


class OldRowsCase(CaptureTest):
    def open_office(self, more="", **settings):
        self.server = self.start_server()
        self.server.create_database(DATABASE)
        self.sql(TABLES + more)
        self.cluster = self.start_cluster("tebo", "jambi")
        self.agent = self.start_agent(self.cluster, self.server, mapping=self.path("mapping.toml", MAPPING), **settings)
        self.dsn = self.server.dsn(DATABASE, user="epns")
        self.wait_captured(self.agent)

    def sql(self, text):
        return self.server.sql(DATABASE, text)

    def copied(self):
        tail = self.agent.tail.update()
        tables = [tail.json(item) for item in tail.latest if item.startswith("table/public.")]
        return {"storage" in one and f"{one['table']}|{one['identity']['file']}|"
                + ",".join(column["name"] for column in one["columns"]) for one in tables if one}

    def change(self, text):
        """Waits until the log has it. Returns the moment before it."""
        moment = str(self.cluster.status()["commit_index"])
        self.sql(f"BEGIN; {text}; COMMIT")
        shapes = set(self.sql(SHAPES).splitlines())
        wait_for("the copy of the tables", lambda: self.copied() == shapes, 60)
        self.wait_captured(self.agent)
        return moment

    def repair(self, *words, code=0):
        done = self.cluster.try_ctl("restore", *words, "--dsn", self.dsn)
        self.assertEqual(done.code, code, str(done))
        return done

    def fitted(self, *words, code=0):
        return {one["name"]: one["how"] for one in self.repair(*words, "--output", "json", code=code).json()["fitted"]}
