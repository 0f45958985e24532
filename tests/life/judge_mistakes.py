# SPDX-License-Identifier: Apache-2.0
"""The rule for mistakes: a repair or an undo in the running office does what hindsight.py demands, and nothing else.

It reads exit codes, JSON keys and the data, and no message.
"""
import collections

from diary import DOCUMENTS, cells_of
from hindsight import FILE, ID, NAME, Hindsight, RestoreModel, UndoModel
from outcome import Fault

# The keys of the answers that list what stays as it is.
LISTS_OF_ROWS = ("refused", "newer_rows", "taken_rows", "tied_rows", "staying", "held_back", "deleted_later")
LISTS_OF_FILES = ("newer_files", "taken_files")
# The dry run and the real one must agree in these.
KEYS_OF_PLAN = (*LISTS_OF_ROWS, *LISTS_OF_FILES, "tables", "rows", "files", "updated", "values", "returned", "inserted")


def listed_in(answer):
    """The paths, and (SCHEMA.TABLE, key) for the rows."""
    return ({(one["table"], one["key"]) for key in LISTS_OF_ROWS for one in answer.get(key, ())}
            | {one["path"] for key in LISTS_OF_FILES for one in answer.get(key, ())})


def rows_in(past, database):
    return [((table, row["id"]), cells_of(shape, row))
            for table, shape in past.tables.items() for row in database.tables[shape.name].rows]


def changes_in(past, run):
    """The places and the paths that differ from the diary."""
    rows = dict(rows_in(past, run.database))
    return ({place for place in rows.keys() | past.now.keys() if rows.get(place) != past.now.get(place)},
            {path for path in run.files.keys() | past.files.keys() if run.files.get(path) != past.files.get(path)})


def wrong_values(past, place, right, found):
    now, old = past.now.get(place), past.before.get(place, {})
    for key, value in found.items():
        text = f"{place[0]}.{key[0]} of id {place[1]} is {value!s:.12}"
        if key in right:
            if value not in right[key]:
                yield Fault("value-not-back", text)
        elif now:
            if value != now[key]:
                yield Fault("later-work-lost", text)
        elif value is not None and value in old.values():
            yield Fault("value-of-another-column", text)


def wrong_rows(past, demand, attempt):
    rows = dict(rows_in(past, attempt.done.database))
    for place in rows.keys() | past.now.keys() | demand.rows.keys():
        found, now, text = rows.get(place), past.now.get(place), f"id {place[1]} of {place[0]}"
        if found == now and (place in demand.optional or place not in demand.rows):
            continue
        if not found:
            yield Fault("row-deleted" if now else "row-not-back", text)
        elif place in demand.rows:
            yield from wrong_values(past, place, demand.rows[place], found)
        elif not now:
            yield Fault("row-not-asked-for", text)
        else:
            yield Fault("later-work-lost" if place in demand.named else "other-row-changed", text)


def wrong_files(past, demand, attempt):
    files = attempt.done.files
    for path in files.keys() | past.files.keys() | demand.files.keys():
        found, now = files.get(path), past.files.get(path)
        if found in demand.files.get(path, {now}) or found == now and path in demand.optional:
            continue
        yield Fault("file-not-back" if path in demand.files else "other-file-changed", path)


def rows_without_their_files(past, demand, attempt):
    """A row that was written leads to a file that its own document has had."""
    for place, cells in rows_in(past, attempt.done.database):
        path = cells.get(FILE)
        if place[0] != DOCUMENTS or not path or cells == past.now.get(place):
            continue
        own = {one.digest for history in past.diary.documents.values()
               for one in history.since(0, past.time) if one and one.row == cells[NAME]}
        if (found := attempt.done.files.get(path)) not in own:
            yield Fault("file-of-another" if found else "file-not-back", f"{path} of id {cells[ID]}")


def not_listed(past, demand, attempt):
    listed = listed_in(attempt.done.answer)
    for one in demand.named:
        name = one if isinstance(one, str) else (f"public.{past.tables[one[0]].name}", one[1])
        if name not in listed:
            yield Fault("conflict-not-listed", str(name))


def wrong_counts(past, attempt):
    answer, (places, paths) = attempt.done.answer, changes_in(past, attempt.done)
    if attempt.command == "change undo":
        said, done = (answer["updated"] + answer["returned"], len(answer["files"])), (len(places), len(paths))
    else:
        rows = sum(one["inserted"] + one["updated"] for one in answer["tables"])
        said, done = (rows, answer.get("files", 0)), (len(places), len(paths))
    if said != done:
        yield Fault("count-is-false", f"it says {said}, and has written {done} rows and files")


def wrong_dry_run(past, attempt):
    tried, done = attempt.tried, attempt.done
    if any(changes_in(past, tried)):
        yield Fault("dry-run-writes", str(changes_in(past, tried)))
    differing = [key for key in KEYS_OF_PLAN if tried.answer.get(key) != done.answer.get(key)]
    if tried.code != done.code or differing:
        yield Fault("dry-run-disagrees", f"it has ended with {tried.code}, not {done.code}; keys: {differing}")


def wrong_attempt(past, attempt):
    done = attempt.done
    if done.database.schema != past.commits[-1].schema:
        yield Fault("schema-changed", str(done.database.schema ^ past.commits[-1].schema))
        return
    counts = collections.Counter(place for place, _ in rows_in(past, done.database))
    yield from (Fault("row-doubled", str(place)) for place, count in counts.items() if count > 1)
    yield from wrong_dry_run(past, attempt)
    demand = (UndoModel(past) if attempt.command == "change undo" else RestoreModel(past, attempt)).run()
    if (done.code != 0 or demand.must_refuse) and any(changes_in(past, done)):
        yield Fault("written-despite-refusal", str(changes_in(past, done)))
    if demand.must_refuse:
        if done.code != 1:
            yield Fault("conflict-not-refused", f"it has ended with {done.code}, despite {demand.named}")
        yield from not_listed(past, demand, attempt)
    elif done.code == 0:
        for rule in (wrong_rows, wrong_files, rows_without_their_files, not_listed):
            yield from rule(past, demand, attempt)
        yield from wrong_counts(past, attempt)
    elif done.code != 1 or not demand.may_refuse:
        yield Fault("refused-without-cause", f"it has ended with {done.code}: {done.said:.400}")


def mistakes(diary, seen):
    for number, attempt in enumerate(seen.attempts, 1):
        past = Hindsight(diary, attempt.mistake, attempt.commit, attempt.time)
        for fault in wrong_attempt(past, attempt):
            yield fault._replace(text=f"command {number}, {attempt.typed}: {fault.text}")
