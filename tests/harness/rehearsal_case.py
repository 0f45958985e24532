# SPDX-License-Identifier: Apache-2.0
"""Common parts of the tests about `takeover --rehearse`, which is typed in Jambi."""
import glob
import os
import shutil
import subprocess

from cluster import die_with_parent, program
from local_office import tree
from office_applications import USER
from pg_case import DATABASE
from takeover_case import TakeoverCase

AGREED = ("--set-aside", DATABASE)
CATALOG = """SELECT concat_ws(' ', oid, datname, datallowconn) FROM pg_database
UNION ALL SELECT concat_ws(' ', oid, rolname, rolcanlogin) FROM pg_roles ORDER BY 1"""


class RehearsalCase(TakeoverCase):
    def command(self, *more):
        return [program("kembarctl"), "--node", self.cluster.addresses, "--yes",
                *self.words(self.jambi, "--rehearse", *more)]

    def rehearse(self, *more):
        """Returns the program when it asks. Its `shown` has what it has printed."""
        process = self.enterContext(subprocess.Popen(
            self.command(*more), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            preexec_fn=die_with_parent))
        self.addCleanup(process.kill)
        process.shown = ""
        while "Type yes or no" not in process.shown:
            line = process.stdout.readline()
            self.assertTrue(line, f"it has ended before its question:\n{process.shown}")
            process.shown += line
        return process

    def answer(self, process, typed, code=0):
        shown = process.communicate(typed, timeout=120)[0]
        self.assertEqual(process.returncode, code, process.shown + shown)
        return shown

    def install_spse(self):
        """Jambi has a fresh database, and an older copy of the uploads with a file of its own."""
        jambi = self.jambi
        jambi.server.sql("postgres", f"CREATE DATABASE {DATABASE}")
        jambi.server.admin.sql(DATABASE, "CREATE TABLE pemasang ()")
        shutil.copytree(f"{self.tebo.dir}/paket/1", f"{jambi.dir}/paket/1")
        self.path(f"{jambi.dir}/lama.pdf", "only here")
        shutil.chown(jambi.dir, USER)

    def all_of_jambi(self):
        return self.jambi.server.rows("postgres", CATALOG), tree(self.jambi.dir), sorted(os.listdir(self.jambi.dir))

    def files_aside(self):
        return sorted(os.path.relpath(os.path.join(at, name), top) for top in glob.glob(self.jambi.dir + ".*")
                      for at, _, names in os.walk(top) for name in names)

    def drills(self):
        return [(one["kind"], one["result"]) for one in self.cluster.ctl_json("drill", "list")]
