# SPDX-License-Identifier: Apache-2.0
"""Common parts of the tests about a table that is reloaded from a dump, or rebuilt by a migration."""
import json
import re
import shlex

from cluster import run, wait_for
from pg_case import DATABASE
from small_office import audit, open_small_office

BIDS = "SELECT id, paket_id, harga FROM tawaran ORDER BY id"
ADD_KEY = "ALTER TABLE tawaran ADD PRIMARY KEY (id)"


def commands_in(text):
    """The restores of packages that it names, without --dsn and --dir."""
    plain = " ".join(text.split()).replace(" --dsn DSN --dir DIR", "")
    found = re.findall(r"kembarctl (restore package \S+(?: --as-of \d+ --keep-newer)?)", plain)
    return [shlex.split(one) for one in found]


class ReloadedOffice:
    """A small office, its nightly dump, and the checks of what Kembar says after a reload."""

    def __init__(self, test, more="", programs=None):
        office = open_small_office(test, more, programs)
        self.test, self.cluster, self.server, self.agent = test, office.cluster, office.tebo.server, office.tebo.agent
        self.sql, self.dsn, self.next_bid = office.tebo.sql, self.server.dsn(DATABASE), 1000
        # A table that stays empty while the test waits for the agent would be a mass loss.
        self.cluster.ctl("incident", "expect", "--for", "1h")

    def tool(self, name, *words):
        done = run(f"{self.server.programs}/{name}", *words)
        self.test.assertEqual(done.code, 0, done)
        return done.out

    def dump_and_bid(self):
        """Makes last night's dump. Then paket/1 gets one more bid, and paket/2 two."""
        self.dump = self.test.path("night.dump")
        self.tool("pg_dump", "-Fc", "-f", self.dump, self.server.dsn(DATABASE))
        self.late, self.next_bid = self.next_bid, self.next_bid + 10
        self.sql(f"INSERT INTO tawaran SELECT {self.late} + n, least(n, 2), {self.late} + n "
                 "FROM generate_series(1, 3) n")
        self.good = self.sql(BIDS)
        self.test.wait_captured(self.agent)

    def pg_restore(self, *words):
        self.tool("pg_restore", "-d", self.server.dsn(DATABASE), "-t", "tawaran", *words, self.dump)

    def said_by(self, *words):
        done = self.cluster.ctl(*words)
        return done.err + done.out

    def notes(self):
        return [one["text"] for one in self.cluster.status()["notes"] if one["id"] == "deletions-unseen"]

    def counts(self):
        """How many rows the agent has counted for each suspect table. None: it is still counting."""
        counts = {}
        for record in self.cluster.ctl("--output", "json", "log", "read").json_lines():
            if record["item"].endswith("/unseen-deletions"):
                note = json.loads(record["payload"])
                counts[note["index"]] = note["rows"] if note["suspect"]["counted"] else None
        return list(counts.values())

    def assert_silent(self):
        audit(self.agent)
        wait_for("the count", lambda: not any(rows != 0 for rows in self.counts()), 60)
        wait_for("the end of the note", lambda: not self.notes())
        for package in ("paket/1", "paket/2", "paket/3"):
            self.test.assertIsNone(self.cluster.ctl_json("package", "show", package)["deleted"], package)

    def stepwise(self, *steps):
        """The agent copies the table after each statement."""
        for step in steps:
            self.sql(step)
            audit(self.agent)

    def unwatched_script(self, script):
        self.agent.stop()
        self.sql(script)
        self.agent.start()
        audit(self.agent)

    def assert_found(self, follow):
        """Every command leads to the three bids. The commands of `follow` bring them back."""
        audit(self.agent)
        wait_for("the note", lambda: [": 3 rows have left" in one for one in self.notes()] == [True], 60)
        note, = self.notes()
        self.test.assertIn("It concerns paket/1, paket/2.", note)
        listed = self.said_by("change", "list")
        self.test.assertNotIn("No change", listed)
        shown = {package: self.said_by("package", "show", package) for package in ("paket/1", "paket/2")}
        self.test.assertEqual([len(self.cluster.ctl_json("package", "show", one)["deleted"]["items"]) for one in shown],
                              [1, 2])
        self.test.assertIsNone(self.cluster.ctl_json("package", "show", "paket/3")["deleted"])
        lost = self.cluster.ctl_json("package", "show", "paket/1")["deleted"]["items"]
        tried = {one: self.said_by("restore", "package", one, "--dry-run", "--dsn", self.dsn) for one in shown}
        self.test.assertNotRegex("".join(tried.values()), "lacks nothing|paket/3")
        of_note, = commands_in(note)
        commands = {"note": [[one if word == "paket/1" else word for word in of_note] for one in shown],
                    "change list": commands_in(listed),
                    "package show": commands_in("".join(shown.values()))}[follow]
        self.test.assertEqual([one[2] for one in commands], list(shown), listed)
        for command in commands:
            self.test.assertNotRegex(self.said_by(*command, "--dsn", self.dsn), "paket/3|may be missing")
        self.test.assertEqual(self.sql(BIDS), self.good)
        self.assert_silent()
        rewrites = {one["item"]: one["rewrite"] for one in self.cluster.ctl_json("package", "history", "paket/1")
                    if one["kind"] == "delete"}
        self.test.assertEqual([rewrites[item] for item in lost], [False])
        self.test.assertEqual(self.cluster.ctl_json("change", "list")["reconciliations"], [])
