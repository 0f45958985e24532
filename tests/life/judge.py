# SPDX-License-Identifier: Apache-2.0
"""Judges the outcome of a life by the application's diary. It is pure, and knows nothing of how Kembar works."""
import collections
import dataclasses
import itertools
import math

from diary import CONTENT, DOCUMENTS, PATH, ROW_NAME, cells_of, digest_of
from steps import BREAK_THE_STREAM, CHANGES, MAY_LOSE_ROWS

WAIT_MAX_S = 5
INCIDENT_MIN = 100  # so many deleted rows or files may be an incident (docs/more/incidents.md)
# After these steps, an old row may have no table, or another row may have its key.
END_A_TABLE = {"drop_table", "rename_table", "truncate"}
REWRITE_A_TABLE = {"vacuum_full", "retype_column", "add_column", "truncate"}
# They begin the capture of the files anew, or its watch of a file.
MAY_HIDE_A_WRITE = {"kill", "wrong_clock", "reload_dump", "remap", "audit", "move"}
MAKE_TABLES_ANEW = {"reload_dump", "rebuild_table"}

Fault = collections.namedtuple("Fault", "kind text")
# Kembar had stated this moment at the time `heard`. The mirror had no record after `held` then.
Hearing = collections.namedtuple("Hearing", "moment heard held")
# `columns`: [(name, type)]. `rows`: [{column: text}].
Table = collections.namedtuple("Table", "columns rows")
# `cause`: "first copy", "migration", "incident", "failover" or "other".
Refusal = collections.namedtuple("Refusal", "cause text")
# `restore package` as of this hearing, with the tables before and after it. `tried`, `done`: its dry run and the real
# one have ended with 0. `asked`: the columns for which the operator had to give a value.
Repair = collections.namedtuple("Repair", "package hearing before after tried done said asked taken", defaults=[()])


@dataclasses.dataclass
class Outcome:
    """What was seen of Kembar."""
    hearings: list = dataclasses.field(default_factory=list)
    logged: dict = dataclasses.field(default_factory=dict)  # the mirror's first record with each mark and digest
    alarms: dict | None = None  # {id: text} when the office should have come to rest; None: it had no time for that
    stalled: bool = False  # the moment had not passed the last step by then
    ended: list = dataclasses.field(default_factory=list)  # the last words of programs that ended by themselves
    refusals: list = dataclasses.field(default_factory=list)
    taken_over: bool = False
    named: set | None = None  # the paths that the plan has named; None: this release names none
    given_up: set = dataclasses.field(default_factory=set)  # those of them for which it has no command
    keeps_rows: bool = False  # the takeover has said that it brings rows which the database had lost
    # What the application finds when the operator has typed the printed commands.
    tables: dict = dataclasses.field(default_factory=dict)
    files: dict = dataclasses.field(default_factory=dict)  # {path: digest}
    last_good: set = dataclasses.field(default_factory=set)  # the rows that an incident's last good moment restores
    unusable: list = dataclasses.field(default_factory=list)  # the errors of the next inserts and uploads
    next_letter: float = math.inf
    repair: Repair | None = None

    def refused(self, cause):
        return any(refusal.cause == cause for refusal in self.refusals)


def mark_in(cell):
    mark = (cell or " ").split(" ")[0]
    return mark if len(mark) >= 9 and mark.isdigit() else None


def has_left_its_key(history, moment=0, until=math.inf):
    versions = itertools.dropwhile(lambda cells: cells is None, history.since(moment, until))
    return len({cells and cells.get(("id", 0), "") for cells in versions}) > 1


def alarms_called_for(diary):
    def gone(histories):
        return sum(value is None for history in histories for _, value in history.versions[1:])

    called = set()
    if diary.vanished:
        called |= {"rows-vanished", "rows-lost"}
    kinds = {kind for kind, _ in diary.steps}
    histories = [history for rows in diary.rows.values() for history in rows.values()]
    # A deletion that the stream had not brought yet looks like a row that the reset or the dump has lost.
    if kinds & MAY_LOSE_ROWS and any(map(has_left_its_key, histories)):
        called |= {"rows-vanished", "rows-lost"}
    # The log keeps such a row, and then rightly misses the file that was deleted with it.
    if kinds & MAY_LOSE_ROWS and gone(diary.rows.get(DOCUMENTS, {}).values()):
        called.add("packages-incomplete")
    # A dump ends the identity of a table. So one that also has a new name looks like a table that the dump has lost.
    if {"reload_dump", "rename_table"} <= kinds:
        called |= {"rows-vanished", "rows-lost"}
    if sum(gone(rows.values()) for rows in diary.rows.values()) >= INCIDENT_MIN:
        called.add("rows-lost")
    if gone(diary.documents.values()) >= INCIDENT_MIN:
        called.add("files-lost")
    if called & {"rows-lost", "files-lost"}:
        called.add("standby-at-last-good")
    # Unless the agent sees such a write, it looks like damage and a `chown`.
    if diary.disguised and kinds & MAY_HIDE_A_WRITE:
        called.add("upload-damaged")
    if "init" in kinds:  # nobody has entered receivers
        called.add("no-notifier")
    if kinds.intersection(BREAK_THE_STREAM):
        called.add("history-gap")
    # The mapping names the tables with this column.
    shapes = [shape for table in diary.tables.values() for _, shape in table.versions if shape]
    members = {shape.name for shape in shapes if any(column.name == "paket_id" for column in shape.columns)}
    if members - {table.newest.name for table in diary.tables.values() if table.newest}:
        called.add("mapping-mistaken")
    return called


class Judge:
    def __init__(self, diary, outcome):
        self.diary, self.outcome = diary, outcome
        # A takeover that names no moment, and asks nobody to accept a loss, promises the first copy.
        self.moment = max([0 if outcome.refused("first copy") else diary.opened,
                           *(hearing.moment for hearing in outcome.hearings)])
        # What the disk lost before Kembar could read it was never Kembar's to keep.
        self.never_read = diary.vanished - outcome.logged.keys()
        rewritten = any(kind in REWRITE_A_TABLE for kind, _ in diary.steps)
        self.as_if_truncated = diary.emptied_on_10 if rewritten else set()
        self.kept = set(self.deleted_unseen()) if outcome.keeps_rows else set()

    def deleted_unseen(self):
        """The rows that left their keys between the moments around a reset or a reload. That may have lost them."""
        moments = [0, *(hearing.moment for hearing in self.outcome.hearings), math.inf]
        for step in (act for kind, act in self.diary.steps if kind in MAY_LOSE_ROWS):
            before = max(one for one in moments if one <= step.begun)
            after = min(one for one in moments if one >= step.accepted)
            for rows in self.diary.rows.values():
                yield from (name for name, history in rows.items() if has_left_its_key(history, before, after))

    def faults(self):
        found = [*self.false_moments(), *self.wrong_refusals(), *self.harm()]
        if self.outcome.taken_over:
            losses = [*self.lost_rows(), *self.lost_documents()]
            if not self.outcome.hearings and not self.outcome.refused("first copy"):
                losses = [Fault("first-copy-taken-for-whole", loss.text) for loss in losses]
            found += [*losses, *self.wrongly_named()]
            found += [Fault("next-write-fails", text) for text in self.outcome.unusable]
            if self.outcome.next_letter <= (self.diary.letters.since(self.moment)[0] or 0):
                found.append(Fault("number-given-twice", str(self.outcome.next_letter)))
        if self.outcome.repair:
            found += self.wrong_repair(self.outcome.repair)
        return found

    # -- Is all there that was accepted before each stated moment?

    def lacking_in_log(self, moment, heard=math.inf, held=math.inf):
        """The things of which no record up to `held` shows the version of that moment, or a later one."""
        def has(mark):
            return mark in self.outcome.logged and self.outcome.logged[mark] <= held

        for name, history in self.diary.documents.items():
            versions = history.since(moment, heard)
            if None not in versions and not any(has(one.digest) or has(one.mark) for one in versions):
                yield "file", f"{name} ({versions[0].path})"
        for table, rows in self.diary.rows.items():
            for name, history in rows.items():
                versions = history.since(moment, heard)
                if None in versions or name in self.never_read or name in self.diary.vanished and has(name):
                    continue
                if not any(all(map(has, filter(None, map(mark_in, cells.values())))) for cells in versions):
                    yield "row", f"row {name} of {table}"

    def false_moments(self):
        for hearing in self.outcome.hearings:
            for what, name in self.lacking_in_log(*hearing):
                yield Fault(f"moment-passes-{what}", f"the moment was {hearing.moment - self.diary.opened:.2f} s, but "
                                                     f"the mirror lacked {name} up to record {hearing.held}")

    def lost_rows(self):
        """Names pass from one table or column to another. So each shape since the moment may explain what is found."""
        for table, history in self.diary.tables.items():
            shapes = history.since(self.moment)
            readings = [list(self.faults_of_table(table, shape)) for shape in shapes if shape]
            if None not in shapes:
                yield from min(readings, key=lambda faults: (any(one.kind == "table-lost" for one in faults),
                                                             len(faults)))
        names = {shape.name for table in self.diary.tables.values() for shape in table.since(self.moment) if shape}
        for name in sorted(self.outcome.tables.keys() - names):
            yield Fault("deleted-is-back", f"table {name}")

    def faults_of_table(self, table, shape):
        found = self.outcome.tables.get(shape.name)
        if not found or found.columns != [(column.name, column.type) for column in shape.columns]:
            yield Fault("table-lost", f"{shape.name} has the columns {found and found.columns}")
            return
        rows, histories = {row[ROW_NAME]: row for row in found.rows}, self.diary.rows[table]
        for name, count in collections.Counter(row[ROW_NAME] for row in found.rows).items():
            if count > 1 and name not in self.kept:
                yield Fault("row-doubled", f"{shape.name} has row {name} twice")
        for name in sorted(rows.keys() - histories.keys() - self.kept, key=str):
            yield Fault("row-invented", f"{shape.name} never had row {name}")
        for name, history in histories.items():
            versions = history.since(self.moment)
            if name in rows:
                yield from self.faults_of_row(shape, rows[name], history.since(0) if name in self.kept else versions)
            elif None in versions:
                continue
            elif name not in self.diary.vanished:
                yield Fault("row-lost", f"{shape.name} lacks row {name}")
            elif name not in self.never_read | self.as_if_truncated | self.outcome.last_good:
                yield Fault("damage-deletes-row", f"{shape.name} lacks row {name}, which nobody has deleted")

    def faults_of_row(self, shape, row, versions):
        name, versions = row[ROW_NAME], list(filter(None, versions))
        if not versions:
            yield Fault("deleted-is-back", f"row {name} of {shape.name}")
            return
        for column, (key, value) in zip(shape.columns, cells_of(shape, row).items()):
            allowed = {cells[key] for cells in versions if key in cells}
            if not allowed and name in self.diary.vanished:
                continue  # the migration that made this value could not see the row
            if any(column.identity not in dict(cells.keys()) for cells in versions):
                allowed.add(None)  # the column came or went after the moment
            if value not in allowed:
                yield Fault("value-lost", f"{shape.name}.{column.name} of row {name} is {value and value[:12]}, "
                                          f"and not one of {[one and one[:12] for one in allowed]}")

    def rows_of_documents(self):
        return {row[ROW_NAME]: row for row in self.outcome.tables.get(DOCUMENTS, Table([], [])).rows}

    def lost_documents(self):
        """Reads each document as the application does: through its row, if it has one."""
        rows, files = self.rows_of_documents(), self.outcome.files
        for name, history in self.diary.documents.items():
            versions = history.since(self.moment)
            ever = [document for _, document in history.versions if document]
            if versions == [None] and not any(one.row for one in ever):
                yield from (Fault("deleted-is-back", one.path) for one in ever if one.path in files)
            if None in versions:
                continue
            if row := rows.get(versions[0].row):
                read = {files.get(row[PATH]) if row[PATH] else digest_of((row[CONTENT] or "").encode())}
            else:
                read = {files.get(one.path) for one in versions if not one.row}
            if not read & {one.digest for one in versions}:
                yield Fault("row-lacks-its-file" if row else "file-lost",
                            f"{name} is not at {row[PATH] if row else [one.path for one in versions]}")
        written = {one.digest for history in self.diary.documents.values() for _, one in history.versions if one}
        paths = {one.path for history in self.diary.documents.values() for _, one in history.versions if one}
        yield from (Fault("file-torn", path) for path in sorted(paths & files.keys()) if files[path] not in written)

    # -- Does an old tender fit today's tables?

    def wrong_repair(self, repair):
        if repair.tried != repair.done:
            yield Fault("dry-run-differs", repair.said)
        kinds = {kind for kind, _ in self.diary.steps}
        if not repair.done and not kinds & END_A_TABLE:
            yield Fault("repair-fails", repair.said)
        # In a table that was made anew, nothing tells a renamed column from a new one.
        nameless = "rename_column" in kinds and kinds & MAKE_TABLES_ANEW
        if repair.asked and not nameless and not kinds & {"retype_column", "add_column", "drop_column", *END_A_TABLE}:
            yield Fault("needless-refusal", f"a repair asks for {repair.asked}")
        for name, table in repair.before.items():
            # --overwrite replaces a row that has got an old row's key. The dry run must name its package.
            changed = collections.Counter((f"public.{name}", f"paket/{row.get('paket_id')}") for row in table.rows
                                          if row not in repair.after[name].rows)
            if "truncate" in kinds:  # the trial insert after the takeover may have such a key, and has no package
                changed[f"public.{name}", "paket/None"] -= "paket_id" in dict(table.columns)
            if changed - collections.Counter(repair.taken):
                yield Fault("repair-changes-other-rows", name)
        for table in ("paket", "penawaran", DOCUMENTS):
            shapes = self.diary.tables[table].since(self.moment)
            readings = [list(self.faults_of_repair(table, shape, repair)) for shape in shapes
                        if None not in shapes and shape.name in repair.after and
                        repair.after[shape.name].columns == [(one.name, one.type) for one in shape.columns]]
            yield from min(readings, key=len, default=[])

    def faults_of_repair(self, table, shape, repair):
        """Each value whose column still has its meaning must be back, unless the command has asked for it."""
        rows = {row[ROW_NAME]: row for row in repair.after[shape.name].rows}
        unknown = {name.removeprefix(f"public.{shape.name}.") for name in repair.asked}
        # A table that is made anew hides what has just happened to its columns. The command must say so.
        if "by-name" in repair.said and any(kind in MAKE_TABLES_ANEW for kind, _ in self.diary.steps):
            first = {(one.name, one.identity, one.meaning) for one in self.diary.tables[table].versions[1][1].columns}
            unknown |= {one.name for one in shape.columns if (one.name, one.identity, one.meaning) not in first}
        for name, history in self.diary.rows[table].items():
            versions = history.since(repair.hearing.moment, repair.hearing.heard)
            if None in versions or versions[0].get(("paket_id", 0), versions[0]["id", 0]) != repair.package:
                continue
            if name not in rows:
                if repair.done and name not in self.never_read:
                    yield Fault("repair-lacks-row", f"row {name} of {shape.name}")
                continue
            for column, (key, value) in zip(shape.columns, cells_of(shape, rows[name]).items()):
                ever = {cells.get(key) for _, cells in history.versions if cells}
                lasts = all(key in cells for cells in versions)
                stale = any(value in cells.values() for cells in versions) and value is not None
                if value not in ever and (lasts or stale) and column.name not in unknown:
                    yield Fault("repair-gives-wrong-value", f"{shape.name}.{key[0]} of row {name} is {value}"[:100])

    # -- Was a refusal or a named loss right?

    def wrong_refusals(self):
        """A refusal needs a cause in the diary. Its way on must bring the data, unless the log really lacks that."""
        outcome = self.outcome
        causes = {"first copy": not outcome.hearings,
                  "migration": any(kind in CHANGES and act.accepted >= self.moment for kind, act in self.diary.steps),
                  # The mirror may have heard of a restarted primary, but have none of its records yet.
                  "failover": any(kind in ("kill", "wrong_clock", "full_quota") for kind, _ in self.diary.steps),
                  "incident": alarms_called_for(self.diary) & {"rows-lost", "files-lost"}}
        nothing_to_bring = not outcome.hearings and any(self.lacking_in_log(self.diary.opened))
        for refusal in outcome.refusals:
            if not causes.get(refusal.cause) and not nothing_to_bring:
                yield Fault("needless-refusal", refusal.text)
        if not outcome.taken_over and not nothing_to_bring:
            yield Fault("no-takeover", outcome.refusals[-1].text)

    def wrongly_named(self):
        outcome = self.outcome
        if outcome.named is not None and not outcome.refused("first copy"):
            for row in self.rows_of_documents().values():
                if row[PATH] and row[PATH] not in outcome.files.keys() | outcome.named:
                    yield Fault("loss-not-named", row[PATH])
        for history in self.diary.documents.values():
            versions = [one for _, one in history.versions if one]
            # The loss of a first copy covers no file that had arrived, and that nobody has touched.
            given_up = versions and (versions[0].path in outcome.given_up or outcome.refused("first copy"))
            if (given_up and len(history.versions) == 2 and versions[0].digest in outcome.logged
                    and versions[0].path not in outcome.files and not outcome.refused("migration")):
                yield Fault("loss-not-real", f"the log has {versions[0].path}")

    # -- Was the office left in peace?

    def harm(self):
        for alarm, text in (self.outcome.alarms or {}).items():
            if alarm not in alarms_called_for(self.diary):
                yield Fault("alarm-left", f"{alarm}: {text}")
        if self.outcome.stalled:
            yield Fault("moment-stands-still", "the moment has not passed the last step")
        seconds, statement = max(self.diary.waits, default=(0, ""))
        if seconds > WAIT_MAX_S:
            yield Fault("statement-held-up", f"for {seconds} s: {statement}")
        yield from (Fault("statement-fails", text) for text in self.diary.errors)
        yield from (Fault("program-ends", text) for text in self.outcome.ended)
