# SPDX-License-Identifier: Apache-2.0
"""The model of repairs and undos. From the diary alone, it says what a command must bring back after a mistake.

It is pure, and shares no code with Kembar. A row's *place* is (its table's identity, its id). All that a Demand does
not mention must stay as it is.
"""
import dataclasses
import itertools

from diary import PATH, ROW_NAME, key_of, package_of

ID, FILE, NAME = ("id", 0), (PATH, 0), (ROW_NAME, 0)


@dataclasses.dataclass
class Demand:
    # {place: {column: the values that are right}}. A column that is left out keeps its value. If its row comes back,
    # the column is newer than the row, and may have any value that is not another column's.
    rows: dict = dataclasses.field(default_factory=dict)
    files: dict = dataclasses.field(default_factory=dict)  # {path: the digests that are right}
    optional: set = dataclasses.field(default_factory=set)  # those of these places and paths that may also stay
    named: set = dataclasses.field(default_factory=set)  # the places and paths that the answer must list
    must_refuse: bool = False
    may_refuse: bool = False


def rows_by_place(commit):
    return {(table, cells[ID]): cells for table, state in commit.tables.items() for cells in state.rows.values()}


class Hindsight:
    """The time from just before a mistake up to one commit, after which the operator types a command."""

    def __init__(self, diary, mistake, commit, time):
        self.diary, self.mistake, self.time = diary, mistake, time
        self.commits = diary.commits[mistake.before:commit + 1]
        self.states = list(map(rows_by_place, self.commits))
        self.before, self.now = self.states[0], self.states[-1]
        self.since_mistake = self.states[mistake.after - mistake.before:]  # the first is what the mistake has left
        self.tables = self.commits[-1].tables
        self.files = {path: digest for path, history in diary.files.items() if (digest := history.since(time)[0])}
        # The documents that were files before the mistake, by path.
        documents = (history.since(mistake.begun)[0] for history in diary.documents.values())
        self.documents = {one.path: one for one in documents if one and one.path}

    def migrated(self, table):
        """Today's columns whose old values Kembar may not know: those that were added, converted or cast, and those
        that were renamed in a table that was also rewritten."""
        states = [commit.tables[table] for commit in self.commits]
        rewritten = len({state.file for state in states}) > 1

        def forms_of(column):
            return {tuple((one.type, rewritten and one.name) for one in state.columns if key_of(one) == key_of(column))
                    for state in states}

        return [column for column in states[-1].columns if len(forms_of(column)) > 1]

    def was_written(self, place):
        """By the application's work. A migration does not count."""
        versions = (state.get(place, {}) for state in self.states)
        return any(old != new and (not old or not new or old.keys() == new.keys())
                   for old, new in itertools.pairwise(versions))

    def was_reused(self, path):
        """Whether the document's file was removed, and another one has been at its path since."""
        if path not in self.documents:
            return False
        versions = self.diary.files[path].since(self.mistake.begun, self.time)
        return None in versions and any(versions[versions.index(None):])

    def values_back(self, place, old, given):
        """What is right in each column if the old row is written. `given`: the values of --set, by full name."""
        table, now = self.tables[place[0]], self.now.get(place)
        lives_on = now and now[NAME] == old[NAME]
        migrated, values = self.migrated(place[0]), {}
        for column in table.columns:
            key, name = key_of(column), f"public.{table.name}.{column.name}"
            former = [value for (identity, _), value in old.items() if identity == column.identity]
            if key in old:
                values[key] = {old[key]} | ({now[key]} if now and column in migrated and name not in given else set())
            elif now:
                values[key] = {now[key], given.get(name, now[key])} | (set() if lives_on else {None})
            elif name in given:
                values[key] = {given[name]} | ({None} if former == [None] else set())
            elif former:  # it was converted, so only an empty value is known
                values[key] = {None} & set(former)
        return values


class RestoreModel:
    """`restore package` and `restore postgres --table`, as docs/more/restore.md and page 10 of the guide say."""

    def __init__(self, past, attempt):
        self.past, self.attempt, self.demand = past, attempt, Demand()
        self.overwrites = attempt.option == "--overwrite"
        self.doubted = False  # something may count as a conflict, but need not

    def run(self):
        past, demand = self.past, self.demand
        wanted = self._selected(past.before)
        earlier = {} if self.attempt.has_as_of else self._deleted_earlier(wanted)
        for place, old in (earlier | wanted).items():
            self._take_row(place, old, is_certain=place in wanted)
        if self.attempt.command == "restore package":
            self._take_files()
        if self.overwrites:
            demand.named.clear()
        if not self.attempt.option:
            demand.must_refuse, demand.may_refuse = bool(demand.named), self.doubted
        return demand

    def _selected(self, rows):
        if self.attempt.command == "restore package":
            return {place: cells for place, cells in rows.items()
                    if package_of(place[0], cells) == self.attempt.subject}
        return {place: cells for place, cells in rows.items() if place[0] == self.attempt.subject}

    def _deleted_earlier(self, wanted):
        """Without --as-of, what was deleted on purpose just before the mistake may return too."""
        rows = {}
        for commit in self.past.diary.commits[:self.past.mistake.before]:
            rows |= self._selected(rows_by_place(commit))
        return {place: cells for place, cells in rows.items() if place not in wanted}

    def _take_row(self, place, old, is_certain):
        past, demand, now, path = self.past, self.demand, self.past.now.get(place), old.get(FILE)
        if not now and past.was_reused(path) and path in past.files:
            return  # it would lead to another package's file
        if not now or self.overwrites:
            demand.rows[place] = past.values_back(place, old, self.attempt.given)
        if not is_certain or not now and past.was_reused(path):
            demand.optional.add(place)
            self.doubted |= bool(now) or past.was_reused(path)
        elif now:
            differing = {key for key in old.keys() & now.keys() if old[key] != now[key]}
            if differing - set(map(key_of, past.migrated(place[0]))):
                demand.named.add(place)
            self.doubted |= past.was_written(place)

    def _take_files(self):
        past, demand = self.past, self.demand
        for path, document in past.documents.items():
            if f"paket/{document.package}" != self.attempt.subject or past.files.get(path) == document.digest:
                continue
            if path in past.files:
                demand.named.add(path)
            if path not in past.files or self.overwrites:
                demand.files[path] = {document.digest}
            if document.row:  # the judge asks for this file if its row is written
                demand.optional.add(path)
            self.doubted |= past.was_reused(path)
        if not self.attempt.has_as_of:
            self._take_earlier_files()

    def _take_earlier_files(self):
        for history in self.past.diary.documents.values():
            for one in filter(None, history.since(0, self.past.mistake.begun)):
                if f"paket/{one.package}" != self.attempt.subject or not one.path:
                    continue
                now = self.past.documents.get(one.path)
                if now and now.package == one.package:
                    continue
                self.doubted |= one.path in self.past.files
                if one.path not in self.past.files:
                    self.demand.files.setdefault(one.path, set()).add(one.digest)
                    self.demand.optional.add(one.path)


class UndoModel:
    """`change undo` writes what is certain, and names the rest. It deletes no row, and overwrites no file."""

    def __init__(self, past):
        self.past, self.demand = past, Demand()

    def run(self):
        past, wrong = self.past, self.past.since_mistake[0]
        for place, old in past.before.items():
            if place not in wrong:
                self._take_deleted(place, old)
            elif old != wrong[place]:
                self._take_updated(place, old, wrong[place])
        self.demand.may_refuse |= self._looks_like_new_keys() or self._has_unknown_rows()
        return self.demand

    def _steps_of_mistake(self):
        return itertools.pairwise(self.past.states[:len(self.past.states) - len(self.past.since_mistake) + 1])

    def _looks_like_new_keys(self):
        """One transaction has both removed and added keys (docs/reference/limits.md, "Undo")."""
        return any(old.keys() - new.keys() and new.keys() - old.keys() for old, new in self._steps_of_mistake())

    def _has_unknown_rows(self):
        """The undo has no --set, so it may refuse a deleted row that lacks one of today's values."""
        tables = {table for old, new in self._steps_of_mistake() for table, _ in old.keys() - new.keys()}
        return any(map(self.past.migrated, tables))

    def _take_deleted(self, place, old):
        past, demand, path = self.past, self.demand, old.get(FILE)
        key_was_used = any(place in state for state in past.since_mistake)
        if key_was_used or past.was_reused(path) and path in past.files:
            demand.named.add(place)
            return
        demand.rows[place] = past.values_back(place, old, {})
        if past.was_reused(path):  # and is free again
            demand.optional |= {place, path}
        if path in past.documents:
            demand.files[path] = {past.documents[path].digest}
        if place[0] == "paket":
            self._take_folder(int(place[1]))

    def _take_folder(self, package):
        """A file that was deleted earlier may come back too, because an application may delete files before their rows.
        One that was moved may not."""
        past, demand = self.past, self.demand
        for history in past.diary.documents.values():
            versions = history.since(0, past.mistake.begun)
            last = next(filter(None, reversed(versions)), None)
            if last and last.package == package and not last.row:
                demand.files.setdefault(last.path, set()).add(last.digest)
                if last.path not in past.documents:
                    demand.optional.add(last.path)

    def _take_updated(self, place, old, wrong):
        past, demand = self.past, self.demand
        changed = {key for key in old if old[key] != wrong[key]}
        today = set(map(key_of, past.tables[place[0]].columns))
        migrated = set(map(key_of, past.migrated(place[0])))
        demand.may_refuse |= bool(changed & migrated or changed - today and migrated)
        if not all(place in state for state in past.since_mistake):
            if changed & today:
                demand.named.add(place)
            return
        for key in changed & today:
            if any(state[place][key] != wrong[key] for state in past.since_mistake):
                demand.named.add(place)
            else:
                demand.rows.setdefault(place, {})[key] = {old[key]}
