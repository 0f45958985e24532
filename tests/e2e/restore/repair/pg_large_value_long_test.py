#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""A restore of a large `bytea` needs no more memory than docs/reference/postgresql.md says."""
import subprocess
import sys

from cluster import main, program, say
from pg_case import DATABASE, CaptureTest

VALUE_MIB = 16
TIMES_MAX = 15
# A child's peak begins at its parent's size, so a small parent starts the command.
PEAK_KIB = """import resource, subprocess, sys
subprocess.run(sys.argv[1:], check=True)
print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)"""
MAPPING = """
package = [{table = "public.paket", prefix = "paket/"}]
member = [{table = "public.lampiran", column = "paket_id", parent = "public.paket"}]
"""
TABLES = f"""
CREATE TABLE paket (id int PRIMARY KEY); INSERT INTO paket VALUES (1), (2);
CREATE TABLE lampiran (id int PRIMARY KEY, paket_id int REFERENCES paket, isi bytea);
INSERT INTO lampiran VALUES (1, 1, 'kecil'), (2, 2, repeat(md5('besar'), {VALUE_MIB << 15})::bytea);
"""


class LargeValue(CaptureTest):
    def peak_mib(self, *words):
        done = subprocess.run([sys.executable, "-c", PEAK_KIB, program("kembarctl"), "--node", self.cluster.addresses,
                               "--yes", "--timeout", "600", "restore", *words], capture_output=True, text=True,
                              check=False, env=self.server.environment())
        self.assertEqual(done.returncode, 0, done)
        return int(done.stdout.split()[-1]) / 1024

    def test_each_restore(self):
        self.server = self.start_server()
        self.server.create_database(DATABASE)
        self.server.sql(DATABASE, TABLES)
        self.cluster = self.start_cluster("tebo", "jambi")
        agent = self.start_agent(self.cluster, self.server, mapping=self.path("mapping.toml", MAPPING))
        self.wait_captured(agent)
        agent.stop()
        copy = self.server.create_database("pulih")
        peaks = {"the database": self.peak_mib("postgres", "--dsn", copy)}
        small = self.peak_mib("package", "paket/1", "--dsn", copy)
        peaks["a package that is there"] = self.peak_mib("package", "paket/2", "--dsn", copy, "--dry-run")
        self.server.sql("pulih", "DELETE FROM lampiran")
        peaks["a dry run"] = self.peak_mib("package", "paket/2", "--dsn", copy, "--dry-run")
        peaks["a package"] = self.peak_mib("package", "paket/2", "--dsn", copy)
        sums = "SELECT md5(isi) FROM lampiran WHERE id = 2"
        self.assertEqual(self.server.sql("pulih", sums), self.server.sql(DATABASE, sums))
        times = {what: round((mib - small) / VALUE_MIB, 1) for what, mib in peaks.items()}
        say(f"times the value's size: {times}")
        self.assertLessEqual(max(times.values()), TIMES_MAX, times)


if __name__ == "__main__":
    main()
