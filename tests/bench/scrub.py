# SPDX-License-Identifier: Apache-2.0
"""`kembar-bench scrub`: the same appends to two nodes that scrub at the default rate, and to two that do not."""
import argparse
import contextlib
import hashlib
import os
import tempfile
import time
from typing import Any

from cluster import Cluster
from compare import Alone, Kembar, side_by_side, start_pair
from measure import wait_at_rest

FILL_BATCH, FILL_SIZE = 100, 10_000
# By default a pass begins after a third of a week, and hurries after three quarters.
DUE_S = 3 * 86_400


def restart_with_reading(cluster: Cluster, age_s: int) -> int:
    """Makes the nodes believe that their last pass is this old. Returns its time."""
    scrubbed_s = int(time.time()) - age_s
    text = f"{scrubbed_s * 10**6} 0 0 0 x\n"
    for node in cluster:
        node.terminate()
        with open(os.path.join(node.data, "scrub"), "w", encoding="ascii") as file:
            file.write(text + hashlib.sha256(text.encode()).hexdigest() + "\n")
    cluster.start()
    cluster.wait_level()
    return scrubbed_s


def bytes_read(cluster: Cluster) -> int:
    """From the disk, and not from the kernel's cache."""
    total = 0
    for node in cluster:
        with open(f"/proc/{node.process.pid}/io", encoding="ascii") as io:
            total += next(int(line.split()[1]) for line in io if line.startswith("read_bytes"))
    return total


def scrub(args: argparse.Namespace) -> list[dict[str, Any]]:
    """`ratio` is the throughput with the scrub relative to that without it. While one pair of nodes is measured, the
    other one is paused."""
    tempfile.tempdir = args.dir
    with contextlib.ExitStack() as stack:
        (idle, _), (busy, _) = start_pair(stack), start_pair(stack)
        for cluster in (idle, busy):
            batches = max(args.bytes // (FILL_BATCH * FILL_SIZE), 1)
            filler = Kembar("", cluster, "--stream", "--window=4", "--records", batches, batch=FILL_BATCH)
            filler.load(1, 3600, FILL_SIZE)
        restart_with_reading(idle, 0)
        scrubbed_s = restart_with_reading(busy, DUE_S)
        wait_at_rest(list(idle))
        rows = []
        for calls, clients in (("unary", 1), ("unary", 16), ("stream", 1)):
            before = bytes_read(busy)
            without, scrubbing = side_by_side([Alone(Kembar("", idle, f"--{calls}"), busy),
                                               Alone(Kembar("", busy, f"--{calls}"), idle)], clients, args)
            rows.append({"calls": calls, "clients": clients, "ratio": scrubbing["ratio"],
                         "records_per_second": without["records_per_second"], "p99_ms": without["p99_ms"],
                         "p99_ms_with_scrub": scrubbing["p99_ms"], "read_mb": (bytes_read(busy) - before) // 10**6})
        for node in busy:
            assert abs(node.metric("kembar_scrubbed_timestamp_seconds") - scrubbed_s) < 60, \
                "the pass has ended before the measurement (hint: give more --bytes)"
    return rows
