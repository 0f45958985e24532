#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""The office comes back from an export with the reader and psql alone: all types and names, and all files."""
import glob
import json
import os

from cluster import main, wait_for
from documents_case import DocumentsAgent, DocumentsCase, read, snapshot
from pg_case import DATABASE, HERE, PgTest
from reader_case import json_lines, read_export

CHANGES = """
SELECT jenis.isi(200);
UPDATE jenis.semua SET id = -id WHERE id % 3 = 0;
DELETE FROM jenis.tanpa_kunci WHERE ctid = (SELECT min(ctid) FROM jenis.tanpa_kunci);
INSERT INTO besar VALUES (1, repeat('surat penawaran ', 1100000));
"""


def quoted(name):
    return '"' + name.replace('"', '""') + '"'


def copy_line(values):
    escapes = str.maketrans({"\\": "\\\\", "\t": "\\t", "\n": "\\n", "\r": "\\r"})
    return "\t".join("\\N" if value is None else value.translate(escapes) for value in values) + "\n"


def script_of(out):
    """The SQL that makes the database from what the reader has written."""
    script = [read(f"{out}/schema/pre-data.sql").decode()]
    for path in glob.glob(f"{out}/rows/*.jsonl"):
        table = json.loads(read(f"{out}/table/{os.path.basename(path).removesuffix('.jsonl')}.json"))
        columns = [column["name"] for column in table["columns"] if not column.get("generated")]
        names = f"({', '.join(map(quoted, columns))})" if columns else ""
        script.append(f"COPY {quoted(table['schema'])}.{quoted(table['table'])} {names} FROM STDIN;\n")
        script += [copy_line(row[column] for column in columns) for row in json_lines(path)] + ["\\.\n"]
    return "".join(script) + read(f"{out}/schema/post-data.sql").decode()


class ReaderTest(PgTest, DocumentsCase):
    start_agent = PgTest.start_agent

    def rows_of(self, server, database):
        return {key: sums for key, sums in server.checksum(database).items() if key[0] == "rows"}

    def assert_read(self, server, name, rows, files, *options):
        done = read_export(self.path("export"), "--to", self.path(name), *options)
        self.assertEqual((done.code, done.err), (0, ""), str(done))
        server.create_database(name)
        server.sql(name, script_of(self.path(name)))
        self.assertEqual(self.rows_of(server, name), rows)
        self.assertEqual(snapshot(self.path(f"{name}/files")), files)

    def test_the_newest_state_and_an_earlier_one(self):
        server = self.start_server()
        server.create_database(DATABASE)
        server.file(DATABASE, os.path.join(HERE, "pg_types.sql"))
        server.sql(DATABASE, "SELECT jenis.isi(100); CREATE TABLE besar (id serial PRIMARY KEY, isi text);"
                             "SELECT lo_from_bytea(700001, decode(repeat('00ff5c', 900000), 'hex'))")
        for path, size in (("paket/1/a b%20.pdf", 2_500_000), (b"\xff\n=cmd()", 10), ("kosong", 0), ("lama", 99),
                           ("/".join(["é " * 60] * 6), 7)):
            self.write(path, self.content(size))
        cluster = self.start_cluster("tebo", "jambi")
        agent = self.start_agent(cluster, server, mapping="")
        self.agents.append(DocumentsAgent("berkas", self.path("berkas")))
        self.agents[-1].write_config(cluster, self.uploads, "canary_every_s = 0").start()

        def moment():
            self.identical(cluster)
            self.wait_captured(agent)
            wait_for("the large object", lambda: agent.tail.update().latest.get("large-object/700001/2"))
            return self.rows_of(server, DATABASE), snapshot(self.uploads)

        first, index = moment(), cluster.status()["commit_index"]
        server.sql(DATABASE, CHANGES)
        self.write("paket/1/a b%20.pdf", self.content(1 << 20), 0o400)
        os.rename(os.path.join(self.uploads, "lama"), os.path.join(self.uploads, "baru"))
        second = moment()
        self.assertGreater(len(second[0]), 8)
        exported = cluster.ctl_json("export", "--to", self.path("export"))

        self.assertIn(f"{exported['records']} records, Merkle root {exported['root']}",
                      read_export(self.path("export")).out)
        self.assert_read(server, "newest", *second)
        self.assert_read(server, "earlier", *first, "--as-of", index)
        self.assertEqual(read(self.path("newest/large-object/700001")), bytes.fromhex("00ff5c") * 900000)
        self.assertEqual(json.loads(read(self.path("newest/sequence/public.besar_id_seq.json"))),
                         {"last_value": "1", "is_called": False})


if __name__ == "__main__":
    main()
