# SPDX-License-Identifier: Apache-2.0
"""The steps in which somebody damages the application's data, and in which later work meets that damage.

No other step runs beside one of them.
"""
import contextlib
import time

from diary import DOCUMENTS, ROW_NAME, Mistake, key_of
from hindsight import FILE, ID, NAME, rows_by_place
from migrations import pick_column, sequence_of
from spse import NothingToDo, free_columns, is_member


def literal(value):
    return "NULL" if value is None else f"'{value}'"


class Mistakes:
    def __init__(self, spse, uploads):
        self.spse, self.uploads, self.diary = spse, uploads, spse.diary

    @contextlib.contextmanager
    def _mistake(self, kind):
        """The diary has the commits of this block as one mistake."""
        begun, before = time.time(), len(self.diary.commits) - 1
        yield
        self.diary.mistakes.append(Mistake(kind, begun, before, len(self.diary.commits) - 1))

    def _take(self, work, count):
        if rows := work.take(count):
            return rows
        raise NothingToDo

    def _other_package(self, dice, cells):
        return dice.choice([one for one in self.spse.packages() if str(one) != cells["paket_id", 0]])

    async def _refill(self, work, old_rows, refill):
        if refill != "old rows":
            await work.insert(len(old_rows) // 2)
            return
        # An old export lacks some rows, and has other values in a few.
        for number, cells in enumerate(work.dice.sample(old_rows, len(old_rows) * 2 // 3)):
            values = {column.name: literal(cells[key_of(column)]) for column in work.shape.columns}
            if number < 2:
                values[pick_column(work, 0).name] = self.spse.mark()
            await work.insert(1, **values)

    # -- steps

    async def wrong_update(self, dice, table, column, rows, how):
        with self._mistake("wrong update"):
            async with self.spse.transaction(dice, self.spse.pick(table)) as work:
                moves = how == "package" and is_member(work.shape) and work.table != DOCUMENTS
                change = (f"paket_id = {dice.choice(self.spse.packages())}" if moves else
                          f"{pick_column(work, column).name} = {self.spse.mark()}")
                for row in self._take(work, rows):
                    await work.update(row, change)

    async def wrong_delete(self, dice, table, rows):
        with self._mistake("wrong delete"):
            async with self.spse.transaction(dice, self.spse.pick(table)) as work:
                deleted = self._take(work, rows)
                for row in deleted:
                    await work.delete(row)
            self.uploads.drop(lambda document: document.row in deleted)

    async def reload_table(self, dice, table, refill, transactions):
        table = self.spse.pick(table)
        old_rows = list(self.diary.commits[-1].tables[table].rows.values())
        if not old_rows:
            raise NothingToDo
        with self._mistake("reloaded table"):
            async with self.spse.transaction(dice, table, alone=True) as work:
                await work.run(f"TRUNCATE {work.shape.name} {'RESTART IDENTITY' * (refill == 'old keys')}")
                work.note_emptied()
                if transactions == 1:
                    await self._refill(work, old_rows, refill)
            if transactions == 2:
                async with self.spse.transaction(dice, table) as work:
                    await self._refill(work, old_rows, refill)

    async def delete_package(self, dice):
        """It is one with files, if there is any."""
        packages = self.spse.packages()
        with_files = {one.newest.package for one in self.diary.documents.values() if one.newest and one.newest.path}
        package = dice.choice(sorted(with_files.intersection(packages)) or packages)
        members = [table for table, shape in self.diary.tables.items() if shape.newest and is_member(shape.newest)]
        with self._mistake("deleted package"):
            async with self.spse.transaction(dice, *members, "paket") as work:
                for table, column in (*((one, "paket_id") for one in members), ("paket", "id")):
                    work.turn_to(table)
                    for row in await work.run(f"SELECT {ROW_NAME} FROM {work.shape.name} WHERE {column} = {package}"):
                        await work.delete(row[ROW_NAME])
            self.uploads.drop(lambda document: document.package == package)

    async def meet_mistake(self, dice, how):
        """Later work on what the last mistake has touched. It edits or deletes a row with wrong values, or gives the
        key or the path of a deleted row to a new one, in another package."""
        if not self.diary.mistakes:
            raise NothingToDo
        mistake, commits = self.diary.mistakes[-1], self.diary.commits
        before, wrong, now = (rows_by_place(commits[n]) for n in (mistake.before, mistake.after, -1))
        updated = [place for place, cells in before.items() if wrong.get(place, cells) != cells and place in now]
        deleted = [place for place in before if place not in wrong and place not in now and place[0] != "paket"]
        free_files = [before[place] for place in deleted
                      if before[place].get(FILE) and not self.diary.files[before[place][FILE]].newest]
        if how == "path" and free_files:
            cells = dice.choice(free_files)
            await self.uploads.upload_at(dice, cells[FILE], self._other_package(dice, cells))
        elif updated and (how not in ("key", "path") or not deleted):
            place = dice.choice(updated)
            changed = {key for key, value in before[place].items() if value != wrong[place][key]}
            await self._work_on(dice, place[0], now[place][NAME], how, changed)
        elif deleted:
            place = dice.choice(deleted)
            await self._take_key(dice, place[0], before[place])
        else:
            raise NothingToDo

    async def _work_on(self, dice, table, row, how, changed):
        async with self.spse.transaction(dice, table) as work:
            columns = [column for column in free_columns(work.shape)
                       if (key_of(column) in changed) == (how != "other value")]
            if how == "deletion" and table not in self.spse.LASTING:
                await work.delete(row)
            else:
                await work.update(row, columns and f"{columns[0].name} = {self.spse.mark()}")

    async def _take_key(self, dice, table, old):
        async with self.spse.transaction(dice, table) as work:
            (sequence,) = await work.run(f"SELECT last_value, is_called FROM {await sequence_of(work)}")
            if int(old[ID]) > int(sequence["last_value"]) or sequence["is_called"] == "f":
                raise NothingToDo  # the sequence was restarted, and will give this key itself
            package = {"paket_id": self._other_package(dice, old)} if is_member(work.shape) else {}
            await work.insert(1, id=old[ID], **package)
