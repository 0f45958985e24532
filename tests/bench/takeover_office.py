# SPDX-License-Identifier: Apache-2.0
"""The office of `kembar-bench takeover`. Like SPSE's, it has a few large tables and many small ones, keys and indexes,
and rows that lead to files through a table of files."""
import contextlib
import hashlib
import os
import random
from argparse import Namespace
from typing import NamedTuple

from years_office import LONGEST_S, Office

ROWS_OF_PACKAGE = 400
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


class Table(NamedTuple):
    name: str
    rows: int
    parent: "Table | None" = None
    has_key: bool = True

    def is_member(self) -> bool:
        return self.parent is not None and (self.parent.name == "paket" or self.parent.is_member())

    def sql(self, with_more_indexes: bool) -> str:
        parents = self.parent.rows if self.parent else 1
        attachment = ", n::numeric(19) AS lampiran" if self.name == "dokumen" else ""
        text = f"""CREATE TABLE {self.name} AS SELECT n::numeric(19) AS id,
            (1 + (n::bigint * {parents} / {self.rows} + n % 16) % {parents})::numeric(19) AS induk,
            'Pekerjaan konstruksi ' || substr(md5(n || '{self.name}'), 1, 14) AS nama,
            md5('{self.name}' || n) || repeat(' menurut kerangka acuan kerja', n % 6) AS keterangan,
            (n::bigint * 2654435761 % 2000000000)::numeric(19, 2) AS pagu, n % 5 AS tahap, 'U'::char AS audittype,
            'PANITIA' || n % 50 AS audituser, timestamp '2020-01-06' + n * interval '97 s' AS auditupdate{attachment}
            FROM generate_series(1, {self.rows}) n;"""
        text += f"ALTER TABLE {self.name} {'ADD PRIMARY KEY (id)' if self.has_key else 'REPLICA IDENTITY FULL'};"
        if self.parent:
            text += (f"CREATE INDEX ON {self.name} (induk);"
                     f"ALTER TABLE {self.name} ADD FOREIGN KEY (induk) REFERENCES {self.parent.name};")
        return text + (f"CREATE INDEX ON {self.name} (auditupdate);\n" if with_more_indexes else "\n")


def tables_of(rows: int, tables: int, files: int) -> list[Table]:
    """All tables but the table of files. The first one has the packages."""
    packages = Table("paket", max(rows // ROWS_OF_PACKAGE, 1))
    firms = Table("rekanan", packages.rows)
    bidders = Table("peserta", 8 * packages.rows, packages)
    fixed = [packages, firms, bidders, Table("dokumen", files, bidders), Table("akses", rows // 4, firms),
             Table("masuk", rows // 30, has_key=False)]
    left = rows - files - sum(table.rows for table in fixed)
    shares = [1 / number for number in range(1, tables - len(fixed))]
    parents = (bidders, firms, packages, None)
    return fixed + [Table(f"rincian_{number}", max(int(left * share / sum(shares)), 1), parents[number % len(parents)])
                    for number, share in enumerate(shares)]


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
        """Most files are smaller than the mean, and none can be compressed."""
        sizes = random.Random(files)
        with open(self.path("content.csv"), "w", encoding="ascii") as table:
            for number in range(1, files + 1):
                day = number // FILES_OF_FOLDER
                name = f"{2020 + day // 360}/{day // 30 % 12 + 1:02}/{day % 30 + 1:02}/{number}-surat-penawaran.pdf"
                content = os.urandom(16 + int(sizes.expovariate(1 / self.file_bytes)))
                os.makedirs(os.path.dirname(self.path(f"uploads/{name}")), exist_ok=True)
                with open(self.path(f"uploads/{name}"), "wb") as file:
                    file.write(content)
                table.write(f"{number},{name},{len(content)},{hashlib.md5(content).hexdigest()}\n")
                self.bytes += len(content)
