# SPDX-License-Identifier: Apache-2.0
"""The office of `kembar-bench takeover`. Like SPSE's, it has a few large tables and many small ones, keys and indexes,
and rows that lead to files through a table of files."""
import contextlib
import hashlib
import os
import random
import time
from argparse import Namespace

from office_tables import tables_of
from years_office import LONGEST_S, Office

TABLES_MIN = 8
FILES_OF_FOLDER = 55
MAPPING = """
[[package]]
table = "public.paket"
prefix = "paket/"
title = "nama"
value = "pagu"
[[files]]
table = "public.content"
number = "id"
path = "path"
size = "ukuran"
hash = "hash"
algorithm = "md5"
[[attachment]]
table = "public.dokumen"
column = "lampiran"
"""


class WholeOffice(Office):
    def __init__(self, stack: contextlib.ExitStack, args: Namespace) -> None:
        self.tables = tables_of(args.rows, args.tables, args.files)
        self.file_bytes, self.bytes = args.file_bytes, 0
        super().__init__(stack, args.files, args.rows)

    def _fill(self, files: int) -> None:
        self.packages = self.tables[0].rows
        # A takeover also brings the roles, so the database needs a plain owner.
        self.server.drop_database("epns")
        self.server.office = "epns"
        self.server.create_database("epns")
        self.dsn = self.server.dsn("epns", user="kembar")
        self._write_uploads(files)
        self.server.sql("epns", "".join(table.sql(table.rows > self.rows // 50) for table in self.tables) +
                        "CREATE TABLE content (id numeric(19) PRIMARY KEY, path text, ukuran bigint, hash text);\n"
                        f"\\copy content FROM '{self.path('content.csv')}' CSV\nVACUUM ANALYZE;", LONGEST_S)
        with open(self.path("mapping.toml"), "w", encoding="ascii") as mapping:
            mapping.write(MAPPING)
            mapping.writelines(f'[[member]]\ntable = "public.{table.name}"\ncolumn = "induk"\n'
                               f'parent = "public.{table.parent.name}"\n'
                               for table in self.tables if table.parent and table.is_member())

    def _write_uploads(self, files: int) -> None:
        """Most files are smaller than the mean, and none can be compressed. Those of the last 2 % of the packages
        are new, and the others are spread over the years before."""
        now, (documents,) = time.time(), (table for table in self.tables if table.name == "dokumen")
        sizes = random.Random(files)
        with open(self.path("content.csv"), "w", encoding="ascii") as table:
            for number in range(1, files + 1):
                day = number // FILES_OF_FOLDER
                name = f"{2020 + day // 360}/{day // 30 % 12 + 1:02}/{day % 30 + 1:02}/{number}-surat-penawaran.pdf"
                content = os.urandom(16 + int(sizes.expovariate(1 / self.file_bytes)))
                os.makedirs(os.path.dirname(self.path(f"uploads/{name}")), exist_ok=True)
                with open(self.path(f"uploads/{name}"), "wb") as file:
                    file.write(content)
                if documents.package_of(number) <= 0.98 * self.packages:
                    then = now - (60 + 3_000 * (1 - number / files)) * 86_400
                    os.utime(file.name, (then, then))
                table.write(f"{number},{name},{len(content)},{hashlib.md5(content).hexdigest()}\n")
                self.bytes += len(content)
