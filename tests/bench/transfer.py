# SPDX-License-Identifier: Apache-2.0
"""The measurements `catch-up` and `documents` of kembar-bench: how fast many bytes come to the other site, beside programs
that copy files. A clock stops only when everything is on disk."""
import os
import shutil
import statistics
import sys
import tempfile
import time

from cluster import Agent, Cluster, free_port, program, run, wait_for
from compare import Kembar
from measure import wait_at_rest, write_files
from proxy import Proxy


def copiers(*names):
    """cp, and those of `names` that are installed."""
    for name in names:
        if not shutil.which(name):
            print(f"{name} is left out (hint: apt install {name})", file=sys.stderr)
    return ["cp", *filter(shutil.which, names)]


def seconds_of(*command, sync=True):
    """`sync`: False if the program itself waits for the disk."""
    os.sync()
    began = time.monotonic()
    done = run(*command, seconds=3600, env={"RESTIC_PASSWORD": "bench"})
    assert done.code == 0, str(done)
    if sync:
        os.sync()
    return time.monotonic() - began


def figures(rounds):
    """`rounds`: for each, the seconds of (what, by whom). `speed` is relative to cp."""
    return [{"what": what, "by": name, "seconds": round(statistics.median(one[what, name] for one in rounds), 2),
             "speed": round(statistics.median(one[what, "cp"] / one[what, name] for one in rounds), 2)}
            for what, name in rounds[0]]


# -- catch-up

def live_records(cluster, line, args):
    """Latencies of records that wait for both sites, on a line that is idle, and while another log catches up on it."""
    live = Kembar("", cluster, "--log", "live")
    idle = live.load(2, args.seconds, 1000)
    cluster["jambi"].terminate()
    # 16 clients write records of 1,000 bytes, which compress about as well as tenders.
    Kembar("", cluster, "--log", cluster.log, "--stream", "--records", args.bytes // 16_000).load(16, 3600, 1000)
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
    """Seconds until a mirror that has lost its disk has everything."""
    cluster["jambi"].terminate()
    cluster["jambi"].wipe()
    wait_at_rest([cluster["tebo"]])
    os.sync()
    began = time.monotonic()
    cluster["jambi"].start()
    # Asking the mirror costs it time, so it comes second. At first the primary still remembers the mirror's old disk.
    tebo, jambi = cluster
    wait_for("the mirror to have everything", lambda: tebo.metric("kembar_log_peer_durable_index")
             == tebo.metric("kembar_log_durable_index") == jambi.metric("kembar_log_durable_index"), 3600)
    return time.monotonic() - began


def catch_up(args):
    tempfile.tempdir = args.dir
    programs = copiers("rsync")
    with tempfile.TemporaryDirectory(prefix="kembar-bench-") as folder:
        cluster = Cluster(folder, ("tebo", "jambi"))
        tebo, jambi = cluster
        line = Proxy(free_port(), tebo.address)
        line.forward.bytes_per_s = line.backward.bytes_per_s = args.mbit * 125_000
        source, copy = os.path.join(folder, "source"), os.path.join(folder, "copy")
        write_files(source, 100, args.bytes)
        rounds = []
        try:
            tebo.write_config([("jambi", "")], usual_times=True)
            jambi.write_config([("tebo", line.address)], usual_times=True)
            cluster.start()
            cluster.create_log("tebo", "--mode", "max-performance")
            cluster.ctl("log", "create", "live", "--primary", f"tebo={tebo.address}", "--mirror", f"jambi={jambi.address}")
            live = live_records(cluster, line, args)
            jambi.write_config([("tebo", tebo.address)], usual_times=True)
            for _ in range(args.rounds):
                rounds.append({})
                for name in programs:
                    rounds[-1]["catch-up", name] = seconds_of(name, "-a", source, copy)
                    shutil.rmtree(copy)
                rounds[-1]["catch-up", "Kembar"] = fetch_all(cluster)
        finally:
            cluster.stop()
            line.stop()
    return figures(rounds) + live


# -- documents

def by_kembar(folder, uploads, files):
    """Seconds until both sites have a copy of all documents, and until they are restored."""
    cluster, agent = Cluster(folder, ("tebo", "jambi")), Agent("bench", os.path.join(folder, "agent"))
    try:
        cluster.configure(usual_times=True)
        cluster.start()
        cluster.create_log("tebo")
        agent.write_sections(cluster, f'[documents]\nname = "bench"\ndir = "{uploads}"\ncanary_every_s = 0\n')
        os.sync()
        began = time.monotonic()
        agent.start()
        wait_for("the documents", lambda: agent.metric("kembar_agent_documents_files") == files, 3600)
        copied = time.monotonic() - began
        agent.stop()
        return copied, seconds_of(program("kembarctl"), "--node", cluster.addresses, "restore", "documents", "--to",
                                  os.path.join(folder, "back"))
    finally:
        agent.stop()
        cluster.stop()


def by_program(name, folder, uploads):
    """Seconds until there is one copy of all files, and until they are back."""
    copy, back = os.path.join(folder, "copy"), os.path.join(folder, "back")
    if name != "restic":
        return seconds_of(name, "-a", uploads, copy), seconds_of(name, "-a", copy, back)
    restic = ["restic", "--quiet", "--no-cache", "--repo", copy]
    seconds_of(*restic, "init")
    return seconds_of(*restic, "backup", uploads), seconds_of(*restic, "restore", "latest", "--target", back)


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
                    seconds = by_kembar(place, uploads, files) if name == "Kembar" else by_program(name, place, uploads)
                    rounds[-1][f"{files} files, copy", name], rounds[-1][f"{files} files, restore", name] = seconds
    return figures(rounds)
