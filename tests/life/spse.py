# SPDX-License-Identifier: Apache-2.0
"""The application's database: its transactions, which write the diary, and the steps that work on rows."""
import asyncio
import base64
import collections
import contextlib
import itertools
import os
import time

from catalog import database_of, schema_of, storage_of
from diary import CONTENT, DOCUMENTS, LETTERS, PATH, RESERVED, ROW_NAME, Act, Cause, Column, Shape, cells_of
from libpq import Connection, Refused

PACKAGES = 8
# The mapping and the judge need these columns, so no step changes them by chance.
FIXED_COLUMNS = ("id", ROW_NAME, "paket_id", PATH, CONTENT, "cap")
# A restore that lets the trigger fire gets other values.
FURNITURE = f"""
CREATE FUNCTION beri_cap() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.cap = random() * 99999; RETURN NEW; END';
CREATE TRIGGER beri_cap BEFORE INSERT OR UPDATE ON penawaran FOR EACH ROW EXECUTE PROCEDURE beri_cap();
ALTER TABLE paket ADD UNIQUE ({ROW_NAME});
ALTER TABLE {DOCUMENTS} ADD UNIQUE ({ROW_NAME});
CREATE INDEX ON penawaran (paket_id);
CREATE INDEX ON {DOCUMENTS} (lower({PATH})) WHERE {PATH} IS NOT NULL;
CREATE VIEW rekap AS SELECT p.id, count({PATH}) FROM paket p JOIN {DOCUMENTS} ON paket_id = p.id GROUP BY 1;
GRANT SELECT ON rekap TO PUBLIC;
GRANT SELECT, UPDATE (cap) ON penawaran TO laporan;
GRANT SELECT ON paket, {LETTERS} TO laporan WITH GRANT OPTION;
REVOKE ALL ON FUNCTION beri_cap() FROM PUBLIC;
COMMENT ON TABLE paket IS 'Paket tender'"""
LETTERS_MAX = 990  # a restore leaves a margin of at least 1,000 numbers (docs/more/restore.md)
INCIDENT_MIN = 100  # so many deleted rows may be an incident
MARKS, NAMES = itertools.count(700_000_001), itertools.count(1)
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
    """It works on one table at a time. Its notes reach the diary when it commits."""

    def __init__(self, spse, connection, table, dice):
        self.spse, self.connection, self.dice = spse, connection, dice
        self.notes, self.taken = {}, set()
        self.turn_to(table)

    def turn_to(self, table):
        self.table, self.shape = table, table and self.spse.diary.tables[table].newest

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
        columns = {ROW_NAME: f"bigint CHECK ({ROW_NAME} > 0)", **columns,
                   "harga": "numeric", "jumlah": "bigint", "uraian": "text"}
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
                row["paket_id"] = self.dice.choice(self.spse.packages())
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
        if await self.run(f"DELETE FROM {self.shape.name} WHERE {ROW_NAME} = {row} RETURNING 1"):
            self.notes[self.spse.diary.rows[self.table][row]] = None


class Spse:
    # Other things depend on the rows and the names of these tables.
    LASTING = ("paket", DOCUMENTS)

    def __init__(self, dsn, diary):
        self.dsn, self.diary = dsn, diary
        self.taken = set()  # the rows on which a step works
        self._users, self._migrating, self._closed = collections.Counter(), set(), False
        self._idle = []
        self._committing = asyncio.Lock()  # so the diary knows the order of the commits
        self._catalog = None  # the schema and the storage of the last commit
        self._letters = self._deleted = 0

    def mark(self):
        return str(next(MARKS))

    def name(self, stem):
        return f"{stem}_{next(NAMES)}"

    def content(self, dice, size):
        return (self.mark().encode() + b" " + base64.b64encode(dice.randbytes(size * 3 // 4))).strip()

    def packages(self):
        """Those of the first ones that no mistake has deleted. Before the first commit, these are all."""
        living = {int(row.newest["id", 0]) for row in self.diary.rows["paket"].values() if row.newest}
        return [number for number in range(1, PACKAGES + 1) if number in living or not living]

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
        yield act
        act.accepted = time.time()

    async def commit(self, work, migrates):
        catalog = (await schema_of(work), await storage_of(work)) if migrates else None
        (row,) = await work.run("SELECT txid_current_if_assigned() AS xid")
        async with self._committing:
            self._catalog = catalog or self._catalog
            with self.accepting(work.notes) as act:
                self.diary.add_commit(act, row["xid"] and int(row["xid"]), *self._catalog)
                self._note_causes(act)
                await work.run("COMMIT")

    def _note_causes(self, act):
        before, now = self.diary.commits[-2:][0].tables, self.diary.commits[-1].tables
        for table, was in before.items():
            gone = len(was.rows.keys() - (now[table].rows if table in now else ()))
            self._deleted += gone
            if gone and self._deleted >= INCIDENT_MIN:
                self.diary.causes.append(Cause("many rows deleted", act))
            if is_member(was) and was.name not in {one.name for one in now.values()}:
                self.diary.causes.append(Cause("mapped table gone", act, was.name))

    def note_foreign_commit(self, act):
        """For a command of Kembar that may have written rows. Their histories have the new versions already."""
        self.diary.add_commit(act, None, *self._catalog)
        self._note_causes(act)

    async def note_storage(self, connection):
        """For a step that has given tables new files outside a transaction."""
        work = Transaction(self, connection, None, None)
        await work.run("BEGIN")
        await self.commit(work, migrates=True)

    @contextlib.asynccontextmanager
    async def session(self, *tables, alone):
        """A migration has its table alone, and meets no other one. So each step knows the shapes of its tables."""
        await until(lambda: not (self._closed or self._migrating.intersection(tables)
                                 or alone and (self._migrating or self._users[tables[0]])))
        if not all(self.diary.tables[table].newest for table in tables if table):
            raise NothingToDo
        connection = self._idle.pop() if self._idle else Connection(self.dsn)
        self._users.update(tables)
        if alone:
            self._migrating.update(tables)
        try:
            yield connection
            self._idle.append(connection)
        except BaseException:
            connection.close()
            raise
        finally:
            self._users.subtract(tables)
            self._migrating.difference_update(tables)

    @contextlib.asynccontextmanager
    async def transaction(self, dice, *tables, alone=False, seconds=0):
        """It begins in the first table, and stays open for `seconds` after its last statement."""
        async with self.session(*tables, alone=alone) as connection:
            work = Transaction(self, connection, tables[0], dice)
            try:
                await work.run("BEGIN")
                yield work
                await asyncio.sleep(seconds)
                await self.commit(work, migrates=alone)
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
        await work.run(f"BEGIN; CREATE SEQUENCE {LETTERS}")
        self.diary.on_postgres_10 = (await work.run("SHOW server_version"))[0]["server_version"].startswith("10.")
        for name, rows, key, columns in (
                ("paket", PACKAGES, True, {}), ("penawaran", 40, True, {**member, "cap": "integer"}),
                ("rekanan", 10, True, {}), ("riwayat", 6, False, {}),
                (DOCUMENTS, 0, True, {**member, PATH: "text", CONTENT: "text"})):
            await work.create(name, key, **columns)
            await work.insert(rows)
        await work.run(FURNITURE)
        await self.commit(work, migrates=True)
        self._idle.append(work.connection)

    async def take_stock(self, uploads):
        """Begins the diary with a restored database, and returns the rows of the documents.

        The committee first deletes the rows whose files were lost, and those that have come back twice."""
        work = Transaction(self, Connection(self.dsn), None, None)
        await work.run("BEGIN")
        for name, table in (await database_of(work)).tables.items():
            work.table, work.shape = name, Shape(name, tuple(table.columns))
            last = {row[ROW_NAME]: row for row in sorted(table.rows, key=lambda row: int(row["id"]))}
            for row in table.rows:
                if row != last[row[ROW_NAME]] or row.get(PATH) and not os.path.exists(f"{uploads}/{row[PATH]}"):
                    await work.run(f"DELETE FROM {name} WHERE (id, {ROW_NAME}) = ({row['id']}, {row[ROW_NAME]})")
                    self.diary.cleared.setdefault(row[ROW_NAME], (name, []))[1].append(cells_of(work.shape, row))
            await work.note_shape()
        await self.commit(work, migrates=True)
        self._idle.append(work.connection)
        return await work.run(f"SELECT * FROM {DOCUMENTS}")

    async def stop(self, last_letter=False):
        """With `last_letter`, it has given a number that no agent has seen, unless its server was down."""
        while self._idle:
            self._idle.pop().close()
        with contextlib.suppress(Refused), Connection(self.dsn) as connection:
            await connection.run("BEGIN")
            await self._draw_letters(connection, int(last_letter), LETTERS_MAX + 1)

    async def _draw_letters(self, work, count, most=LETTERS_MAX):
        if count and self._letters + count <= most:
            self._letters += count
            (drawn,) = await work.run(f"SELECT max(nextval('{LETTERS}')) FROM generate_series(1, {count})")
            self.diary.letter = max(self.diary.letter, int(drawn["max"]))

    async def serve(self, dice):
        """One transaction of the steady work, in several tables."""
        free = sorted({self.pick(number) for number in range(len(self.diary.tables))} - self._migrating)
        tables = dice.sample(free, min(dice.choice((2, 3)), len(free)))
        async with self.transaction(dice, *tables) as work:
            await self._draw_letters(work, 1)
            for table in tables:
                work.turn_to(table)
                await work.insert(table not in self.LASTING and dice.random() < 0.5)
                for row in work.take(1):
                    await (work.update if table in self.LASTING or dice.random() < 0.85 else work.delete)(row)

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
            self.diary.causes.append(Cause("open transaction", Act(time.time(), time.time() + seconds)))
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
            await self._draw_letters(work, letters)
