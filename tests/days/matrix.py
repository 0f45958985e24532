# SPDX-License-Identifier: Apache-2.0
"""The failure matrix: the rows of matrix.tsv, and the cells that run on the test bed."""
import csv
import pathlib

import cells_disks
import cells_postgres
import cells_servers

CELLS = {**cells_servers.CELLS, **cells_disks.CELLS, **cells_postgres.CELLS}
EVENTS = ("stopped", "gone", "emptied", "moved", "refused", "rolled-back", "cloned", "full")


def rows():
    with pathlib.Path(__file__).with_suffix(".tsv").open(encoding="utf-8", newline="") as file:
        return list(csv.DictReader(file, delimiter="\t"))
