# SPDX-License-Identifier: Apache-2.0
"""An office for `kembar-bench years`: a database, uploads that its rows lead to, an agent and two sites. Its methods
do one operation each, and return when the operation is complete."""
import contextlib
import datetime
import hashlib
import os
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

from cluster import Agent, Cluster, Daemon, program, wait_for
from measure import memory_of
from pg_server import PgServer

FILES_OF_PACKAGE = 20
FILE_BYTES = 600
ROWS_OF_PACKAGE = 100
LONGEST_S = 7_200
POLL_S = 0.3  # each question costs the programs some processor time, which is measured too

TABLES = """
CREATE TABLE paket (id int PRIMARY KEY, nama text, pagu numeric(15,2));
CREATE TABLE content (id int PRIMARY KEY, path text, ukuran bigint, hash text);
CREATE TABLE dokumen (id int PRIMARY KEY, pkt_id int, ctn_id int);
CREATE TABLE peserta (id bigserial PRIMARY KEY, pkt_id int, nama text, putaran int);
INSERT INTO paket SELECT n, 'Pengadaan ' || md5(n::text), n * 1000 FROM generate_series(1, {packages}) n;
UPDATE paket SET nama = 'Jembatan Batanghari' WHERE id = 1;
INSERT INTO dokumen SELECT n, 1 + (n - 1) / {of_package}, n FROM generate_series(1, {files}) n;
"""
FILL = "INSERT INTO peserta (pkt_id, nama, putaran) SELECT 1 + n / {}, md5(n::text), 0 FROM generate_series(0, {}) n;"
MAPPING = """
[[package]]
table = "public.paket"
prefix = "paket/"
title = "nama"
value = "pagu"
[[member]]
table = "public.dokumen"
column = "pkt_id"
parent = "public.paket"
[[member]]
table = "public.peserta"
column = "pkt_id"
parent = "public.paket"
[[files]]
table = "public.content"
number = "id"
path = "path"
size = "ukuran"
hash = "hash"
algorithm = "md5"
[[attachment]]
table = "public.dokumen"
column = "ctn_id"
"""


class Cost(NamedTuple):
    cpu_s: float       # of all programs that take part
    memory_mib: int    # the sum of their peaks
    seconds: float


def cpu_of(daemon: Daemon) -> float:
    """Linux has a clock for the processor time of each process. It is much finer than the counts in /proc."""
    return time.clock_gettime(~daemon.process.pid << 3 | 2)


class Office:
    def __init__(self, stack: contextlib.ExitStack, files: int, rows: int) -> None:
        """`rows`: the living rows of the table whose history grows. All ends with `stack`."""
        self.folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="kembar-bench-"))
        os.chmod(self.folder, 0o755)  # the server of a drill runs as another user
        self.rows, self.starts, self.targets = rows, 0, 0
        self.packages = max(-(-files // FILES_OF_PACKAGE), -(-rows // ROWS_OF_PACKAGE))
        self.server = PgServer("years", {"max_wal_size": "4GB"})
        stack.callback(self.server.destroy)
        self.dsn = self.server.start().create_database("epns")
        self.cluster = Cluster(self.folder, ("tebo", "jambi"))
        self.nodes: list[Daemon] = list(self.cluster)
        stack.callback(self.cluster.stop)
        self.agent = Agent("epns", self.path("agent"))
        stack.callback(self.agent.stop)
        self._commands: list[Cost] = []
        self._fill(files)
        self.cluster.configure(usual_times=True)
        self.cluster.start()
        self.cluster.create_log("tebo")

    def path(self, name: str) -> str:
        return os.path.join(self.folder, name)

    def _fill(self, files: int) -> None:
        self.server.sql("epns", TABLES.format(packages=self.packages, files=files, of_package=FILES_OF_PACKAGE) +
                        FILL.format(ROWS_OF_PACKAGE, self.rows - 1), seconds=LONGEST_S)
        with open(self.path("content.csv"), "w", encoding="ascii") as table:
            for number in range(1, files + 1):
                name, content = f"{number // 100}/{number}.pdf", os.urandom(FILE_BYTES)
                os.makedirs(os.path.dirname(self.path(f"uploads/{name}")), exist_ok=True)
                with open(self.path(f"uploads/{name}"), "wb") as file:
                    file.write(content)
                table.write(f"{number},{name},{FILE_BYTES},{hashlib.md5(content).hexdigest()}\n")
        self.server.sql("epns", f"\\copy content FROM '{self.path('content.csv')}' CSV\nVACUUM ANALYZE;", LONGEST_S)
        with open(self.path("mapping.toml"), "w", encoding="ascii") as mapping:
            mapping.write(MAPPING)

    # -- measuring

    def cost(self, operation: Callable[[], object], daemons: Sequence[Daemon]) -> Cost:
        """What `daemons` and the commands of the operation need for it. A daemon may be started by the operation."""
        before = {daemon.process.pid: cpu_of(daemon) for daemon in daemons if daemon.running()}
        for pid in before:
            with open(f"/proc/{pid}/clear_refs", "w", encoding="ascii") as peak:
                peak.write("5")  # forgets the peak of its memory
        self._commands.clear()
        began = time.monotonic()
        operation()
        seconds = time.monotonic() - began
        cpu_s = sum(cpu_of(daemon) - before.get(daemon.process.pid, 0) for daemon in daemons)
        return Cost(cpu_s + sum(command.cpu_s for command in self._commands),
                    sum(map(memory_of, daemons)) + max((one.memory_mib for one in self._commands), default=0), seconds)

    def ctl(self, *words: str) -> None:
        """Runs kembarctl, and notes its cost. Unlike the harness's, it is a part of the operation."""
        with tempfile.TemporaryFile("w+") as said:
            process = subprocess.Popen([program("kembarctl"), "--node", self.cluster.addresses, "--yes", *words],
                                       stdin=subprocess.DEVNULL, stdout=said, stderr=said, env=PgServer.environment())
            _, status, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
            said.seek(0)
            assert process.returncode == 0, f"kembarctl {' '.join(words)} failed: {said.read()[-800:]}"
        self._commands.append(Cost(usage.ru_utime + usage.ru_stime, usage.ru_maxrss // 1024, 0))

    def wait_idle(self) -> None:
        """Compactions and counts belong to the operation that has caused them."""
        daemons = [daemon for daemon in (*self.nodes, self.agent) if daemon.running()]

        def at_rest() -> bool:
            before = sum(map(cpu_of, daemons))
            time.sleep(POLL_S)
            return sum(map(cpu_of, daemons)) - before < POLL_S / 5

        wait_for("the programs to be at rest", at_rest, LONGEST_S)

    def _wait_status(self, what: str, holds: Callable[[dict[str, Any]], bool]) -> None:
        def reached() -> bool:
            assert self.agent.process is None or self.agent.running(), f"the agent has ended: {self.agent.log_tail(5)}"
            status = self.cluster.status()
            return bool(status and status["state"] == "protected" and holds(status))

        wait_for(what, reached, LONGEST_S, POLL_S)

    def wait_counted(self) -> None:
        self._wait_status("both sites to count all packages as complete", lambda status: all(
            (node["packages"] or {}).get("complete") == self.packages for node in status["nodes"]))
        self.wait_idle()

    def wait_streamed(self) -> None:
        slot = self.server.sql("postgres", "SELECT slot_name FROM pg_replication_slots WHERE NOT temporary")
        self.server.wait_confirmed(slot, LONGEST_S, ("epns", "UPDATE paket SET pagu = pagu + 1 WHERE id = 1"), POLL_S)

    # -- operations

    def configure_agent(self, with_files: bool = True) -> None:
        """With new rules for incidents, the agent does not read the log's last day again. Here that is all of it."""
        self.starts += 1
        shared = f'name = "epns"\nmapping = "{self.path("mapping.toml")}"\nincident_min = {10**8 + self.starts}\n'
        files = f'[documents]\n{shared}dir = "{self.path("uploads")}"\naudit_limit = 0\n' if with_files else ""
        self.agent.write_sections(self.cluster, f'[postgres]\n{shared}dsn = "{self.dsn}"\n{files}')

    def start_agent(self) -> None:
        self.capture_all()
        self.wait_counted()

    def capture_all(self) -> None:
        self.configure_agent()
        began = time.time()
        # Without new data, the next report may come in half a minute. Asking for it so long would hide the cost.
        self.server.sql("epns", "UPDATE paket SET pagu = pagu + 1 WHERE id = 1")
        self.agent.start()
        self._wait_status("all data to be safe", lambda status: bool(
            status["safe_until"] and datetime.datetime.fromisoformat(status["safe_until"]).timestamp() > began - 1))

    def audit(self) -> None:
        began = time.monotonic()
        self.agent.process.send_signal(signal.SIGUSR1)

        def audited() -> bool:
            ages = [self.agent.metric(f"kembar_agent_{part}audit_age_seconds") for part in ("", "documents_")]
            return (all(age is not None and age <= time.monotonic() - began + 1 for age in ages) and
                    not self.agent.metric("kembar_agent_documents_audit_running"))

        wait_for("the audits", audited, LONGEST_S, POLL_S)
        self.wait_idle()

    def write_again(self, refill: bool) -> None:
        """Each row of the table gets a new version, or is replaced by one with a new key."""
        self.server.sql("epns", "TRUNCATE peserta; " + FILL.format(ROWS_OF_PACKAGE, self.rows - 1) if refill else
                        "UPDATE peserta SET putaran = putaran + 1", seconds=LONGEST_S)

    def stop_node(self, name: str, without: str | None = None) -> None:
        """`without`: a folder of its data directory that is lost meanwhile."""
        assert self.cluster[name].terminate(LONGEST_S) == 0, self.cluster[name].log_tail(5)
        if without is not None:
            shutil.rmtree(os.path.join(self.cluster[name].data, without))

    def start_node(self, name: str) -> None:
        node = self.cluster[name].start(wait=False)
        wait_for(f"{name} to listen", lambda: node.get("/healthz")[0] or not node.running(), LONGEST_S)
        assert node.running(), node.log_tail(5)
        self.wait_counted()

    def show_page(self) -> None:
        wait_for("the page's list of packages", lambda: "package=paket" in self.cluster["tebo"].get("/")[1],
                 LONGEST_S, POLL_S)

    def new_target(self) -> str:
        """A name that no database and no folder has yet."""
        self.targets += 1
        return f"salinan{self.targets}"

    def new_archive(self) -> str:
        """Returns the path of its configuration."""
        folder = self.path(self.new_target())
        os.mkdir(folder)
        self.cluster.ctl("archive", "key", "--to", f"{folder}.key")
        with open(f"{folder}.toml", "w", encoding="ascii") as config:
            config.write(f'[archive]\ndirectory = "{folder}"\nkey_file = "{folder}.key"\n')
        return f"{folder}.toml"
