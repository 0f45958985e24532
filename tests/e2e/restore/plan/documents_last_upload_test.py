#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""A file is recorded after its row. The command that `restore postgres` prints must still bring it back, also when
the mapping does not say which column holds the paths.
"""
import datetime
import os
import re

from cluster import main, wait_for
from documents_case import DocumentsCase
from pg_case import DATABASE, PgTest


class LastUploadTest(PgTest, DocumentsCase):
    def restore_rows(self, database, *options):
        dsn = self.server.create_database(database)
        return self.cluster.ctl("restore", "postgres", "--dsn", dsn, *options, seconds=120)

    def follow_the_hint(self, database, *options):
        """Returns the names of the restored files, and what the second command has warned of."""
        printed = re.search(r"kembarctl (restore documents --to DIR.*)", self.restore_rows(database, *options).out)[1]
        done = self.cluster.ctl(*printed.replace("DIR", self.path(database)).split())
        return sorted(name for name in os.listdir(self.path(database)) if name.endswith(".pdf")), done.err

    def upload(self, name):
        self.write(name, self.content(100))
        wait_for(f"{name} to be recorded",
                 lambda: any(record["item"] == f"document/{name}" for record in self.cluster.records()))

    def test_the_printed_command_restores_the_last_upload(self):
        self.server = self.start_server()
        self.server.create_database(DATABASE)
        self.server.sql(DATABASE, "CREATE TABLE bid (file text PRIMARY KEY); INSERT INTO bid VALUES ('a.pdf')")
        self.cluster = self.start_cluster("tebo", "jambi")
        rows = PgTest.start_agent(self, self.cluster, self.server)
        self.wait_captured(rows)
        rows.stop()  # so that no transaction follows the uploads
        DocumentsCase.start_agent(self, self.cluster, "")
        self.upload("a.pdf")
        between = datetime.datetime.now(datetime.timezone.utc).isoformat()
        self.upload("b.pdf")

        self.assertEqual(self.follow_the_hint("newest")[0], ["a.pdf", "b.pdf"])
        files, warnings = self.follow_the_hint("earlier", "--as-of", between)
        self.assertEqual(files, ["a.pdf"])
        self.assertIn("is left out. That concerns 1 file.", warnings)

        answer = self.restore_rows("script", "--output", "json").json()
        self.assertIsNone(answer["documents_as_of"])
        _, report = self.restore_documents(self.cluster, "--as-of", answer["as_of"])
        self.assertEqual((report["files"], report["newer"]), (0, 2))  # the canary does not count


if __name__ == "__main__":
    main()
