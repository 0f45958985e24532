# SPDX-License-Identifier: Apache-2.0
"""Common parts of the tests about incidents: a small office with the guide's plain roles, an uploads directory, and
warm copies of both at the mirror."""
import os

from cluster import LOG, wait_for
from documents_case import snapshot
from local_office import QUICK_KEYS, Office, Site
from office_links import direct_link
from pg_case import DATABASE, CaptureTest
from small_office import Offers
from waits import wait_alarm, wait_metric

STANDBY = "siaga"
FILES = 120


def contents(folder):
    """The SHA-256 of each file, without Kembar's own. None: a file went away meanwhile."""
    try:
        return {path.decode(): facts[0] for path, facts in snapshot(folder).items() if b".kembar-" not in path}
    except FileNotFoundError:
        return None


class IncidentCase(CaptureTest):
    def open_office(self, database=True, files=True, more="", rules=""):
        """`more`: statements that add to the database before its first copy. `rules` add to the mapping."""
        tebo, jambi = Site(self, "tebo", "epns", database=database), Site(self, "jambi", "siaga", database=database)
        office = Office(self, Offers(more, rules), direct_link(self, certificates=False), tebo, jambi)
        self.cluster, self.server, self.there = office.cluster, tebo.server, jambi.server
        self.agent, self.sink, self.uploads, self.warm = tebo.agent, jambi.agent, tebo.dir, jambi.dir
        os.makedirs(self.uploads, exist_ok=True)
        os.mkdir(self.warm)
        source = sink = ""
        if database:
            source += office.rows_section(password=None)
            sink += f'[sink]\ndsn = "{self.there.create_database(STANDBY)}"\nat = "jambi"\n'
        if files:
            for number in range(FILES):
                self.upload(f"paket/{number % 12 + 1}/{number}.pdf", f"dokumen {number:04}")
            source += office.files_section(office.mapping_key() + QUICK_KEYS, "berkas")
            sink += f'[documents_sink]\ndir = "{self.warm}"\nat = "jambi"\n'
        office.start_agent(source)
        if database:
            self.wait_captured(self.agent)
        if files:
            wait_metric(self.agent, "kembar_agent_documents_files", lambda count: count > FILES)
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

    def wait_critical(self, node, condition):
        """Waits until that node itself raises the alarm, and returns its text."""
        return wait_alarm(lambda: self.cluster.status(node) or {}, condition,
                          holds=lambda alarm: alarm["severity"] == "critical")["text"]
