# SPDX-License-Identifier: Apache-2.0
"""Servers for the tests of the packages. Each is a copy-on-write view of a system's files, with network, processes and
package database of its own. Nothing of this machine is changed. The tests must run as root.
"""
import os
import shlex
import signal
import subprocess

from cluster import BIN, SOURCE, die_with_parent, run, tail_of, wait_for

ADDRESSES = {"tebo": "10.1.0.5", "jambi": "10.2.0.5"}
INSTITUTIONS = {"tebo": "tebo.go.id", "jambi": "jambi.go.id"}
CODE = "7KQP-2MXD-9RTE"

MACHINE = r"""
set -e
mount -t tmpfs none "$1"
mkdir "$1/upper" "$1/work" "$1/root"
mount -t overlay none -o "lowerdir=$4,upperdir=$1/upper,workdir=$1/work" "$1/root"
mount --rbind /dev "$1/root/dev"
mount -t proc none "$1/root/proc"
mount -t tmpfs none "$1/root/run"
mount --bind "$2" "$1/root/mnt"
[ ! -d "$1/root$3" ] || mount -t tmpfs none "$1/root$3"  # a server has no source tree
rm -f "$1/root/var/lib/man-db/auto-update"
ip link set lo up
echo ready
exec cat
"""


class Machine:
    """A server with the files of `system`, and the packages in /mnt. `launcher` is put before each command."""

    def __init__(self, name, folder, packages, system="/", launcher=()):
        self.name, self.root, self.launcher = name, os.path.join(folder, "root"), launcher
        os.makedirs(folder)
        self.holder = subprocess.Popen(
            ["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child",
             "bash", "-c", MACHINE, "-", folder, packages, SOURCE, system],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, preexec_fn=die_with_parent)
        assert self.holder.stdout.readline() == "ready\n", "no machine could be made (as root?)"
        with open(f"/proc/{self.holder.pid}/task/{self.holder.pid}/children", encoding="ascii") as pids:
            self.pid = pids.read().strip()
        self.service, self.started, self.log_path = None, [], os.path.join(folder, "services.log")

    def inside(self, command, user="root", capabilities=()):
        """The command line that runs `command` on this server, with the environment of a new login."""
        enter = ["chroot", *[f"--userspec={user}:{user}"] * (user != "root"), self.root]
        if capabilities:
            names = ",".join(capabilities).lower()
            uid, gid = self.shell(f"id -u {user}; id -g {user}").split()
            enter = ["capsh", f"--chroot={self.root}", "--keep=1", f"--groups={gid}", f"--gid={gid}", f"--uid={uid}",
                     f"--caps={names}+eip", f"--addamb={names}", "--", "-c", 'exec "$@"', "-"]
        return ["nsenter", "--target", self.pid, "--mount", "--net", "--pid", *self.launcher, *enter,
                "/usr/bin/env", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "DEBIAN_FRONTEND=noninteractive", *command]

    def try_shell(self, script, user="root"):
        return run(*self.inside(["bash", "-ec", script], user), seconds=120)

    def shell(self, script, user="root"):
        done = self.try_shell(script, user)
        assert done.code == 0, f"{self.name}: {done}"
        return done.out

    def start_init(self, *options):
        """`kembarctl init` without a terminal; it may wait for the other site."""
        return subprocess.Popen(
            self.inside(["kembarctl", "init", "--code", CODE, "--site", self.name, "--institution",
                         INSTITUTIONS[self.name], "--address", ADDRESSES[self.name], *options]),
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            preexec_fn=die_with_parent)

    def start(self, command, user, capabilities=()):
        with open(self.log_path, "ab") as log:
            self.started.append(subprocess.Popen(self.inside(command, user, capabilities), stdin=subprocess.DEVNULL,
                                                 stdout=log, stderr=log, preexec_fn=die_with_parent))
        return self.started[-1]

    def start_service(self, name):
        """As systemd would: the command, the user and the capabilities of the unit."""
        unit = self.shell(f'cat "$(dirname "$(readlink -f /usr/bin/kembard)")/../lib/systemd/system/{name}.service"')
        setting = dict(line.split("=", 1) for line in unit.split("\n") if "=" in line)
        return self.start(shlex.split(setting["ExecStart"]), setting["User"],
                          setting.get("AmbientCapabilities", "").split())

    def start_kembard(self):
        self.service = self.start_service("kembard")

    def stop_kembard(self):
        self.shell("kill $(pidof kembard)")
        assert self.service.wait(timeout=60) == 0, tail_of(self.log_path, 20)

    def wait_protected(self):
        wait_for("the log to be protected", lambda: '"state":"protected"' in self.try_shell(
            "kembarctl --output json status").out.replace(" ", ""), 60)

    def end(self):
        if self.holder.returncode is None:
            self.holder.send_signal(signal.SIGKILL)
            self.holder.communicate()
        for process in self.started:
            process.wait()


def make_packages(folder, kinds):
    """Wraps the programs under test."""
    made = run(os.path.join(SOURCE, "deploy", "package.sh"), folder, seconds=300,
               env={"KEMBAR_BIN": os.path.abspath(BIN), "KEMBAR_COMPRESSION": "fast", "KEMBAR_PACKAGES": kinds})
    assert made.code == 0, str(made)


def connect(one, other):
    """Lays the line between two servers."""
    commands = [(one, f"link add line type veth peer name line netns {other.pid}")]
    for here, there in ((one, other), (other, one)):
        commands += [(here, f"address add {ADDRESSES[here.name]} peer {ADDRESSES[there.name]} dev line"),
                     (here, f"address add {ADDRESSES[here.name]} dev lo"),  # the line goes with either server
                     (here, "link set line up")]
    for machine, command in commands:
        done = run("nsenter", "--target", machine.pid, "--net", "ip", *command.split())
        assert done.code == 0, str(done)
