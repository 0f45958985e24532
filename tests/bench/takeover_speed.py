# SPDX-License-Identifier: Apache-2.0
"""The measurement `takeover` of kembar-bench: the runbook's command, cold and warm, until the application may start.
Its peers are pg_restore, ANALYZE and rsync. A clock stops only when everything is on disk."""
import contextlib
import os
import shutil
import subprocess
import tempfile
import time
from argparse import Namespace
from collections.abc import Collection
from pathlib import Path
from typing import Any

from builds import cpu_seconds_of_ended, cpu_with_children
from cluster import Agent, program, wait_for
from measure import memory_of
from pg_server import PgServer, absent, bin_dir
from silent_address import silent_address
from takeover_office import TABLES_MIN, WholeOffice
from years_office import LONGEST_S, POLL_S, cpu_of

Row = dict[str, Any]

MAY_START = "SPSE may start now"  # after this line, a warm takeover reads the files that it has trusted
QUESTION, SWITCHED = "to continue:", "[2/"
READING_S = 10  # an operator needs so long to confirm
PEERS_OF_ROWS = 'set -e; "$0/pg_restore" -j2 -O -x -d "$1" dump; "$0/psql" -Xqc ANALYZE "$1"'
PEERS_OF_FILES = 'set -e; rsync -a uploads/ "$0"; sync -f .'
PEERS = "pg_restore -j2, ANALYZE and rsync"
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


def bytes_read(pid: int) -> int:
    """From files, also if they were in the cache."""
    return int(Path(f"/proc/{pid}/io").read_text(encoding="ascii").split()[1])


class Target:
    """Where an office is restored: an empty PostgreSQL, and folders for the uploads and the configuration."""

    def __init__(self, stack: contextlib.ExitStack, office: WholeOffice, name: str) -> None:
        self.office, self.dir = office, office.path(f"{name}-uploads")
        self.server = PgServer(name, {"max_wal_size": "4GB", "shared_buffers": "128MB", "autovacuum": "off"})
        stack.callback(self.server.destroy)
        self.server.start()
        self.agent = Agent("epns", office.path(f"{name}-etc"))
        self.agent.config_path = office.path(f"{name}-etc/agent.toml")
        stack.callback(self.agent.stop)

    def keep_warm(self) -> None:
        self.server.sql("postgres", "CREATE ROLE kembar_standby LOGIN; CREATE DATABASE siaga OWNER kembar_standby;"
                                    "GRANT SET ON PARAMETER session_replication_role TO kembar_standby")
        os.mkdir(self.dir)
        self.agent.write_sections(
            self.office.cluster, f'[sink]\ndsn = "{self.server.dsn("siaga", user="kembar_standby")}"\nat = "jambi"\n'
                                 f'[documents_sink]\ndir = "{self.dir}"\nat = "jambi"\n').start()
        wait_for("the warm copies", lambda: self.agent.get("/healthz")[1].count(": following") == 2 and
                 self.agent.metric("kembar_agent_documents_sink_pending") == 0, LONGEST_S, POLL_S)
        self.agent.terminate(LONGEST_S)

    def measure(self, what: str, *command: str, with_node: bool = True) -> Row:
        """The mirror must run."""
        node, marks = self.office.cluster["jambi"], Path(self.office.path("syncs"))
        marks.write_bytes(b"")
        self.office.wait_idle()
        os.sync()
        Path(f"/proc/{node.process.pid}/clear_refs").write_text("5", encoding="ascii")  # forgets its peak of memory

        def counters() -> list[float]:
            return [time.monotonic(), cpu_of(node) if with_node else 0, bytes_read(node.process.pid),
                    cpu_with_children(self.server.process.pid)]

        env = {**PgServer.environment(), "LD_PRELOAD": self.office.path("syncs.so"), "SYNC_MARKS": str(marks),
               "KEMBAR_LANG": "en"}
        before, said = counters(), ""
        with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                              text=True, cwd=self.office.folder, env=env) as process:
            assert process.stderr
            while (line := process.stderr.readline()) and MAY_START not in line:
                said += line
            read, syncs = bytes_read(process.pid), marks.stat().st_size
            seconds, of_node, node_read, of_server = (now - then for now, then in zip(counters(), before))
            of_command = cpu_with_children(process.pid)
            said += process.stderr.read()
            _, status, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
        assert process.returncode == 0, f"{what} failed: {said[-800:]}"
        row = {"what": what, "seconds": round(seconds, 2), "cpu_s": round(of_command + of_node + of_server, 3),
               "ratio": 1.0, "command_s": of_command, "postgres_s": round(of_server, 2),
               "command_mib": usage.ru_maxrss // 1024}
        if with_node:
            row.update(node_s=round(of_node, 2), node_mib=memory_of(node), node_read_mb=round(node_read / 1e6, 1),
                       command_read_mb=round(read / 1e6, 1), syncs=syncs)
        return row

    def _kembarctl(self, *words: str) -> list[str]:
        return [program("kembarctl"), "--node", self.office.cluster.addresses, *words]

    def _takeover(self, *more: str) -> list[str]:
        return ["takeover", "--to", "jambi", "--dsn", self.server.dsn("postgres"), "--dir", self.dir, "--owner",
                "nobody", "--config-dir", os.path.dirname(self.agent.config_path), "--no-start", *more]

    def ctl(self, what: str, *words: str) -> Row:
        return self.measure(what, *self._kembarctl("--yes", *words))

    def take_over(self, what: str, *more: str) -> Row:
        return self.ctl(what, *self._takeover(*more))

    def seconds_until_switch(self, reading_s: int) -> float:
        """The operator's reading does not count. If he needs no time, the command has --yes."""
        command = self._kembarctl(*([] if reading_s else ["--yes"]), *self._takeover("--without", "tebo"))
        self.office.wait_idle()
        began, said = time.monotonic(), ""
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                              text=True, env={**PgServer.environment(), "KEMBAR_LANG": "en"}) as process:
            assert process.stdin and process.stderr
            while not said.endswith(SWITCHED):
                letter = process.stderr.read(1)
                assert letter, f"the takeover failed: {said[-800:]}"
                said += letter
                if reading_s and said.endswith(QUESTION):
                    time.sleep(reading_s)
                    print("jambi", file=process.stdin, flush=True)
            seconds = time.monotonic() - began - reading_s
            process.kill()
        self.server.stop("immediate")
        return seconds

    def restore_by_peers(self) -> tuple[Row, Row]:
        """Restores the office's dump and copies its uploads. Returns the figures of the rows alone, and of both."""
        rows = self.measure(PEERS, "sh", "-c", PEERS_OF_ROWS, bin_dir(), self.server.create_database("epns"),
                            with_node=False)
        files = self.measure(PEERS, "sh", "-c", PEERS_OF_FILES, self.dir, with_node=False)
        self.check()
        sums = {key: round(rows[key] + files[key], 3) for key in ("seconds", "cpu_s", "command_s", "postgres_s")}
        return rows, {**rows, **sums, "command_mib": max(rows["command_mib"], files["command_mib"])}

    def check(self) -> None:
        """A figure counts only if the whole office is there."""
        counts = "".join(f"SELECT count(*) FROM {table.name};" for table in self.office.tables)
        found = self.server.sql("epns", counts, LONGEST_S).split()
        assert found == [str(table.rows) for table in self.office.tables], "rows are missing"
        assert sum(path.stat().st_size for path in Path(self.dir).rglob("*.pdf")) == self.office.bytes, \
            "files are missing"
        assert not self.server.sql("postgres", "SELECT 1 FROM pg_database WHERE datname = 'siaga'"), \
            "the warm database was not used"
        self.server.stop("immediate")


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
        for part in {"warm", "waiting"} & set(parts):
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
        self._office.stop_node("jambi")
        os.rename(self._data, self._data + "-used")
        os.rename(self._data + "-for-warm", self._data)
        start_mirror(self._office)
        return self._take_over(self._warm, "warm takeover")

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
        disaster = Disaster(stack, office, args.only)
        _, peers = Target(stack, office, "peers").restore_by_peers()
        rows = [peers]
        if "cold" in args.only:
            rows += [*disaster.plan(), beside(peers, disaster.cold())]
        if "warm" in args.only:
            rows.append(beside(peers, disaster.warm()))
        return rows + (disaster.waiting() if "waiting" in args.only else [])
