# SPDX-License-Identifier: Apache-2.0
"""`kembar-bench signatures`: the same appends to the same two nodes, while they sign and while they do not."""
import argparse
import contextlib
import pathlib
import re
import statistics
import tempfile
from typing import Any

from cluster import Cluster, wait_for
from compare import Kembar, start_pair

USUAL_MS, LONGEST_MS = 1_000, 60_000


def sign_every(cluster: Cluster, interval_ms: int) -> None:
    for node in cluster:
        with open(node.config_path, encoding="utf-8") as file:
            text = re.sub(r"checkpoint_ms = \d+\n", "", file.read())
        with open(node.config_path, "w", encoding="utf-8") as file:
            file.write(text.replace("[limits]\n", f"[limits]\ncheckpoint_ms = {interval_ms}\n"))
        node.reload()


def processor_ns(cluster: Cluster) -> tuple[int, int]:
    """The processor time of the threads that sign, and that of all threads of the nodes."""
    signing = total = 0
    for node in cluster:
        for task in pathlib.Path(f"/proc/{node.process.pid}/task").iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # a thread of gRPC may end
                used = int((task / "schedstat").read_text().split()[0])
                signing += used if (task / "comm").read_text() == "kembar-sign\n" else 0
                total += used
    return signing, total


def measure(cluster: Cluster, calls: str, clients: int, args: argparse.Namespace) -> dict[str, Any]:
    rates: dict[int, list[float]] = {USUAL_MS: [], LONGEST_MS: []}
    signing = total = 0
    for turn in range(args.rounds):
        # The order changes, so that a log that grows slows both alike.
        for interval_ms in sorted(rates, reverse=turn % 2 == 0):
            sign_every(cluster, interval_ms)
            before = processor_ns(cluster)
            figures = Kembar("", cluster, f"--{calls}").load(clients, args.seconds, args.size)
            after = processor_ns(cluster)
            rates[interval_ms].append(figures["records_per_second"])
            if interval_ms == USUAL_MS:
                signing, total = signing + after[0] - before[0], total + after[1] - before[1]
    ratios = [signed / unsigned for signed, unsigned in zip(rates[USUAL_MS], rates[LONGEST_MS])]
    return {"calls": calls, "clients": clients, "ratio": round(statistics.median(ratios), 3),
            "lowest_ratio": round(min(ratios), 3), "highest_ratio": round(max(ratios), 3),
            "records_per_second": round(statistics.median(rates[LONGEST_MS])),
            "signing_cpu_percent": round(100 * signing / max(total, 1), 2)}


def signatures(args: argparse.Namespace) -> list[dict[str, Any]]:
    """`ratio` is the throughput with a checkpoint each second, relative to that with at most one in a minute."""
    tempfile.tempdir = args.dir
    with contextlib.ExitStack() as stack:
        cluster, _ = start_pair(stack)
        rows = [measure(cluster, calls, clients, args) for calls, clients in (("unary", 1), ("stream", 1))]
        sign_every(cluster, USUAL_MS)
        last = cluster.wait_level()["last_index"]
        wait_for("all records to be cosigned", lambda: cluster["tebo"].metric("kembar_log_cosigned_index") == last)
    return rows
