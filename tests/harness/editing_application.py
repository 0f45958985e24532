# SPDX-License-Identifier: Apache-2.0
"""An application that edits its rows and uploads as real ones do. It uses nothing of Kembar.

A bid belongs to a package, and a licence to none. Each holds one number, under which the table of files has its files.
"""
import collections
import dataclasses
import hashlib
import itertools
import os
import pathlib

PACKAGES = range(1, 6)
SCHEMA = f"""
CREATE TABLE paket (id int PRIMARY KEY, pagu int);
CREATE TABLE jadwal (id serial PRIMARY KEY, paket_id int REFERENCES paket, tahap text);
CREATE TABLE penawaran (id int PRIMARY KEY, paket_id int REFERENCES paket, lampiran int);
CREATE TABLE ijin (id int PRIMARY KEY, lampiran int);
CREATE TABLE content (nomor int, versi int, path text NOT NULL, ukuran int, hash text, PRIMARY KEY (nomor, versi));
INSERT INTO paket SELECT n, 0 FROM generate_series(1, {len(PACKAGES)}) n;
INSERT INTO jadwal (paket_id, tahap) SELECT id, unnest(ARRAY['umum', 'tawar']) FROM paket;
"""
MAPPING = """
[[package]]\ntable = "public.paket"\nprefix = "paket/"
[[member]]\ntable = "public.jadwal"\ncolumn = "paket_id"\nparent = "public.paket"
[[member]]\ntable = "public.penawaran"\ncolumn = "paket_id"\nparent = "public.paket"
[[attachment]]\ntable = "public.penawaran"\ncolumn = "lampiran"
[[files]]\ntable = "public.content"\nnumber = "nomor"\npath = "path"
"""
STATED = {"path": "", "size": 'size = "ukuran"\n', "hash": 'size = "ukuran"\nhash = "hash"\nalgorithm = "sha256"\n'}
# What the users see: kind, key and value.
SHOWN = """
SELECT 'budget', id, pagu::text FROM paket UNION ALL SELECT 'stage', paket_id, tahap FROM jadwal
UNION ALL SELECT 'bid', id, paket_id::text FROM penawaran
UNION ALL SELECT 'file', id, coalesce(path, 'no row has its number')
  FROM (SELECT id, lampiran FROM penawaran UNION ALL TABLE ijin) holder LEFT JOIN content ON nomor = lampiran
  WHERE lampiran IS NOT NULL;
"""


@dataclasses.dataclass
class Holder:
    """A bid, or without a package a licence."""
    key: int
    package: int | None
    number: int
    paths: list

    @property
    def table(self):
        return "penawaran" if self.package else "ijin"


class EditingApplication:
    """Each edit is one transaction. `sent` has the content of each path, as its sender made it."""

    def __init__(self, sql, folder, choices):
        self.sql, self.folder, self.random = sql, pathlib.Path(folder), choices
        self.holders, self.sent, self.resent, self.numbers = [], {}, set(), itertools.count(100)
        self.unnamed = []  # the paths that no row has ever named
        sql(SCHEMA)

    def shown(self):
        return collections.Counter(tuple(line.split("|")) for line in self.sql(SHOWN))

    def opens(self, path, folder):
        file = pathlib.Path(folder, path)
        return file.exists() and file.read_bytes() == self.sent.get(path)

    def paths(self):
        return [path for holder in self.holders for path in holder.paths]

    def upload(self, package, files):
        holder = Holder(next(self.numbers), package, next(self.numbers), [])
        self.holders.append(holder)
        values = ", ".join(str(one) for one in (holder.key, package, holder.number) if one)
        self._commit("".join(self._attach(holder) for _ in range(files))
                     + f"INSERT INTO {holder.table} VALUES ({values})")
        return holder

    def upload_without_row(self):
        self.unnamed.append(self._new_path())
        self._store(self.unnamed[-1])

    def add_file(self, holder):
        self._commit(self._attach(holder))

    def remove_attachment(self, holder):
        self._drop(holder, f"UPDATE {holder.table} SET lampiran = NULL")

    def withdraw(self, holder):
        self._drop(holder, f"DELETE FROM {holder.table}")

    def remove_file(self, holder):
        if len(holder.paths) == 1:
            self.remove_attachment(holder)
        else:
            path = holder.paths.pop(self.random.randrange(len(holder.paths)))
            self._commit(f"DELETE FROM content WHERE path = '{path}'", [path])

    def replace_file(self, holder):
        old, holder.paths[0] = holder.paths[0], self._new_path()
        self._commit(self._update(old, holder.paths[0]), [old])

    def replace_attachment(self, holder):
        number, paths = holder.number, holder.paths
        holder.number, holder.paths = next(self.numbers), []
        self._commit(self._attach(holder) + f"DELETE FROM content WHERE nomor = {number};"
                     f"UPDATE {holder.table} SET lampiran = {holder.number} WHERE id = {holder.key}", paths)

    def send_again(self, holder):
        self.resent.add(holder.paths[0])
        self._commit(self._update(holder.paths[0], holder.paths[0]))

    def save_form(self, holder):
        """As an ORM does, it writes the unchanged schedule again, under new keys."""
        self._commit(f"UPDATE paket SET pagu = {next(self.numbers)} WHERE id = {holder.package};"
                     f"DELETE FROM jadwal WHERE paket_id = {holder.package};"
                     f"INSERT INTO jadwal (paket_id, tahap) SELECT {holder.package}, unnest(ARRAY['umum', 'tawar'])")

    def _new_path(self):
        return f"{self.random.randint(2025, 2026)}/f{next(self.numbers)}.pdf"

    def _store(self, path):
        """Returns the values of its row."""
        content = self.sent[path] = self.random.randbytes(self.random.randint(100, 900))
        (self.folder / path).parent.mkdir(parents=True, exist_ok=True)
        (self.folder / path).write_bytes(content)
        return f"'{path}', {len(content)}, '{hashlib.sha256(content).hexdigest()}'"

    def _attach(self, holder):
        holder.paths.append(self._new_path())
        return f"INSERT INTO content VALUES ({holder.number}, {next(self.numbers)}, {self._store(holder.paths[-1])});"

    def _update(self, old, new):
        return f"UPDATE content SET (path, ukuran, hash) = ({self._store(new)}) WHERE path = '{old}'"

    def _drop(self, holder, statement):
        self.holders.remove(holder)
        self._commit(f"{statement} WHERE id = {holder.key}; DELETE FROM content WHERE nomor = {holder.number}",
                     holder.paths)

    def _commit(self, statements, deleted=()):
        self.sql(f"BEGIN; {statements}; COMMIT;")
        for path in deleted:
            if (self.folder / path).exists():  # ransomware may have renamed it
                os.remove(self.folder / path)
