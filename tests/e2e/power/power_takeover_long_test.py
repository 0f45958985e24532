#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/takeover
"""The power fails in Tebo for good, and then in Jambi: several times during the takeover, and just after it. The same
command finishes the takeover, each safe bid is there, and the new agent records."""
import itertools

from cluster import main, program, say, wait_for
from power import Trap, cut
from power_case import PowerCase


class Takeover(PowerCase):
    def take_over(self, warm, **disks):
        self.install(**disks)
        jambi, trap = self.jambi, Trap(self)
        jambi.install_postgres()
        if not warm:
            jambi.agent.terminate()
            jambi.dir += "-new"
        self.tebo.agent.start()
        self.take_bids(self.tebo, 30)
        self.moment_passes()
        cut(self.tebo)
        jambi.agent.stop()
        words = [program("kembarctl"), "--node", self.cluster.addresses, "--yes", "takeover", "--to", "jambi",
                 "--without", "tebo", "--dsn", jambi.server.dsn("postgres"), "--dir", jambi.dir,
                 "--config-dir", jambi.etc, "--no-start"]
        self.cluster.wait_state("no-primary")
        for attempt in itertools.count():
            if attempt == 2:  # most syncs are those of its journal, so this one aims at the uploads
                trap.set(1, "*/jambi-home*")
            else:
                trap.set(2 * attempt + self.random.randint(1, 2), "*/jambi-*")
            command = jambi.type(*words, env=trap.env)
            wait_for("the takeover", lambda command=command: trap.sprung() or command.poll() is not None, 180)
            cut(jambi)
            jambi.boot()
            say(f"cut at {trap.sprung() or 'the end'}")
            if not trap.sprung():
                break
        self.assertEqual(command.returncode, 0, command.stdout.read())
        self.assertGreater(attempt, 2)
        self.judge_office(jambi, float("inf"))
        jambi.agent.start(wait=False)
        self.take_bids(jambi)
        wait_for("the new bid", lambda: self.cluster.try_ctl(
            "compare", "documents", "--dir", jambi.dir, "--as-of", "newest").code == 0 and
            len(self.cluster.packages()) == len(self.bids), 120)

    def test_with_a_warm_directory_on_ext4(self):
        self.take_over(True, root="ext4", home="ext4")

    def test_into_a_new_directory_on_xfs(self):
        self.take_over(False, root="xfs", home="xfs")


if __name__ == "__main__":
    main()
