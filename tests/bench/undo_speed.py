# SPDX-License-Identifier: Apache-2.0
"""`kembar-bench undo`: a wrong UPDATE in the office of `kembar-bench takeover` is listed and undone. Meanwhile a client
keeps writing one row of that table, and notes its longest wait."""
import concurrent.futures
import contextlib
import subprocess
import tempfile
import threading
import time
from argparse import Namespace
from collections.abc import Callable

from takeover_office import TABLES_MIN, WholeOffice
from years_office import LONGEST_S

TABLE = "rincian_0"  # the largest table in the packages
SUM = f"SELECT md5(string_agg(pagu::text, ',' ORDER BY id)) FROM {TABLE}"


def longest_wait(office: WholeOffice, stop: threading.Event) -> float:
    longest = 0.0
    with subprocess.Popen(office.server.psql_args("epns"), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          text=True) as session:
        assert session.stdout
        while not stop.wait(0.05):
            began = time.monotonic()
            print(f"UPDATE {TABLE} SET tahap = tahap + 1 WHERE id = 1 RETURNING id;", file=session.stdin, flush=True)
            assert session.stdout.readline() == "1\n", "a statement of the application has failed"
            longest = max(longest, time.monotonic() - began)
    return longest


def beside_client(office: WholeOffice, what: str, operation: Callable[[], object]) -> dict[str, object]:
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as client:
        waited = client.submit(longest_wait, office, stop)
        try:
            cost = office.cost(operation, [])
        finally:
            stop.set()
    return {"what": what, "seconds": round(cost.seconds, 1), "spse_waited_s": round(waited.result(), 2),
            **({"command_mib": cost.memory_mib} if cost.memory_mib else {})}


def undo(args: Namespace) -> list[dict[str, object]]:
    assert args.tables >= TABLES_MIN, f"--tables must be at least {TABLES_MIN}"
    tempfile.tempdir = args.dir
    with contextlib.ExitStack() as stack:
        office = WholeOffice(stack, Namespace(rows=args.rows, tables=args.tables, files=100, file_bytes=100))
        rows = next(table.rows for table in office.tables if table.name == TABLE)
        assert 1 < args.changed <= rows, f"--changed must be between 2 and {rows}"
        office.start_agent()
        right = office.server.sql("epns", SUM)
        figures = [beside_client(office, "the wrong UPDATE", lambda: office.server.sql(
            "epns", f"UPDATE {TABLE} SET pagu = -1 WHERE id <= {args.changed}", LONGEST_S))]
        office.wait_streamed()
        office.wait_idle()
        figures.append(beside_client(office, "change list", lambda: office.ctl("change", "list")))
        slip = office.cluster.ctl_json("change", "list", seconds=LONGEST_S)["changes"][0]
        assert slip["rows"] == args.changed, f"the largest change has {slip['rows']} rows"
        figures.append(beside_client(office, "change undo", lambda: office.ctl(
            "change", "undo", str(slip["index"]), "--dsn", office.dsn)))
        assert office.server.sql("epns", SUM) == right, "the values have not come back"
        return figures
