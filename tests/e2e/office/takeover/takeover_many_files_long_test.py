#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: restore/files
"""A takeover of so many files that they share their calls and syncs."""
import glob
import os
import platform
import shutil
import subprocess
import sys

import old_kernel
from cluster import die_with_parent, main, program, run, wait_for
from local_office import tree
from office_applications import USER
from takeover_case import TakeoverCase
from waits import wait_recorded

FILES = 300


class ManyFiles(TakeoverCase):
    def setUp(self):
        super().setUp()
        for number in range(FILES):
            folder = f"{self.tebo.dir}/paket/1/{number}"
            os.mkdir(folder, 0o750)
            with open(f"{folder}/surat.pdf", "wb") as file:
                file.write(self.random.randbytes(number))
            for path in (folder, file.name):
                shutil.chown(path, USER, USER)
        wait_recorded(self.tebo)
        self.sums = self.tebo.sums()
        self.lose(self.tebo)
        self.command = [program("kembarctl"), "--node", self.cluster.addresses, "--yes",
                        *self.words(self.jambi, "--without", "tebo")]

    def test_the_files_come_beside_the_database_and_are_read_again_after_a_kill(self):
        with subprocess.Popen(self.jambi.server.psql_args("postgres"), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              text=True, preexec_fn=die_with_parent) as holder:
            print("BEGIN; LOCK pg_database IN SHARE MODE; SELECT 'no database can be made';", file=holder.stdin,
                  flush=True)
            self.assertEqual(holder.stdout.readline(), "no database can be made\n")
            with subprocess.Popen(self.command, stderr=subprocess.DEVNULL, preexec_fn=die_with_parent) as takeover:
                try:
                    wait_for("the files", lambda: tree(self.jambi.dir) == self.sums[2], 60, poll_s=0.5)
                finally:
                    takeover.kill()
        # What a power cut can leave: a file with the right size and time but without its content, and half a file.
        empty, half = (f"{self.jambi.dir}/paket/1/{number}/surat.pdf" for number in (200, 201))
        facts = os.stat(empty)
        with open(empty, "wb") as file:
            file.truncate(facts.st_size)
        os.utime(empty, ns=(facts.st_atime_ns, facts.st_mtime_ns))
        os.truncate(half, 100)
        os.rename(half, os.path.dirname(half) + "/.kembar-restore-1-1")
        self.take_over(self.jambi, "--without", "tebo")
        self.assert_has(self.jambi, self.sums)
        self.assertEqual(glob.glob(f"{self.jambi.dir}/**/.kembar-restore-*", recursive=True), [])

    def test_an_old_linux_with_few_descriptors(self):
        old = [sys.executable, old_kernel.__file__] if platform.machine() == "x86_64" else []
        done = run("prlimit", "--nofile=256", *old, *self.command, seconds=120)
        self.assertEqual(done.code, 0, str(done))
        self.assert_has(self.jambi, self.sums)


if __name__ == "__main__":
    main()
