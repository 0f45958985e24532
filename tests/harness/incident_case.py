# SPDX-License-Identifier: Apache-2.0
"""Common parts of the tests about incidents: a small office with the guide's plain roles, an uploads directory, and
warm copies of both at the mirror."""
import os

from cluster import LOG, Agent, wait_for
from documents_case import snapshot
from pg_case import DATABASE, OFTEN, CaptureTest, LogTail

STANDBY = "siaga"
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
FILES = 120


def contents(folder):
    """The SHA-256 of each file, without Kembar's own. None: a file went away meanwhile."""
    try:
        return {path.decode(): facts[0] for path, facts in snapshot(folder).items() if b".kembar-" not in path}
    except FileNotFoundError:
        return None


class IncidentCase(CaptureTest):
    def open_office(self, database=True, files=True, more=""):
        """`more`: statements that add to the database before its first copy."""
        self.cluster = self.start_cluster("tebo", "jambi")
        self.uploads, self.warm = self.path("uploads"), self.path("warm")
        os.makedirs(self.uploads, exist_ok=True)
        os.mkdir(self.warm)
        mapping = self.path("mapping.toml", MAPPING)
        self.agent, self.sink = Agent("epns", self.path("agent")), Agent("siaga", self.path("sink"))
        self.agents += [self.agent, self.sink]
        source = sink = ""
        if database:
            self.server, self.there = self.start_server(), self.start_server("there")
            self.server.create_database(DATABASE)
            self.sql(TABLES + more)
            self.agent.server, self.agent.database, self.agent.cluster = self.server, DATABASE, self.cluster
            self.agent.tail = LogTail(self.cluster)
            source += (f'[postgres]\nname = "epns"\ndsn = "{self.server.dsn(DATABASE, user="kembar")}"\n'
                       f'mapping = "{mapping}"\n' + "".join(f"{key} = {value}\n" for key, value in OFTEN.items()))
            sink += f'[sink]\ndsn = "{self.there.create_database(STANDBY)}"\nat = "jambi"\n'
        if files:
            for number in range(FILES):
                self.upload(f"paket/{number % 12 + 1}/{number}.pdf", f"dokumen {number:04}")
            source += f'[documents]\nname = "berkas"\ndir = "{self.uploads}"\nsettle_ms = 200\nmapping = "{mapping}"\n'
            sink += f'[documents_sink]\ndir = "{self.warm}"\nat = "jambi"\n'
        self.agent.write_sections(self.cluster, source).start()
        if database:
            self.wait_captured(self.agent)
        if files:
            wait_for("the files in the log", lambda: (self.agent.metric("kembar_agent_documents_files") or 0) > FILES)
        self.sink.write_sections(self.cluster, sink).start()
        if database:
            self.wait_standby(self.rows(self.server, DATABASE))
        if files:
            self.wait_warm(contents(self.uploads))

    def sql(self, text):
        return self.server.sql(DATABASE, text)

    def upload(self, path, text):
        path = os.path.join(self.uploads, path)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="utf-8") as out:
            out.write(text)

    @staticmethod
    def rows(server, database):
        """A checksum of all bids. None: there is no such table."""
        try:
            return server.sql(database, "SELECT count(*), md5(string_agg(t::text, '' ORDER BY id)) FROM tawaran t")
        except AssertionError:
            return None

    def wait_standby(self, rows):
        wait_for(f"the warm database to have {rows}", lambda: self.rows(self.there, STANDBY) == rows, 60)

    def wait_warm(self, files):
        wait_for(f"the warm directory to have {len(files)} files", lambda: contents(self.warm) == files, 60)

    def incidents(self, node=None):
        return self.cluster.ctl_json("--log", LOG, "incident", "list", node=node)

    def wait_open(self, kind, lost):
        """Waits for an open incident of this kind that has lost so much, and returns it."""
        def found():
            return next((one for one in self.incidents()
                         if one["open"] and one["kind"] == kind and one["lost"] == lost), None)

        return wait_for(f"an incident {kind} of {lost}", found, 60)

    def wait_none_open(self):
        wait_for("every incident to end", lambda: not any(one["open"] for one in self.incidents()), 60)

    def close(self, incident):
        self.cluster.ctl("--yes", "incident", "close", incident["id"], "--reason", "disengaja")

    def wait_alarm(self, node, condition):
        """Waits until that node itself raises the alarm, and returns its text."""
        def raised():
            alarms = (self.cluster.status(node) or {}).get("alarms", [])
            return next((one for one in alarms if one["id"] == condition and one["severity"] == "critical"), None)

        return wait_for(f"the alarm {condition} at {node}", raised, 60)["text"]
