#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Time and memory of each importer, at 2,000 and at 20,000 packages. It prints a table in Markdown.

Usage: KEMBAR_BIN=build/bin tests/bench/imports.py [PACKAGES...]

Each file is imported into a new log of two nodes on this machine, and then imported again. The time is that of the
clock, until both nodes hold every row. The memory is the most that kembarctl had at once.
"""
import csv
import json
import os
import sys
import tempfile
import time
from typing import Callable

sys.path.append("/usr/lib/python3/dist-packages")  # for a Python that is not Debian's
sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "harness"))
import xlsxwriter  # noqa: E402
from cluster import Cluster, program, run  # noqa: E402

Row = dict[str, object]
WORDS = "Belanja modal pengadaan peralatan dan perlengkapan kantor untuk kecamatan"


def filler(fields: int) -> Row:
    """Makes a row about as large as a published one."""
    return {f"kolom_{i}": WORDS[:20 + i % 9] for i in range(fields)}


def rup(n: int) -> Row:
    return {"kd_rup": n, "nama_paket": f"{WORDS} {n}", "nama_satker": "Dinas Contoh", "pagu": n * 1000, **filler(25)}


def isb(n: int) -> Row:
    return {"kd_tender": n, "nama_paket": f"{WORDS} {n}", "nama_satker": "Dinas Contoh", "hps": n * 1000 + 0.78,
            "tgl_pengumuman_tender": "2026-02-11 10:00:00", **filler(25)}


def ocds(n: int) -> Row:
    tender = {"title": f"{WORDS} {n}", "value": {"amount": n * 1000, "currency": "IDR"}, "items": [filler(10)] * 15}
    return {"ocid": f"ocds-contoh-{n}", "id": "1", "date": "2026-02-11T10:00:00+07:00", "tender": tender}


def manual(n: int) -> Row:
    return {"package": f"manual/{n}", "title": f"{WORDS} {n}", "unit": "Dinas Contoh", "value": "Rp 150.000.000,00",
            "method": "Pengadaan Langsung", "vendor": "CV Contoh", "contract_number": f"{n}/SPK/2026",
            "contract_date": "5 Agustus 2026"}


def write(path: str, rows: list[Row]) -> None:
    table = [list(rows[0]), *(list(row.values()) for row in rows)]
    if path.endswith(".xlsx"):
        with xlsxwriter.Workbook(path) as book:
            sheet = book.add_worksheet()
            for number, cells in enumerate(table):
                sheet.write_row(number, 0, cells)
        return
    with open(path, "w", encoding="utf-8", newline="") as file:
        if path.endswith(".csv"):
            csv.writer(file, delimiter=";").writerows(table)
        else:
            json.dump(rows, file)


def measure(cluster: Cluster, form: str, path: str, appended: int) -> str:
    # GNU time measures a child of its own. A child of this script would count this script's memory.
    began = time.monotonic()
    done = run("/usr/bin/time", "-f", "%M", program("kembarctl"), "--node", cluster.addresses, "--output", "json",
               "import", form, path, seconds=600)
    seconds = time.monotonic() - began
    if done.code != 0 or done.json()["appended"] != appended:
        sys.exit(f"error: {done}")
    return f"{seconds:.2f} s, {int(done.err.split()[-1]) // 1024} MiB"


def main() -> None:
    sizes = [int(word) for word in sys.argv[1:]] or [2_000, 20_000]
    jobs: list[tuple[Callable[[int], Row], str]] = [
        (rup, "json"), (rup, "csv"), (rup, "xlsx"), (isb, "json"), (ocds, "json"), (manual, "csv"), (manual, "xlsx")]
    print("| import | packages | file | first import | the same again |\n| --- | --- | --- | --- | --- |")
    for make, ending in jobs:
        for size in sizes:
            with tempfile.TemporaryDirectory(prefix="kembar-imports-") as folder:
                path = os.path.join(folder, f"rows.{ending}")
                write(path, [make(n) for n in range(1, size + 1)])
                cluster = Cluster(folder, ["tebo", "jambi"])
                try:
                    cluster.configure(usual_times=True)
                    cluster.start()
                    cluster.create_log("tebo")
                    first, again = (measure(cluster, make.__name__, path, appended) for appended in (size, 0))
                finally:
                    cluster.stop()
                print(f"| {make.__name__}, .{ending} | {size:,} | {os.path.getsize(path) / 1e6:.1f} MB "
                      f"| {first} | {again} |", flush=True)


if __name__ == "__main__":
    main()
