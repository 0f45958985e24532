# SPDX-License-Identifier: Apache-2.0
"""The measurements `catch-up` and `documents` of kembar-bench: how fast many bytes come to the other site, beside programs
that copy files. A clock stops only when everything is on disk."""
import collections
import contextlib
import os
import shutil
import statistics
import sys
import tempfile
import time

from builds import builds_of, cpu_seconds, cpu_seconds_of_ended, median_ratio
from cluster import Agent, Cluster, free_port, program, run, wait_for
from compare import Kembar, start_pair
from measure import wait_at_rest, write_files
from proxy import Proxy

Cost = collections.namedtuple("Cost", "seconds cpu_seconds")


def copiers(*names):
    """cp, and those of `names` that are installed."""
    for name in names:
        if not shutil.which(name):
            print(f"{name} is left out (hint: apt install {name})", file=sys.stderr)
    return ["cp", *filter(shutil.which, names)]


def cost_of(*command, sync=True):
    """`sync`: False if the program itself waits for the disk."""
    os.sync()
    before, began = cpu_seconds_of_ended(), time.monotonic()
    done = run(*command, seconds=3600, env={"RESTIC_PASSWORD": "bench"})
    assert done.code == 0, str(done)
    if sync:
        os.sync()
    return Cost(time.monotonic() - began, cpu_seconds_of_ended() - before)


def seconds_of(*command, sync=True):
    return cost_of(*command, sync=sync).seconds


def figures(rounds):
    """`rounds`: for each, the Cost of (what, by whom). `speed` is relative to cp."""
    return [{"what": what, "by": name, "seconds": round(statistics.median(one[what, name].seconds for one in rounds), 2),
             "speed": median_ratio((one[what, "cp"].seconds for one in rounds), (one[what, name].seconds for one in rounds)),
             "cpu_seconds": round(statistics.median(one[what, name].cpu_seconds for one in rounds), 2)}
            for what, name in rounds[0]]


# -- catch-up

def fill_log(cluster, size):
    """16 clients write records of 1,000 bytes, which compress about as well as tenders."""
    Kembar("", cluster, "--log", cluster.log, "--stream", "--records", max(1, size // 16_000)).load(16, 3600, 1000)


def live_records(cluster, line, args):
    """Latencies of records that wait for both sites, on a line that is idle, and while another log catches up on it."""
    live = Kembar("", cluster, "--log", "live")
    idle = live.load(2, args.seconds, 1000)
    cluster["jambi"].terminate()
    fill_log(cluster, args.bytes)
    before = line.backward.bytes
    cluster["jambi"].start()
    wait_for("the mirror to catch up", lambda: line.backward.bytes > before + 500_000)
    busy = live.load(2, args.seconds, 1000)
    assert cluster.node_status("jambi")["durable_index"] < cluster.status()["last_index"], \
        "the mirror was level too soon (hint: more --bytes, or a slower line)"
    return [{"what": f"live records, {what}", "p50_ms": round(load["p50_ms"], 2), "p99_ms": round(load["p99_ms"], 2),
             "ratio_p50": round(load["p50_ms"] / idle["p50_ms"], 2), "ratio_p99": round(load["p99_ms"] / idle["p99_ms"], 2)}
            for what, load in (("idle line", idle), ("beside a catch-up", busy))]


def fetch_all(cluster):
    """The Cost until a mirror that has lost its disk has everything."""
    cluster["jambi"].terminate()
    cluster["jambi"].wipe()
    wait_at_rest([cluster["tebo"]])
    os.sync()
    before, began = cpu_seconds([cluster["tebo"]]), time.monotonic()
    cluster["jambi"].start()
    # Asking the mirror costs it time, so it comes second. At first the primary still remembers the mirror's old disk.
    tebo, jambi = cluster
    wait_for("the mirror to have everything", lambda: tebo.metric("kembar_log_peer_durable_index")
             == tebo.metric("kembar_log_durable_index") == jambi.metric("kembar_log_durable_index"), 3600)
    return Cost(time.monotonic() - began, cpu_seconds(cluster) - before)


def beside_live_records(args):
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="kembar-bench-"))
        tebo, jambi = cluster = Cluster(folder, ("tebo", "jambi"))
        line = Proxy(free_port(), tebo.address)
        stack.callback(line.stop)
        stack.callback(cluster.stop)
        line.forward.bytes_per_s = line.backward.bytes_per_s = args.mbit * 125_000
        tebo.write_config([("jambi", "")], usual_times=True)
        jambi.write_config([("tebo", line.address)], usual_times=True)
        cluster.start()
        cluster.create_log("tebo", "--mode", "max-performance")
        cluster.ctl("log", "create", "live", "--primary", f"tebo={tebo.address}", "--mirror", f"jambi={jambi.address}")
        return live_records(cluster, line, args)


def catch_up(args):
    """`ratio_rsync` is the speed relative to rsync, and `ratio_cpu` the processor time relative to --release."""
    tempfile.tempdir = args.dir
    programs, builds = copiers("rsync"), builds_of(args)
    live = beside_live_records(args)
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="kembar-bench-"))
        source, copy = os.path.join(folder, "source"), os.path.join(folder, "copy")
        write_files(source, 100, args.bytes)
        clusters = {}
        for build in builds:
            with build.in_use():
                clusters[build], _ = start_pair(stack)
            fill_log(clusters[build], args.bytes)
        wait_at_rest([node for nodes in clusters.values() for node in nodes])
        rounds = []
        for _ in range(args.rounds):
            rounds.append({})
            for name in programs:
                rounds[-1]["catch-up", name] = cost_of(name, "-a", source, copy)
                shutil.rmtree(copy)
            for build, nodes in clusters.items():
                with build.in_use():
                    rounds[-1]["catch-up", build.name] = fetch_all(nodes)
                wait_at_rest(nodes)
    rows = figures(rounds)
    costs = {name: [one[what, name] for one in rounds] for what, name in rounds[0]}
    for row in rows:
        if "rsync" in costs:
            row["ratio_rsync"] = median_ratio((cost.seconds for cost in costs["rsync"]),
                                              (cost.seconds for cost in costs[row["by"]]))
        for build in builds[1:]:
            row["ratio_cpu"] = median_ratio((cost.cpu_seconds for cost in costs[row["by"]]),
                                            (cost.cpu_seconds for cost in costs[build.name]))
    return rows + live


# -- documents

def by_kembar(folder, uploads, files):
    """The Cost until both sites have a copy of all documents, and until they are restored."""
    cluster, agent = Cluster(folder, ("tebo", "jambi")), Agent("bench", os.path.join(folder, "agent"))
    try:
        cluster.configure(usual_times=True)
        cluster.start()
        cluster.create_log("tebo")
        agent.write_sections(cluster, f'[documents]\nname = "bench"\ndir = "{uploads}"\ncanary_every_s = 0\n')
        os.sync()
        before, began = cpu_seconds(cluster), time.monotonic()
        agent.start()
        wait_for("the documents", lambda: agent.metric("kembar_agent_documents_files") == files, 3600)
        copied = Cost(time.monotonic() - began, cpu_seconds([agent, *cluster]) - before)
        agent.stop()
        before = cpu_seconds(cluster)
        back = cost_of(program("kembarctl"), "--node", cluster.addresses, "restore", "documents", "--to",
                       os.path.join(folder, "back"))
        return copied, Cost(back.seconds, back.cpu_seconds + cpu_seconds(cluster) - before)
    finally:
        agent.stop()
        cluster.stop()


def by_program(name, folder, uploads):
    """The Cost until there is one copy of all files, and until they are back."""
    copy, back = os.path.join(folder, "copy"), os.path.join(folder, "back")
    if name != "restic":
        return cost_of(name, "-a", uploads, copy), cost_of(name, "-a", copy, back)
    restic = ["restic", "--quiet", "--no-cache", "--repo", copy]
    seconds_of(*restic, "init")
    return cost_of(*restic, "backup", uploads), cost_of(*restic, "restore", "latest", "--target", back)


def documents(args):
    """The same bytes in many files and in few."""
    tempfile.tempdir = args.dir
    programs, rounds = copiers("rsync", "restic"), []
    for _ in range(args.rounds):
        rounds.append({})
        for files in (args.small, args.large):
            with tempfile.TemporaryDirectory(prefix="kembar-bench-") as folder:
                uploads = os.path.join(folder, "uploads")
                write_files(uploads, files, args.bytes)
                for name in (*programs, "Kembar"):
                    place = os.path.join(folder, name)
                    os.mkdir(place)
                    costs = by_kembar(place, uploads, files) if name == "Kembar" else by_program(name, place, uploads)
                    rounds[-1][f"{files} files, copy", name], rounds[-1][f"{files} files, restore", name] = costs
    return figures(rounds)
