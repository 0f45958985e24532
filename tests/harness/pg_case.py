# SPDX-License-Identifier: Apache-2.0
"""Common parts of the tests about PostgreSQL: a server, a cluster of two nodes, and an agent between them.

    class MyTest(PgTest):
        def test_it(self):
            server = self.start_server()
            cluster = self.start_cluster("tebo", "jambi")
            agent = self.start_agent(cluster, server, "epns_prod")
            self.wait_captured(agent)
            self.restore(cluster, "jambi", server, "pulih")
            self.assert_same(server, "epns_prod", server, "pulih")
"""
import json
import os
import random
import shutil
import unittest

import pg_checksum
import pg_server
from cluster import LOG, SOURCE, Agent, Awaited, ClusterTest, payload_of, program, run, say, wait_for
from pg_server import PgServer

HERE = os.path.dirname(os.path.abspath(__file__))
MAPPINGS = [os.path.join(SOURCE, "deploy", "config", "spse-mapping.toml"),
            os.path.join(HERE, "spse-test-mapping.toml")]
SLOT, PUBLICATION = "kembar_uji", "kembar_uji"
DATABASE = "epns_prod"
# Short periods, so that the agent does its regular work all the time. A dump of the schema is the costliest part.
OFTEN = {"slot": f'"{SLOT}"', "publication": f'"{PUBLICATION}"', "set_replica_identity": "true",
         "canary_every_s": "1", "sequences_every_s": "1", "schema_check_every_s": "5",
         "large_objects_every_s": "1"}


class LogTail:
    """Follows a log and keeps the newest payload of every item that is not a row."""

    def __init__(self, cluster):
        self.cluster, self.next, self.latest = cluster, 1, {}

    def update(self):
        done = self.cluster.try_ctl("--output", "json", "--log", LOG, "log", "read", "--from",
                                    str(self.next), seconds=120)
        if done.code != 0:
            return self
        for record in done.json_lines():
            self.next = record["index"] + 1
            item = record["item"]
            if not item.startswith("row/"):
                self.latest[item] = None if record["kind"] == "delete" else payload_of(record)
        return self

    def json(self, item):
        payload = self.latest.get(item)
        return json.loads(payload) if payload else None


def _lsn(text):
    return [int(half, 16) for half in text.split("/")]


def _encoded(name):
    """Encodes a name as in the names of items (docs/internals/formats.md)."""
    return "".join(c if c.isalnum() or c in "_-" or ord(c) > 127 else f"%{ord(c):02X}" for c in name)


SEQUENCES = """SELECT coalesce(json_agg(json_build_array(nspname, relname, format('%I.%I', nspname, relname))), '[]')
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE relkind = 'S' AND nspname <> 'kembar'"""


class PgTest(ClusterTest):
    OFFICE = None  # see CaptureTest

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        if pg_server.absent():
            raise unittest.SkipTest(pg_server.absent())

    def setUp(self):
        super().setUp()
        self.servers, self.agents = [], []
        self.addCleanup(self._clean_up_servers)

    def seeded(self):
        seed = int(os.environ.get("KEMBAR_SEED", random.SystemRandom().randrange(1 << 32)))
        say(f"seed {seed} (KEMBAR_SEED={seed} repeats the choices)")
        return seed, random.Random(seed)

    def start_server(self, name="postgres", programs=None, **settings):
        server = PgServer(name, settings, programs, self.OFFICE)
        self.servers.append(server)
        return server.start()

    def mapping(self):
        """Path of a file with the mapping that users get, followed by the tests' own tables."""
        text = ""
        for path in MAPPINGS:
            with open(path, encoding="utf-8") as handle:
                text += handle.read() + "\n"
        return self.path("mapping.toml", text)

    def make_agent(self, cluster, server, database=DATABASE, mapping=None, name="epns", **settings):
        """`settings` are lines of [postgres], as TOML."""
        agent = Agent(name, os.path.join(self.folder, f"agent{len(self.agents)}"))
        self.agents.append(agent)
        agent.server, agent.database, agent.cluster = server, database, cluster
        agent.dsn = server.dsn(database, user="kembar" if database == server.office else "postgres")
        agent.write_config(
            cluster, agent.dsn, self.mapping() if mapping is None else mapping,
            "".join(f"{key} = {value}\n" for key, value in {**OFTEN, **settings}.items()))
        agent.tail = LogTail(cluster)
        return agent

    def start_agent(self, *args, **options):
        return self.make_agent(*args, **options).start()

    def wait_captured(self, agent, seconds=120):
        """Waits until the log has committed everything that is committed at the server now, with sequences, and
        both nodes know it."""
        server, database = agent.server, agent.database

        def made():
            if not agent.running():
                raise Awaited(f"the agent ended with {agent.process.returncode}:\n{agent.log_tail()}")
            return agent.tail.update().json(f"transaction/postgres/{agent.name}")

        wait_for("the agent's first copy", made, seconds)
        server.sql(database, "SELECT pg_logical_emit_message(true, 'uji', '')")
        position = _lsn(server.wal_position())
        server.wait_confirmed(SLOT, seconds)
        # A new slot begins at the server's position, before its copy is in the log.
        wait_for("the log to reach the server's position", lambda: _lsn(made()["lsn"]) >= position, seconds)
        wait_for("the sequences to be in the log", lambda: not self._sequences_missing(agent), seconds)
        agent.cluster.wait_level()

    def check_setup(self, agent):
        """What `kembar-agent --check` says. As root it becomes the user kembar, who must reach the file."""
        path = os.path.join(agent.server.folder, "check.toml")
        shutil.copyfile(agent.config_path, path)
        os.chmod(path, 0o644)
        return run(program("kembar-agent"), "--config", path, "--check")

    def _sequences_missing(self, agent):
        agent.tail.update()
        missing = []
        sequences = json.loads(agent.server.sql(agent.database, SEQUENCES))
        questions = "".join(f"SELECT last_value, is_called FROM {quoted};" for _, _, quoted in sequences)
        values = agent.server.rows(agent.database, questions) if sequences else []
        for (schema, name, _), now in zip(sequences, values, strict=True):
            seen = agent.tail.json(f"sequence/{_encoded(schema)}.{_encoded(name)}")
            if seen is None or [str(seen["last_value"]), "t" if seen["is_called"] else "f"] != now:
                missing.append((schema, name, now, seen))
        return missing

    def restore(self, cluster, node, server, database, *options, seconds=300):
        """Restores into a new database of that server, from that node. Returns the JSON of kembarctl."""
        dsn = server.create_database(database)
        return cluster.ctl_json("--yes", "--log", LOG, "restore", "postgres", "--dsn", dsn, "--at", node,
                                *options, seconds=seconds)

    def assert_same(self, one, one_database, other, other_database, what=""):
        """Compares the checksums of all tables, sequences and definitions. Returns (tables, objects)."""
        before, after = one.checksum(one_database), other.checksum(other_database)
        lines = pg_checksum.difference(before, after)
        self.assertEqual(lines, [], f"{what}: {one_database} / {other_database} differ in {len(lines)}:\n" +
                         "\n".join(lines[:30]))
        return sum(1 for kind, _ in before if kind == "rows"), len(before)

    def _clean_up_servers(self):
        show = self.show_logs()
        for agent in self.agents:
            agent.stop()
            if show:
                print(f"--- log of the agent {agent.name}\n{agent.log_tail(40)}", flush=True)
        for server in self.servers:
            if show:
                print(f"--- log of {server.name}\n{server.log_tail()}", flush=True)
            if os.environ.get("KEMBAR_KEEP"):
                print(f"kept: {server.folder}", flush=True)
                if server.running():
                    server.stop("immediate")
            else:
                server.destroy()


class CaptureTest(PgTest):
    """The application and the agent have the plain roles of the guide. `server.admin` is the superuser."""

    OFFICE = DATABASE
