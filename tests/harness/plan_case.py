# SPDX-License-Identifier: Apache-2.0
"""Runs every command that restores on one history, and compares their plans and their results."""
import json
import os
import subprocess

from cluster import program, wait_for
from documents_case import read
from pg_case import DATABASE
from shortfall_case import ShortfallCase

ROWS = "SELECT k::text FROM konten k UNION ALL SELECT p::text FROM penawaran p ORDER BY 1"


def brief(answer, without=("spoiled",)):
    """The losses of an answer. Only a takeover seeks the commands for what is spoiled."""
    return [(one["kind"], one["subjects"], one["rows"], one["files"], one["packages"])
            for one in answer["losses"] if one["kind"] not in without]


class PlanCase(ShortfallCase):
    def sql(self, text):
        return self.tebo.server.sql(DATABASE, text)

    def start_safe(self):
        self.start_agents()
        self.wait_safe()

    def ask(self, *words, code=0):
        done = self.cluster.try_ctl("--output", "json", *words, seconds=120)
        self.assertEqual(done.code, code, str(done))
        return done.json()

    def dry_run(self, *more):
        return self.cluster.try_ctl("--output", "json", *self.words(self.jambi, "--dry-run", *more)).json()

    def wait_loss(self, kind):
        wait_for(kind, lambda: kind in [one[0] for one in brief(self.dry_run())], 90, poll_s=1)

    def drill(self, code):
        return self.ask("drill", "run", "--at", "jambi", "--dir", self.folder, code=code)

    def rehearse(self, *more):
        done = subprocess.run([program("kembarctl"), "--node", self.cluster.addresses, "--yes", "--output", "json",
                               *self.words(self.jambi, "--rehearse", *more)], input="yes\n", text=True,
                              capture_output=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout)

    def restore_all_ways(self, *moment):
        """Returns the losses, the rows and the bid of package 4, after all commands have agreed on them."""
        plan = self.dry_run(*moment)
        self.assertEqual(brief(self.rehearse(*moment)), brief(plan))
        server, folder = self.jambi.server, self.path(f"at{len(os.listdir(self.folder))}")
        name = os.path.basename(folder)
        server.sql("postgres", f"CREATE DATABASE {name}")
        rows = self.ask("restore", "postgres", "--dsn", server.dsn(name), "--trust-schema", *moment)
        files = self.ask("restore", "documents", "--to", folder, *moment)
        self.assertEqual(brief(rows, ["later-work"]) + brief(files, ["later-work"]),
                         brief(plan, ["later-work", "spoiled"]))
        for count, part in ((2, rows), (3, files)):
            self.assertEqual(*(sum(one[count] for one in brief(answer) if one[0] == "later-work")
                               for answer in (part, plan)))
        self.ask("compare", "documents", "--dir", folder, *moment)
        bid = read(f"{folder}/4.doc")
        for words in (["package", "paket/4", "--dsn", server.dsn(name), "--dir"],
                      ["documents", "--package", "paket/4", "--to"]):
            os.remove(f"{folder}/4.doc")
            part = self.ask("restore", *words, folder, *moment)
            self.assertEqual(read(f"{folder}/4.doc"), bid)
            self.assertEqual(*([one for one in brief(answer) if "4.doc" in one[1]] for answer in (part, plan)))
        return brief(plan), server.admin.rows(name, ROWS), bid

    def assert_takeover_brings(self, planned, *moment):
        self.lose_tebo()
        done = self.take_over(self.jambi, "--without", "tebo", *moment).json()
        self.assertEqual((brief(done), self.jambi.server.admin.rows(DATABASE, ROWS), read(f"{self.jambi.dir}/4.doc")),
                         planned)
