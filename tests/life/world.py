# SPDX-License-Identifier: Apache-2.0
"""The two sites of a life: their nodes, agents and PostgreSQL servers, and the line between them."""
import collections
import contextlib
import os

import sites
from cluster import RUN_S, Agent, Cluster, free_port, run, wait_for
from diary import DOCUMENTS, PATH
from libpq import Connection, Refused
from pg_server import PgServer
from proxy import Proxy

DATABASE = "epns"
# No life cuts the power of the machine, so PostgreSQL need not sync.
SETTINGS = {"fsync": "off", "shared_buffers": "8MB", "autovacuum": "off", "dynamic_shared_memory_type": "mmap"}
# Where SPSE can run: the site's name, its PostgreSQL, its folder, and its agent.
Place = collections.namedtuple("Place", "site server uploads agent")


def make_template(office, programs=None):
    """A stopped server, of which each life takes a copy. It has the office's empty database, or a warm one."""
    server = PgServer(settings=SETTINGS, programs=programs, office=DATABASE).start()
    if office:
        server.create_database(DATABASE)
        server.sql("postgres", "GRANT pg_read_all_stats TO kembar")  # as `protect` does
        server.sql("postgres", "CREATE ROLE laporan LOGIN")
    else:
        server.sql("postgres", "CREATE ROLE kembar_standby LOGIN; CREATE DATABASE siaga OWNER kembar_standby;"
                               "GRANT SET ON PARAMETER session_replication_role TO kembar_standby")
    server.stop()
    return server


def answers(server):
    assert server.running(), server.log_tail()
    try:
        Connection(server.dsn("postgres")).close()
        return True
    except Refused:
        return False


class World(contextlib.ExitStack):
    def __init__(self, folder, plan):
        super().__init__()
        self.folder, self.plan = folder, plan
        self.uploads, self.restored = f"{folder}/tebo-uploads", f"{folder}/jambi-uploads"
        self.cluster = Cluster(folder, ("tebo", "jambi"))
        if plan.new_server:
            self.cluster.nodes = {node.name: sites.server(node.name, node.folder, number)
                                  for number, node in enumerate(self.cluster, 1)}
        self.disks = {}  # the mount points of the sites that have a disk of their own
        self.agent, self.warm = Agent("spse", f"{folder}/tebo-etc"), Agent("siaga", f"{folder}/jambi-etc")
        for agent in (self.agent, self.warm):
            agent.config_path = f"{agent.folder}/agent.toml"
        self.programs = {**self.cluster.nodes, "agent": self.agent, **({"warm": self.warm} if plan.warm else {})}
        self.office = self.there = self.line = self.tebo = self.jambi = None

    def start(self, office_template, there_template):
        self.office, self.there = self._copy("office", office_template), self._copy("there", there_template)
        self.tebo = Place("tebo", self.office, self.uploads, self.agent)
        self.jambi = Place("jambi", self.there, self.restored, self.warm)
        # Jambi dials, so the line carries Tebo's data backward.
        self.line = Proxy(free_port(), self.cluster["tebo"].address)
        for thing in (self.line, self.warm, *self.programs.values()):
            self.callback(thing.stop)
        if self.plan.new_server:
            sites.join(self.cluster, self.line)
            self.cluster.start()
        else:
            self._start_plain_nodes()
        wait_for("PostgreSQL to answer", lambda: answers(self.office) and answers(self.there))

    def _start_plain_nodes(self):
        for node, peer in zip(self.cluster, (("jambi", ""), ("tebo", self.line.address))):
            if any(step.kind == "full_disk" and step.arguments["site"] == node.name for step in self.plan.steps):
                self._give_disk(node)
            node.write_config([peer], node="release_wait_s = 2", limits='write_buffer = "8MiB"', usual_times=True)
            self.cluster.start(node.name)
        self.cluster.create_log("tebo")

    def _give_disk(self, node):
        """Only root can do that. For other users, a step that fills the disk has no effect."""
        os.mkdir(disk := f"{node.folder}/disk")
        if run("mount", "-t", "tmpfs", "-o", "size=160m", "tmpfs", disk).code == 0:
            self.callback(run, "umount", "-l", disk)
            self.disks[node.name], node.data = disk, f"{disk}/data"

    def reload_office(self):
        dump = run(f"{self.office.programs}/pg_dump", self.office.dsn(DATABASE))
        assert dump.code == 0, str(dump)
        drop = (f"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '{DATABASE}';"
                f"DROP DATABASE {DATABASE}")
        wait_for("the database to be dropped", lambda: self.office.try_sql("postgres", drop).code == 0)
        self.office.create_database(DATABASE, options="OWNER epns")
        self.office.admin.sql(DATABASE, dump.out)

    def _copy(self, name, template):
        server = PgServer(name, SETTINGS, template.programs, template=template)
        server.log_path = f"{self.folder}/{name}.log"
        self.callback(server.destroy)
        return server.start(wait=False)

    def write_mapping(self, members, folders):
        rules = ['[[package]]\ntable = "public.paket"\nprefix = "paket/"',
                 f'[[document_column]]\ntable = "public.{DOCUMENTS}"\ncolumn = "{PATH}"']
        rules += [f'[[member]]\ntable = "public.{table}"\ncolumn = "paket_id"\nparent = "public.paket"'
                  for table in sorted({DOCUMENTS, *members})]
        rules += ['[[document]]\npath = "paket/{key}/**"\npackage = "paket/{key}"'] * folders
        with open(f"{self.agent.folder}/mapping.new", "w", encoding="utf-8") as file:
            file.write("\n".join(rules) + "\n")
        os.rename(file.name, f"{self.agent.folder}/mapping.toml")

    def start_agents(self):
        """Most lives have short periods, because they have seconds where an office has minutes."""
        plan = self.plan
        of_rows, of_files = ("", "") if plan.usual_periods else (
            f"canary_every_s = 2\nschema_check_every_s = {plan.schema_check_s}", "canary_every_s = 2\nsettle_ms = 500")
        self.write_mapping(["penawaran"], folders=True)
        self.agent.write_sections(self.cluster, f"""
[postgres]
name = "spse"
dsn = "{self.office.dsn(DATABASE, user="kembar")}"
mapping = "mapping.toml"
set_replica_identity = true
{of_rows}
transaction_records_max = {plan.batch_records}
[documents]
name = "uploads"
dir = "{self.uploads}"
{of_files}
upload_limit = "{plan.upload_kb_per_s}KiB"
""").start()
        if plan.warm:
            os.mkdir(self.restored)
            self.warm.write_sections(self.cluster, f"""
[sink]
dsn = "{self.there.dsn("siaga", user="kembar_standby")}"
at = "jambi"
[documents_sink]
dir = "{self.restored}"
at = "jambi"
""").start()

    def start_written_agent(self, place):
        """The takeover has written its file. Only the port changes, because all lives share one machine."""
        place.agent.stop()
        sites.edit_config(place.agent, r"^(log = .*\n)(http = .*\n)?",
                          rf'\1http = "127.0.0.1:{place.agent.http_port}"\n')
        self.programs = {**self.cluster.nodes, "agent": place.agent.start()}

    def await_copied_rows(self):
        wait_for("the first copy of the rows", lambda: self.agent.labelled("kembar_agent_state", state="streaming"),
                 seconds=RUN_S, poll_s=0.5)

    def lose_tebo(self):
        self.line.cut()
        self.cluster["tebo"].stop()
        self.agent.stop()
