# SPDX-License-Identifier: Apache-2.0
"""What the tests share that run lives."""
import os
import unittest

import pg_server
from cluster import SOURCE, run, say


@unittest.skipIf(pg_server.absent(), pg_server.absent())
class LifeCase(unittest.TestCase):
    def assert_lives_pass(self, count, *options):
        done = run(os.path.join(SOURCE, "tests", "life", "run.sh"), *options, seconds=1500)
        say(done.out + done.err)
        self.assertEqual((done.code, done.out.splitlines()[-1:]), (0, [f"{count} passed, 0 failed"]))
