# SPDX-License-Identifier: Apache-2.0
"""The measurement `arrival` of kembar-bench: how long the work of an office is at only one site.

A clock stops when the primary shows the record as committed. The mirror then has it on its disk, with the contents of
a file. So each time includes the way of the mirror's answer."""
import contextlib
import datetime
import itertools
import os
import random
import statistics
import subprocess
import tempfile
import time
from argparse import Namespace
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, TypeVar

import line
import pg_server
from cluster import die_with_parent, wait_for
from commit_times import follow_commits
from line_office import LineOffice
from office_tables import WIDE_ROWS
from standstill import POLL_S, longest_standstill

Row = dict[str, Any]
Sent = tuple[str, float]  # an item, and when the application had written it
Sample = TypeVar("Sample")

VISITS = "CREATE TABLE kunjungan (id bigserial PRIMARY KEY, halaman text)"
VISIT = "INSERT INTO kunjungan (halaman) VALUES ('beranda');"
VISITS_A_SECOND = 10


class Work:
    """Plays the application, and notes when each item is at both sites."""

    def __init__(self, stack: contextlib.ExitStack, office: LineOffice) -> None:
        self._office, self._numbers = office, itertools.count(1_000_000)
        self._commits = follow_commits(stack, office.sites)

    def bid(self, before: str = "") -> Sent:
        number = next(self._numbers)
        committed = self._office.server.sql("epns", f"""{before} BEGIN; UPDATE paket SET tahap = tahap + 1 WHERE id = 1;
            INSERT INTO peserta (id, induk) VALUES ({number}, 1); SELECT extract(epoch FROM clock_timestamp()); END""")
        return f"row/public.peserta/{number}", float(committed)

    def upload(self, size: int) -> Sent:
        name = f"{next(self._numbers)}.pdf"
        Path(self._office.uploads, name).write_bytes(os.urandom(size))
        return f"document/{name}", time.time()

    def age_of_moment(self) -> float:
        until = self._office.sites.status("tebo")["safe_until"]
        assert until, "the office has no safe moment"
        return time.time() - datetime.datetime.fromisoformat(until).timestamp()

    def delays(self, sent: list[Sent]) -> list[float]:
        wait_for("the work to reach the mirror", lambda: all(item in self._commits for item, _ in sent), 600)
        return [self._commits[item].time - at for item, at in sent]


def repeated(step: Callable[[], Sample], pause_s: float, seconds: float) -> list[Sample]:
    """The pauses vary, so that the steps do not keep time with a period of the agent."""
    ends, samples = time.monotonic() + seconds, [step()]
    while time.monotonic() + (pause := pause_s * random.uniform(0.5, 1.5)) < ends:
        time.sleep(pause)
        samples.append(step())
    return samples


def row(what: str, seconds: list[float]) -> Row:
    return {"what": what, "samples": len(seconds), "median_s": round(statistics.median(seconds), 2),
            "worst_s": round(max(seconds), 2)}


def after_bulk_job(office: LineOffice, rows: int, seconds: int) -> Row:
    """Small commits go on all the time. The figures begin when both sites have the job's rows."""
    server = office.server
    with subprocess.Popen([f"{pg_server.bin_dir()}/pgbench", "-n", "-T", "86400", "-R", str(VISITS_A_SECOND), "-f", "-",
                           server.dsn("epns")], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True,
                          env=server.environment(), preexec_fn=die_with_parent) as visitors:
        try:
            assert visitors.stdin
            visitors.stdin.write(VISIT)
            visitors.stdin.close()
            server.sql("epns", f"INSERT INTO kunjungan (halaman) SELECT md5(n::text) FROM generate_series(1, {rows}) n")
            confirmed = f"SELECT bool_and(confirmed_flush_lsn >= '{server.wal_position()}') FROM pg_replication_slots"
            wait_for("both sites to have the rows", lambda: server.sql("epns", confirmed) == "t", 3600, poll_s=0.5)
            standstill, _ = longest_standstill(office.sites["tebo"], lambda: time.sleep(seconds + POLL_S))
            assert visitors.poll() is None, "pgbench has ended"
        finally:
            visitors.kill()
    return row(f"the longest standstill of the recovery point after a job of {rows} rows", [standstill])


def arrival(args: Namespace) -> list[Row]:
    assert min(args.seconds, args.bytes, args.rows) > 0, "--seconds, --bytes and --rows must be above 0"
    assert os.path.isdir(args.dir), f"--dir {args.dir} is no directory"
    assert not (missing := pg_server.absent() or line.absent()), missing
    tempfile.tempdir = args.dir
    with contextlib.ExitStack() as stack:
        office = LineOffice(stack, schema=VISITS)
        following = stack.enter_context(contextlib.ExitStack())
        work = Work(following, office)
        with ThreadPoolExecutor(3) as pool:
            bids = pool.submit(repeated, work.bid, 0.5, args.seconds)
            uploads = pool.submit(repeated, lambda: work.upload(args.bytes), 6, args.seconds)
            ages = pool.submit(repeated, work.age_of_moment, 1, args.seconds)
        rows = [row("a commit reaches the mirror", work.delays(bids.result())),
                row("an upload reaches the mirror", work.delays(uploads.result())),
                row("the age of the stated moment", ages.result())]
        before = office.wire.carried().payload
        late = work.delays([work.bid("".join(f"UPDATE uraian SET tahap = 1 WHERE id = {number + 1};"
                                             for number in range(WIDE_ROWS)))])
        rows.append({**row(f"a commit after {WIDE_ROWS} updates of wide rows", late),
                     "line_bytes_an_update": (office.wire.carried().payload - before) // WIDE_ROWS})
        following.close()  # it would take the processors from the bulk job
        return [*rows, after_bulk_job(office, args.rows, args.seconds)]
