# SPDX-License-Identifier: Apache-2.0
"""`kembar-bench large-office`: what an office with many packages pays, beside the tools of PostgreSQL.

Both figures of a ratio come from the same office in the same run. docs/internals/performance.md has the method."""
import contextlib
import re
import time
from argparse import Namespace
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

from builds import cpu_seconds, cpu_with_children
from cluster import wait_for
from measure import memory_of
from office_tables import ROWS_OF_PACKAGE
from standstill import longest_standstill
from takeover_speed import Disaster, dump, open_office
from takeover_target import PEERS, Target, bytes_read
from years_office import LONGEST_S, POLL_S

Row = dict[str, Any]

ROWS_OF_FILE = 20
FILE_BYTES = 8_000
NODE_LIMIT_MIB = 300
STANDSTILL_LIMIT_S = 10
PATIENCE_S = 9
AGENT_RESTS_S = 12  # it gives free memory back every 3 seconds
SITES = {"tebo": "primary", "jambi": "mirror"}
# A bidder joins a package, and a row two levels below another package changes.
TRANSACTION = r"""\set package random(1, {packages})
\set detail random(1, {details})
BEGIN;
UPDATE paket SET tahap = tahap + 1 WHERE id = :package;
INSERT INTO peserta (id, induk, nama) VALUES (nextval('nomor'), :package, 'CV Karya Mandiri');
UPDATE rincian_0 SET pagu = pagu + 1 WHERE id = :detail;
END;
"""


def row(what: str, unit: str, value: float, beside: str, base: float) -> Row:
    return {"what": what, "unit": unit, "value": round(value, 3), "beside": beside, "base": round(base, 3),
            "ratio": round(value / base, 3)}


class LargeOffice:
    """Its methods measure one part each. They must be called in this order, and `initial_sync` is always needed."""

    def __init__(self, stack: contextlib.ExitStack, args: Namespace, rows: int) -> None:
        self._stack, self._args = stack, args
        self._office = office = open_office(stack, Namespace(
            dir=args.dir, rows=rows, tables=args.tables, files=rows // ROWS_OF_FILE, file_bytes=FILE_BYTES))
        office.server.sql("epns", f"CREATE SEQUENCE nomor START {rows}")
        self._peak_mib = dict.fromkeys(SITES, 0)
        self._dump_s = dump(office)
        self._restore, self._peers = Target(stack, office, "peers").restore_by_peers()

    def _note_peaks(self) -> None:
        for site, peak in self._peak_mib.items():
            if self._office.cluster[site].running():
                self._peak_mib[site] = max(peak, memory_of(self._office.cluster[site]))

    def _cpu_of(self, operation: Callable[[], object], *sites: str) -> float:
        self._note_peaks()  # the office resets them
        return self._office.cost(operation, [self._office.cluster[site] for site in sites]).cpu_s

    def _read(self) -> dict[str, int]:
        return {site: bytes_read(self._office.cluster[site].process.pid) for site in SITES}

    def _agent_memory(self, phase: str) -> Row:
        agent = self._office.agent
        return row(f"memory of the agent after the sync of {phase}", "MiB", memory_of(agent, "VmRSS"), "its peak",
                   memory_of(agent))

    def initial_sync(self) -> list[Row]:
        """The files come after the rows, so each package lacks its documents meanwhile, as on a slow link."""
        office = self._office
        office.configure_agent(with_files=False)
        read, cpu_s = self._read(), cpu_seconds(office.nodes) + cpu_with_children(office.server.process.pid)
        office.agent.start()
        wait_for("the initial sync", lambda: not office.agent.running() or
                 office.agent.labelled("kembar_agent_state", state="streaming"), LONGEST_S, POLL_S)
        assert office.agent.running(), f"the agent has ended: {office.agent.log_tail(5)}"
        office.cluster.wait_level(LONGEST_S)
        office.wait_idle()
        cpu_s = cpu_seconds([*office.nodes, office.agent]) + cpu_with_children(office.server.process.pid) - cpu_s
        rows = [row("initial sync of rows", "CPU s", cpu_s, "pg_dump, pg_restore and ANALYZE",
                    self._dump_s + self._restore["cpu_s"])]
        of_rows = self._read()
        if "initial-sync" in self._args.only:
            time.sleep(min(self._args.rest, AGENT_RESTS_S))
            rows.append(self._agent_memory("rows"))
        office.agent.terminate(LONGEST_S)
        office.capture_all()
        office.wait_idle()
        of_files = self._read()
        if "initial-sync" in self._args.only:
            time.sleep(self._args.rest)
            rows += [row(f"memory of the {role} after the sync", "MiB", memory_of(office.cluster[site], "VmRSS"),
                         "the limit", NODE_LIMIT_MIB) for site, role in SITES.items()]
            rows.append(self._agent_memory("files"))
        office.agent.terminate(LONGEST_S)
        self._note_peaks()
        for site in SITES:  # a start writes all that the node holds into its tables
            office.stop_node(site)
        office.cluster.start()
        office.agent.start()
        office.wait_counted()
        for phase, before, after in (("rows", read, of_rows), ("files", of_rows, of_files)):
            rows += [row(f"read by the {role} in the sync of {phase}", "MB", (after[site] - before[site]) / 1e6,
                         "its log and index", table_bytes(office.cluster[site].data) / 1e6)
                     for site, role in SITES.items()]
        return rows

    def restart(self) -> list[Row]:
        self._note_peaks()
        self._office.stop_node("jambi")
        cpu_s = self._cpu_of(partial(self._office.start_node, "jambi"), "jambi")
        return [row("a restart until counted", "CPU s", cpu_s, "pg_dump", self._dump_s)]

    def questions(self) -> list[Row]:
        """Each is asked once, as a person would. The search is for a word of one package's title."""
        office = self._office
        word = office.server.sql("epns", "SELECT nama FROM paket WHERE id = 1").split()[-1]

        def show_page() -> None:
            office.show_page()
            office.wait_idle()  # the page may answer before it has read all packages

        questions = {"package list": partial(office.ctl, "package", "list"),
                     "package find": partial(office.ctl, "package", "find", word), "the page's first list": show_page}
        return [row(what, "CPU s", self._cpu_of(ask, *SITES), "pg_dump", self._dump_s)
                for what, ask in questions.items()]

    def capture(self) -> list[Row]:
        office, seconds = self._office, self._args.seconds
        details = next(table.rows for table in office.tables if table.name == "rincian_0")
        Path(office.path("work.sql")).write_text(TRANSACTION.format(packages=office.packages, details=details), "ascii")

        def used() -> tuple[float, float]:
            return cpu_seconds([*office.nodes, office.agent]), cpu_with_children(office.server.process.pid)

        office.wait_idle()
        before = used()
        standstill, report = longest_standstill(office.cluster["tebo"], partial(
            office.server.pgbench, "epns", "-n", "-M", "prepared", "-c", "4", "-R", str(self._args.rate),
            "-T", str(seconds), "-f", office.path("work.sql"), seconds=seconds + 120))
        office.wait_streamed()
        office.wait_idle()
        found = re.search(r"actually processed: (\d+)", report)
        assert found and (done := int(found[1])) > 0, f"pgbench has committed nothing: {report}"
        ours, theirs = (1e3 * (now - then) / done for now, then in zip(used(), before))
        office.tables = [table._replace(rows=table.rows + done) if table.name == "peserta" else table
                         for table in office.tables]
        return [row("steady capture", "CPU ms a transaction", ours, "PostgreSQL", theirs),
                row("longest standstill of the recovery point", "s", standstill, "the limit", STANDSTILL_LIMIT_S)]

    def takeovers(self) -> list[Row]:
        self._note_peaks()
        disaster, rows = Disaster(self._stack, self._office, self._args.only), []
        for part, measure in (("cold", disaster.cold), ("warm", disaster.warm)):
            if part in self._args.only:
                cost = measure()
                self._note_peaks()
                rows += [row(cost["what"], "s", cost["seconds"], PEERS, self._peers["seconds"]),
                         row(f"{cost['what']}, its CPU time", "CPU s", cost["cpu_s"], PEERS, self._peers["cpu_s"])]
        if "waiting" in self._args.only:
            rows += [row(one["what"], "s", one["seconds"], "the patience", PATIENCE_S) for one in disaster.waiting()]
        return rows

    def memory(self) -> list[Row]:
        self._note_peaks()
        return [row(f"peak memory of the {SITES[site]}", "MiB", mib, "the limit", NODE_LIMIT_MIB)
                for site, mib in self._peak_mib.items()]


def table_bytes(data: str) -> int:
    """The size of a node's RocksDB tables. A compaction may delete one meanwhile."""
    while True:
        with contextlib.suppress(FileNotFoundError):
            return sum(path.stat().st_size for path in Path(data).rglob("*.sst"))


def measure_office(args: Namespace, rows: int) -> list[Row]:
    with contextlib.ExitStack() as stack:
        office = LargeOffice(stack, args, rows)
        synced = office.initial_sync()
        figures = synced if "initial-sync" in args.only else []
        for part, measure in (("restart", office.restart), ("questions", office.questions),
                              ("capture", office.capture)):
            figures += measure() if part in args.only else []
        if {"cold", "warm", "waiting"} & set(args.only):
            figures += office.takeovers()
        return [{"rows": rows, **figure} for figure in figures + office.memory()]


def large_office(args: Namespace) -> list[Row]:
    """`growth` is the value divided by that of the smallest office."""
    assert min(args.rows) >= ROWS_OF_PACKAGE, f"--rows must be at least {ROWS_OF_PACKAGE}"
    assert min(args.rate, args.seconds) > 0, "--rate and --seconds must be above 0"
    smallest, *larger = (measure_office(args, rows) for rows in sorted(set(args.rows)))
    return smallest + [{**figure, "growth": round(figure["value"] / small["value"], 1) if small["value"] else None}
                       for figures in larger for figure, small in zip(figures, smallest, strict=True)]
