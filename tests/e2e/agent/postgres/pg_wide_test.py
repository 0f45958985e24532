#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: restore/rows
"""Rows that are larger than a record may be travel in parts, and come back whole: from the first copy and from the
stream, in a restore, a comparison and a warm standby."""
import os

from cluster import Agent, main, say, wait_for
from pg_case import DATABASE, CaptureTest

# A record takes 16 MiB.
WIDE = "repeat('x', 17000000)"


class WideTest(CaptureTest):
    def test_wide_rows(self):
        server = self.start_server()
        server.create_database(DATABASE)
        server.sql(DATABASE, f"""
            CREATE TABLE dok (id int PRIMARY KEY, nama text, isi text);
            INSERT INTO dok VALUES (1, 'wide', {WIDE}), (2, 'grows', 'short');
            CREATE TABLE tanpa_kunci (isi text);
            INSERT INTO tanpa_kunci VALUES ({WIDE}), ('short')""")
        cluster = self.start_cluster("tebo", "jambi")
        agent = self.start_agent(cluster, server, mapping="")
        self.wait_captured(agent)
        standby = server.create_database("siaga")
        sink = Agent("siaga", os.path.join(self.folder, "sink"))
        self.agents.append(sink.write_sections(cluster, f'[sink]\ndsn = "{standby}"\nat = "jambi"').start())
        wait_for("the standby to be filled", lambda: sink.labelled("kembar_agent_sink_state", state="following"), 120)
        # The server does not send the wide value of row 1 again.
        server.sql(DATABASE, f"""
            UPDATE dok SET nama = 'renamed' WHERE id = 1;
            UPDATE dok SET isi = {WIDE} || 'y' WHERE id = 2;
            INSERT INTO dok VALUES (3, 'comes and goes', {WIDE});
            DELETE FROM dok WHERE id = 3;
            DELETE FROM tanpa_kunci WHERE isi = {WIDE}""")
        self.wait_captured(agent)
        self.restore(cluster, "jambi", server, "pulih")
        self.assert_same(server, DATABASE, server, "pulih", "restored")
        cluster.ctl("compare", "postgres", "--dsn", server.dsn("pulih"), seconds=300)
        cluster.ctl("sink", "promote", "--dsn", standby, seconds=300)
        self.assert_same(server, DATABASE, server, "siaga", "the standby")
        say("rows of 17 MB came back from a restore and a standby")

    def test_a_schema_that_becomes_wide(self):
        server = self.start_server()
        server.create_database(DATABASE)
        server.sql(DATABASE, "CREATE TABLE dok (id int PRIMARY KEY)")
        cluster = self.start_cluster("tebo", "jambi")
        agent = self.start_agent(cluster, server, mapping="")
        self.wait_captured(agent)
        server.sql(DATABASE, f"""SELECT format('CREATE FUNCTION lebar() RETURNS text LANGUAGE sql AS %L',
            'SELECT ' || quote_literal({WIDE})) \\gexec""")
        wait_for("the schema in parts", lambda: agent.tail.update().latest["schema/pre-data"].startswith(b"payload-part/"), 60)
        self.wait_captured(agent)
        agent.stop()
        self.restore(cluster, "jambi", server, "pulih")
        self.assertEqual(server.sql("pulih", "SELECT length(lebar())"), "17000000")


if __name__ == "__main__":
    main()
