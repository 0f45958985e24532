#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""Deep JSON in the application's columns is data, and comes back. As any of Kembar's own items it ends no program."""
from authors_case import SOURCES, lines_of
from cluster import main, wait_for
from pg_case import DATABASE, CaptureTest
from small_office import capture_database

DEEP = '{"a":' + "[" * 150_000 + "]" * 150_000 + ',"b":1,"c":2}'
READERS = ("status", "check", "recovery", "audit", "incident list", "source list", "release list", "account list",
           "manual list", "space", "verify")


class DeepJsonTest(CaptureTest):
    def test_in_a_column(self):
        insert = ("INSERT INTO formulir (a, b, c) SELECT deep::json, deep::jsonb, repeat(deep, 20)"
                  " FROM concat(repeat('[', 5000), repeat(']', 5000)) deep")
        server, cluster, agent = capture_database(
            self, "CREATE TABLE formulir (id serial PRIMARY KEY, a json, b jsonb, c text);" + insert)
        server.sql(DATABASE, insert)
        self.wait_captured(agent)
        self.restore(cluster, "jambi", server, "pulih")
        self.assert_same(server, DATABASE, server, "pulih")

    def test_as_each_kind_of_item(self):
        cluster = self.start_cluster("tebo", "jambi")
        payload = self.path("deep.json", DEEP)
        for position, (_, package, item, sources, _) in enumerate(lines_of("item"), 1):
            cluster.ctl("append", "--source", SOURCES[sources.split()[0]], "--position", position, "--package", package,
                        "--item", item, "--file", payload)
        cluster["tebo"].kill9()
        cluster.start("tebo")
        cluster.wait_level()
        wait_for("both sites to say that the drill's report cannot be read", lambda: any(
            alarm["id"] == "drill-failed" and "cannot be read" in alarm["text"] and len(alarm["nodes"]) == 2
            for alarm in cluster.status()["alarms"]))
        for words in READERS:
            done = cluster.try_ctl(*words.split())
            self.assertGreaterEqual(done.code, 0, str(done))
            self.assertNotRegex(done.err, "--help|json.exception")
        for words in ("package list", "package show paket/1", "package history paket/1"):
            self.assertIn("paket/1", cluster.ctl("--output", "json", *words.split()).out)
        for node in cluster:
            self.assertEqual([node.get(path)[0] for path in ("/", "/metrics")], [200, 200])


if __name__ == "__main__":
    main()
