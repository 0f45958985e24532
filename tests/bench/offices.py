# SPDX-License-Identifier: Apache-2.0
"""`kembar-bench offices`: how soon a hub serves filled offices after a restart, with a new index, and after its loss.

Each office is a node with a link of its own. Its records come from kembar-load, and its documents from an import. No
agent and no database runs, so that one machine can hold fifty offices.
"""
import argparse
import contextlib
import os
import shutil
import subprocess
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from cluster import Node, die_with_parent, program, run, wait_for
from hub_case import bytes_in, set_blobs, wait_all_sent
from measure import memory_of
from province_case import by_log
from s3_servers import SeaweedFS

BATCH = 500  # records of one append
FILES_OF_PACKAGE = 20
LONGEST_S = 3600


def command(office: Node, name: str, *words: Any) -> list[str]:
    return [program(name), "--node", office.address, "--log", office.name, "--timeout", str(LONGEST_S),
            *map(str, words)]


def must(words: list[str]) -> None:
    done = run(*words, seconds=LONGEST_S)
    assert done.code == 0, str(done)


def fill(office: Node, hub: Node, args: argparse.Namespace) -> None:
    must(command(office, "kembarctl", "log", "create", office.name, "--primary", f"{office.name}={office.address}",
                 "--mirror", f"hub={hub.address}"))
    must(command(office, "kembar-load", "--stream", "--clients", 1, "--batch", BATCH, "--size", args.size,
                 "--records", max(args.records // BATCH, 1)))
    with tempfile.TemporaryDirectory(dir=office.folder) as folder:
        names = [f"{number}.pdf" for number in range(args.files)]
        for name in names:
            with open(f"{folder}/{name}", "wb") as file:
                file.write(os.urandom(args.bytes // args.files))
        with open(f"{folder}/rows.csv", "w", encoding="utf-8") as rows:
            rows.write("package,title,unit,value,method,vendor,contract_number,contract_date,recommendation_letter,"
                       "attachments\n")
            for first in range(0, args.files, FILES_OF_PACKAGE):
                attachments = ";".join(names[first:first + FILES_OF_PACKAGE])
                rows.write(f'paket/{first},Rehab jalan,PUPR,1000,PL,CV Maju,1,2019-08-05,,"{attachments}"\n')
        must(command(office, "kembarctl", "import", "manual", rows.name))


def append_and_leave(office: Node) -> subprocess.Popen[bytes]:
    """Returns the client of an append that waits for the hub."""
    before = office.metric("kembar_log_durable_index")
    client = subprocess.Popen(
        command(office, "kembarctl", "append", "--package", "bench/1", "--item", "new", "--file", office.config_path),
        stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, preexec_fn=die_with_parent)
    wait_for(f"the append at {office.name}", lambda: office.metric("kembar_log_durable_index") > before)
    return client


def come_back(hub: Node, nodes: list[Node], packages: int) -> dict[str, Any]:
    """Starts the hub. An office counts as Safe when the hub says so, and calls all its packages complete."""
    clients = {office.name: append_and_leave(office) for office in nodes}
    safe: dict[str, float] = {}

    def acknowledged_after(client: subprocess.Popen[bytes]) -> float:
        assert client.wait() == 0, "an append has failed"
        return time.monotonic() - began

    def all_safe() -> bool:
        assert hub.running(), hub.log_tail()
        metrics = hub.get("/metrics")[1]
        complete = by_log(metrics, "packages", ',state="complete"')
        for log, is_safe in by_log(metrics, "safe").items():
            if is_safe and complete.get(log) == packages:
                safe.setdefault(log, time.monotonic() - began)
        return len(safe) == len(nodes)

    began = time.monotonic()
    hub.start(wait=False)
    with ThreadPoolExecutor(len(nodes)) as pool, contextlib.ExitStack() as stack:
        for client in clients.values():
            stack.callback(client.kill)
        waits = pool.map(acknowledged_after, clients.values())
        wait_for("all offices to be Safe", all_safe, LONGEST_S, poll_s=0.5)
        acknowledged = list(waits)
    with open(f"/proc/{hub.process.pid}/stat", encoding="ascii") as stat:
        ticks = sum(map(int, stat.read().rpartition(")")[2].split()[11:13]))
    seconds = {"first_acknowledged_s": min(acknowledged), "last_acknowledged_s": max(acknowledged),
               "first_safe_s": min(safe.values()), "last_safe_s": max(safe.values()),
               "cpu_s": ticks / os.sysconf("SC_CLK_TCK")}
    return {**{key: round(value, 2) for key, value in seconds.items()}, "memory_mib": memory_of(hub),
            "pack_reads": int(hub.metric("kembar_bucket_reads_total")),
            "fetched_bytes": int(hub.metric("kembar_blob_exchange_received_bytes_total"))}


def measure_hub(server: SeaweedFS, count: int, args: argparse.Namespace) -> list[dict[str, Any]]:
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="kembar-bench-", dir=args.dir))
        bucket = f"hub-{count}"
        server.make_bucket(bucket)
        hub, *nodes = (Node(name, f"{folder}/{name}") for name in ["hub", *(f"office{n}" for n in range(count))])
        hub.write_config([(office.name, office.address) for office in nodes], limits=f'cache = "{args.cache}MiB"',
                         usual_times=True)
        set_blobs(hub, f'store = "s3"\nupload_after_s = 5\n{server.toml(bucket)}')
        for office in nodes:
            office.write_config([("hub", hub.address)], limits='cache = "8MiB"\nwrite_buffer = "8MiB"',
                                usual_times=True)
        for node in (hub, *nodes):
            stack.callback(node.stop)
            node.start()
        with ThreadPoolExecutor(2) as pool:
            list(pool.map(lambda office: fill(office, hub, args), nodes))
        wait_all_sent(hub)
        hub.terminate()
        hub.start()  # it turns its write-ahead logs into tables, so that all three cases begin alike
        objects = server.objects(bucket, "packs/")
        tables = sum(size for key, size in objects.items() if key.endswith(".toc"))
        sizes = {"local_mb": round(bytes_in(hub, "**/*.sst") / 10**6),
                 "tables_percent": round(100 * tables / sum(objects.values()), 3)}
        rows = []
        for after in ("restart", "new index", "loss"):
            hub.terminate()
            if after == "new index":
                shutil.rmtree(f"{hub.data}/index")
            if after == "loss":
                hub.wipe()
                must([program("kembard"), "--config", hub.config_path, "--take-bucket", min(objects).split("/")[1]])
            figures = come_back(hub, nodes, 1 + len(range(0, args.files, FILES_OF_PACKAGE)))
            rows.append({"after": after, "offices": count, **figures, **sizes})
        return rows


def offices(args: argparse.Namespace) -> list[dict[str, Any]]:
    """`cpu_ratio` compares the hub's processor time with that for the fewest offices."""
    assert min(args.files, *args.offices) > 0, "--files and --offices must be at least 1"
    with tempfile.TemporaryDirectory(prefix="kembar-bench-", dir=args.dir) as folder, contextlib.ExitStack() as stack:
        server = SeaweedFS(folder)
        stack.callback(server.stop)
        server.start().settle()
        hubs = [measure_hub(server, count, args) for count in sorted(set(args.offices))]
    return [{**row, "cpu_ratio": round(row["cpu_s"] / rows[0]["cpu_s"], 1)} for rows in zip(*hubs) for row in rows]
