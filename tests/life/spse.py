# SPDX-License-Identifier: Apache-2.0
"""The application's database: its transactions, which write the diary, and the steps that work on rows."""
import asyncio
import base64
import collections
import contextlib
import itertools
import time

from diary import CONTENT, DOCUMENTS, LETTERS, PATH, RESERVED, ROW_NAME, Act, Column, Shape, cells_of
from libpq import Connection

PACKAGES = 8
# The mapping and the judge need these columns, so no step changes them by chance.
FIXED_COLUMNS = ("id", ROW_NAME, "paket_id", PATH, CONTENT)
BLOCKED_BY_KEMBAR = "SELECT 1 FROM pg_stat_activity WHERE usename = 'kembar' AND pid = ANY (pg_blocking_pids({}))"


async def until(condition):
    while not condition():
        await asyncio.sleep(0.05)


def free_columns(shape):
    return [column for column in shape.columns if column.name not in FIXED_COLUMNS]


def is_member(shape):
    return any(column.name == "paket_id" for column in shape.columns)


class NothingToDo(Exception):
    """The step finds nothing to work on, or rolls its work back."""


class Transaction:
    """It works on one table. Its notes reach the diary when it commits."""

    def __init__(self, spse, connection, table, dice):
        self.spse, self.connection, self.dice = spse, connection, dice
        self.table, self.shape = table, table and spse.diary.tables[table].newest
        self.notes, self.taken = {}, set()

    async def run(self, sql):
        return await self.spse.run(self.connection, sql)

    def note_rows(self, rows):
        for row in rows:
            self.notes[self.spse.diary.rows[self.table][row[ROW_NAME]]] = cells_of(self.shape, row)

    def note_emptied(self):
        self.notes.update({row: None for row in self.spse.diary.rows[self.table].values() if row.newest})

    async def note_shape(self, **changes):
        self.shape = self.notes[self.spse.diary.tables[self.table]] = self.shape._replace(**changes)
        self.note_rows(await self.run(f"SELECT * FROM {self.shape.name}"))

    def take(self, count):
        """Some rows on which no other transaction works."""
        free = [name for name, row in self.spse.diary.rows[self.table].items()
                if row.newest and name not in self.spse.taken and name not in self.spse.diary.vanished]
        rows = self.dice.sample(free, min(count, len(free)))
        self.taken.update(rows)
        self.spse.taken.update(rows)
        return rows

    def value(self, column):
        """A few texts are so long that PostgreSQL stores them outside their rows."""
        size = self.dice.choices((0, 400, 4000), (5, 10, 1))[0] if column.type == "text" else 0
        return f"'{self.spse.content(self.dice, size).decode()}'"

    async def create(self, name, key=True, **columns):
        """Makes a table, and goes on in that one."""
        columns = {ROW_NAME: "bigint", **columns, "harga": "numeric", "jumlah": "bigint", "uraian": "text"}
        await self.run(f"CREATE TABLE {name} (id serial {'PRIMARY KEY' * key}, "
                       + ", ".join(f"{column} {kind}" for column, kind in columns.items()) + ")")
        self.table = self.spse.name(name) if name in self.spse.diary.tables else name
        self.shape = Shape(name, tuple(Column(column, kind.split()[0], column)
                                       for column, kind in {"id": "integer", **columns}.items()))
        await self.note_shape()

    async def insert(self, count, **given):
        rows = []
        for _ in range(count):
            row = {ROW_NAME: self.spse.mark(), **{one.name: self.value(one) for one in free_columns(self.shape)}}
            if is_member(self.shape):
                row["paket_id"] = self.dice.randint(1, PACKAGES)
            rows.append({**row, **given})
        if rows:
            values = ", ".join(f"({', '.join(map(str, row.values()))})" for row in rows)
            self.note_rows(await self.run(
                f"INSERT INTO {self.shape.name} ({', '.join(rows[0])}) VALUES {values} RETURNING *"))

    async def update(self, row, change=None):
        column = self.dice.choice(free_columns(self.shape))
        change = change or f"{column.name} = {self.value(column)}"
        self.note_rows(await self.run(f"UPDATE {self.shape.name} SET {change} WHERE {ROW_NAME} = {row} RETURNING *"))

    async def delete(self, row):
        await self.run(f"DELETE FROM {self.shape.name} WHERE {ROW_NAME} = {row}")
        self.notes[self.spse.diary.rows[self.table][row]] = None


class Spse:
    # Other things depend on the rows and the names of these tables.
    LASTING = ("paket", DOCUMENTS)

    def __init__(self, dsn, diary):
        self.dsn, self.diary = dsn, diary
        self.taken = set()  # the rows on which a step works
        self._users, self._migrating, self._closed = collections.Counter(), set(), False
        self._idle = []
        self._marks, self._names = itertools.count(700_000_001), itertools.count(1)

    def mark(self):
        return str(next(self._marks))

    def name(self, stem):
        return f"{stem}_{next(self._names)}"

    def content(self, dice, size):
        return (self.mark().encode() + b" " + base64.b64encode(dice.randbytes(size * 3 // 4))).strip()

    def pick(self, number, lasting=True):
        tables = [table for table, shape in self.diary.tables.items()
                  if shape.newest and shape.versions[1][0].accepted <= time.time()
                  and (lasting or table not in self.LASTING)]
        if not tables:
            raise NothingToDo
        # A number mostly means the same table, whichever others may be chosen.
        wanted = list(self.diary.tables)[number % len(self.diary.tables)]
        return wanted if wanted in tables else tables[number % len(tables)]

    async def run(self, connection, sql):
        """Runs a statement, and notes for how long PostgreSQL shows it behind a lock of Kembar."""
        async def watch():
            await asyncio.sleep(0.5)
            with Connection(self.dsn) as watcher:
                waited = 0
                while True:
                    if await watcher.run(BLOCKED_BY_KEMBAR.format(connection.pid)):
                        waited += 0.5
                        self.diary.waits.append((waited, sql[:100]))
                    await asyncio.sleep(0.5)

        watching = asyncio.create_task(watch())
        try:
            return await connection.run(sql)
        finally:
            if not watching.cancel():
                watching.result()

    @contextlib.contextmanager
    def accepting(self, notes):
        """The new versions may exist from the start of this block on. They are accepted at its end."""
        act = Act(time.time())
        for history, value in notes.items():
            history.add(act, value)
        yield
        act.accepted = time.time()

    @contextlib.asynccontextmanager
    async def session(self, table, alone):
        """A migration has its table alone, so that each step knows the table's shape."""
        await until(lambda: not (self._closed or table in self._migrating or alone and self._users[table]))
        if not self.diary.tables[table].newest:
            raise NothingToDo
        connection = self._idle.pop() if self._idle else Connection(self.dsn)
        self._users[table] += 1
        if alone:
            self._migrating.add(table)
        try:
            yield connection
            self._idle.append(connection)
        except BaseException:
            connection.close()
            raise
        finally:
            self._users[table] -= 1
            self._migrating.discard(table)

    @contextlib.asynccontextmanager
    async def transaction(self, dice, table, alone=False, seconds=0):
        """It stays open for `seconds` after its last statement."""
        async with self.session(table, alone) as connection:
            work = Transaction(self, connection, table, dice)
            try:
                await work.run("BEGIN")
                yield work
                await asyncio.sleep(seconds)
                with self.accepting(work.notes):
                    await work.run("COMMIT")
            finally:
                self.taken -= work.taken

    @contextlib.asynccontextmanager
    async def closed(self):
        """The application has no connection during this block."""
        await until(lambda: not self._closed and not self._users.total())
        self._closed = True
        while self._idle:
            self._idle.pop().close()
        try:
            yield
        finally:
            self._closed = False

    async def install(self, dice):
        member = {"paket_id": "integer REFERENCES paket"}
        work = Transaction(self, Connection(self.dsn), None, dice)
        await work.run(f"CREATE SEQUENCE {LETTERS}")
        for name, rows, key, columns in (
                ("paket", PACKAGES, True, {}), ("penawaran", 40, True, member), ("rekanan", 10, True, {}),
                ("riwayat", 6, False, {}), (DOCUMENTS, 0, True, {**member, PATH: "text", CONTENT: "text"})):
            await work.create(name, key, **columns)
            await work.insert(rows)
        with self.accepting(work.notes):
            self._idle.append(work.connection)

    # -- steps

    async def write(self, dice, table, how, rows, seconds):
        async with self.transaction(dice, self.pick(table), seconds=seconds) as work:
            if how in ("insert", "mixed"):
                await work.insert(rows)
            for row in work.take(0 if how == "insert" else rows):
                what = dice.choice(("update", "delete")) if how == "mixed" else how
                if what == "update" or work.table in self.LASTING:
                    await work.update(row)
                elif what == "rekey":
                    await work.update(row, "id = DEFAULT")
                else:
                    await work.delete(row)

    async def keep_open(self, dice, table, seconds, commit):
        async with self.transaction(dice, self.pick(table)) as work:
            await work.insert(2)
            await asyncio.sleep(seconds)
            for row in work.take(12):
                await work.update(row)
            if not commit:
                raise NothingToDo

    async def reserve_id(self, dice, table):
        async with self.transaction(dice, self.pick(table)) as work:
            await work.insert(1, id=RESERVED + int(self.mark()))

    async def number_letters(self, dice, letters):
        async with self.transaction(dice, "paket") as work:
            (drawn,) = await work.run(f"SELECT max(nextval('{LETTERS}')) FROM generate_series(1, {letters})")
            work.notes[self.diary.letters] = int(drawn["max"])
