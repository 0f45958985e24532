# SPDX-License-Identifier: Apache-2.0
"""`kembar-bench bucket`: what a hub needs that mirrors many logs and keeps their documents in SeaweedFS."""
import argparse
import contextlib
import os
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from cluster import Cluster, wait_for
from compare import create_log
from documents_case import DocumentsAgent
from hub_case import RoomWatch, add_document, bytes_in, set_blobs, wait_all_sent
from measure import memory_of, write_files
from s3_servers import SeaweedFS

FIRST_BYTES = 100_000  # the document that opens a pack in each log


def fill(cluster: Cluster, server: SeaweedFS, stack: contextlib.ExitStack, args: argparse.Namespace) -> float:
    """Returns the seconds that the documents of the large log took from the office to the hub."""
    def open_log(number: int) -> None:
        log = f"office-{number}" if number else cluster.log
        create_log(cluster, log)
        add_document(cluster, log, os.path.join(cluster.folder, "imports", log), os.urandom(FIRST_BYTES))

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(open_log, range(args.logs)))
    uploads = os.path.join(cluster.folder, "uploads")
    write_files(uploads, args.files, args.bytes)
    server.settle()
    agent = DocumentsAgent("uploads", os.path.join(cluster.folder, "agent"))
    stack.callback(agent.stop)
    began = time.monotonic()
    agent.write_config(cluster, uploads, "canary_every_s = 0").start()
    wait_for("the documents", lambda: agent.documents("files") == args.files, 3600, poll_s=0.2)
    seconds = time.monotonic() - began
    agent.terminate()
    return seconds


def bucket(args: argparse.Namespace) -> list[dict[str, Any]]:
    """One node stands for the servers of all offices. The other one is the hub."""
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="kembar-bench-", dir=args.dir))
        server = SeaweedFS(os.path.join(folder, "s3"))
        stack.callback(server.stop)
        server.start().make_bucket("hub")
        cluster = Cluster(folder, ("tebo", "jambi"))
        stack.callback(cluster.stop)
        cluster.configure(usual_times=True)
        hub = cluster["jambi"]
        blobs = f'store = "s3"\nlocal_room = "{args.room}MiB"\n{server.toml("hub")}'
        set_blobs(hub, blobs)
        cluster.start()
        with RoomWatch(hub, every_s=0.5) as room:
            seconds = fill(cluster, server, stack, args)
        set_blobs(hub, blobs + "upload_after_s = 1\n")
        hub.reload()
        wait_all_sent(hub)
        began = time.monotonic()
        cluster.ctl("--log", cluster.log, "restore", "documents", "--at", hub.name, "--to", f"{folder}/restored",
                    seconds=3600)
        restore_seconds = time.monotonic() - began
        held, chunks = hub.metric("kembar_blob_bytes"), hub.metric("kembar_blob_chunks")
        documents = args.logs + args.files
        figures = [("logs", args.logs, ""), ("documents", documents, ""), ("chunks", chunks, ""),
                   ("their size", held / 10**6, "MB"), ("the hub's memory, at most", memory_of(hub), "MiB"),
                   ("local room", args.room, "MiB"), ("packs on the local disk, at most", room.most / 2**20, "MiB"),
                   ("packs sent", hub.metric("kembar_bucket_writes_total"), ""),
                   ("bytes in the bucket for a byte", sum(server.objects("hub").values()) / held, ""),
                   ("from the office to the hub", args.bytes / seconds / 10**6, "MB/s"),
                   ("restore from the bucket", args.bytes / restore_seconds / 10**6, "MB/s"),
                   ("reads of that restore", hub.metric("kembar_bucket_reads_total"), "")]
        hub.terminate()
        hub.start()  # it turns its write-ahead logs into tables
        figures += [("index for a chunk", bytes_in(hub, "blobs/*.sst") / chunks, "bytes"),
                    ("records for a document", (bytes_in(hub, "*.sst") + bytes_in(hub, "index/*.sst")) / documents,
                     "bytes")]
    return [{"what": what, "value": round(value) if value >= 100 or value % 1 == 0 else float(f"{value:.4g}"),
             "unit": unit} for what, value, unit in figures]
