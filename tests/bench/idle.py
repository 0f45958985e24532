# SPDX-License-Identifier: Apache-2.0
"""The measurement `idle` of kembar-bench: what an office costs in a day on which nobody works. The office has default
settings and certificates, and its mirror is at the other end of a real line."""
import contextlib
import os
import tempfile
import time
from argparse import Namespace
from functools import partial
from pathlib import Path
from typing import Any

import cluster
import line
import pg_server
from apart import each_apart
from builds import cpu_seconds, cpu_with_children
from line_office import LineOffice

DAY_S = 86_400
PROGRAMS = ("kembard", "kembarctl", "kembar-agent")


def stored_bytes(data: str) -> int:
    """What a node has put into its write-ahead logs and packs, without the zeros that it writes ahead. The index is
    stored much later, and signed notes are thinned, so neither counts."""
    files = [path for path in Path(data).rglob("*") if path.suffix in (".log", ".pack")]
    return sum(len(path.read_bytes().rstrip(b"\0")) for path in files)


def per_day(programs: str, seconds: float, settle_s: float) -> dict[str, float]:
    cluster.BIN = programs
    with contextlib.ExitStack() as stack:
        office = LineOffice(stack)
        wire, sites, agent = office.wire, office.sites, office.agent
        time.sleep(settle_s)

        def counts() -> dict[str, float]:
            """Asks nothing across the line."""
            carried = wire.carried()
            return {"records": sites["tebo"].metric("kembar_log_commit_index"),
                    "bytes written at the mirror": stored_bytes(sites["jambi"].data),
                    "packets on the line": carried.packets, "bytes on the line": carried.payload,
                    "bytes on the line, with headers": carried.bytes,
                    "processor seconds of Kembar": cpu_seconds([*sites, agent]),
                    "processor seconds on SPSE's server": sum(
                        cpu_with_children(one.process.pid) for one in (agent, sites["tebo"], office.server))}

        before, began = counts(), time.monotonic()
        time.sleep(seconds)
        after, days = counts(), (time.monotonic() - began) / DAY_S
        status = sites.status()
        stale = [one["name"] for one in status["evidence"] if one["name"].startswith("capture/") and not one["ok"]]
        assert status["state"] == "protected" and not stale, f"the office of {programs} does not work: {status}"
        return {what: (after[what] - before[what]) / days for what in before}


def idle(args: Namespace) -> list[dict[str, Any]]:
    assert args.seconds > 0 and args.settle >= 0, "--seconds must be above 0, and --settle at least 0"
    assert os.path.isdir(args.dir), f"--dir {args.dir} is no directory"
    folders = [cluster.BIN, *([os.path.abspath(args.beside)] if args.beside else [])]
    for path in (os.path.join(folder, name) for folder in folders for name in PROGRAMS):
        assert os.access(path, os.X_OK), f"there is no program {path}"
    assert not (missing := pg_server.absent() or line.absent()), missing
    tempfile.tempdir = args.dir
    offices = [partial(per_day, folder, args.seconds, args.settle) for folder in folders]
    ours, *others = each_apart(offices, len(offices))
    rows: list[dict[str, Any]] = [{"what": what, "per_day": round(value)} for what, value in ours.items()]
    for theirs in others:
        for row in rows:
            beside = theirs[row["what"]]
            row.update(beside=round(beside), ratio=round(ours[row["what"]] / beside, 2) if beside else None)
    return rows
