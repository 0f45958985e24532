# SPDX-License-Identifier: Apache-2.0
"""Common parts of the tests of `change list` and `change undo`. A twin of the database gets all honest work, and no
slip. The agent has its usual periods."""
import re
import subprocess

from cluster import program, wait_for
from old_rows_case import MAPPING, SHAPES, TABLES, OldRowsCase
from pg_case import DATABASE

TWIN = "kembaran"
USUAL = {"canary_every_s": 30, "sequences_every_s": 10, "schema_check_every_s": 60, "large_objects_every_s": 3600}
ALL_ROWS = """SELECT format('SELECT %L, t::text FROM ONLY %1$I t ORDER BY 2', tablename) FROM pg_tables
  WHERE schemaname = 'public' ORDER BY 1 \\gexec"""


class UndoCase(OldRowsCase):
    def open_twins(self, more="", mapping=MAPPING, **settings):
        self.server = self.start_server()
        for database in (DATABASE, TWIN):
            self.server.create_database(database)
        self.work(TABLES + more)
        self.cluster = self.start_cluster("tebo", "jambi")
        self.agent = self.start_agent(self.cluster, self.server, mapping=self.path("mapping.toml", mapping),
                                      **USUAL | settings)
        self.dsn = self.server.dsn(DATABASE, user="epns")
        self.wait_shapes_copied()

    def wait_shapes_copied(self):
        shapes = set(self.sql(SHAPES).splitlines())
        wait_for("the copy of the tables", lambda: self.copied() == shapes, 60)

    def work(self, text):
        for database in (DATABASE, TWIN):
            self.server.sql(database, text)

    def migrate(self, text):
        self.work(f"BEGIN; {text}; COMMIT")
        self.wait_shapes_copied()

    def slip(self, text):
        """Returns the number of this change, which it finds without `change list`."""
        start = self.cluster.status()["commit_index"]
        xid = self.sql(f"BEGIN; {text}; SELECT txid_current(); COMMIT").splitlines()[-1]

        def number():
            records = self.cluster.ctl("--output", "json", "log", "read", "--from", start).json_lines()
            return next((one["index"] for one in records
                         if one["item"].startswith("transaction/") and f'"xid":{xid},' in one["payload"]), None)

        return wait_for("the log to have the slip", number)

    def rows(self, database=DATABASE):
        return self.server.sql(database, ALL_ROWS).splitlines()

    def assert_as_twin(self):
        self.assertEqual(self.rows(), self.rows(TWIN))

    def listed(self, *words):
        return self.cluster.ctl_json("change", "list", *words)["changes"]

    def undo(self, *words):
        return self.cluster.ctl_json("--yes", "change", "undo", *words, "--dsn", self.dsn)

    def undo_text(self, *words):
        return " ".join(self.cluster.ctl("--yes", "change", "undo", *words, "--dsn", self.dsn).out.split())

    def assert_refused(self, cause, *words, dsn=None):
        before = self.rows()
        done = self.cluster.try_ctl("--yes", "change", "undo", *words, "--dsn", dsn or self.dsn)
        self.assertEqual(done.code, 1, str(done))
        self.assertRegex(done.err, f"error: .*{cause}.*nothing was written")
        self.assertEqual(self.rows(), before)
        return done.err

    def begin_undo(self, *words):
        """Returns the command when it has asked its question."""
        command = self.enterContext(subprocess.Popen(
            [program("kembarctl"), "--node", self.cluster.addresses, "change", "undo", *map(str, words), "--dsn",
             self.dsn], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True))
        self.addCleanup(command.kill)
        self.read_until(command, "Type undo to go on: ")
        return command

    def read_until(self, command, pattern):
        said = ""
        while not re.search(pattern, said):
            self.assertTrue(character := command.stdout.read(1), f"it has ended before {pattern!r}:\n{said}")
            said += character
        return said
