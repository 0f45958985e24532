# SPDX-License-Identifier: Apache-2.0
"""The measurement `takeover` of kembar-bench: the runbook's command, cold and warm, until the application may start.
Its peers are pg_restore, ANALYZE and rsync. A clock stops only when everything is on disk."""
import contextlib
import os
import shutil
import subprocess
import tempfile
from argparse import Namespace
from collections.abc import Collection

from builds import cpu_seconds_of_ended, cpu_with_children
from cluster import wait_for
from pg_server import PgServer, absent, bin_dir
from reopen_speed import over_link
from silent_address import silent_address
from takeover_office import TABLES_MIN, WholeOffice
from takeover_target import Row, Target
from years_office import LONGEST_S, POLL_S

READING_S = 10  # an operator needs so long to confirm
SYNC_COUNTER = r"""
#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>
static const int marks = open(getenv("SYNC_MARKS"), O_WRONLY | O_APPEND | O_CLOEXEC);
static int Marked(long call, int fd) { return write(marks, ".", 1) == 1 ? syscall(call, fd) : -1; }
extern "C" int fsync(int fd) { return Marked(SYS_fsync, fd); }
extern "C" int fdatasync(int fd) { return Marked(SYS_fdatasync, fd); }
extern "C" int syncfs(int fd) noexcept { return Marked(SYS_syncfs, fd); }
"""


def start_mirror(office: WholeOffice) -> None:
    """Each command meets a node that was just started, and whose count of packages has ended."""
    node = office.cluster["jambi"].start(wait=False)
    wait_for("the mirror to count", lambda: not node.running() or node.metric("kembar_log_packages"), LONGEST_S, POLL_S)
    assert node.running(), node.log_tail(5)


def beside(base: Row, row: Row) -> Row:
    return {**row, "ratio": round(row["cpu_s"] / base["cpu_s"], 2)}


def dump(office: WholeOffice) -> float:
    """Returns the CPU time of pg_dump and of its server."""
    def used() -> float:
        return cpu_seconds_of_ended() + cpu_with_children(office.server.process.pid)

    before = used()
    subprocess.run([f"{bin_dir()}/pg_dump", "-Fd", "-Z1", "-f", office.path("dump"), office.server.dsn("epns")],
                   check=True, env=PgServer.environment())
    return used() - before


def open_office(stack: contextlib.ExitStack, args: Namespace) -> WholeOffice:
    assert args.tables >= TABLES_MIN, f"--tables must be at least {TABLES_MIN}"
    assert os.path.isdir(args.dir), f"--dir {args.dir} is no directory"
    assert os.geteuid() == 0, "only root can take an office over"
    assert shutil.which("rsync"), "rsync is missing (hint: apt install rsync)"
    assert not absent(), absent()
    tempfile.tempdir = os.path.abspath(args.dir)
    office = WholeOffice(stack, args)
    subprocess.run(["c++", "-shared", "-fPIC", "-xc++", "-", "-o", office.path("syncs.so")], input=SYNC_COUNTER,
                   text=True, check=True)
    return office


class Disaster:
    """Destroys the primary site of an office that is captured, and leaves its address silent. Each takeover then gets
    the mirror as it is now."""

    def __init__(self, stack: contextlib.ExitStack, office: WholeOffice, parts: Collection[str]) -> None:
        self._stack, self._office = stack, office
        office.agent.terminate(LONGEST_S)
        office.server.stop("immediate")
        office.cluster.wait_level(LONGEST_S)
        if "warm" in parts:
            self._warm = Target(stack, office, "warm")
            self._warm.keep_warm()
        office.cluster["tebo"].kill9()
        self._silence = stack.enter_context(contextlib.ExitStack())
        self._silence.enter_context(silent_address(office.cluster["tebo"]))
        office.stop_node("jambi")
        self._data = office.cluster["jambi"].data
        # Nothing is deleted before the end, because ext4 makes files slowly where others have just been.
        for part in {"warm", "open", "waiting"} & set(parts):
            shutil.copytree(self._data, f"{self._data}-for-{part}")
        start_mirror(office)

    def plan(self) -> list[Row]:
        """Call it before the takeovers."""
        target = Target(self._stack, self._office, "plan")
        listed = target.ctl("package list", "package", "list", "--at", "jambi")
        self._restart_mirror()
        plan = target.take_over("the plan (--dry-run)", "--dry-run")
        self._restart_mirror()
        target.server.stop("immediate")
        return [listed, beside(listed, plan)]

    def cold(self) -> Row:
        return self._take_over(Target(self._stack, self._office, "cold"), "cold takeover")

    def warm(self) -> Row:
        self._take_saved_mirror("warm")
        return self._take_over(self._warm, "warm takeover")

    def reopening(self, peers: Row) -> list[Row]:
        """The old site refuses connections. These ratios are of the time, and not of the processor."""
        self._silence.close()
        self._take_saved_mirror("open")
        target = Target(self._stack, self._office, "open")
        opened = target.take_over("--wait-for open, until SPSE may start", "--without", "tebo", "--wait-for", "open")
        filled = target.ctl("and until the last file", "takeover", "--fill", "--config-dir", target.agent.folder)
        filled["seconds"] = round(filled["seconds"] + opened["seconds"], 2)
        target.check()
        self._silence.enter_context(silent_address(self._office.cluster["tebo"]))
        return [{**row, "ratio": round(row["seconds"] / peers["seconds"], 2)} for row in (opened, filled)]

    def _take_saved_mirror(self, part: str) -> None:
        self._office.stop_node("jambi")
        os.rename(self._data, f"{self._data}-before-{part}")
        os.rename(f"{self._data}-for-{part}", self._data)
        start_mirror(self._office)

    def waiting(self) -> list[Row]:
        """What the silent address adds until the switch, beside a closed port. Call it last."""
        def seconds(name: str, reading_s: int = 0) -> float:
            self._office.stop_node("jambi")
            shutil.rmtree(self._data)
            shutil.copytree(self._data + "-for-waiting", self._data)
            os.sync()
            start_mirror(self._office)
            return Target(self._stack, self._office, name).seconds_until_switch(reading_s)

        silent = {"with --yes": seconds("yes"), f"if the operator needs {READING_S} s": seconds("read", READING_S)}
        self._silence.close()
        closed = seconds("closed")
        return [{"what": f"what a silent address adds {how}", "seconds": round(one - closed, 2),
                 "until_switch_s": round(one, 2)} for how, one in silent.items()]

    def _restart_mirror(self) -> None:
        self._office.stop_node("jambi")
        start_mirror(self._office)

    @staticmethod
    def _take_over(target: Target, what: str) -> Row:
        row = target.take_over(what, "--without", "tebo")
        target.check()
        return row


def takeover(args: Namespace) -> list[Row]:
    """`ratio` is the processor time beside the peers. That of the plan is beside `package list`."""
    assert args.files >= 1 and args.file_bytes >= 1, "--files and --file-bytes must be at least 1"
    assert args.rows >= 4 * args.files + 30, "--rows must be at least 30 more than four times --files"
    with contextlib.ExitStack() as stack:
        office = open_office(stack, args)
        dump(office)
        office.start_agent()
        if args.link_mbit:
            return over_link(stack, office, args.link_mbit)
        disaster = Disaster(stack, office, args.only)
        _, peers = Target(stack, office, "peers").restore_by_peers()
        rows = [peers]
        if "cold" in args.only:
            rows += [*disaster.plan(), beside(peers, disaster.cold())]
        if "warm" in args.only:
            rows.append(beside(peers, disaster.warm()))
        if "open" in args.only:
            rows += disaster.reopening(peers)
        return rows + (disaster.waiting() if "waiting" in args.only else [])
