# SPDX-License-Identifier: Apache-2.0
"""The tables of an office. Measurements need them, because the agent's looks at the catalog cost more with each
table, and an update costs more beside a large value."""
from typing import NamedTuple

from pg_server import PgServer

ROWS_OF_PACKAGE = 400
TABLES = 200
ROWS = 10_000
WIDE_ROWS = 300
WIDE = f"""CREATE TABLE uraian (id int PRIMARY KEY, tahap int, isi text);
INSERT INTO uraian SELECT id, 0, string_agg(md5(concat(id, '-', part)), '')
  FROM generate_series(1, {WIDE_ROWS}) id, generate_series(1, 250) part GROUP BY id;"""


class Table(NamedTuple):
    name: str
    rows: int
    parent: "Table | None" = None
    has_key: bool = True

    def is_member(self) -> bool:
        return self.parent is not None and (self.parent.name == "paket" or self.parent.is_member())

    def package_of(self, row: int) -> int:
        """By the column `induk`, as `sql` fills it."""
        if self.parent is None:
            return row
        return self.parent.package_of(1 + (row * self.parent.rows // self.rows + row % 16) % self.parent.rows)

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


def add_office_tables(server: PgServer, database: str) -> None:
    """Each row of the table `uraian` has a text of 8 kB."""
    tables = "".join(table.sql(with_more_indexes=False) for table in tables_of(ROWS, TABLES, files=100))
    server.sql(database, f"BEGIN; {tables} {WIDE} COMMIT; VACUUM ANALYZE")
