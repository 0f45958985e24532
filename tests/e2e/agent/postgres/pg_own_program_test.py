#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""A program of the office appends items whose names look like those of a database. They stay data of their package."""
from cluster import main
from pg_case import DATABASE
from standby_case import STANDBY, StandbyCase

SCHEMA = """CREATE TABLE paket (id int PRIMARY KEY, nama text); INSERT INTO paket VALUES (1, 'Jalan');
            CREATE SEQUENCE nomor"""
MAPPING = '[[package]]\ntable = "public.paket"\nprefix = "paket/"\ntitle = "nama"\n'
NAMES = "SELECT string_agg(nama, ' ' ORDER BY id) FROM paket"
# A restore adds a margin to each sequence.
BESIDE_ROWS = "SELECT last_value < 90000, (SELECT count(*) FROM pg_largeobject_metadata) FROM nomor"


class OwnProgramTest(StandbyCase):
    def test_its_items_are_listed_and_reach_no_database(self):
        server = self.start_server()
        self.follow(server, server, SCHEMA, self.path("mapping.toml", MAPPING))
        cluster = self.cluster
        items = {"sequence/public.nomor": '{"last_value":"90000","is_called":true}', "large-object/7001/0": "kuitansi",
                 "table/public.paket": "harga satuan", "schema/pre-data": "bagan", "row/17": "baris",
                 f"transaction/postgres/{self.agent.name}": "lunas", "payload-part/1": "payload-part/2"}
        for item, payload in items.items():
            cluster.ctl("append", "--package", "paket/1", "--item", item, "--source", "keuangan",
                        "--file", self.path("payload", payload))
        shown = cluster.ctl_json("package", "show", "paket/1", "--payload")["items"]
        self.assertEqual({one["item"]: one["payload"] for one in shown if one["item"] in items}, items)
        self.assertEqual({one["ignored"] for one in cluster.ctl_json("package", "history", "paket/1")}, {False})

        self.change("INSERT INTO paket VALUES (2, 'Jembatan')", NAMES)
        self.restore(cluster, "jambi", server, "pulih")
        for database in (STANDBY, "pulih"):
            self.assertEqual(server.sql(database, BESIDE_ROWS), "t|0", database)

        self.change("DELETE FROM paket WHERE id = 1", NAMES)
        done = cluster.ctl("--yes", "restore", "package", "paket/1", "--dsn", server.dsn(DATABASE))
        self.assertNotIn("warning", (done.out + done.err).lower())
        self.assertEqual(server.sql(DATABASE, NAMES), "Jalan Jembatan")


if __name__ == "__main__":
    main()
