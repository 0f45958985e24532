# SPDX-License-Identifier: Apache-2.0
"""Common parts of the tests about a database whose disk damages a table."""
import os
import shlex

from cluster import wait_for
from incident_case import IncidentCase
from pg_case import DATABASE
from small_office import audit, open_small_office

PAGE = 8192


def spoil(server, table, pages=(1,), fill=b"\0"):
    """Overwrites pages of the table while the server is stopped."""
    path = os.path.join(server.data, server.sql(DATABASE, f"SELECT pg_relation_filepath('{table}')"))
    server.stop()
    with open(path, "r+b") as file:
        for page in pages:
            file.seek(page * PAGE)
            file.write(fill * PAGE)
    server.start()


def flip(server, table, old, new):
    """Replaces bytes in the table's file while the server is stopped."""
    path = os.path.join(server.data, server.sql(DATABASE, f"SELECT pg_relation_filepath('{table}')"))
    server.stop()
    with open(path, "r+b") as file:
        content = file.read()
        assert old in content
        file.seek(0)
        file.write(content.replace(old, new))
    server.start()


class VanishedCase(IncidentCase):
    def capture(self, *args, **options):
        """An office without warm copies."""
        office = open_small_office(self, *args, **options)
        self.cluster, self.server, self.agent = office.cluster, office.tebo.server, office.tebo.agent

    def damage(self, table="tawaran", pages=(1,), fill=b"\0"):
        """Returns how many rows the pages had."""
        lost = int(self.sql(f"SELECT count(*) FROM {table} WHERE (ctid::text::point)[0] = ANY (ARRAY{list(pages)})"))
        self.assertGreater(lost, 0)
        spoil(self.server, table, pages, fill)
        self.wait_captured(self.agent)
        return lost

    def audit(self, meanwhile=None):
        audit(self.agent, meanwhile)

    def alarms(self):
        return {one["id"]: one for one in self.cluster.try_ctl("--output", "json", "status").json()["alarms"]}

    def alarm(self, name):
        return wait_for(f"the alarm {name}", lambda: self.alarms().get(name), 60)

    def type_advice(self):
        self.cluster.ctl(*shlex.split(self.alarm("rows-vanished")["advice"].split(": kembarctl ")[1]))
        self.wait_none_open()

    def at_mirror(self, query, *options):
        """Asks a database that is restored from the mirror."""
        self.wait_captured(self.agent)
        self.server.sql("postgres", "DROP DATABASE IF EXISTS pulih")
        self.restore(self.cluster, "jambi", self.server, "pulih", *options)
        return self.server.sql("pulih", query)
