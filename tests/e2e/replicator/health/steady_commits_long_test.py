#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: agent/base
"""SPSE goes on committing while the agent reads a bulk job back. The agent must not take that for a log that was cut,
because it would read it all again, and hold the recovery point back meanwhile."""
import subprocess
from pathlib import Path

from cluster import die_with_parent, main
from doubt_case import DoubtCase
from pg_case import DATABASE
from pg_server import bin_dir


class SteadyCommitsTest(DoubtCase):
    def test_the_recovery_point_passes_a_bulk_job(self):
        self.open_with_bids()
        config = Path(self.agent.config_path)
        config.write_text(config.read_text().replace("[agent]\n", '[agent]\nlog_level = "debug"\n'))
        self.agent.reload()
        work = self.path("work.sql", "UPDATE paket SET pkt_nama = md5(random()::text) WHERE pkt_id = 1;\n")
        visitors = subprocess.Popen([f"{bin_dir()}/pgbench", "-n", "-T", "900", "-R", "30", "-f", work,
                                     self.server.dsn(DATABASE)], env=self.server.environment(),
                                    stdout=subprocess.DEVNULL, preexec_fn=die_with_parent)
        self.addCleanup(visitors.wait)
        self.addCleanup(visitors.kill)
        for first in (1_000, 100_000):
            self.sql("INSERT INTO rekanan (rkn_id, rkn_nama) "
                     f"SELECT n, 'CV ' || n FROM generate_series({first}, {first + 20_000}) n")
            self.wait_safe_without_doubt()
        self.assertIsNone(visitors.poll())
        self.assertEqual(Path(self.agent.log_path).read_text().count("the end of the log has changed"), 0)
        self.wait_packages(["complete"] * 3)
        self.cluster.ctl("verify")


if __name__ == "__main__":
    main()
