# SPDX-License-Identifier: Apache-2.0
"""The steps that change the application's schema. With `again`, a new table or column takes the name that is free."""
from diary import ROW_NAME, Column, marks_in
from spse import NothingToDo, free_columns


def pick_column(work, number):
    columns = free_columns(work.shape)
    return columns[number % len(columns)]


async def alter(work, change):
    await work.run(f"ALTER TABLE {work.shape.name} {change}")


async def note_column(work, old, **changes):
    await work.note_shape(columns=tuple(one._replace(**changes) if one.identity == old.identity else one
                                        for one in work.shape.columns))


async def add(work, name, kind, default=""):
    await alter(work, f"ADD {name} {kind} {default}")
    await work.note_shape(columns=(*work.shape.columns, Column(name, kind, work.spse.name(name))))


async def rename(work, column, name):
    await alter(work, f"RENAME {column.name} TO {name}")
    await note_column(work, column, name=name)
    return column._replace(name=name)


async def sequence_of(work):
    return (await work.run(f"SELECT pg_get_serial_sequence('{work.shape.name}', 'id') AS name"))[0]["name"]


async def create_again(work, old):
    await work.create(old.name, **{column.name: column.type for column in old.columns if column.name == "paket_id"})
    await work.insert(4)


class Migrations:
    def __init__(self, spse):
        self.spse = spse

    def _migration(self, dice, table, lasting=True, seconds=0):
        return self.spse.transaction(dice, self.spse.pick(table, lasting), alone=True, seconds=seconds)

    async def add_table(self, dice, key, seconds):
        async with self.spse.transaction(dice, None, alone=True, seconds=seconds) as work:
            await work.create(self.spse.name("tabel"), key)
            await work.insert(6)

    async def drop_table(self, dice, table, again):
        async with self._migration(dice, table, lasting=False) as work:
            await work.run(f"DROP TABLE {work.shape.name}")
            work.note_emptied()
            work.notes[self.spse.diary.tables[work.table]] = None
            if again:
                await create_again(work, work.shape)

    async def rename_table(self, dice, table, again, seconds):
        async with self._migration(dice, table, lasting=False, seconds=seconds) as work:
            old, name = work.shape, self.spse.name("tabel")
            await alter(work, f"RENAME TO {name}")
            await work.note_shape(name=name)
            if again:
                await create_again(work, old)

    async def rebuild_table(self, dice, table):
        """For PostgreSQL this is another table. For the application it is the same."""
        async with self._migration(dice, table, lasting=False) as work:
            name, new = work.shape.name, self.spse.name("baru")
            await work.run(f"LOCK {name}; CREATE TABLE {new} (LIKE {name} INCLUDING ALL);"
                           f"INSERT INTO {new} TABLE {name};"
                           f"ALTER SEQUENCE {await sequence_of(work)} OWNED BY {new}.id;"
                           f"DROP TABLE {name}; ALTER TABLE {new} RENAME TO {name}")
            work.note_emptied()
            await work.note_shape()

    async def add_column(self, dice, table, how, seconds):
        async with self._migration(dice, table, seconds=seconds) as work:
            name, mark = self.spse.name("kolom"), self.spse.mark()
            defaults = {"default": f"NOT NULL DEFAULT {mark}", "computed": f"DEFAULT {mark}000 + random() * 999"}
            await add(work, name, "bigint", defaults.get(how, ""))
            if how == "filled":
                await work.run(f"UPDATE {work.shape.name} SET {name} = {mark}000 + {ROW_NAME} % 1000")
                await alter(work, f"ALTER {name} SET NOT NULL")
                await work.note_shape()

    async def drop_column(self, dice, table, column, again):
        async with self._migration(dice, table) as work:
            if len(free_columns(work.shape)) < 3:
                raise NothingToDo
            old = pick_column(work, column)
            await alter(work, f"DROP {old.name}")
            await work.note_shape(columns=tuple(one for one in work.shape.columns if one != old))
            if again:
                await add(work, old.name, old.type)

    async def rename_column(self, dice, table, column, how, seconds):
        async with self._migration(dice, table, seconds=seconds) as work:
            old, other = pick_column(work, column), pick_column(work, column + 1)
            renamed = await rename(work, old, self.spse.name("kolom"))
            if how == "swap":
                await rename(work, other, old.name)
                await rename(work, renamed, other.name)
            elif how == "again":
                await add(work, old.name, old.type)

    async def retype_column(self, dice, table, column, how, seconds):
        async with self._migration(dice, table, seconds=seconds) as work:
            old = pick_column(work, column)
            if how == "cast":
                kind = {"bigint": "numeric", "numeric": "numeric(22,2)", "text": "character varying"}.get(
                    old.type, "text")
                await alter(work, f"ALTER {old.name} TYPE {kind}")
                await note_column(work, old, type=kind)
            else:
                kind = dice.choice((old.type, "bigint"))
                await alter(work, f"ALTER {old.name} DROP DEFAULT, ALTER {old.name} TYPE {kind} "
                                  f"USING substring({old.name}::text FROM '^[0-9]+')::bigint * 10")
                await note_column(work, old, type=kind, meaning=old.meaning + 1)

    async def change_key(self, dice, table, key):
        """A table that loses its key gets a replica identity, as docs/reference/postgresql.md says."""
        async with self._migration(dice, table, lasting=False) as work:
            for old in await work.run("SELECT conname FROM pg_constraint WHERE contype = 'p' "
                                      f"AND conrelid = '{work.shape.name}'::regclass"):
                await alter(work, f"DROP CONSTRAINT {old['conname']}")
            await alter(work, f"ADD PRIMARY KEY ({key}), REPLICA IDENTITY DEFAULT" if key else "REPLICA IDENTITY FULL")

    async def change_sequence(self, dice, table, how):
        async with self._migration(dice, table) as work:
            name, old, new = work.shape.name, await sequence_of(work), self.spse.name("urutan")
            await work.run({
                "jump": f"SELECT setval('{old}', nextval('{old}') + 5000)",
                "rename": f"ALTER SEQUENCE {old} RENAME TO {new}",
                "replace": f"CREATE SEQUENCE {new} OWNED BY {name}.id; SELECT setval('{new}', nextval('{old}'));"
                           f"ALTER TABLE {name} ALTER id SET DEFAULT nextval('{new}'); DROP SEQUENCE {old}"}[how])
            await work.insert(2)

    async def truncate(self, dice, table, rows, restart):
        async with self._migration(dice, table, lasting=False) as work:
            await work.run(f"TRUNCATE {work.shape.name} {'RESTART IDENTITY' * restart}")
            work.note_emptied()
            await work.insert(rows)

    async def move_data(self, dice, table, what, seconds):
        """A new table gets the marks of some rows or values, and the old table loses them."""
        async with self._migration(dice, table, lasting=False, seconds=seconds) as work:
            column, marks = ROW_NAME if what == "rows" else pick_column(work, 0).name, []
            for row in work.take(4):
                found = await work.run(f"SELECT {column} FROM {work.shape.name} WHERE {ROW_NAME} = {row}")
                marks += [mark for one in found for mark in marks_in(one)]
                await (work.delete(row) if what == "rows" else work.update(row, f"{column} = {self.spse.mark()}"))
            await work.create(self.spse.name("tabel"))
            for mark in marks:
                await work.insert(1, uraian=mark)
            self.spse.diary.moved.update(marks)

    async def loosen_rule(self, dice, table):
        """It drops the table's check, and stores a row that the old schema refuses."""
        async with self._migration(dice, table, lasting=False) as work:
            for old in await work.run("SELECT conname FROM pg_constraint WHERE contype = 'c' "
                                      f"AND conrelid = '{work.shape.name}'::regclass"):
                await alter(work, f"DROP CONSTRAINT {old['conname']}")
            await work.insert(1, **{ROW_NAME: f"-{self.spse.mark()}"})

    async def vacuum_full(self, dice, table):
        table = self.spse.pick(table)
        async with self.spse.session(table, alone=True) as connection:
            await self.spse.run(connection, f"VACUUM FULL {self.spse.diary.tables[table].newest.name}")
            await self.spse.note_storage(connection)
