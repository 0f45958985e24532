# SPDX-License-Identifier: Apache-2.0
"""Servers with a running systemd, each with its own root and network, and a line between them that has no way out.

    network = Network()
    tebo = Server("tebo", "10.1.0.5", root, network)
    tebo.shell("systemctl is-system-running")
    network.cut(tebo); tebo.power_off(); tebo.power_on()

All mounts and namespaces belong to child processes, so they end with the test. The files of a server are in memory.
"""
import glob
import os
import pty
import re
import select
import shutil
import socket
import subprocess
import tempfile
import time
import unittest

from cluster import PATIENCE, RUN_S, die_with_parent, run, wait_for
from line import in_network_of

GROUP_PREFIX = "kembar-office-"
LOGIN = ["env", "-i", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "TERM=dumb",
         "LANG=C.UTF-8", "DEBIAN_FRONTEND=noninteractive"]
DISK = """
mount -t tmpfs none /run  # systemd-nspawn keeps files there
mount -t tmpfs -o size=16G none "$1"
mkdir "$1/upper" "$1/work" "$1/root"
[ -z "$4" ] || tar -C "$1/upper" --numeric-owner --xattrs --xattrs-include='*' -xf "$4"
mount -t overlay none -o "lowerdir=$2,upperdir=$1/upper,workdir=$1/work" "$1/root"
echo "$3" >"$1/root/etc/hostname"
echo "127.0.0.1 localhost $3" >"$1/root/etc/hosts"
ip link set lo up
"""


def must(*command, seconds=RUN_S):
    done = run(*command, seconds=seconds)
    assert done.code == 0, str(done)


def own_groups():
    """The folders of this process's control groups, in the hierarchies that systemd manages."""
    with open("/proc/self/cgroup", encoding="ascii") as lines:
        paths = {kind: path for _, kind, path in (line.rstrip("\n").split(":", 2) for line in lines)}
    if os.path.exists("/sys/fs/cgroup/cgroup.controllers"):
        return ["/sys/fs/cgroup" + paths[""]]
    places = {"name=systemd": "/sys/fs/cgroup/systemd", "": "/sys/fs/cgroup/unified"}
    return [place + paths[kind] for kind, place in places.items() if kind in paths and os.path.isdir(place)]


def remove_group(group):
    """Returns whether it is gone. It stays while a process is in it."""
    try:
        for folder, _, _ in os.walk(group, topdown=False):
            os.rmdir(folder)
    except OSError:
        return False
    return True


def require_servers():
    """Skips the test where no server can be made. Removes the control groups of tests that were killed."""
    if os.geteuid() != 0:
        raise unittest.SkipTest("the servers of the test bed need root")
    for program in ("systemd-nspawn", "debootstrap", "ip"):
        if shutil.which(program) is None:
            raise unittest.SkipTest(f"{program} is not installed (deploy/install-deps.sh test)")
    tried = run("unshare", "--mount", "--net", "--pid", "--fork", "sh", "-ec",
                "mount -t tmpfs none /run; ip link add name x type veth; ip link add name y type bridge")
    if tried.code != 0:
        raise unittest.SkipTest(f"this machine allows no namespaces with a network: {tried}")
    if not own_groups() or not all(os.access(group, os.W_OK) for group in own_groups()):
        raise unittest.SkipTest("this machine allows no control groups")
    for parent in own_groups():
        for group in glob.glob(os.path.join(parent, GROUP_PREFIX + "*")):
            if not os.path.exists("/proc/" + group.rsplit("-", 1)[1]):
                remove_group(group)


class Namespaces:
    """A process that holds mounts and a network. `script` sets them up."""

    def __init__(self, script, *arguments):
        self.holder = subprocess.Popen(
            ["unshare", "--mount", "--net", "sh", "-ec", script + "\necho ready; exec cat", "-", *arguments],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, preexec_fn=die_with_parent)
        assert self.holder.stdout.readline() == "ready\n", f"failed: {script}"
        self.enter = ["nsenter", "--target", str(self.holder.pid), "--mount", "--net"]

    def end(self):
        self.holder.kill()
        self.holder.communicate()


class Network(Namespaces):
    """A switch. All addresses of 10.0.0.0/8 are on it."""

    def __init__(self):
        super().__init__("ip link add switch type bridge; ip link set switch up")

    def plug(self, server):
        must(*self.enter, "ip", "link", "add", "name", server.name, "up", "master", "switch", "type", "veth",
             "peer", "name", "line", "netns", server.place.holder.pid)
        must(*server.place.enter, "sh", "-ec", f"ip address add {server.address}/8 dev line; ip link set line up")

    def readdress(self, server, address):
        server.address = address
        must(*server.place.enter, "sh", "-ec", f"ip address flush dev line; ip address add {address}/8 dev line")

    def make_thin(self, server, rate):
        """Its line carries only so much in each direction, such as "1mbit"."""
        for place, device in ((self, server.name), (server.place, "line")):
            must(*place.enter, "tc", "qdisc", "replace", "dev", device, "root", "tbf", "rate", rate, "burst", "16kb",
                 "latency", "400ms")

    def cut(self, server):
        """Its packets are lost. It sees no error, as with a line that is broken far away."""
        must(*self.enter, "ip", "link", "set", "dev", server.name, "nomaster")

    def mend(self, server):
        must(*self.enter, "ip", "link", "set", "dev", server.name, "master", "switch")


def only_child(pid):
    with open(f"/proc/{pid}/task/{pid}/children", encoding="ascii") as children:
        return children.read().strip()


class Image:
    """The disk of a server, as one copies a virtual machine. The server is shut down for it, and starts again."""

    def __init__(self, server):
        self.host, self.file = server.host, tempfile.NamedTemporaryFile(prefix="kembar-image-")
        server.try_shell("systemctl poweroff")  # this may end the shell too
        server.machine.wait(120 * PATIENCE)
        server.power_off()
        must(*server.place.enter, "tar", "-C", os.path.join(server.folder.name, "upper"), "--numeric-owner",
             "--xattrs", "--xattrs-include=trusted.overlay.opaque", "-cf", self.file.name, ".", seconds=300)
        server.power_on()

    def end(self):
        self.file.close()


class Server:
    """`shared` maps folders of the server to folders of this machine, which it may read. A server `with_firewall` may
    change the rules of its own network. A server with an `image` of the same root is a copy: it has that host name,
    machine id, and all files."""
    SET_UP = DISK

    def __init__(self, name, address, root, network, shared=None, with_firewall=False, image=None):
        self.host = image.host if image else name
        self.options = ["--capability=CAP_NET_ADMIN"] if with_firewall else []
        self.name, self.address, self.root, self.shared = name, address, root, shared or {}
        self.folder = tempfile.TemporaryDirectory(prefix=f"kembar-{name}-")
        self.groups = [os.path.join(parent, f"{GROUP_PREFIX}{name}-{os.getpid()}") for parent in own_groups()]
        self.console = tempfile.TemporaryFile("w+", errors="replace")
        self.machine, self.pid = None, None
        self.place = Namespaces(self.SET_UP, self.folder.name, root, self.host, image.file.name if image else "")
        network.plug(self)

    def power_on(self):
        for group in self.groups:
            os.mkdir(group)
        join = "".join(f"echo $$ >'{group}/cgroup.procs'; " for group in self.groups)
        self.machine = subprocess.Popen(
            [*self.place.enter, "sh", "-ec", join + 'exec "$@"', "-",
             "unshare", "--pid", "--fork", "--kill-child", "--mount-proc",
             "systemd-nspawn", "--boot", "--directory", os.path.join(self.folder.name, "root"), "--machine", self.host,
             "--register=no", "--keep-unit", "--console=passive", "--resolv-conf=off", "--link-journal=no",
             "--timezone=off", "--network-namespace-path=/proc/self/ns/net", *self.options,
             *(f"--bind={counters}" for counters in glob.glob("/dev/shm/kembar-coverage")),  # tests/coverage.py
             *(f"--bind-ro={outside}:{inside}" for inside, outside in self.shared.items())],
            stdin=subprocess.DEVNULL, stdout=self.console, stderr=self.console, preexec_fn=die_with_parent)
        wait_for(f"{self.name} to start", self._has_started, 60)

    def _has_started(self):
        if self.machine.poll() is not None:
            self.console.seek(0)
            raise AssertionError(f"{self.name} has ended: {self.console.read()}")
        try:
            self.pid = only_child(only_child(self.machine.pid))
        except OSError:  # it has not come so far
            return False
        return self.pid.isdigit() and self.try_shell("systemctl is-system-running").out in ("running\n", "degraded\n")

    def power_off(self):
        """Each process is killed. Unlike in tests/harness/power.py, what it has written stays without fsync."""
        if self.machine is not None:
            self.machine.kill()
            self.machine.wait()
            self.machine = None
        wait_for(f"the processes of {self.name} to end", lambda: all([remove_group(one) for one in self.groups]), 60)

    def end(self):
        try:
            self.power_off()
        finally:
            self.place.end()
            self.console.close()
            self.folder.cleanup()

    def command(self, script, user="root"):
        """The command line that runs a script on this server, with the environment of a new login."""
        become = [] if user == "root" else ["setpriv", f"--reuid={user}", f"--regid={user}", "--init-groups"]
        return ["nsenter", "--target", self.pid, "--mount", "--uts", "--ipc", "--net", "--pid", *LOGIN, *become,
                "bash", "-ec", f"cd {'/root' if user == 'root' else '/'}; {script}"]

    def try_shell(self, script, user="root"):
        return run(*self.command(script, user), seconds=180)

    def shell(self, script, user="root"):
        done = self.try_shell(script, user)
        assert done.code == 0, f"{self.name}: {done}"
        return done.out

    def connect(self, port):
        """A connection to a port of this server's 127.0.0.1."""
        with in_network_of(self.place.holder.pid):
            return socket.create_connection(("127.0.0.1", port), timeout=RUN_S * PATIENCE)

    def write(self, path, text):
        """A file that exists keeps its owner and mode."""
        subprocess.run(self.command(f"cat >'{path}'"), input=text, text=True, check=True)


class Terminal:
    """A command that a person types as root, and answers."""

    def __init__(self, server, line):
        self.what, self.shown, self.read_to = f"{server.name}: `{line}`", "", 0
        self.keyboard, screen = pty.openpty()
        self.process = subprocess.Popen(server.command(line), stdin=screen, stdout=screen, stderr=screen,
                                        start_new_session=True, preexec_fn=die_with_parent)
        os.close(screen)

    def _read(self, deadline):
        """Returns False when the command has ended."""
        while not select.select([self.keyboard], [], [], 0.5)[0]:
            if self.process.poll() is not None:
                return False
            assert time.monotonic() < deadline, f"{self.what} does not go on:\n{self.shown[-3000:]}"
        assert time.monotonic() < deadline, f"{self.what} does not end:\n{self.shown[-3000:]}"
        try:
            self.shown += os.read(self.keyboard, 65536).decode(errors="replace").replace("\r\n", "\n")
        except OSError:  # the terminal is closed
            return False
        return True

    def expect(self, pattern, seconds=120):
        """Waits until this appears after what was expected last. Returns the match."""
        deadline = time.monotonic() + seconds * PATIENCE
        while not (found := re.compile(pattern).search(self.shown, self.read_to)):
            assert self._read(deadline), f"{self.what} has ended without {pattern!r}:\n{self.shown[-3000:]}"
        self.read_to = found.end()
        return found

    def answer(self, question, keys):
        self.expect(question)
        os.write(self.keyboard, keys.encode())

    def interrupt(self):
        """Presses Ctrl-C, and waits for the end."""
        os.write(self.keyboard, b"\x03")
        deadline = time.monotonic() + 60 * PATIENCE
        while self._read(deadline):
            pass
        os.close(self.keyboard)
        self.process.wait()

    def finish(self, code=0, seconds=240, answers=None):
        """Waits for the end, and says yes if apt asks, or if Kembar asks about three packages. It skips what it may.
        Returns all that the command has shown. With the code None, it may end in any way.
        `answers` has the line to type for the pattern of each further question."""
        deadline = time.monotonic() + seconds * PATIENCE
        while self._read(deadline):
            typed = [asked.expand(line) for pattern, line in (answers or {}).items()
                     if (asked := re.search(pattern + r"\Z", self.shown))]
            if typed:
                os.write(self.keyboard, f"{typed[0]}\n".encode())
                continue
            if self.shown.endswith(("[Y/n] ", "or Enter to skip: ", "atau Enter untuk melewati: ")):
                os.write(self.keyboard, b"\n")
            if self.shown.endswith(("Type yes, no or later: ", "Ketik ya, tidak, atau nanti: ")):
                os.write(self.keyboard, b"yes\n")
        os.close(self.keyboard)
        ended = self.process.wait()
        assert code in (None, ended), f"{self.what} has ended with {ended}:\n{self.shown[-3000:]}"
        return self.shown
