# SPDX-License-Identifier: Apache-2.0
"""The server on which `kembar-bench takeover` restores an office, by Kembar or by the peers."""
import contextlib
import os
import subprocess
import time
from pathlib import Path
from typing import Any

from builds import cpu_with_children
from cluster import Agent, program, wait_for
from measure import memory_of
from pg_server import PgServer, bin_dir
from takeover_office import WholeOffice
from years_office import LONGEST_S, POLL_S, cpu_of

Row = dict[str, Any]

MAY_START = "SPSE may start now"  # after this line, a warm takeover reads the files that it has trusted
QUESTION, SWITCHED = "to continue:", "[2/"
PEERS_OF_ROWS = 'set -e; "$0/pg_restore" -j2 -O -x -d "$1" dump; "$0/psql" -Xqc ANALYZE "$1"'
PEERS_OF_FILES = 'set -e; rsync -a uploads/ "$0"; sync -f .'
PEERS = "pg_restore -j2, ANALYZE and rsync"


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

    def takeover_words(self, *more: str, site: str = "jambi") -> list[str]:
        return ["takeover", "--to", site, "--dsn", self.server.dsn("postgres"), "--dir", self.dir, "--owner",
                "nobody", "--config-dir", os.path.dirname(self.agent.config_path), "--no-start", *more]

    def ctl(self, what: str, *words: str) -> Row:
        return self.measure(what, *self._kembarctl("--yes", *words))

    def take_over(self, what: str, *more: str) -> Row:
        return self.ctl(what, *self.takeover_words(*more))

    def seconds_until_switch(self, reading_s: int) -> float:
        """The operator's reading does not count. If he needs no time, the command has --yes."""
        command = self._kembarctl(*([] if reading_s else ["--yes"]), *self.takeover_words("--without", "tebo"))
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
