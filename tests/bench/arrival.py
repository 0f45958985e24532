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
import tempfile
import time
from argparse import Namespace
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, TypeVar

import line
import pg_server
from cluster import wait_for
from commit_times import follow_commits
from line_office import LineOffice
from office_tables import WIDE_ROWS

Row = dict[str, Any]
Sent = tuple[str, float]  # an item, and when the application had written it
Sample = TypeVar("Sample")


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


def arrival(args: Namespace) -> list[Row]:
    assert args.seconds > 0 and args.bytes > 0, "--seconds and --bytes must be above 0"
    assert os.path.isdir(args.dir), f"--dir {args.dir} is no directory"
    assert not (missing := pg_server.absent() or line.absent()), missing
    tempfile.tempdir = args.dir
    with contextlib.ExitStack() as stack:
        office = LineOffice(stack)
        work = Work(stack, office)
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
        return [*rows, {**row(f"a commit after {WIDE_ROWS} updates of wide rows", late),
                        "line_bytes_an_update": (office.wire.carried().payload - before) // WIDE_ROWS}]
