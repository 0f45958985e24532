# SPDX-License-Identifier: Apache-2.0
"""Judges one takeover, and the time before it, by the application's diary. It is pure, and shares no code with Kembar.

Each rule yields all that differs from the ideal. Only the table in exceptions.py can excuse any of that.
"""
import collections
import dataclasses
import math

from alarms import CALLED_FOR, ENDS_WITHIN_S, HOLD_COMMITS, tells_of
from diary import CONTENT, DOCUMENTS, PATH, ROW_NAME, cells_of, digest_of, marks_in
from exceptions import excuse_for, key_in
from judge_mistakes import mistakes
from judge_repairs import repairs
from outcome import Fault, seconds_of

CURRENT_S = 30 * 86_400  # docs/internals/recovery.md, "The fill"
WAIT_MAX_S = 5
STANDSTILL_S = 10  # docs/reference/postgresql.md
STALE_S = 90  # "Safe" needs a newer report (docs/internals/operating-rules.md)
FRESH_S = STALE_S + 60  # the moment in that report may wait for the next check of the schema


# -- Rule 1. The restored database equals the office's at one commit, with its whole schema and its rights.

def commits_that_may_be_last(diary, seen):
    """None before a stated moment. Unless a person went back: none before one that the mirror held or confirmed."""
    commits = diary.commits_since(seen.moment)
    held = [n for n, one in enumerate(commits) if seen.planned or seen.log.has_commit(one)
            or one.xid and diary.waiting_since < one.act.begun and one.act.accepted < math.inf]
    return commits if seen.went_back else commits[max(held, default=0):]


def row_differences(commit, shaped, database):
    """Compares the rows of `commit` with those of the database, which has the schema of the commit `shaped`."""
    if commit.schema != shaped.schema:
        yield Fault("schema-of-another-commit", "the rows and the schema are those of two commits")
    for table, shape in shaped.tables.items():
        wanted = commit.tables[table].rows if table in commit.tables else {}
        found = collections.defaultdict(list)
        for row in database.tables[shape.name].rows:
            found[row[ROW_NAME]].append(cells_of(shape, row))
        for name in wanted.keys() - found.keys():
            yield Fault("row-missing", f"{shape.name} lacks row {name}", table, name)
        for name, copies in found.items():
            if name in wanted:
                cells = max(copies, key=lambda one: len(one.items() & wanted[name].items()))
                copies.remove(cells)
                for key, value in cells.items() - wanted[name].items():
                    text = f"{shape.name}.{key[0]} of row {name} is {value!s:.12}, not {wanted[name].get(key)!s:.12}"
                    yield Fault("value-differs", text, table, name, key, value)
            for cells in copies:
                yield Fault("row-extra", f"{shape.name} has row {name} once too often", table, name, value=cells)


def lost_in_a_move(diary, since, database):
    """What the office has had ever since the moment must be in some table, whichever schema has come back."""
    safe = diary.moved - {mark for table in database.tables.values() for row in table.rows for mark in marks_in(row)}
    for commit in since if safe else ():
        safe &= {mark for table in commit.tables.values() for name, cells in table.rows.items()
                 if name not in diary.vanished for mark in marks_in(cells)}
    for mark in safe:
        holders = {table for commit in since for table, state in commit.tables.items()
                   if any(mark in marks_in(cells) for cells in state.rows.values())}
        yield Fault("lost-in-a-move", f"no table has {mark}", value=holders)


def one_commit(diary, seen):
    if not seen.answer:
        return
    if not seen.database:
        yield Fault("database-missing", "the takeover has brought no database")
        return
    since = diary.commits_since(seen.moment)
    # Two commits may have the same description, although a column has another meaning.
    shapes = {tuple((name, table.columns) for name, table in one.tables.items()): one
              for one in since if one.schema == seen.database.schema}
    if not shapes:
        for name, line in min((one.schema ^ seen.database.schema for one in since), key=len):
            yield Fault("schema-differs", f"{name} {'has' if (name, line) in seen.database.schema else 'lacks'} {line}")
        return
    readings = sorted((list(row_differences(commit, shaped, seen.database))
                       for commit in commits_that_may_be_last(diary, seen) for shaped in shapes.values()), key=len)
    yield from next((one for one in readings if all(excuse_for(diary, seen, fault) for fault in one)), readings[0])
    yield from lost_in_a_move(diary, since, seen.database) if seen.moment else ()
    yield from (Fault("next-write-fails", text) for text in seen.unusable)
    if seen.next_letter <= diary.letter:
        yield Fault("number-given-twice", f"the next letter is {seen.next_letter}, and the office gave {diary.letter}")


# -- Rule 2. Each file has a path and a content that it had at the moment or later. None is missing.

def document_rows(database):
    return {row[ROW_NAME]: row for row in database.tables[DOCUMENTS].rows} if database else {}


def can_read(versions, database, files):
    """Whether the application finds one of these versions of a document: through its row, if it has one."""
    if row := document_rows(database).get(versions[0].row):
        read = files.get(row[PATH]) if row[PATH] else digest_of((row[CONTENT] or "").encode())
        return read in {one.digest for one in versions}
    return any(files.get(one.path) == other.digest for one in versions for other in versions if not one.row)


def wrong_attributes(diary, seen):
    """A file has the owner, the mode and the time that it had with this content. A folder has its owner and mode."""
    for (path, digest), found in seen.attributes:
        had = diary.attributes.get((path, digest), ())  # a content that the path never had is a fault already
        for name, value, right in zip(found._fields, found, zip(*had)):
            if value not in right:
                yield Fault(f"{name}-differs", f"{path} has {value}, not {right[0]}", value=path)


def leaves_its_package(path, log, since):
    """Whether the records `since` only move the file, unchanged, from its package to none."""
    return [(one.package, one.text) for one in since.files[path]] == [
        (log.package_of_file(path), None), ("-", log.file_at(path))]


def wrong_fill(diary, fill, log, has_database):
    """Only old files of old packages come late. The log has SPSE's work of that time, and nothing of the fill. An
    agent without a database knows no packages."""
    yield from (Fault("fill-fails", text) for text in fill.said)
    current = set(map(log.package_of_file, fill.recent)) - {"-"}
    for path, changed in fill.pending.items():
        if changed > diary.opened - CURRENT_S or log.package_of_file(path) in current:
            yield Fault("needed-file-late", path)
        if fill.log.files.get(path) and (has_database or not leaves_its_package(path, log, fill.log)):
            yield Fault("pending-file-recorded", f"{path}: {fill.log.files[path]}")
    for path, digest in fill.written.items():
        if fill.found[path] != digest:
            yield Fault("fill-harms-file", path)
        if not fill.log.ends_with(path, digest):
            yield Fault("work-not-recorded", path)


def each_file(diary, seen):
    if not seen.answer:
        return
    if seen.fill:
        yield from wrong_fill(diary, seen.fill, seen.log, bool(seen.database))
    promised = math.inf if seen.planned else max(seen.moment, diary.opened)
    moment = max(seen.named_moment, diary.opened) if seen.went_back else promised
    for path in diary.files.keys() | seen.files.keys():
        found, right = seen.files.get(path), diary.files[path].since(moment)
        if found not in right:
            yield Fault("file-wrong" if found else "file-missing", path, value=path)
        newest = seen.log.file_at(path)
        if (found or found in right) and newest and str(found) not in newest and not seen.went_back:
            yield Fault("file-older-than-the-log", path)
    yield from wrong_attributes(diary, seen)
    for name, history in diary.documents.items():
        versions = history.since(promised)
        if None not in versions and not can_read(versions, seen.mended_database, seen.mended_files):
            yield Fault("document-lost", f"{name} ({versions[0].path}), also after the printed commands",
                        row=versions[0].row, value=versions[-1].path or versions[0].path)


# -- Rule 3. A named loss is true, and no larger than needed. Each loss is named.

def named_files(diary, seen):
    shortfall = seen.answer["shortfall"]
    if shortfall["unknown"] or shortfall["released"] and not seen.went_back:
        yield Fault("loss-not-real", str(shortfall))
    lacking = {row[PATH]: f"paket/{row['paket_id']}" for row in document_rows(seen.database).values()
               if row[PATH] and row[PATH] not in seen.files}
    named = {(path, one["package"]) for one in shortfall["incomplete"] + shortfall["spoiled"] for path in one["files"]}
    yield from (Fault("loss-not-named", path, value=path) for path, _ in lacking.items() - named)
    for one in shortfall["incomplete"]:
        yield from (Fault("loss-not-real", path) for path in one["files"]
                    if lacking.get(path) != one["package"] or path in seen.log.files)
    # These are the paths of the documents whose newest version has not come back.
    spoiled = {one.path for history in diary.documents.values() for one in filter(None, history.since(0))
               if history.newest and not can_read([history.newest], seen.database, seen.files)}
    for one in shortfall["spoiled"]:
        for path in set(one["files"] or [None]) - spoiled - lacking.keys():
            if not (seen.went_back and path and seen.mended_files.get(path) != seen.files.get(path)):
                yield Fault("needless-doubt" if one["doubtful"] else "loss-not-real", f"{one['package']} {path}",
                            value=path, package=one["package"])


def named_columns(diary, seen):
    """Only what a migration has made, converted or dropped since the moment can be unknown. In a table without a key,
    a conversion also changes what its rows are known by."""
    forms = collections.defaultdict(set)  # each name with the tables and columns that have had it
    for commit in diary.commits_since(seen.moment):
        for table, state in commit.tables.items():
            forms[f"public.{state.name}"].add((table, None))
            for column in state.columns:
                forms[f"public.{state.name}.{column.name}"].add((table, column.identity))
    for name in seen.unknown:
        if not any(diary.has_changed(seen.moment, table, lambda state: tuple(
                one[1:] for one in state.columns if one.identity == column) if column else (state.lines, key_in(state)))
                for table, column in forms[name]):
            yield Fault("needlessly-unknown", name, *next(iter(forms[name]), ())[:1], value=forms[name])


def true_losses(diary, seen):
    causes = {"first copy": not seen.moment, "migration": seen.unknown,
              "incident": any(cause.kind in ("set back", "damage", "many rows deleted") for cause in diary.causes)}
    yield from (Fault("needless-refusal", one.text, value=one.cause) for one in seen.refusals
                if not causes.get(one.cause))
    yield from named_columns(diary, seen)
    if not seen.answer:
        yield Fault("no-takeover", seen.refusals[-1].text)
        return
    yield from named_files(diary, seen)
    if seen.answer["shortfall"]["unfinished"] and seen.moment and not seen.went_back:
        yield Fault("loss-not-real", "a first copy is called unfinished")
    stated = max((one.moment for one in seen.hearings if one.by == seen.answer["primary"]), default=0)
    if seen.named_moment < stated - 1 and not seen.went_back:
        yield Fault("moment-too-early", f"the takeover names a moment {stated - seen.named_moment:.1f} s before one "
                                        "that this site has stated", value=stated - seen.named_moment)


# -- Rule 4. The moment, "Safe", "complete" and each alarm are true when they are said, and are said when they are due.

def false_moments(diary, seen):
    for moment, heard, held, _ in seen.hearings:
        text = f"the moment was {moment - diary.opened:.2f} s, but up to record {held} the mirror lacked"
        for name, history in diary.documents.items():
            versions = history.since(moment, heard)
            if None not in versions and not any(seen.log.has(sign, held) for one in versions
                                                for sign in (one.digest, one.mark)):
                yield Fault("moment-passes-file", f"{text} {name} ({versions[0].path})")
        for table, rows in diary.rows.items():
            for name, history in rows.items():
                versions = history.since(moment, heard)
                if None not in versions and not any(all(seen.log.has(mark, held) for mark in marks_in(cells))
                                                    for cells in versions):
                    yield Fault("moment-passes-row", f"{text} row {name} of {table}", table, name)


def was_told(seen, cause):
    return any(words.heard > cause.act.begun and tells_of(cause, words.status) for words in seen.words)


def as_named_later(diary, cause):
    """An alarm names a damaged table by the name that it has when the damage is found."""
    names = {cause.about}
    for shapes in (history.since(cause.act.begun) for history in diary.tables.values()):
        if cause.kind == "damage" and shapes[0] and shapes[0].name == cause.about:
            names |= {one.name for one in shapes if one}
    return [dataclasses.replace(cause, about=name) for name in names]


def wrong_status(diary, seen, words):
    status, at_rest, allowed = words.status, words.when == "at rest", set()
    if not status:
        return
    for cause in (one for one in diary.causes if one.act.begun < words.heard):
        must, may, lasting = CALLED_FOR[cause.kind]
        goes_on = not at_rest and words.asked < seen.heard_after(cause.act.accepted) + ENDS_WITHIN_S
        allowed |= lasting | (must | may if goes_on else set())
        if goes_on and cause.kind in HOLD_COMMITS and words.heard > diary.waiting_since + STANDSTILL_S:
            allowed.add("commits-wait")
        if (at_rest and cause.due and must & lasting
                and not any(tells_of(one, status) for one in as_named_later(diary, cause))):
            yield Fault("alarm-missing", f"at rest, after: {cause.kind} {cause.about}", value=cause)
    age = words.asked - (seconds_of(status["safe_until"]) if status["safe_until"] else 0)
    if not at_rest and age + words.heard - words.asked > STALE_S:
        allowed.add("source-stale")
    for alarm in status["alarms"]:
        if alarm["id"] not in allowed:
            yield Fault("alarm-without-cause", f"{words.when}: {alarm['id']}: {alarm['text']}", value=alarm)
    if status["safe"] and (status["alarms"] or age > FRESH_S and "clocks-apart" not in allowed):
        yield Fault("safe-is-false", f"{words.when}: {status['safe_until']} {[one['id'] for one in status['alarms']]}")
    if at_rest and not status["safe"] and not status["alarms"]:
        yield Fault("safe-not-said", str([one for one in status["evidence"] if not one["ok"]]))


def packages_not_complete(diary, words):
    complete = {one["package"] for one in words.packages or [] if one["state"] == "complete"}
    for cells in diary.commits[-1].tables["paket"].rows.values():
        if (package := f"paket/{cells['id', 0]}") not in complete:
            yield Fault("complete-not-said", f"at rest: {package}", package=package)


def wrong_at_rest(diary, seen, words):
    """This needs no record, so a life can wait until nothing is wrong any more."""
    return [*wrong_status(diary, seen, words), *packages_not_complete(diary, words)]


def true_words(diary, seen):
    yield from false_moments(diary, seen)
    if seen.stalled:
        yield Fault("moment-stands-still", "the moment has not passed the last step")
    for words in seen.words:
        yield from (wrong_at_rest if words.when == "at rest" else wrong_status)(diary, seen, words)
        for one in words.packages or []:
            lacked = seen.log.lacked_files(one["package"], one["last_index"], words.held)
            if one["state"] == "complete" and lacked:
                yield Fault("complete-is-false", f"{words.when}: {one['package']} lacks {lacked[0]}")
            if (one["state"] == "incomplete" and words.when == "after the takeover"
                    and not seen.log.lacked_files(one["package"], words.held, words.held)):
                yield Fault("incomplete-is-false", one["package"], package=one["package"])
    for cause in diary.causes:
        if cause.due and not CALLED_FOR[cause.kind].lasting and not was_told(seen, cause):
            yield Fault("alarm-missing", f"during: {cause.kind} {cause.about}", value=cause)


# -- The office was left in peace.

def peace(diary, seen):
    seconds, statement = max(diary.waits, default=(0, ""))
    if seconds > WAIT_MAX_S:
        yield Fault("statement-held-up", f"for {seconds} s: {statement}")
    yield from (Fault("login-held-up", f"for {seconds:.1f} s") for seconds in diary.logins if seconds > WAIT_MAX_S)
    troubles = [cause.act for cause in diary.causes if cause.kind in HOLD_COMMITS]
    for act in (commit.act for commit in diary.commits if commit.act.accepted < math.inf):
        if act in diary.repairs:
            continue
        if act.accepted - act.begun > STANDSTILL_S and not (act.accepted > diary.waiting_since and any(
                one.begun < act.accepted and act.begun < seen.heard_after(one.accepted) for one in troubles)):
            yield Fault("commit-held-up", f"for {act.accepted - act.begun:.1f} s")
    yield from (Fault("statement-fails", text) for text in diary.errors)
    yield from (Fault("program-ends", text) for text in seen.ended)


RULES = {"one commit": one_commit, "each file": each_file, "true losses": true_losses, "true words": true_words,
         "repairs": repairs, "mistakes": mistakes, "peace": peace}


def judge(diary, seen):
    """Returns the faults, and how many differences each exception has excused."""
    faults, excused = [], collections.Counter()
    for name, rule in RULES.items():
        for fault in rule(diary, seen):
            if excuse := excuse_for(diary, seen, fault):
                excused[excuse] += 1
            else:
                faults.append(fault._replace(rule=name))
    return faults, excused
