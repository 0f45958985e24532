# SPDX-License-Identifier: Apache-2.0
"""All that the judge excuses. Each entry quotes its sentence of docs/reference/limits.md, and covers only the rows,
columns or files concerned. planted.py has a fault just outside each one."""
import collections
import itertools
import re

from alarms import INCIDENT
from diary import DOCUMENTS, PATH, key_of, package_of

Excuse = collections.namedtuple("Excuse", "sentence kinds covers")
EXCEPTIONS = {}
OF_ROWS = "row-missing row-extra value-differs "


def exception(sentence, kinds):
    """The function says whether it covers a fault of one of these kinds."""
    def add(covers):
        EXCEPTIONS[covers.__name__.replace("_", " ")] = Excuse(sentence, set(kinds.split()), covers)
    return add


def excuse_for(diary, seen, fault):
    return next((name for name, one in EXCEPTIONS.items()
                 if fault.kind in one.kinds and one.covers(diary, seen, fault)), None)


def had_since(diary, moment, fault):
    """Whether the row was as it is found, at that moment or later."""
    versions = diary.rows[fault.table][fault.row].since(moment)
    if fault.kind == "row-missing":
        return None in versions
    found = fault.value if fault.kind == "row-extra" else {fault.column: fault.value}
    return any(found.keys() & cells.keys() and all(cells.get(key, value) == value for key, value in found.items())
               for cells in filter(None, versions))


def column_came_or_went(diary, moment, fault):
    return diary.has_changed(moment, fault.table, lambda state: fault.column in map(key_of, state.columns))


def is_named(diary, names, fault):
    return any(f"public.{shape.name}.{one.name}" in names for shape in diary.tables[fault.table].since(0) if shape
               for one in shape.columns if one.identity == fault.column[0])


@exception("Until the initial sync has finished, the log has no consistent state, so the takeover restores only what "
           "has arrived.",
           OF_ROWS + "database-missing file-missing document-lost loss-not-named no-takeover")
def first_copy(diary, seen, fault):
    if seen.moment or not seen.refused("first copy"):
        return False
    if not seen.answer:
        return not seen.log.files and not seen.log.xids
    unfinished = {source.partition("/")[0] for source in seen.answer["shortfall"]["unfinished"]}
    if not any(seen.log.rows.values()):  # that capture has not begun, so the log does not know its name
        unfinished.add("postgres")
    if fault.kind in ("file-missing", "document-lost", "loss-not-named"):
        return ("documents" in unfinished and fault.value and not seen.log.file_at(fault.value)
                or "postgres" in unfinished and fault.row)
    return "postgres" in unfinished and (fault.kind.endswith("-missing") or had_since(diary, 0, fault))


@exception("The rows are those of one commit, and the schema is that of any commit since the recovery point.",
           "schema-of-another-commit value-differs row-missing needless-refusal")
def late_schema(diary, seen, fault):
    """A column that the migration has ended keeps a row's last value. It is empty if the row was written since.
    A row after the moment that the older schema refuses is named. Only such a row has a negative name."""
    if fault.kind in ("row-missing", "needless-refusal"):
        late = {name for rows in diary.rows.values() for name, history in rows.items()
                if name.startswith("-") and not history.since(seen.moment)[0]}
        return seen.refused("loosened rule") and (fault.row in late or late and fault.value == "loosened rule")
    if fault.kind == "schema-of-another-commit":
        return True
    versions = list(filter(None, diary.rows[fault.table][fault.row].since(seen.moment)))
    later = [cells for cells in versions if fault.column not in cells]
    last = [cells[fault.column] for cells in versions if fault.column in cells][-1:]
    if not later or fault.column in versions[-1]:
        return False
    return [fault.value] == last or fault.value is None and (not last or len(later) > 1)


@exception("In a table that was created, recreated or dropped after the recovery point, each row is restored as it was "
           "at the recovery point or at some later time.",
           OF_ROWS + "needlessly-unknown")
def uncopied_table(diary, seen, fault):
    """PostgreSQL 10 shows a TRUNCATE only as a new file. The catalog hides the name of what a waiting commit makes."""
    if fault.text == "public.?":
        made = {frozenset({name for name, _ in one.schema} | {table.oid for table in one.tables.values()})
                for one in diary.commits_since(seen.moment)}
        return len(made) > 1 and diary.waiting_since < diary.commits[-1].act.begun
    if not fault.table or not diary.has_changed(seen.moment, fault.table,
                                                lambda state: (state.oid, diary.on_postgres_10 and state.file)):
        return False
    return fault.kind == "needlessly-unknown" or had_since(diary, seen.moment, fault)


@exception("After a table is rewritten, PostgreSQL's catalog does not show whether a column was only renamed or "
           "altered, or had its values converted.",
           "needlessly-unknown repair-asks")
def altered_and_rewritten(diary, seen, fault):
    """A repair may ask for such a column. With the old value that it offers, each row must come back as it was."""
    def lines_of(state, column):
        names = {one.name for one in state.columns if one.identity == column}
        return frozenset(line.split(" ", 2)[2] for _, line in state.lines
                         if line.startswith("column ") and line.split()[2] in names)

    since, columns = seen.moment, fault.value
    if fault.kind == "repair-asks":
        since, columns = seen.repair.hearing.moment, [(fault.table, fault.column[0])] if fault.table else []
    return any(diary.has_changed(since, table, lambda state: state.file)
               and diary.has_changed(since, table, lambda state: lines_of(state, column)) for table, column in columns)


def doubted_by_name(before, after):
    """The columns that were renamed, and those between such a column and a new one that has taken its old name."""
    names = {one.identity: one.name for one in before}
    new = {one.name: place for place, one in enumerate(after) if one.identity not in names}
    for place, one in enumerate(after):
        if (old := names.get(one.identity, one.name)) != one.name:
            yield from (column.identity for column in after[place:new.get(old, place + 1)])


@exception("Until the agent has copied that table, the log may know only the names of its new columns.",
           "needlessly-unknown")
def renamed_column(diary, seen, fault):
    def is_doubted(table, column):
        states = list(filter(None, diary.states_since(seen.moment, table)))
        shapes = [columns for columns, _ in itertools.groupby(state.columns for state in states)]
        return any(f"public.{state.name}" in seen.log.only_names for state in states) and any(
            column in doubted_by_name(*pair) for pair in itertools.combinations(shapes, 2))

    return any(itertools.starmap(is_doubted, fault.value))


@exception("With `--accept-loss`, the columns and tables that the takeover has listed may have old or empty values.",
           OF_ROWS + "lost-in-a-move")
def accepted_values(diary, seen, fault):
    """The old values of a named table include the rows of the table that had its name before. Moved data may be
    lost only if a table that has held it is named. "public.?" names those that were made since the moment."""
    def named_as(table):
        return {f"public.{shape.name}" for shape in diary.tables[table].since(seen.moment) if shape} & names

    names = set(seen.unknown if "--accept-loss" in seen.options else [])
    if fault.kind == "lost-in-a-move":
        return any(named_as(table) or "public.?" in names and diary.has_changed(seen.moment, table, lambda one: one.oid)
                   for table in fault.value)
    if fault.kind == "row-extra":
        return any(had_since(diary, seen.moment, fault._replace(table=table)) for table in diary.tables
                   if named_as(table) & named_as(fault.table))
    if named_as(fault.table):
        return had_since(diary, seen.moment, fault) or fault.column and column_came_or_went(diary, seen.moment, fault)
    return fault.column and is_named(diary, names, fault)


def key_in(state):
    """Without a key, a row is known by its table's name and all its values."""
    return frozenset(line for _, line in state.lines if "PRIMARY KEY" in line) or (state.name, state.columns)


def hides_damage(diary, seen, table, row):
    """Whether the table has awaited a copy, or has got one, since the last moment before the row has vanished."""
    since = seen.moment_by(diary.vanished[row])
    return not since or diary.has_changed(since, table, lambda state: (state.oid, state.columns, key_in(state)))


@exception("What a disk destroys before the agent has copied it is lost.",
           OF_ROWS + "moment-passes-row repair-lacks-row alarm-missing alarm-without-cause")
def damage_before_the_copy(diary, seen, fault):
    """A row that the log has had stays, or the incident's last good moment has it. That incident is `rows-lost`."""
    def never_read(table, row):
        since = seen.moment_by(diary.vanished[row])
        return not since or diary.has_changed(since, table, lambda state: state.oid)

    def has_left(table, row):
        return hides_damage(diary, seen, table, row) or not diary.rows[table][row].newest

    vanished = [(table, row) for table, rows in diary.rows.items() for row in rows.keys() & diary.vanished.keys()]
    if fault.kind == "alarm-without-cause":
        return fault.value["id"] == "rows-lost" and any(itertools.starmap(has_left, vanished))
    if fault.kind == "alarm-missing":
        told = any(one["id"] == "rows-lost" for words in seen.words if words.status for one in words.status["alarms"])
        return fault.value.kind == "damage" and any(
            never_read(table, row) or told and has_left(table, row)
            for table, row in vanished if diary.vanished[row] == fault.value.act.begun)
    if fault.row not in diary.vanished or not hides_damage(diary, seen, fault.table, fault.row):
        return False
    since = seen.moment_by(diary.vanished[fault.row])
    if fault.kind == "value-differs":
        return column_came_or_went(diary, since, fault) or (
            never_read(fault.table, fault.row) and had_since(diary, since, fault))
    if fault.kind in ("row-missing", "repair-lacks-row"):
        return never_read(fault.table, fault.row) or fault.row in seen.last_good
    return fault.kind == "moment-passes-row" or had_since(diary, since, fault)


@exception("Rows vanish while the key of their table changes, or while PostgreSQL 10 moves the table to a new data "
           "file that has none of the old rows.",
           "row-missing alarm-missing")
def damage_like_work(diary, seen, fault):
    def is_hidden(table, time):
        since, state = seen.moment_by(time), diary.states_since(time, table)[0]
        if not state or time not in map(diary.vanished.get, state.rows):
            return False
        if diary.has_changed(since, table, key_in):
            return fault.kind == "row-missing" or any(
                "damage is not ruled out" in str(words.status and words.status["notes"]) for words in seen.words)
        old, *later = filter(None, diary.states_since(since, table))
        return diary.on_postgres_10 and any(
            one.file != old.file and old.rows.keys() & one.rows.keys() <= diary.vanished.keys() for one in later)

    if fault.kind == "alarm-missing":
        return any(is_hidden(table, fault.value.act.begun) for table in diary.tables)
    return fault.row in diary.vanished and is_hidden(fault.table, diary.vanished[fault.row])


def deleted_unseen(diary, seen):
    """{row: (its table, its versions)} for those that left their keys between the moments around a reset. For the rows
    of an incident, the time before the first copy of a new agent is like that."""
    rows = {name: one for name, one in diary.cleared.items() if name in diary.kept}
    for cause in (one for one in diary.causes if one.kind in ("reset", "earlier chapter")):
        before, after = seen.moment_by(cause.act.begun), seen.heard_after(cause.act.accepted)
        for table, histories in diary.rows.items():
            for name in histories.keys() if cause.kind == "reset" else histories.keys() & diary.kept:
                versions = list(itertools.dropwhile(lambda cells: not cells, histories[name].since(before, after)))
                if len({cells and cells["id", 0] for cells in versions}) > 1:
                    rows.setdefault(name, (table, list(filter(None, versions))))
    return rows


@exception("If SPSE deletes a row shortly before or after `pg_resetwal` or the reload of a dump, Kembar cannot tell "
           "that from a lost row.",
           "row-extra alarm-without-cause needless-refusal complete-not-said")
def deleted_around_a_reset(diary, seen, fault):
    rows = deleted_unseen(diary, seen)
    with_files = {package_of(table, versions[0]) for table, versions in rows.values()
                  if table == DOCUMENTS and any(cells[PATH, 0] for cells in versions)}
    if fault.kind == "row-extra":
        told = seen.refused("incident") or any(
            one["id"] == "rows-vanished" for words in seen.words[-1:] for one in words.status["alarms"])
        return fault.row in rows and told and any(
            all(cells.get(key, value) == value for key, value in fault.value.items()) for cells in rows[fault.row][1])
    if fault.kind == "alarm-without-cause":
        alarm = fault.value["id"]
        return with_files if alarm == "packages-incomplete" else rows and alarm in INCIDENT.split()
    return fault.package in with_files or rows and fault.value == "incident"


@exception("If SPSE deleted a file or shortened a large value, it may have moved that data into another file or row "
           "that has not reached the mirror.",
           "needless-doubt")
def late_deletion(diary, seen, fault):
    since = seen.moment_by(seen.named_moment)
    if fault.value:
        versions = diary.files[fault.value].since(since)
        contents = list(filter(None, versions))
        kept = [digest for path, digest in seen.files.items() if path.startswith(fault.package + "/")]
        return contents and versions[-1] is None and not set(contents) <= set(kept)
    sizes = ([sum(len(value or "") for value in cells.values()) for cells in history.since(since)
              if cells and package_of(table, cells) == fault.package]
             for table, rows in diary.rows.items() for history in rows.values())
    return any(first > later + 900 for row in sizes for first, later in itertools.combinations(row, 2))


@exception("If a restored row still refers to a deleted file, the takeover restores that file with its last contents.",
           "file-wrong")
def file_of_a_row(diary, seen, fault):
    """The application moves a file just before it commits the row."""
    named = seen.database and any(row[PATH] == fault.value for row in seen.database.tables[DOCUMENTS].rows)
    return named and [seen.files[fault.value]] == list(filter(None, diary.files[fault.value].since(0)))[-1:]


@exception("Accepting an older database also clears an earlier `history-gap` alarm.",
           "alarm-missing")
def settled_gap(diary, seen, fault):
    """Only the log shows whether `incident close` has worked. A life that waits for its rest has not read that yet."""
    return fault.value.kind == "lost slot" and any(
        one.kind == "accepted database" and fault.value.act.begun < seen.heard_after(one.act.accepted)
        and (one.about in seen.log.closed or not seen.log.first) for one in diary.causes)


@exception("The erasure waits while an incident is open, and its alarm names that incident.",
           "alarm-without-cause")
def waiting_release(diary, seen, fault):
    """That incident's own alarm needs a cause, too."""
    named = fault.value["id"] == "release-pending" and re.search(r"(incident \d+) is open", fault.value["text"])
    if not named:
        return False
    words = next(one for one in seen.words if one.status and any(it is fault.value for it in one.status["alarms"]))
    return any(one.kind == "release" and one.act.begun < words.heard for one in diary.causes) and any(
        one["id"] in INCIDENT.split() and re.search(rf"{named[1]}\b", one["text"]) for one in words.status["alarms"])


def written_unseen(diary, seen):
    """All paths of the files that got such a write while no agent watched. Their alarm outlasts a takeover."""
    # After a takeover, SPSE starts with the agent. A new mapping restarts the capture.
    blind = [(seen.moment_by(cause.act.begun), seen.heard_after(cause.act.accepted)) for cause in diary.causes
             if cause.kind in ("frozen agent", "killed agent", "reloaded agent", "earlier chapter")]
    unseen = {cause.about for cause in diary.causes if cause.kind == "write with the old time"
              and any(since < cause.act.accepted and cause.act.begun < until for since, until in blind)}
    unseen |= diary.doubted
    paths = ({one.path for one in history.since(0) if one} for history in diary.documents.values())
    return {path for names in paths if names & unseen for path in names}


@exception("Until you `touch` the file, every restore takes its earlier version, unless the hash in its row proves the "
           "new one.",
           "file-wrong file-older-than-the-log document-lost")
def doubted_write(diary, seen, fault):
    """The takeover must have named the file."""
    path = fault.value or fault.text
    return path in written_unseen(diary, seen) and any(
        one["kind"] == "passed-over" and path in one["subjects"] for one in seen.answer["losses"])


@exception("A write that leaves a file's size and modification time unchanged looks like disk corruption, unless the "
           "agent has seen it happen.",
           "alarm-without-cause")
def unseen_write(diary, seen, fault):
    unseen = written_unseen(diary, seen)
    return fault.value["id"] == "upload-damaged" and unseen and set(fault.value["subjects"]) <= unseen


@exception("If the mirror has received no record from the primary since the primary restarted, it cannot prove that it "
           "has all records.",
           "needless-refusal")
def restarted_primary(diary, seen, fault):
    return fault.value == "failover" and any(
        cause.kind == "killed node" and cause.about == "tebo" and cause.act.accepted > seen.moment
        for cause in diary.causes)


@exception("If a clock is wrong, the reported recovery point is too early by the clock's error, or is unknown.",
           "moment-too-early")
def wrong_clock(diary, seen, fault):
    """It ends with the first moment after the clock was corrected."""
    error = sum(seconds for act, seconds in diary.clocks if act.accepted > seen.moment)
    return error and (not seen.named_moment or fault.value <= error)


@exception("A repair cannot know the value of a column that a later migration has added or converted.",
           "repair-asks repair-value-differs repair-lacks-row")
def migrated_since(diary, seen, fault):
    """It asks, or gives the default. In a table that was made anew, it says that it goes by the columns' names."""
    repair, since = seen.repair, seen.repair.hearing.moment
    if not fault.table:
        return False
    by_name = diary.has_changed(since, fault.table, lambda state: state.oid)
    if fault.kind == "repair-lacks-row":  # nothing ties a table that was made anew and renamed to the dropped one
        return by_name and diary.has_changed(since, fault.table, lambda state: state.name)
    changed = diary.has_changed(since, fault.table, lambda state: tuple(
        (one.type, by_name and one.name) for one in state.columns if key_of(one) == fault.column))
    if fault.kind == "repair-asks" or is_named(diary, repair.asked, fault) or by_name and "by-name" in repair.said:
        return changed
    stale = fault.value is not None and fault.value in diary.rows[fault.table][fault.row].since(since)[0].values()
    return column_came_or_went(diary, since, fault) and not stale


@exception("With `--overwrite`, a repair replaces another package's row that has the key of a restored row, and lists "
           "the replaced row.",
           "repair-replaces-row")
def taken_key(diary, seen, fault):
    name, row = fault.value
    return any((one["table"], one["package"]) == (f"public.{name}", f"paket/{row.get('paket_id')}")
               and row["id"] in str(one["key"]) for one in seen.repair.plan.get("taken_rows", []))
