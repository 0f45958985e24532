# SPDX-License-Identifier: Apache-2.0
"""A connection to PostgreSQL that stays open between statements."""
import subprocess

from pg_case import DATABASE


def open_session(test, server):
    session = subprocess.Popen(server.psql_args(DATABASE), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    test.addCleanup(session.communicate)
    test.addCleanup(session.kill)
    return session


def ask(session, sql):
    print(sql + "; SELECT 'done';", file=session.stdin, flush=True)
    assert session.stdout.readline() == "done\n", sql
