# SPDX-License-Identifier: Apache-2.0
"""Runs every command that restores on an `Office` with the application `Bids`, and compares their plans and results."""
import json
import os
import subprocess

from cluster import program
from documents_case import read
from pg_case import DATABASE

ROWS = "SELECT k::text FROM konten k UNION ALL SELECT p::text FROM penawaran p ORDER BY 1"


def brief(answer, without=("spoiled",)):
    """The losses of an answer. Only a takeover seeks the commands for what is spoiled."""
    return [(one["kind"], one["subjects"], one["rows"], one["files"], one["packages"])
            for one in answer["losses"] if one["kind"] not in without]


def rehearse(office, *more):
    done = subprocess.run([program("kembarctl"), "--node", office.cluster.addresses, "--yes", "--output", "json",
                           *office.words(office.jambi, "--rehearse", *more)], input="yes\n", text=True,
                          capture_output=True, check=False)
    office.test.assertEqual(done.returncode, 0, done.stderr)
    return json.loads(done.stdout)


def restore_with_each_command(office, *moment):
    """Returns the losses, the rows and the bid of package 4, after all commands have agreed on them."""
    test, plan = office.test, office.dry_run(*moment)
    test.assertEqual(brief(rehearse(office, *moment)), brief(plan))
    server, folder = office.jambi.server, test.path(f"at{len(os.listdir(test.folder))}")
    name = os.path.basename(folder)
    server.sql("postgres", f"CREATE DATABASE {name}")
    rows = office.ask("restore", "postgres", "--dsn", server.dsn(name), "--trust-schema", *moment)
    files = office.ask("restore", "documents", "--to", folder, *moment)
    test.assertEqual(brief(rows, ["later-work"]) + brief(files, ["later-work"]),
                     brief(plan, ["later-work", "spoiled"]))
    for count, part in ((2, rows), (3, files)):
        test.assertEqual(*(sum(one[count] for one in brief(answer) if one[0] == "later-work")
                           for answer in (part, plan)))
    office.ask("compare", "documents", "--dir", folder, *moment)
    bid = read(f"{folder}/4.doc")
    for words in (["package", "paket/4", "--dsn", server.dsn(name), "--dir"],
                  ["documents", "--package", "paket/4", "--to"]):
        os.remove(f"{folder}/4.doc")
        part = office.ask("restore", *words, folder, *moment)
        test.assertEqual(read(f"{folder}/4.doc"), bid)
        test.assertEqual(*([one for one in brief(answer) if "4.doc" in one[1]] for answer in (part, plan)))
    return brief(plan), server.admin.rows(name, ROWS), bid


def assert_takeover_brings(office, planned, *moment):
    office.lose_tebo()
    done = office.take_over(office.jambi, "--without", "tebo", *moment).json()
    rows, bid = office.jambi.server.admin.rows(DATABASE, ROWS), read(f"{office.jambi.dir}/4.doc")
    office.test.assertEqual((brief(done), rows, bid), planned)
