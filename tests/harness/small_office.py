# SPDX-License-Identifier: Apache-2.0
"""A small office with 30 packages and 450 bids, for the tests about rows that get lost. It needs no root."""
import signal

from cluster import wait_for
from local_office import Office, Site
from office_applications import Application
from office_links import direct_link
from pg_case import DATABASE
from pg_server import IMPLICIT_CASTS

TABLES = """
CREATE TABLE paket (id serial PRIMARY KEY, nama text NOT NULL, pagu numeric(20,2));
CREATE TABLE tawaran (id serial PRIMARY KEY, paket_id int, harga numeric);
INSERT INTO paket (nama, pagu) SELECT 'Jalan ' || n, 1000000 FROM generate_series(1, 30) n;
INSERT INTO tawaran (paket_id, harga) SELECT n % 30 + 1, n FROM generate_series(1, 450) n;"""
MAPPING = """
[[package]]
table = "public.paket"
prefix = "paket/"
title = "nama"
value = "pagu"
[[member]]
table = "public.tawaran"
column = "paket_id"
parent = "public.paket"
[[document]]
path = "paket/{key}/**"
package = "paket/{key}"
"""


class Offers(Application):
    """It has only a database."""

    NEEDS_ROOT = False

    def __init__(self, more_schema="", more_rules=""):
        super().__init__(TABLES + more_schema, MAPPING + more_rules)

    def install(self, office):
        office.tebo.create_database(self.schema)


def open_small_office(test, more="", programs=None, casts=IMPLICIT_CASTS):
    """Jambi has only its node. Returns when both nodes have recorded the database."""
    office = Office(test, Offers(more), direct_link(test, certificates=False),
                    Site(test, "tebo", agent="epns", programs=programs), Site(test, "jambi", database=False))
    office.tebo.server.admin.sql(DATABASE, casts)
    test.wait_captured(office.start_agent(office.rows_section(password=None)))
    return office


def capture_database(test, schema, mapping="", **keys):
    """For a test that needs no office, but only a database whose agent has recorded it. `keys` are those of [postgres].
    Returns the server, the cluster and the agent."""
    server = test.start_server()
    server.create_database(DATABASE)
    server.sql(DATABASE, schema)
    agent = test.start_agent(test.start_cluster("tebo", "jambi"), server, mapping=mapping, **keys)
    test.wait_captured(agent)
    return server, agent.cluster, agent


def audit(agent, meanwhile=None):
    """Waits for the next audit, and runs the statement `meanwhile` again and again."""
    def newest():
        if meanwhile:
            agent.server.sql(DATABASE, meanwhile)
        return agent.tail.update().json("audit/postgres/epns")

    before = newest()
    agent.process.send_signal(signal.SIGUSR1)
    wait_for("the audit", lambda: newest() != before, 60)
    agent.cluster.wait_level()


def times_said(agent, words):
    """How often the agent's journal has these words."""
    with open(agent.log_path, encoding="utf-8") as journal:
        return journal.read().count(words)
