# SPDX-License-Identifier: Apache-2.0
"""`kembar-bench compare`: records that are durable at two sites, by Kembar and by what a user would pick instead.
`kembar-bench hub`: the same two nodes with few logs and with many. `kembar-bench length`: a node with a long log."""
import contextlib
import json
import os
import statistics
import sys
import tempfile
import time

from builds import builds_of, busy_seconds, cpu_seconds
from cluster import Cluster, free_port, program, run
from measure import wait_at_rest
from peers import PEERS
from proxy import Proxy

BULK_RECORDS = 256  # in one append, or in one write to a file


class Kembar:
    """Two nodes in the mode max-protection. `options` say how the clients of kembar-load call."""
    runs = 0

    def __init__(self, name, cluster, *options, batch=1):
        self.NAME, self._cluster, self._options, self.batch = name, cluster, (*options, "--batch", batch), batch

    def load(self, clients, seconds, size):
        Kembar.runs += 1
        done = run(program("kembar-load"), "--node", self._cluster.addresses, "--output", "json", "--clients", clients,
                   "--seconds", seconds, "--size", size, "--source", f"bench/{Kembar.runs}", *self._options,
                   seconds=seconds + 60)
        assert done.code == 0, str(done)
        return json.loads(done.out)


def start_pair(stack, certificates=False, delay_s=0):
    """Starts two nodes with one log, which `stack` stops. Returns them and the options of their clients. `delay_s`: the
    time that the line between them takes in each direction."""
    folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="kembar-bench-"))
    tebo, jambi = cluster = Cluster(folder, ("tebo", "jambi"))
    options, way = (), tebo.address
    if certificates:
        files = cluster.certify()
        options = "--tls-cert", files["KEMBAR_TLS_CERT"], "--tls-ca", files["KEMBAR_TLS_CA"]
    if delay_s:
        line = Proxy(free_port(), tebo.address)
        stack.callback(line.stop)
        line.forward.delay_s = line.backward.delay_s = delay_s
        way = line.address
    tebo.write_config([("jambi", "")], usual_times=True)
    jambi.write_config([("tebo", way)], usual_times=True)
    stack.callback(cluster.stop)
    cluster.start()
    create_log(cluster, cluster.log, *options)
    Kembar("", cluster, *options, "--records", 1).load(1, 30, 100)  # this waits for the mirror
    return cluster, options


def create_log(cluster, name, *options):
    cluster.ctl(*options, "log", "create", name, "--primary", f"tebo={cluster['tebo'].address}",
                "--mirror", f"jambi={cluster['jambi'].address}")


class Disk:
    """The limit: one program that appends to one file, with an fdatasync for each batch of records."""

    def __init__(self, name, folder, batch=1):
        self.NAME, self._path, self.batch = name, os.path.join(folder, "file"), batch

    def load(self, _clients, seconds, size):
        times, record = [], os.urandom(size * self.batch)
        with open(self._path, "wb", buffering=0) as file:
            until = time.monotonic() + seconds
            while not times or time.monotonic() < until:
                began = time.monotonic()
                file.write(record)
                os.fdatasync(file.fileno())
                times.append(1000 * (time.monotonic() - began))
        os.remove(self._path)
        os.sync()  # so that the next system does not pay for the removal
        times.sort()
        return {"records_per_second": len(times) / seconds, "p50_ms": times[len(times) // 2],
                "p99_ms": times[len(times) * 99 // 100], "records": len(times)}


def measure(system, clients, args):
    before = busy_seconds()
    figures = system.load(clients, args.seconds, args.size)
    batch = getattr(system, "batch", 1)
    figures["records_per_second"] *= batch
    figures["cpu_us"] = 1e6 * (busy_seconds() - before) / max(figures["records"] * batch, 1)
    return figures


def side_by_side(systems, clients, args):
    """Returns one row of medians for each system. Each round measures all of them, so that a slow moment hits all.
    `ratio` is the throughput relative to the first system in the same round."""
    rounds = [[measure(system, clients, args) for system in systems] for _ in range(args.rounds)]
    for one in rounds:
        for figures in one:
            figures["ratio"] = figures["records_per_second"] / one[0]["records_per_second"]
    columns = ("ratio", 2), ("records_per_second", None), ("p50_ms", 2), ("p99_ms", 2), ("cpu_us", None)
    return [{"peer": system.NAME, "clients": clients,
             **{key: round(statistics.median(one[i][key] for one in rounds), digits) for key, digits in columns}}
            for i, system in enumerate(systems)]


def compare(args):
    tempfile.tempdir = args.dir
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="kembar-bench-"))
        systems = []
        for kind in PEERS:
            if kind.missing():
                print(f"{kind.NAME} is left out (hint: apt install {kind.missing()})", file=sys.stderr)
                continue
            systems.append(kind(folder))
            stack.callback(systems[-1].stop)
            systems[-1].start()
        bulk = [Disk(f"one file, fdatasync for {BULK_RECORDS} records", folder, BULK_RECORDS)]
        for build in builds_of(args):
            with build.in_use():
                cluster, _ = start_pair(stack)
            systems += [Kembar(f"{build.name}, one call for each record", cluster),
                        Kembar(f"{build.name}, one stream for each client", cluster, "--stream", "--window=1"),
                        Kembar(f"{build.name}, streams with 64 records under way", cluster, "--stream")]
            bulk.append(Kembar(f"{build.name}, a stream of appends of {BULK_RECORDS} records", cluster, "--stream",
                               "--window=16", batch=BULK_RECORDS))
        systems.append(Disk("one file, fdatasync for each record", folder))
        rows = [row for clients in args.clients for row in side_by_side(systems, clients, args)]
        return rows + side_by_side(bulk, 1, args)


def certificates(args):
    """`cost`: how many times as long the same load takes with mutual TLS and rights."""
    tempfile.tempdir = args.dir
    rows = []
    for line_ms in (0, args.line):
        with contextlib.ExitStack() as stack:
            pairs = [start_pair(stack, secure, line_ms / 2000) for secure in (True, False)]
            for calls, clients in (("unary", 1), ("unary", 16), ("stream", 1)):
                secure, plain = side_by_side([Kembar("", cluster, f"--{calls}", *options) for cluster, options in pairs],
                                             clients, args)
                rows.append({"line_ms": line_ms, "calls": calls, "clients": clients, "cost": plain["ratio"],
                             "p50_ms": plain["p50_ms"], "cpu_us": plain["cpu_us"], "cpu_us_with_tls": secure["cpu_us"]})
    return rows


def hub(args):
    """Each number of logs is measured beside two nodes with one log. `idle_cores`: what a node uses when nobody appends."""
    tempfile.tempdir = args.dir
    rows = []
    with contextlib.ExitStack() as stack:
        (single, _), (many, _) = start_pair(stack), start_pair(stack)
        systems = [Alone(Kembar("", single), many), Kembar("", many, "--log", many.log),
                   Kembar("", many, "--log", many.log, "--spread")]
        for logs in sorted(args.logs):
            for number in range(rows[-1]["logs"] if rows else 1, logs):
                create_log(many, f"office-{number}")
            time.sleep(3 * args.seconds)  # new logs are not idle yet
            before = cpu_seconds(many)
            time.sleep(3 * args.seconds)
            idle = (cpu_seconds(many) - before) / (3 * args.seconds) / len(many.nodes)
            _, one, spread = side_by_side(systems, 16, args)
            rows.append({"logs": logs, "idle_cores": round(idle, 3), "records_per_second": one["records_per_second"],
                         "ratio": one["ratio"], "ratio_spread": spread["ratio"]})
    return rows


class Alone:
    """Measures a system while the nodes of another cluster are paused, so that their idle work does not slow it."""

    def __init__(self, system, others):
        self.NAME, self._system, self._others = system.NAME, system, others

    def load(self, *how):
        for node in self._others:
            node.pause()
        figures = self._system.load(*how)
        for node in self._others:
            node.resume()
        self._others.wait_state("protected")
        return figures


def length(args):
    """The same questions to a primary with a short log and with a long one. Its mirror is away, as on a bad line."""
    tempfile.tempdir = args.dir
    figures = []
    with tempfile.TemporaryDirectory(prefix="kembar-bench-") as folder:
        cluster = Cluster(folder, ("tebo", "jambi"))
        node = cluster["tebo"]
        try:
            cluster.configure(usual_times=True)
            cluster.start()
            cluster.create_log("tebo", "--mode", "max-performance")
            cluster["jambi"].terminate()
            for records in (args.records // 100, args.records):
                began = time.monotonic()
                fill(cluster, records - sum(figure["records"] for figure in figures))
                figures.append({"records": records, "fill_seconds": round(time.monotonic() - began)})
                wait_at_rest([node])
                figures[-1].update(answers(cluster, node))
        finally:
            cluster.stop()
    return figures


def fill(cluster, records):
    Kembar.runs += 1
    done = run(program("kembar-load"), "--node", cluster.addresses, "--stream", "--clients", 4, "--batch", 1000,
               "--window", 8, "--records", records // 4000, "--size", 100, "--source", f"bench/{Kembar.runs}",
               seconds=24 * 3600)
    assert done.code == 0, str(done)


def answers(cluster, node):
    """What a client and an operator wait for, and what the node takes up."""
    def seconds(what):
        began = time.monotonic()
        what()
        return round(time.monotonic() - began, 2)

    with open(f"/proc/{node.process.pid}/status", encoding="ascii") as status:
        peak = next(int(line.split()[1]) for line in status if line.startswith("VmHWM"))
    appends = Kembar("", cluster).load(1, 3, 1000)
    node.terminate()
    return {"append_p50_ms": round(appends["p50_ms"], 2), "start_seconds": seconds(node.start),
            "package_list_seconds": seconds(lambda: cluster.ctl("package", "list")),
            "peak_memory_mb": peak // 1000, "disk_mb": int(node.metric("kembar_store_bytes") / 1e6)}
