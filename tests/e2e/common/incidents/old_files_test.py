#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""A hundred overwritten old files of packages are an incident, whatever their share is. Other files need the share."""
import os
import time

from cluster import main, wait_for
from local_office import Office
from office_applications import Bids
from pg_case import PgTest
from waits import wait_mirrored, wait_recorded

EACH = 110  # of 2,000 files, so that all three kinds together stay below a fifth


class OldFiles(PgTest):
    def test_only_the_old_files_that_rows_need_count(self):
        office = Office(self, Bids())
        tebo, last_year = office.tebo, time.time() - 300 * 86_400

        def write(kind, count, modified=None):
            for number in range(count):
                with open(f"{tebo.dir}/{kind}{number}", "wb") as file:
                    file.write(os.urandom(20))
                os.utime(file.name, modified and (modified, modified))

        write("old", EACH, last_year)
        write("new", EACH)
        write("cache", 2_000 - 2 * EACH, last_year)
        tebo.sql("INSERT INTO penawaran (id, paket, berkas) SELECT 100 + row_number() OVER (), 7, kind || n"
                 " FROM unnest('{old,new}'::text[]) kind, generate_series(0, 109) n")
        office.start_split_agents()
        wait_mirrored(office.cluster)
        wait_recorded(tebo)

        write("new", EACH)
        write("cache", EACH)
        wait_recorded(tebo)
        self.assertEqual(office.cluster.ctl_json("incident", "list"), [], "this command examines the log itself")

        write("old", EACH)
        wait_for("the alarm", lambda: "files-lost" in [one["id"] for one in office.cluster.status()["alarms"]], 60)
        wait_recorded(tebo)
        folder = self.path("good")
        office.ask("restore", "documents", "--to", folder, "--as-of", "last-good")
        self.assertEqual({int(os.stat(f"{folder}/old{number}").st_mtime) for number in range(EACH)}, {int(last_year)})


if __name__ == "__main__":
    main()
