#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""Both commands of the README work in a fresh clone on a minimal Debian 13, with its own libraries and clang.
GCC and CMake are those that deploy/toolchain.sh installs."""
import os
import pathlib
import shutil
import subprocess

from cluster import SOURCE, ClusterTest, die_with_parent, main, run, wait_for
from printed import README, printed
from systems import DEBIAN_13, toolchain

# $1: the root. $2: a command. $3: the folder of GCC and CMake. The mounts and all processes end with the namespaces.
ENTER = """
mount --bind "$1" "$1"; mkdir -p "$1$3"; mount --bind "$3" "$1$3"
mount --rbind /dev "$1/dev"; mount --rbind /sys "$1/sys"; mount -t proc proc "$1/proc"
cd "$1"; pivot_root . mnt; umount --lazy /mnt
cd /kembar; env -i PATH="$3/bin:/usr/sbin:/usr/bin" HOME=/root bash -c "$2"
"""


class Debian13(ClusterTest):
    def type(self, command):
        """Returns the process, and the file that has its output."""
        said = pathlib.Path(self.path(f"{os.path.basename(command)}.log"))
        with said.open("wb") as terminal:
            process = self.enterContext(subprocess.Popen(
                ["unshare", "--mount", "--pid", "--kill-child", "bash", "-ec", ENTER, "-", self.root, command,
                 toolchain()],
                stdin=subprocess.DEVNULL, stdout=terminal, stderr=terminal, preexec_fn=die_with_parent))
        self.addCleanup(process.kill)
        return process, said

    def test_both_commands(self):
        if run("unshare", "--mount", "--pid", "--fork", "true").code != 0:
            self.skipTest("no mount namespace can be made here")
        self.root = self.path("root")
        done = run("bash", "-ec", "umask 022" + DEBIAN_13, "-", self.root, seconds=900)
        self.assertEqual(done.code, 0, done)
        shutil.copy("/etc/hosts", f"{self.root}/etc")
        shutil.copytree(SOURCE, f"{self.root}/kembar", symlinks=True,
                        ignore=lambda folder, names: [n for n in names if folder == SOURCE and n.startswith("build")])

        demo, said = self.type(printed(README, "deploy/quickstart.sh"))
        wait_for("the demo to end or to stay", lambda: demo.poll() is not None or "Ctrl-C" in said.read_text(), 2000)
        self.assertIn("packages before 40, after 40, missing 0", said.read_text())
        demo.kill()

        tests, said = self.type(printed(README, "tests/run.sh"))
        self.assertEqual(tests.wait(3000), 0, said.read_text())
        self.assertRegex(said.read_text(), r"\n\d+ passed, 0 failed, 0 skipped\n\Z")


if __name__ == "__main__":
    main()
