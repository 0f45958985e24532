#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/site
"""The power fails at the second site during `init --join`, or just after it. The steps of docs/more/sites.md, "When
joining fails", then lead to a protected log.

KEMBAR_CUT_EVERY: each attempt is cut this many syncs later than the one before it (default 5).
"""
import itertools
import os

from cluster import PATIENCE, RUN_S, main, program, say, wait_for
from init_case import CODE, InitCase, Server
from power import Computer, Trap, cut

EVERY = int(os.environ.get("KEMBAR_CUT_EVERY", "5"))


class Join(InitCase):
    def join_with_a_cut(self, computer, trap, number):
        tebo = self.server("tebo")
        jambi = computer.plug(Server("jambi", computer.path("root", f"etc{number}"), next(self.hosts)))
        self.addCleanup(jambi.stop)
        computer.age()
        first = self.begin(tebo, "init", "--site", "tebo", "--code", CODE, *tebo.own)
        self.assertTrue(any(CODE in line for line in first.stderr))
        words = [program("kembarctl"), "init", "--site", "jambi", "--code", CODE, "--join", tebo.address, *jambi.own]
        trap.set(number)
        command = computer.type(*words, env=trap.env)
        wait_for("init --join", lambda: trap.sprung() or command.poll() is not None)
        cut(computer)
        computer.boot()
        say(f"cut at {trap.sprung() or 'the end'}")
        if not trap.sprung():
            self.assertEqual(command.returncode, 0, command.stdout.read())
        elif not os.path.exists(jambi.config_path):
            again = computer.type(*words)
            said = again.communicate(timeout=RUN_S * PATIENCE)[0]
            if again.returncode != 0:
                self.assertIn("the other site must wait in `kembarctl init` or `kembarctl invite`", said)
                tebo.boot()
                self.finish(first)
                self.join(tebo, jambi)
        for server in (jambi, tebo):
            if not server.running():
                server.boot()
        if first.returncode is None:
            self.finish(first)
        tebo.sees("tebo", "tebo", "jambi")
        self.append(tebo, "tebo")
        tebo.stop()
        jambi.stop()

    def test_the_second_site(self):
        computers, trap = itertools.cycle([Computer(self, kind, root=kind) for kind in ("ext4", "xfs")]), Trap(self)
        for number in itertools.count(1, EVERY):
            self.join_with_a_cut(next(computers), trap, number)
            if not trap.sprung():
                break
        self.assertGreater(number, 1)


if __name__ == "__main__":
    main()
