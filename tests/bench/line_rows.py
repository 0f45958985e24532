# SPDX-License-Identifier: Apache-2.0
"""`kembar-bench line`: what an office feels on its line, beside what it would use instead of Kembar.

Each part makes its own line and its own nodes, and measures the peer and Kembar one after the other.
docs/internals/performance.md explains the figures."""
import contextlib
import dataclasses
import glob
import json
import math
import os
import re
import shutil
import statistics
import sys
import tempfile
import time
from argparse import Namespace
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import line_peers
import pg_server
from cluster import Agent, Awaited, Cluster, Node, wait_for
from compare import Kembar, create_log, start_pair
from line import Line, Shape, absent
from line_check import check
from measure import memory_of, wait_at_rest, write_files
from pg_server import PgServer
from transfer import fetch_all, fill_log, seconds_of

Row = dict[str, Any]
STANDBY = "PostgreSQL's standby"
MEMORY_LIMIT_MIB = 512
RECORD_BYTES = 1000
SET_UP_MBIT = 1000  # for a first copy that is not measured
WARM_UP_S = 2       # a transfer runs for so long before the delay beside it is measured
HOUR_S = 3600


def row(what: str, by: str, value: float, unit: str, base: float) -> Row:
    return {"what": what, "by": by, "value": round(value, 2 if value < 100 else None), "unit": unit,
            "ratio": round(value / base, 2)}


def beside(what: str, unit: str, peer: str, theirs: float, ours: float) -> list[Row]:
    return [row(what, peer, theirs, unit, theirs), row(what, "Kembar", ours, unit, theirs)]


def memory(what: str, mib: Iterable[int]) -> Row:
    return row(f"most memory of a node, {what}", "Kembar", max(mib), "MiB", MEMORY_LIMIT_MIB)


def shapes(part: str, args: Namespace) -> list[Shape]:
    """The lines of a part: its usual ones, changed by the options."""
    usual, rates = (Shape(10, 40, 20), [10, 100]) if part == "documents" else (Shape(5, 30), [5])
    given = {"round_trip_ms": args.round_trip, "jitter_ms": args.jitter, "loss_percent": args.loss,
             "queue_ms": args.queue, "tcp": args.tcp}
    changes = {key: value for key, value in given.items() if value is not None}
    return [dataclasses.replace(usual, mbit=mbit, **changes) for mbit in args.mbit or rates]


def name_of(shape: Shape) -> str:
    jitter = f" ± {shape.jitter_ms:g}" if shape.jitter_ms else ""
    loss = f", {shape.loss_percent:g} % loss" if shape.loss_percent else ""
    return f"{shape.mbit:g} Mbit/s, {shape.round_trip_ms:g}{jitter} ms{loss}"


def temporary() -> tempfile.TemporaryDirectory[str]:
    return tempfile.TemporaryDirectory(prefix="kembar-bench-")


@contextlib.contextmanager
def nodes_on(line: Line, folder: str, *log_options: str) -> Iterator[Cluster]:
    cluster = line.cluster(folder)
    cluster.start()
    cluster.create_log("tebo", *log_options)
    yield cluster
    cluster.stop()


@contextlib.contextmanager
def agent_of(cluster: Cluster, sections: str) -> Iterator[Agent]:
    agent = Agent("bench", os.path.join(cluster.folder, "agent")).write_sections(cluster, sections)
    try:
        yield agent.start()
    finally:
        agent.stop()


@contextlib.contextmanager
def watching(cluster: Cluster) -> Iterator[tuple[Agent, Callable[[str], None]]]:
    """Gives an agent, and a function that moves a directory into its uploads. The agent does not wait to see whether a
    file still changes, because that time does not depend on the line."""
    uploads = os.path.join(cluster.folder, "uploads")
    os.mkdir(uploads)
    with agent_of(cluster, f'[documents]\nname = "bench"\ndir = "{uploads}"\nsettle_ms = 0\n'
                           'canary_every_s = 0\n') as agent:
        # The lag is infinite until the first scan has ended.
        wait_for("the agent to watch",
                 lambda: agent.metric("kembar_agent_documents_lag_seconds") not in (None, math.inf), 60)
        yield agent, lambda source: os.rename(source, os.path.join(uploads, "new"))


# -- the line itself

def line_itself(shape: Shape) -> list[Row]:
    """The ratios are relative to what was asked for."""
    with Line(shape) as line:
        seen = check(line)
    trip = shape.round_trip_ms
    figures = [("rate", seen.mbit, "Mbit/s", shape.mbit), ("round trip", seen.round_trip_ms, "ms", trip)]
    if shape.jitter_ms:
        figures += [("shortest round trip", seen.shortest_ms, "ms", max(1, trip - shape.jitter_ms)),
                    ("longest round trip", seen.longest_ms, "ms", trip + shape.jitter_ms)]
    figures += [("full queue", seen.queue_ms, "ms", shape.queue_ms),
                ("packets that arrive in order", seen.in_order_percent, "%", 100 - shape.loss_percent)]
    return [row(f"{what}, {name_of(shape)}", "the line", *rest) for what, *rest in figures]


# -- commits that wait for both sites, and their bytes

def pgbench(line: Line, server: PgServer, clients: int, seconds: int) -> tuple[float, float, float]:
    """Transactions a second, and the bytes on the line for each: without and with the headers of the packets."""
    server.sql("postgres", "CHECKPOINT")
    before = line.carried()
    report = server.pgbench("postgres", "-n", "-M", "prepared", "-c", str(clients), "-T", str(seconds),
                            seconds=seconds + 120)
    carried = line.carried().since(before)
    count = int(re.findall(r"actually processed: (\d+)", report)[0])
    return float(re.findall(r"tps = ([\d.]+)", report)[0]), carried.payload / count, carried.bytes / count


def commits(shape: Shape, args: Namespace) -> list[Row]:
    with temporary() as folder, Line(shape) as line, line_peers.primary(line) as server:
        server.pgbench("postgres", "-i", "-q", "-s", str(args.scale), seconds=HOUR_S)
        with line_peers.standby(line, server):
            theirs = [pgbench(line, server, clients, args.seconds) for clients in args.clients]
        server.set(wal_level="logical")
        server.restart()
        line.set_rate(SET_UP_MBIT)
        capture = (f'[postgres]\nname = "bench"\ndsn = "{server.dsn("postgres")}"\nslot = "kembar"\n'
                   'set_replica_identity = true\n')
        with nodes_on(line, folder) as cluster, agent_of(cluster, capture) as agent:
            wait_for("the first copy", lambda: agent.labelled("kembar_agent_state", state="streaming"), HOUR_S)
            cluster.wait_level(HOUR_S)
            line.set_rate(shape.mbit)
            wait_at_rest(cluster)
            with line_peers.commits_wait_for(server, agent.name):
                wait_for("the agent to know that commits wait", lambda: agent.metric("kembar_agent_synchronous"), 60)
                ours = [pgbench(line, server, clients, args.seconds) for clients in args.clients]
            peak = memory("commits", map(memory_of, cluster))
    rows = []
    for clients, peer, kembar in zip(args.clients, theirs, ours):
        load = f"{clients} client{'s' * (clients != 1)}, {name_of(shape)}"
        rows += beside(f"commits that wait for both sites, {load}", "1/s", STANDBY, peer[0], kembar[0])
        if clients == max(args.clients):
            rows += beside(f"bytes on the line for a transaction, {load}", "bytes", STANDBY, peer[1], kembar[1])
            rows += beside("the same with the headers of the packets", "bytes", STANDBY, peer[2], kembar[2])
    return rows + [peak]


# -- the delay that a transfer adds to a new record

@dataclasses.dataclass
class Latency:
    median_ms: float
    p99_ms: float
    line_percent: float  # how busy the line was: a transfer that leaves it idle delays nothing


def use_of(line: Line) -> Callable[[], float]:
    """Returns a function that says which percentage of the line's rate has been used since now."""
    began, before = time.monotonic(), line.carried()
    return lambda: 100 * line.carried().since(before).bytes / (time.monotonic() - began) / (line.shape.mbit * 125_000)


def warm_up(line: Line) -> None:
    """Waits until a transfer that has just begun is well under way."""
    enough = line.carried().bytes + WARM_UP_S * line.shape.mbit * 125_000
    wait_for("the transfer to be under way", lambda: line.carried().bytes > enough, 120)


def commit_latency(line: Line, server: PgServer, seconds: int) -> Latency:
    script, prefix = os.path.join(server.folder, "insert.sql"), os.path.join(server.folder, "latency")
    with open(script, "w", encoding="ascii") as out:
        out.write(f"INSERT INTO records VALUES (repeat('x', {RECORD_BYTES}))\n")
    used = use_of(line)
    server.pgbench("postgres", "-n", "-f", script, "-T", str(seconds), "-l", f"--log-prefix={prefix}",
                   seconds=seconds + 120)
    path, = glob.glob(prefix + ".*")
    with open(path, encoding="ascii") as log:
        times = sorted(int(entry.split()[2]) / 1000 for entry in log)
    os.remove(path)
    return Latency(statistics.median(times), times[len(times) * 99 // 100], used())


def peer_latencies(line: Line, upload: str, seconds: int) -> tuple[Latency, Latency]:
    """Commits that wait for a standby: on the idle line, and beside rsync."""
    with line_peers.primary(line) as server:
        server.sql("postgres", "CREATE TABLE records (value text)")
        with line_peers.standby(line, server), line_peers.rsync_to_far_site(line, upload) as command:
            idle = commit_latency(line, server, max(1, seconds // 2))
            with line_peers.background(*command) as rsync:
                warm_up(line)
                busy = commit_latency(line, server, seconds)
                assert rsync.poll() is None, "rsync has ended before the measurement"
    return idle, busy


def record_latency(line: Line, cluster: Cluster, seconds: int) -> Latency:
    used = use_of(line)
    load = Kembar("", cluster, "--log", "live").load(1, seconds, RECORD_BYTES)
    return Latency(load["p50_ms"], load["p99_ms"], used())


def import_plans(cluster: Cluster, size: int) -> None:
    """Imports rows of 1 kB that cannot be compressed to less than `size` bytes together."""
    path = os.path.join(cluster.folder, "plans.json")
    with open(path, "w", encoding="ascii") as out:
        json.dump([{"kd_rup": number + 1, "nama_paket": f"Paket {number}", "nama_satker": "Dinas Contoh", "pagu": 1000,
                    "uraian": os.urandom(450).hex()} for number in range(size // 450)], out)
    cluster.ctl("--log", cluster.log, "import", "rup", path, seconds=HOUR_S)


def delay(shape: Shape, args: Namespace) -> list[Row]:
    """The new records belong to a log of their own, because those of one log cannot pass each other."""
    seconds = max(1, args.seconds // 2)
    size = round((seconds + WARM_UP_S + 8) * shape.mbit * 125_000)
    with temporary() as folder:
        upload = os.path.join(folder, "upload")
        write_files(upload, 1, size)
        # Each has a new line, so that nothing of the last transfer is still on its way.
        with Line(shape) as line:
            peer_idle, peer_busy = peer_latencies(line, upload, seconds)
        with Line(shape) as line, nodes_on(line, os.path.join(folder, "a")) as cluster:
            create_log(cluster, "live")
            Kembar("", cluster, "--log", "live", "--records", 1).load(1, 60, RECORD_BYTES)  # this waits for the mirror
            idle = record_latency(line, cluster, max(1, seconds // 2))
            with watching(cluster) as (agent, put):
                put(upload)
                warm_up(line)
                uploading = record_latency(line, cluster, seconds)
                assert cluster["jambi"].metric("kembar_blob_bytes") < size, "the upload has ended too soon"
            peaks = [*map(memory_of, cluster)]
        with Line(shape) as line, nodes_on(line, os.path.join(folder, "b"), "--mode", "max-performance") as cluster:
            create_log(cluster, "live")
            tebo, jambi = cluster
            jambi.terminate()
            import_plans(cluster, size)
            wait_at_rest([tebo])
            jambi.start()
            warm_up(line)
            catching_up = record_latency(line, cluster, seconds)
            has, needs = (node.labelled("kembar_log_durable_index", log=cluster.log) for node in (jambi, tebo))
            assert has < needs, "the catch-up has ended too soon"
            peaks += map(memory_of, cluster)
    rows = beside(f"a new record on the idle line, {name_of(shape)}", "ms", STANDBY, peer_idle.median_ms,
                  idle.median_ms)
    for key, how in (("median_ms", "median"), ("p99_ms", "99th percentile")):
        theirs = max(1.0, getattr(peer_busy, key) - peer_idle.median_ms)
        rows += [row(f"delay that an upload adds, {how}", f"{STANDBY} and rsync", theirs, "ms", theirs),
                 *(row(f"delay that {what} adds, {how}", "Kembar", getattr(busy, key) - idle.median_ms, "ms", theirs)
                   for what, busy in (("an upload", uploading), ("a catch-up", catching_up)))]
    full = peer_busy.line_percent
    return [*rows, *beside("use of the line during the upload", "%", f"{STANDBY} and rsync", full,
                           uploading.line_percent),
            row("use of the line during the catch-up", "Kembar", catching_up.line_percent, "%", full),
            memory("delay", peaks)]


# -- documents on a line

def documents(shape: Shape, args: Namespace) -> list[Row]:
    """The files fill the line for --seconds. A clock stops when the far site has them all on its disk."""
    size = round(args.seconds * shape.mbit * 125_000)
    with temporary() as folder, Line(shape) as line:
        source = os.path.join(folder, "source")
        write_files(source, args.files, size)
        with line_peers.rsync_to_far_site(line, source) as command:
            theirs = seconds_of(*command, sync=False)
        with nodes_on(line, folder) as cluster, watching(cluster) as (agent, put):
            began = time.monotonic()
            put(source)
            try:
                wait_for("the documents", lambda: agent.metric("kembar_agent_documents_files") == args.files,
                         10 + 2 * theirs)
            except Awaited:
                print(f"on {name_of(shape)}, the documents took too long: what has arrived is counted", file=sys.stderr)
            ours = time.monotonic() - began
            arrived = cluster["jambi"].metric("kembar_blob_bytes")
            assert arrived, f"no document has arrived: {agent.log_tail(3)}"
            peak = memory(f"documents on {shape.mbit:g} Mbit/s", map(memory_of, cluster))
    return beside(f"documents, {name_of(shape)}", "MB/s", "rsync", size / theirs / 1e6, arrived / ours / 1e6) + [peak]


# -- without a line

def bytes_written(node: Node) -> int:
    with open(f"/proc/{node.process.pid}/io", encoding="ascii") as counts:
        return next(int(entry.split()[1]) for entry in counts if entry.startswith("write_bytes"))


def restic_seconds(source: str) -> float:
    with temporary() as repository:
        restic = ["restic", "--quiet", "--no-cache", "--repo", repository]
        seconds_of(*restic, "init")
        return seconds_of(*restic, "backup", source)


def kembar_copy(source: str, files: int) -> tuple[float, float, int]:
    """The seconds from the agent's start, the most bytes that a node wrote until it was at rest, and its memory."""
    with contextlib.ExitStack() as stack:
        cluster, _ = start_pair(stack)
        before = [bytes_written(node) for node in cluster]
        os.sync()
        began = time.monotonic()
        with agent_of(cluster, f'[documents]\nname = "bench"\ndir = "{source}"\ncanary_every_s = 0\n') as agent:
            wait_for("the documents", lambda: agent.metric("kembar_agent_documents_files") == files, HOUR_S)
            seconds = time.monotonic() - began
        wait_at_rest(cluster)
        written = max(bytes_written(node) - earlier for node, earlier in zip(cluster, before))
        return seconds, written, max(map(memory_of, cluster))


def first_copy(args: Namespace) -> list[Row]:
    """Files of 2 MB that are a month old."""
    size = args.bytes or 1_000_000_000
    files, month_ago = max(1, size // 2_000_000), time.time() - 30 * 24 * HOUR_S
    with temporary() as source:
        write_files(source, files, size)
        for path in glob.glob(os.path.join(source, "*", "*")):
            os.utime(path, (month_ago, month_ago))
        rounds = [(restic_seconds(source), *kembar_copy(source, files)) for _ in range(args.rounds)]
    their_s, our_s, written, _ = map(statistics.median, zip(*rounds))
    assert written, "this file system does not count the bytes that are written (hint: give --dir on a disk)"
    return [*beside(f"first copy of {size / 1e6:g} MB of documents, on loopback", "MB/s", "restic, to one site",
                    size / their_s / 1e6, size / our_s / 1e6),
            row("bytes that a node writes for a byte of documents", "Kembar", written / size, "bytes", 1),
            memory("first copy", (one[-1] for one in rounds))]


def catch_up(args: Namespace) -> list[Row]:
    """A mirror that has lost its disk fetches records of 1 kB. rsync copies as many bytes in 100 files."""
    size = args.bytes or 500_000_000
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(temporary())
        source, copy = os.path.join(folder, "source"), os.path.join(folder, "copy")
        write_files(source, 100, size)
        cluster, _ = start_pair(stack)
        fill_log(cluster, size)
        wait_at_rest(cluster)
        theirs, ours, peaks = [], [], []
        for _ in range(args.rounds):
            theirs.append(seconds_of("rsync", "-a", source, copy))
            shutil.rmtree(copy)
            ours.append(fetch_all(cluster).seconds)
            wait_at_rest(cluster)
            peaks += map(memory_of, cluster)
    return [*beside(f"catch-up of {size / 1e6:g} MB of records, on loopback", "MB/s", "rsync",
                    size / statistics.median(theirs) / 1e6, size / statistics.median(ours) / 1e6),
            memory("catch-up", peaks)]


ON_A_LINE = {"commits": commits, "delay": delay, "documents": documents}
ON_LOOPBACK = {"first-copy": first_copy, "catch-up": catch_up}
PEER_PROGRAMS = {"delay": "rsync", "documents": "rsync", "first-copy": "restic", "catch-up": "rsync"}


def refuse_what_cannot_run(args: Namespace, lines: Iterable[Shape]) -> None:
    for part, name in PEER_PROGRAMS.items():
        assert part not in args.only or shutil.which(name), f"the part {part} needs {name} (hint: apt install {name})"
    if {"commits", "delay"} & set(args.only):
        assert not pg_server.absent(), pg_server.absent()
    for shape in lines:
        assert min(shape.mbit, shape.round_trip_ms, shape.queue_ms) > 0, \
            "--mbit, --round-trip and --queue must be above 0"
        assert 0 <= shape.jitter_ms <= shape.round_trip_ms, "--jitter must be between 0 and the round trip"
        assert 0 <= shape.loss_percent < 100, "--loss must be at least 0 and under 100"
        assert not absent(), absent()
    assert min(args.seconds, args.rounds, args.scale, args.files, *args.clients) > 0 and args.bytes >= 0, \
        "times, counts and sizes must be above 0"


def line(args: Namespace) -> list[Row]:
    tempfile.tempdir = args.dir
    parts = [part for part in ON_A_LINE if part in args.only]
    checked = (parts or list(ON_A_LINE)) if "check" in args.only else parts
    lines = dict.fromkeys(shape for part in checked for shape in shapes(part, args))
    refuse_what_cannot_run(args, lines)
    rows = [one for shape in lines if "check" in args.only for one in line_itself(shape)]
    rows += [one for part in parts for shape in shapes(part, args) for one in ON_A_LINE[part](shape, args)]
    return rows + [one for part, measure in ON_LOOPBACK.items() if part in args.only for one in measure(args)]
