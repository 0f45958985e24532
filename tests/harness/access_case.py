# SPDX-License-Identifier: Apache-2.0
"""Two sites from `init`, at which kembar-certificates is typed."""
import shutil
import subprocess

from cluster import PATIENCE, program, run
from init_case import InitCase


class AccessCase(InitCase):
    def setUp(self):
        super().setUp()
        self.tebo, self.jambi = self.pair()
        self.trusted = shutil.copy(f"{self.tebo.folder}/authorities.pem", self.path("trusted.pem"))
        self.ours, self.theirs = (self.access(server)["institution"] for server in (self.tebo, self.jambi))

    def access(self, server):
        return run(program("kembarctl"), "--output", "json", "access", "--dir", server.folder).json()

    def type(self, server, words, answer=None, code=0):
        """Without an answer, there is no terminal."""
        done = subprocess.run(["bash", "-ec", f"{program('kembar-certificates')} {words}"], cwd=server.folder,
                              stdin=self.terminal(answer + "\n") if answer else subprocess.DEVNULL, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120 * PATIENCE)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def reads(self, server, key, seconds=60):
        """A refused kembarctl retries until its timeout."""
        return run(program("kembarctl"), "--node", server.address, "--tls-cert", key, "--tls-ca", self.trusted,
                   "--timeout", seconds, "log", "read", "--at", server.name, "--from", "1", "--to", "1").code == 0
