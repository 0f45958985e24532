#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""Types the commands of the README as they are printed, in a network of its own where the README's ports are free.
The quickstart uses the programs that are built already. tests/run.sh is what runs this test."""
import os
import re
import signal
import subprocess
import sys

from cluster import BIN, SOURCE, ClusterTest, die_with_parent, main, run, wait_for
from printed import README, printed

FETCH = "import sys, urllib.request; sys.stdout.buffer.write(urllib.request.urlopen(sys.argv[1]).read())"


def read(*path):
    with open(os.path.join(*path), encoding="utf-8") as file:
        return file.read()


class Readme(ClusterTest):
    def test_commands(self):
        start = printed(README, "deploy/quickstart.sh")
        ask = "\n".join([printed(README, "export *"), printed(README, "* status"), printed(README, "* package list"),
                         printed(README, "* verify")])
        self.assertIn(printed(README, "tests/*"), read(SOURCE, ".ci", "run"))
        root = os.geteuid() == 0
        network = ["unshare", "--net", *([] if root else ["--map-root-user"])]
        if (done := run(*network, "ip", "link", "set", "lo", "up")).code != 0:
            self.skipTest(f"no network namespace can be made here: {done.err.strip()}")
        os.mkdir(self.path("build-quickstart"))
        os.symlink(os.path.abspath(BIN), self.path("build-quickstart/bin"))
        os.symlink(os.path.join(SOURCE, "deploy"), self.path("deploy"))
        environment = {"PATH": os.environ["PATH"], "KEMBAR_BIN": os.path.abspath(BIN)}
        with open(self.path("terminal"), "wb") as terminal:
            quickstart = self.enterContext(subprocess.Popen(
                [*network, "sh", "-c", f"ip link set lo up && exec {start}"], cwd=self.folder, env=environment,
                stdin=subprocess.DEVNULL, stdout=terminal, stderr=terminal, preexec_fn=die_with_parent))
        self.addCleanup(quickstart.terminate)
        wait_for("the quickstart to end or to stay",
                 lambda: quickstart.poll() is not None or "Ctrl-C" in read(self.path("terminal")), 300)
        self.assertIn("packages before 40, after 40, missing 0", read(self.path("terminal")))
        self.assertIn("http://127.0.0.1:7482/?lang=en", read(self.path("terminal")))

        enter = ["nsenter", f"--target={quickstart.pid}", "--net"]
        enter += [] if root else ["--user", "--preserve-credentials"]
        done = run(*enter, "env", "-i", "-C", self.folder, "/bin/sh", "-ec", ask)
        self.assertEqual(done.code, 0, str(done))
        self.assertRegex(done.out, r"\ASafe: ")
        self.assertEqual(len(re.findall(r"^paket/\d+ +\d{11} .* complete$", done.out, re.M)), 40, str(done))

        psql = re.search(r"SPSE's database: +(PGPASSFILE=.*)", read(self.path("terminal")))[1]
        done = run(*enter, "env", "-i", "/bin/sh", "-ec", f"{psql} -Atc 'SELECT count(*) FROM paket'")
        self.assertEqual(done.out, "40\n", str(done))
        done = run(*enter, sys.executable, "-c", FETCH, "http://127.0.0.1:7482/?lang=en")
        self.assertRegex(done.out, r"Code \d{11} · DINAS PEKERJAAN UMUM.*Upload Dokumen Penawaran.*until .*\d\d:00")
        quickstart.send_signal(signal.SIGTERM)
        self.assertEqual(quickstart.wait(60), 128 + signal.SIGTERM)


if __name__ == "__main__":
    main()
