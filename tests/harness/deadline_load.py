# SPDX-License-Identifier: Apache-2.0
"""The load of a tender's deadline: bids of mixed sizes, and small uploads that never pause.

    application = Application(run_sql, uploads_dir, staging_dir)    # its database has SCHEMA, and the agent MAPPING
    bids = plan_bids(seed=1, count=20, seconds=180, median_bytes=5_000_000, large_bytes=300_000_000)
    with application.under_load(bids, small_uploads(seed=1)):
        wait_for("the deadline", lambda: bids[-1] in application.receipts(), 200)

The sizes are assumptions, because no statistics of real bids are public. No file can be compressed."""
import contextlib
import dataclasses
import heapq
import itertools
import os
import random
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path

CLOSING_TENDERS = 5
OPEN_TENDER = CLOSING_TENDERS + 1  # it gets the small uploads
WRITE_BYTES = 1 << 20
SCHEMA = f"""
CREATE TABLE lelang (id int PRIMARY KEY, nama text);
CREATE TABLE kiriman (id bigint PRIMARY KEY, lelang int REFERENCES lelang, lampiran bigint);
CREATE TABLE berkas (lampiran bigint, urutan int, lokasi text, ukuran bigint, PRIMARY KEY (lampiran, urutan));
INSERT INTO lelang SELECT id, concat('Pembangunan jembatan ', id) FROM generate_series(1, {OPEN_TENDER}) id;
"""
MAPPING = """
[[package]]
table = "public.lelang"
prefix = "lelang/"
title = "nama"
[[member]]
table = "public.kiriman"
column = "lelang"
parent = "public.lelang"
[[files]]
table = "public.berkas"
number = "lampiran"
path = "lokasi"
size = "ukuran"
[[attachment]]
table = "public.kiriman"
column = "lampiran"
"""


@dataclasses.dataclass(frozen=True)
class Submission:
    """A bid or a small upload: its files, and one transaction that refers to them."""
    id: int
    tender: int
    due_s: float  # after the start of the load
    file_sizes: tuple[int, ...]

    @property
    def size(self) -> int:
        return sum(self.file_sizes)

    @property
    def files(self) -> dict[str, int]:
        """The size of each file, by its path below the upload directory."""
        return {f"lelang-{self.tender}/{self.id}-{part}.rhs": size for part, size in enumerate(self.file_sizes)}

    @property
    def log_items(self) -> list[str]:
        """The submission is whole at a site that has these items."""
        return [f"row/public.kiriman/{self.id}"] + [f"document/{path}" for path in self.files]

    def transaction(self) -> str:
        files = "".join(f"INSERT INTO berkas VALUES ({self.id}, {part}, '{path}', {size}); "
                        for part, (path, size) in enumerate(self.files.items()))
        return f"BEGIN; {files}INSERT INTO kiriman VALUES ({self.id}, {self.tender}, {self.id}); COMMIT"


def plan_bids(seed: int, count: int, seconds: float, median_bytes: int, large_bytes: int = 0) -> list[Submission]:
    """Bids in the order of their arrival, which becomes more frequent towards the deadline. Each has a main document
    and up to three annexes. One early bid has `large_bytes`, unless that is 0, so most others must pass it."""
    rng = random.Random(seed)
    times = sorted(rng.triangular(0, seconds, seconds) for _ in range(count))
    sizes = [round(median_bytes * rng.lognormvariate(0, 0.7)) for _ in times]
    if large_bytes:
        sizes[count // 6] = large_bytes
    bids = []
    for index, (due_s, size) in enumerate(zip(times, sizes)):
        annexes = [int(min(size, median_bytes) * rng.uniform(0.05, 0.2)) for _ in range(rng.randint(1, 3))]
        bids.append(Submission(index + 1, rng.randint(1, CLOSING_TENDERS), due_s, (size - sum(annexes), *annexes)))
    return bids


def small_uploads(seed: int, interval_s: float = 1, size: int = 20_000) -> Iterator[Submission]:
    """An endless series. The intervals vary, so that it does not keep time with a period of the agent."""
    rng, due_s = random.Random(seed), 0.0
    for number in itertools.count(1_000_000):
        yield Submission(number, OPEN_TENDER, due_s, (size,))
        due_s += interval_s * rng.uniform(0.6, 1.4)


class Application:
    """Accepts submissions: it moves the finished files into the upload directory, and then commits their rows."""

    def __init__(self, run_sql: Callable[[str], object], uploads_dir: str, staging_dir: str) -> None:
        """`run_sql` returns after the commit. Both directories must be on one file system."""
        self._run_sql, self._uploads, self._staging = run_sql, Path(uploads_dir), Path(staging_dir)
        self._receipts: dict[Submission, float] = {}
        self._load: Future[None] | None = None

    def receipts(self) -> dict[Submission, float]:
        """The time.time() after each commit so far, in their order. Raises the error that has ended the load."""
        if self._load and self._load.done():
            self._load.result()
        return self._receipts.copy()

    def submit(self, submission: Submission) -> None:
        self._stage(submission)
        for path in submission.files:
            (self._uploads / path).parent.mkdir(exist_ok=True)
            (self._staging / path).touch()
            (self._staging / path).rename(self._uploads / path)
        self._run_sql(submission.transaction())
        self._receipts[submission] = time.time()

    @contextlib.contextmanager
    def under_load(self, bids: Sequence[Submission], others: Iterable[Submission] = ()) -> Iterator[None]:
        """Within this context, a thread submits each when it is due. The files of the bids are written in advance, so
        that a large one does not delay the others."""
        for bid in bids:
            self._stage(bid)
        stop = threading.Event()
        with ThreadPoolExecutor(1) as pool:
            self._load = pool.submit(self._submit_when_due, heapq.merge(bids, others, key=lambda one: one.due_s), stop)
            try:
                yield
            finally:
                stop.set()
        self._load.result()

    def _submit_when_due(self, schedule: Iterable[Submission], stop: threading.Event) -> None:
        start = time.monotonic()
        for submission in schedule:
            if stop.wait(start + submission.due_s - time.monotonic()):
                return
            self.submit(submission)

    def _stage(self, submission: Submission) -> None:
        for path, size in submission.files.items():
            staged = self._staging / path
            if staged.exists():
                continue
            staged.parent.mkdir(parents=True, exist_ok=True)
            with staged.open("wb") as file:
                file.writelines(os.urandom(min(left, WRITE_BYTES)) for left in range(size, 0, -WRITE_BYTES))
