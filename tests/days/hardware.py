# SPDX-License-Identifier: Apache-2.0
"""A server of the test bed whose disk is a real ext4. It can be copied, put back, filled, and lose its power."""
import contextlib
import os
import pathlib
import signal
import types
import unittest

from cluster import PATIENCE, run, wait_for
from power import shut_down_without_journal
from servers import Server, must

MOUNT = """mount -o loop,noinit_itable "$1/image" "$1/disk"; mkdir -p "$1/disk/upper" "$1/disk/work"
mount -t overlay none -o "lowerdir=$2,upperdir=$1/disk/upper,workdir=$1/disk/work" "$1/root"
"""
SECOND_DISK = "/media/second"


def require_loop_devices():
    if run("losetup", "--find").code != 0:
        raise unittest.SkipTest("this machine allows no loop device")


class Hardware(Server):
    """`disk` is a file from `copy_disk`. Without one, the server has only the system."""
    SET_UP = f"""
mount -t tmpfs none /run; mount -t tmpfs -o size=16G none "$1"; mkdir "$1/disk" "$1/root" "$1/second"
if [ -n "$4" ]; then cp --sparse=always "$4" "$1/image"; else truncate -s 16G "$1/image"; mkfs.ext4 -qm0 "$1/image"; fi
{MOUNT}
echo "$3" >"$1/root/etc/hostname"; echo "127.0.0.1 localhost $3" >"$1/root/etc/hosts"; ip link set lo up
"""

    def __init__(self, name, host, address, root, network, shared, disk=""):
        super().__init__(name, address, root, network, shared,
                         image=types.SimpleNamespace(host=host, file=types.SimpleNamespace(name=disk)))
        self.options.append(f"--bind={self.folder.name}/second:{SECOND_DISK}")

    def _outside(self, script):
        return [*self.place.enter, "sh", "-ec", script, "-", self.folder.name, self.root]

    @contextlib.contextmanager
    def _unmounted(self):
        self.power_off()
        must(*self._outside('umount "$1/root" "$1/disk"'))
        wait_for("the disk to be free", lambda: not run(*self._outside('losetup -j "$1/image"')).out)
        yield
        must(*self._outside(MOUNT))

    def add_disk(self, name):
        """An empty ext4, which the server finds below SECOND_DISK from its next start."""
        must(*self._outside(f'cd "$1"; truncate -s 16G {name}.image; mkfs.ext4 -qm0 {name}.image; mkdir second/{name};'
                            f"mount -o loop,noinit_itable {name}.image second/{name}; chmod 755 second/{name}/lost*"))

    def break_disk(self, name):
        """From now on, that added disk answers with errors."""
        shut_down_without_journal(f"/proc/{self.place.holder.pid}/root{self.folder.name}/second/{name}")

    def shut_down(self):
        self.try_shell("systemctl poweroff")  # this may end the shell too
        self.machine.wait(120 * PATIENCE)
        self.power_off()

    def copy_disk(self, file):
        """As a snapshot of a virtual machine, which may run."""
        must(*self._outside(f'fsfreeze -f "$1/disk"; cp --sparse=always "$1/image" "{file}"; fsfreeze -u "$1/disk"'))
        return file

    def put_disk(self, file):
        with self._unmounted():
            must(*self._outside(f'cp --sparse=always "{file}" "$1/image"'))

    def cut_power(self):
        """What was not synced is lost. The next start has another boot id."""
        for listing in pathlib.Path(self.groups[0]).rglob("cgroup.procs"):
            with contextlib.suppress(OSError):  # that unit has just ended
                for pid in listing.read_text(encoding="ascii").split():
                    with contextlib.suppress(ProcessLookupError):
                        os.kill(int(pid), signal.SIGSTOP)
        witness = shut_down_without_journal(f"/proc/{self.place.holder.pid}/root{self.folder.name}/disk")
        with self._unmounted():
            pass
        assert not witness.exists() or not witness.read_bytes(), "the cut has not lost what was not synced"
