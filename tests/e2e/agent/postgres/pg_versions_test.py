#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: restore/rows
"""Capture, live changes, changes of the schema, restore and the warm standby with each version of
PostgreSQL that is supported. The servers come from conda-forge by micromamba and are kept in KEMBAR_PG_SERVERS.
Without micromamba or a network only those that are there are tried.

Debian's pg_dump knows no server newer than itself. There the rows are captured all the same, and both sites
say which package to install.
"""
import os
import re
import unittest

from cluster import main, run, say, wait_for
from pg_case import DATABASE, CaptureTest
from pg_server import bin_dir
from sink_agent import SinkAgent
from pg_releases import CACHE, fetch

VERSIONS = ["10.6", "11.5", "12.3", "13.23", "14.23", "16.14", "17.10", "18.6"]


SCHEMA = """
CREATE TYPE warna AS ENUM ('merah', 'biru');
CREATE TABLE paket (id serial PRIMARY KEY, nama text, pagu numeric(18,2), w warna, isi bytea, at timestamptz);
INSERT INTO paket (nama, pagu, w, isi, at) SELECT 'paket ' || n, n * 1000.5, 'merah', decode(md5(n::text), 'hex'),
  '2019-07-08 00:00+07'::timestamptz + n * interval '1 hour' FROM generate_series(1, 2000) n;
CREATE TABLE log (a int, b text); INSERT INTO log VALUES (1, 'x'), (1, 'x'), (2, NULL);
CREATE TABLE bagian (id int, tahun int) PARTITION BY RANGE (tahun);
CREATE TABLE bagian_2019 PARTITION OF bagian FOR VALUES FROM (2019) TO (2020);
INSERT INTO bagian VALUES (1, 2019);
CREATE TABLE anak (id int PRIMARY KEY, pkt_id int REFERENCES paket);
CREATE INDEX ON paket (lower(nama)); CREATE VIEW v AS SELECT count(*) FROM paket;
"""
LIVE = """
INSERT INTO paket (nama, w) VALUES ('baru', 'biru'); UPDATE paket SET nama = nama || '!' WHERE id % 7 = 0;
DELETE FROM paket WHERE id % 11 = 0; UPDATE log SET b = 'y' WHERE a = 1; INSERT INTO anak VALUES (1, 1);
ALTER TABLE paket ADD COLUMN unit text DEFAULT 'dinas'; INSERT INTO paket (nama, unit) VALUES ('lagi', 'sekda');
CREATE TABLE lain (id int PRIMARY KEY, t text); INSERT INTO lain SELECT n, 'z' FROM generate_series(1, 100) n;
TRUNCATE anak; INSERT INTO anak VALUES (2, 2);
"""


def pg_dump_major():
    return int(re.findall(r"\d+", run(os.path.join(bin_dir(), "pg_dump"), "--version").out)[0])


class VersionsTest(CaptureTest):
    def start_version(self, version):
        programs = fetch(version)
        if programs is None:
            raise unittest.SkipTest(f"PostgreSQL {version}: micromamba cannot fetch it here, and {CACHE} has no copy")
        return self.start_server("v" + version.split(".")[0], programs)

    def round_trip(self, version):
        server = self.start_version(version)
        server.create_database(DATABASE)
        server.sql(DATABASE, SCHEMA)
        cluster = self.start_cluster("tebo", "jambi")
        agent = self.start_agent(cluster, server, mapping="")
        self.wait_captured(agent)
        server.sql(DATABASE, LIVE)
        major = int(version.split(".")[0])
        if major > pg_dump_major():
            self.old_pg_dump(cluster, server, agent, major)
            return
        wait_for("the new table", lambda: "storage" in (agent.tail.update().json("table/public.lain") or {}), 60)
        self.wait_captured(agent)
        self.restore(cluster, "jambi", server, "pulih")
        tables, _ = self.assert_same(server, DATABASE, server, "pulih", version)
        self.standby(cluster, server)
        say(f"PostgreSQL {version}: {tables} tables captured, changed, restored and followed, and equal")

    def standby(self, cluster, server):
        sink = SinkAgent("siaga", os.path.join(self.folder, "sink"))
        self.agents.append(sink)
        sink.fill(cluster, server.create_database("siaga")).start()
        wait_for("the standby to be filled", lambda: sink.state() == "following", 60)
        server.sql(DATABASE, "INSERT INTO paket (nama) VALUES ('ikut'); DELETE FROM log WHERE a = 1")
        query = "SELECT (SELECT count(*) FROM paket), (SELECT count(*) FROM log)"
        wait_for("the standby to follow",
                 lambda: server.sql("siaga", query) == server.sql(DATABASE, query), 60)

    def old_pg_dump(self, cluster, server, agent, major):
        """Rows are captured; the schema is not, and both sites say why."""
        wait_for("the new table's rows", lambda: sum(
            record["item"].startswith("row/public.lain/") for record in cluster.records()) == 100, 60)
        for node in cluster:
            wait_for(f"{node.name} to name the package", lambda node=node: (
                f"postgresql-client-{major}" in cluster.try_ctl("check", node=node.name).out), 60)
        self.assertTrue(agent.running())
        count = server.sql(DATABASE, "SELECT count(*) FROM paket")
        say(f"PostgreSQL {major}: pg_dump is too old: {count} rows captured, and both sites name the package")


def add_test(version):
    setattr(VersionsTest, f"test_{version.split('.')[0]}", lambda self: self.round_trip(version))


for each in VERSIONS:
    add_test(each)

if __name__ == "__main__":
    main()
