# SPDX-License-Identifier: Apache-2.0
"""The step in which the operator repairs or undoes the last mistake, in the running office.

The application rests meanwhile, so each difference is the command's. The diary then takes over what was written.
"""
import asyncio
import json
import time

from catalog import database_of
from cluster import payload_of
from diary import DOCUMENTS, ROW_NAME, Act, cells_of, digest_of, key_of, package_of
from hindsight import Hindsight
from judge_mistakes import listed_in
from libpq import Connection
from outcome import Attempt, Run
from spse import NothingToDo
from uploads import files_below
from world import DATABASE


class Mending:
    def __init__(self, chapter):
        self.world, self.keyboard, self.seen = chapter.world, chapter.keyboard, chapter.seen
        self.spse, self.uploads, self.diary = chapter.spse, chapter.uploads, chapter.diary
        self._records = {}  # the log's last record after each commit at which the office was at rest
        self._mended = None

    async def note_rest(self):
        """The log has all that the application has done."""
        status = await asyncio.to_thread(self.world.cluster.status)
        self._records[len(self.diary.commits) - 1] = status["commit_index"]

    def _look_back(self):
        return Hindsight(self.diary, self.diary.mistakes[-1], len(self.diary.commits) - 1, time.time())

    async def _numbers_of(self, mistake):
        """The numbers of its transactions, as `change list` shows them."""
        xids = {commit.xid for commit in self.diary.commits[mistake.before + 1:mistake.after + 1]} - {None}
        done = await asyncio.to_thread(self.world.cluster.ctl, "--output", "json", "log", "read",
                                       "--from", str(self._records[mistake.before]))
        numbers = {}
        for record in done.json_lines():
            if record["item"].startswith("transaction/") and (marker := json.loads(payload_of(record)))["last"]:
                numbers.setdefault(marker["xid"], record["index"])  # a later record of the schema repeats the marker
        return [number for xid, number in numbers.items() if xid in xids]

    async def _run(self, *words):
        done = await self.keyboard.type(*words, may_kill=False)
        with Connection(self.spse.dsn) as connection:
            database = await database_of(connection)
        files = {path: digest_of(content) for path, content in files_below(self.world.uploads).items()}
        return Run(done.code, done.json() if done.out.strip() else {}, done.err, database, files)

    def _values_to_set(self, past):
        """The operator knows the upgrade: {a column that it has touched: its old name, or a new value}."""
        values = {}
        for table, state in past.tables.items():
            old_names = {key_of(one): one.name for one in past.commits[0].tables[table].columns}
            for column in past.migrated(table):
                values[f"public.{state.name}.{column.name}"] = old_names.get(key_of(column)) or self.spse.mark()
        return values

    async def _attempt(self, command, words, subject=None, option=None):
        """A dry run, and then the real one. Returns the latter."""
        past, given = self._look_back(), {}
        typed = [*command.split(), *map(str, words), *filter(None, [option])]
        places = ["--dsn", self.world.office.dsn(DATABASE, user="kembar")]
        if command != "restore postgres":
            places += ["--dir", self.world.uploads]
        tried = await self._run(*typed, *places, "--dry-run")
        # A restore that fails without a conflict may be asking for values. It gets only those that the diary explains.
        if tried.code != 0 and command != "change undo" and not listed_in(tried.answer):
            given = self._values_to_set(past)
        if given:
            typed += [f"--set={column}={value}" for column, value in given.items()]
            tried = await self._run(*typed, *places, "--dry-run")
        begun, done = time.time(), await self._run(*typed, *places)
        self.seen.attempts.append(Attempt(past.mistake, len(self.diary.commits) - 1, past.time, " ".join(typed),
                                          command, subject, option, "--as-of" in words, given, tried, done))
        self._note_written(Act(begun, time.time()), done)
        return done

    def _note_written(self, act, run):
        last = self.diary.commits[-1]
        for table, state in last.tables.items():
            found = {row[ROW_NAME]: cells_of(state, row) for row in run.database.tables[state.name].rows}
            for name in found.keys() | state.rows.keys():
                if found.get(name) != state.rows.get(name):
                    self.diary.rows[table][name].add(act, found.get(name))
        self.spse.note_foreign_commit(act)
        self.diary.repairs.append(act)
        self.uploads.note_restored(act, run.database.tables[DOCUMENTS].rows)

    def _may_omit_as_of(self, past):
        """An incident asks for it. And rows from before a migration would need other values of --set."""
        shapes = {tuple(table.columns for table in commit.tables.values())
                  for commit in self.diary.commits[:past.mistake.before + 1]}
        return (past.mistake.kind == "deleted package" and len(shapes) == 1
                and not any(cause.kind == "many rows deleted" for cause in self.diary.causes))

    async def _restore(self, dice, by, then, as_of):
        past = self._look_back()
        hit = [(place[0], cells) for place, cells in past.before.items() if past.since_mistake[0].get(place) != cells]
        if not hit:
            raise NothingToDo
        tables = {table for table, _ in hit}
        packages = [package for table, cells in hit if (package := package_of(table, cells))]
        # `restore postgres` brings no files.
        if not packages or by == "table" and len(tables) == 1 and DOCUMENTS not in tables:
            command, (subject,) = "restore postgres", tables
            words, then = ["--table", f"public.{past.tables[subject].name}"], "--overwrite"
        else:
            command, subject = "restore package", dice.choice(packages)
            words = [subject]
        if as_of or not self._may_omit_as_of(past):
            words += ["--as-of", self._records[past.mistake.before]]
        if (await self._attempt(command, words, subject)).code == 0:
            return
        # The committee would not let another package lose its file.
        if command == "restore package" and ("--as-of" not in words or any(map(past.was_reused, past.documents))):
            then = "--keep-newer"
        await self._attempt(command, words, subject, then)

    # -- steps

    async def mend(self, dice, by, then, as_of):
        """If the undo refuses, the operator restores instead. If a restore refuses, the option `then` is added."""
        if not self.diary.mistakes or self.diary.mistakes[-1] is self._mended:
            raise NothingToDo
        mistake = self._mended = self.diary.mistakes[-1]
        truncate_is_unseen = mistake.kind == "reloaded table" and self.diary.on_postgres_10
        if by == "undo" and not truncate_is_unseen:
            if (await self._attempt("change undo", await self._numbers_of(mistake))).code == 0:
                return
        await self._restore(dice, by, then, as_of)
