#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/takeover
"""SPSE's own server is rebuilt by page 10, after a table was dropped."""
import re

from application import DATABASE, PASSWORD, TENDER, UPLOADS, USER, file_sums, row_sums
from cluster import main, wait_for
from guide import Reader
from office import DebianPostgres, OfficeTest
from printed import RUNBOOK, printed
from servers import Terminal


class RebuildTest(OfficeTest):
    def bid(self, name):
        self.application.sql(TENDER)
        self.tebo.shell(f"head -c 9000 /dev/urandom >{UPLOADS}/1/{name}.pdf", USER)

    def sums(self):
        return row_sums(self.tebo, "psql", DATABASE) + file_sums(self.tebo, UPLOADS)

    def until(self, server, line, pattern):
        try:
            wait_for(pattern, lambda: re.search(pattern, server.try_shell(line).out), 120, poll_s=1)
        finally:
            print(f"{server.name}# {line}\n{server.try_shell(line).out}", flush=True)

    def type(self, server, line):
        shown = Terminal(server, line).finish(answers={r"Type (\w+) to [^\n]*: ": r"\1",
                                                       r"Enter (new password.*|it again): ": PASSWORD})
        print(f"{server.name}# {line}\n{shown}", flush=True)
        return shown

    def safe_with_a_new_bid(self, name):
        self.bid(name)
        both = (f"kembarctl compare postgres --at jambi --dsn dbname={DATABASE};"
                f"kembarctl compare documents --at jambi --dir {UPLOADS}")
        wait_for("the bid in Jambi", lambda: self.tebo.try_shell(both).code == 0, 90, poll_s=1)
        for server in (self.tebo, self.jambi):
            self.until(server, "kembarctl status", r"(?m)^(\S+ )?Safe\b")
        self.step(f"Safe: {name}")
        return self.sums()

    def drop_a_table(self):
        self.application.sql("DROP TABLE peserta")
        self.until(self.tebo, "kembarctl incident list", "It is open")
        shown = self.type(self.tebo, printed(RUNBOOK, "kembarctl takeover --to tebo --as-of last-good"))
        self.assertIn("Stop SPSE on this server", shown)
        self.assertNotIn("source leave", shown)

    def test_a_dropped_table(self):
        self.open_office(DebianPostgres(), {"tebo": "Debian 12", "jambi": "Debian 12"})
        reader = Reader(self.servers, self.application)
        reader.install(self.systems)
        reader.set_up()
        self.application.stop()
        self.assign_documents()
        good = self.safe_with_a_new_bid("first")
        self.drop_a_table()
        self.assertEqual(self.sums(), good)
        self.safe_with_a_new_bid("last")


if __name__ == "__main__":
    main()
