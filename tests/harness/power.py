# SPDX-License-Identifier: Apache-2.0
"""Computers whose power can be cut. What they have not synced is then really lost, and their boot id changes.

    tebo = Computer(self, "tebo", root="ext4", home="xfs")
    node.data = tebo.path("root", "data")
    tebo.plug(node).start()
    cut(tebo)
    tebo.boot()
    node.start()

Each disk is a file system on a loop device. A cut freezes the processes, shuts the file systems down without writing
their journals, and kills the processes. A disk's own cache and torn sectors are not imitated. All mounts are in a
private namespace of the test's process.
"""
import contextlib
import ctypes
import fcntl
import functools
import glob
import os
import pathlib
import signal
import struct
import subprocess
import types
import uuid

from cluster import die_with_parent, run, wait_for

CLONE_NEWNS, LOOP_MAJOR = 0x20000, 7
FS_IOC_SHUTDOWN, WITHOUT_JOURNAL = 0x8004587D, 2
WITNESS = "never-synced"
BOOT_ID = "/proc/sys/kernel/random/boot_id"

# The file $TRAP has a number and a pattern for "THREAD:PATH". That one of the matching syncs never returns.
TRAP = r"""
#include <fcntl.h>
#include <fnmatch.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <cstring>
static int Trapped(long call, int fd) {
  static std::atomic<int> seen;
  char pattern[200] = "", name[5000] = "", path[5000];
  int number = 0;
  if (FILE* trap = fopen(getenv("TRAP"), "re")) {
    fscanf(trap, "%d %199s", &number, pattern);
    fclose(trap);
  }
  prctl(PR_GET_NAME, name);
  strcat(name, ":");
  sprintf(path, "/proc/self/fd/%d", fd);
  readlink(path, name + strlen(name), 4096);
  if (fnmatch(pattern, name, 0) != 0 || ++seen != number) return syscall(call, fd);
  sprintf(path, "%s.sprung", getenv("TRAP"));
  symlink(name, path);
  while (true) pause();
}
extern "C" int fsync(int fd) { return Trapped(SYS_fsync, fd); }
extern "C" int fdatasync(int fd) { return Trapped(SYS_fdatasync, fd); }
extern "C" int syncfs(int fd) noexcept { return Trapped(SYS_syncfs, fd); }
"""


def _must(*words):
    done = run(*words)
    assert done.code == 0, str(done)


@functools.cache
def _has_own_mounts():
    """Nothing that is mounted from now on is seen outside, but the namespaces of the computers see it."""
    return ctypes.CDLL(None).unshare(CLONE_NEWNS) == 0 and all(
        run("mount", how, "/").code == 0 for how in ("--make-rprivate", "--make-rshared"))


def _of_threads(pid, name):
    """The text of a file in /proc, for each thread of a process that may end meanwhile."""
    for path in glob.glob(f"/proc/{pid}/task/*/{name}"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            yield pathlib.Path(path).read_text(encoding="latin-1")


def _signal(pids, number, states):
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)
    wait_for(f"the processes {pids} to obey {number.name}", lambda: all(
        stat.rsplit(")", 1)[1].split()[0] in states for pid in pids for stat in _of_threads(pid, "stat")), poll_s=0.002)


def _freeze(pids):
    """Returns these processes and all their descendants."""
    _signal(pids, signal.SIGSTOP, "TZX")
    children = [int(child) for pid in pids for text in _of_threads(pid, "children") for child in text.split()]
    return pids + (_freeze(children) if children else [])


def shut_down_without_journal(folder):
    """Returns a file of that file system which was only in memory."""
    handle, witness = os.open(folder, os.O_RDONLY | os.O_DIRECTORY), pathlib.Path(folder, WITNESS)
    try:
        device = os.fstat(handle).st_dev
        assert os.major(device) == LOOP_MAJOR and device != os.stat(f"{folder}/..").st_dev, f"{folder} is not our disk"
        witness.write_bytes(b"only in memory")
        fcntl.ioctl(handle, FS_IOC_SHUTDOWN, struct.pack("I", WITHOUT_JOURNAL))
    finally:
        os.close(handle)
    return witness


class Disk:
    def __init__(self, case, folder, kind):
        self.folder, self.image = folder, folder + ".image"
        self.witness = pathlib.Path(folder, WITNESS)
        os.mkdir(folder)
        _must("truncate", "--size", "16G", self.image)
        _must(f"mkfs.{kind}", "-q", self.image)
        mounted = run("mount", "-o", "loop", self.image, folder)
        if mounted.code != 0:
            case.skipTest(f"the power is not cut, because no {kind} on a loop device can be mounted here: " +
                          " ".join(mounted.err.split()))
        case.addCleanup(run, "umount", "--lazy", folder)

    def shut_down(self):
        shut_down_without_journal(self.folder)

    def mount_again(self):
        wait_for(f"{self.folder} to be unused", lambda: run("umount", self.folder).code == 0)
        _must("mount", "-o", "loop", self.image, self.folder)
        if self.witness.exists():
            assert self.witness.read_bytes() != b"only in memory", "the cut has not lost what was not synced"
            self.witness.unlink()


class Computer:
    """`disks` are the kinds of its file systems, by their names. Make it before the test starts a thread."""

    def __init__(self, case, name, **disks):
        if not _has_own_mounts():
            case.skipTest("the power is not cut, because no mount namespace can be made here")
        os.chmod(case.folder, 0o755)
        self.case, self.name, self.plugged, self.powered = case, name, [], True
        self.disks = {disk: Disk(case, case.path(f"{name}-{disk}"), kind) for disk, kind in disks.items()}
        self.boot_id = case.path(f"{name}.boot-id", f"{uuid.uuid4()}\n")
        self.launcher = ["unshare", "--mount", "--propagation", "slave", "sh", "-ec",
                         f'mount --bind "$0" {BOOT_ID}; exec "$@"', self.boot_id]

    def path(self, disk, name=""):
        return os.path.join(self.disks[disk].folder, name)

    def plug(self, daemon, *launcher):
        """From its next start, this Daemon or PgServer runs here."""
        daemon.launcher = [*self.launcher, *launcher]
        self.plugged.append(daemon)
        return daemon

    def type(self, *words, env=None):
        """Begins a command here. Both its outputs are in `stdout`."""
        process = self.case.enterContext(subprocess.Popen(
            [*self.launcher, *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            text=True, env=dict(os.environ, **(env or {})), preexec_fn=die_with_parent))
        self.case.addCleanup(process.kill)
        self.plugged.append(types.SimpleNamespace(process=process))
        return process

    def age(self):
        """What the test has put here counts as old, and survives a cut."""
        _must("sync", "--file-system", *(disk.folder for disk in self.disks.values()))

    def boot(self):
        """The disks are back. No program runs yet."""
        for disk in self.disks.values():
            disk.mount_again()
        pathlib.Path(self.boot_id).write_text(f"{uuid.uuid4()}\n", encoding="ascii")
        self.powered = True


def cut(*computers):
    running = [one.process for computer in computers for one in computer.plugged
               if one.process and one.process.poll() is None]
    pids = _freeze([process.pid for process in running])
    try:
        for computer in computers:
            computer.powered = False
            for disk in computer.disks.values():
                disk.shut_down()
    finally:
        _signal(pids[::-1], signal.SIGKILL, "ZX")
        for process in running:
            process.wait()


class Trap:
    """Holds a thread of a program just before a sync, so that a cut meets that place. The program needs `env`."""

    def __init__(self, case):
        self.file, self.sign = pathlib.Path(case.path("trap")), pathlib.Path(case.path("trap.sprung"))
        self.env = dict(case.preloaded(TRAP), TRAP=str(self.file))

    def set(self, number, pattern="*"):
        """At this one of the syncs whose "THREAD:PATH" fits the pattern. Each process counts from 1."""
        self.sign.unlink(missing_ok=True)
        self.file.write_text(f"{number} {pattern}", encoding="ascii")

    def sprung(self):
        """The thread and the path of the sync that is held; None: there is none yet."""
        return os.readlink(self.sign) if self.sign.is_symlink() else None
