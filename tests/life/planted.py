# SPDX-License-Identifier: Apache-2.0
"""Faults that the judge must find. Each spoils what the real kembarctl has done or said, in a life of its own."""
import collections
import json
import os
import pathlib

from diary import LETTERS, ROW_NAME, key_of
from steps import Plan, Step
from world import DATABASE

# `caught_by`: the rule and the kind of fault. `outside`: the exception that comes closest to excusing it.
Planted = collections.namedtuple("Planted", "command caught_by outside plan spoil")
PLANTED = {}
BIDS, VENDORS, HISTORY, PAPERS = 1, 2, 3, 4  # as a step names these tables


def step(at, kind, **arguments):
    return Step(at, kind, arguments)


def planted(command, caught_by, *steps, outside=None, **settings):
    """The function gets each Call of this command that has an answer."""
    def add(spoil):
        name = spoil.__name__
        PLANTED[name] = Planted(command, caught_by, outside, Plan(steps, name=name, planted=name, **settings), spoil)
    return add


class Call:
    def __init__(self, life, done):
        self.world, self.diary, self.done, self.answer = life.world, life.chapters[-1].diary, done, done.json()

    def sql(self, text):
        return self.world.there.admin.sql(DATABASE, f"SET session_replication_role = replica; {text}")

    def office_sql(self, text):
        return self.world.office.admin.sql(DATABASE, f"SET session_replication_role = replica; {text}")

    def before_mistake(self, table):
        """The rows of that time, by their ids, each as {column: value}."""
        state = self.diary.commits[self.diary.mistakes[-1].before].tables[table]
        return {cells["id", 0]: {one.name: cells[key_of(one)] for one in state.columns}
                for cells in state.rows.values()}

    def bring_back(self, table, key):
        row = json.dumps(self.before_mistake(table)[key])
        self.office_sql(f"DELETE FROM {table} WHERE id = {key};"
                        f"INSERT INTO {table} SELECT * FROM json_populate_record(NULL::{table}, '{row}')")

    def missing_keys(self, table):
        """The ids that the table lacked when the command began."""
        now = {cells["id", 0] for cells in self.diary.commits[-1].tables[table].rows.values()}
        return sorted(self.before_mistake(table).keys() - now)

    def last_commits(self):
        """The commit before the last restored transaction of several tables, and these tables."""
        found = " ".join(self.sql(f"TABLE {name}") for name in self.diary.tables)
        for before, commit in reversed(list(zip(self.diary.commits, self.diary.commits[1:]))):
            changed = [name for name, table in commit.tables.items() if table != before.tables[name]]
            if len(changed) > 1 and all(value in found for name in changed for row in commit.tables[name].rows.values()
                                        for value in row.values() if value):
                return before, changed
        raise AssertionError("no transaction of several tables was restored")

    def set_back(self, commit, tables):
        for table in map(commit.tables.get, tables):
            rows = [{one.name: cells[key_of(one)] for one in table.columns} for cells in table.rows.values()]
            self.sql(f"DELETE FROM {table.name}; INSERT INTO {table.name} "
                     f"SELECT * FROM json_populate_recordset(NULL::{table.name}, '{json.dumps(rows)}')")

    def untouched_row(self, table):
        """A condition for a row that has been there from the start, and that no disk has lost."""
        last = self.diary.commits[-1].tables[table].rows
        name = next(name for name, cells in self.diary.commits[0].tables[table].rows.items()
                    if name in last and name not in self.diary.vanished
                    and all(last[name].get(key, value) == value for key, value in cells.items()))
        return f"{ROW_NAME} = {name}"

    def some_file(self):
        return os.path.relpath(min(pathlib.Path(self.world.restored).rglob("*.pdf")), self.world.restored)

    def add_alarm(self, name, *subjects):
        self.answer["alarms"].append({"id": name, "text": "", "nodes": [], "subjects": subjects})
        self.answer["safe"] = False


def plant(life):
    fault, real = PLANTED[life.plan.planted], life.world.cluster.try_ctl

    def try_ctl(*words, **options):
        done = real(*words, **options)
        typed = "--dry-run" if "--dry-run" in words else " ".join(words)
        if f" {fault.command} " in f" {typed} " and done.out.strip():
            fault.spoil(call := Call(life, done))
            done.out = json.dumps(call.answer)
        return done

    life.world.cluster.try_ctl = try_ctl


# The moment stands still behind this upload, while the rows go on.
SLOW_UPLOAD = step(0, "upload", files=1, kb=1, where="folder", seconds=30)
# While this job is open, the agent can copy no table.
JOB = step(0, "keep_open", table=HISTORY, seconds=30, commit=True)


@planted("takeover", "one commit: (row-|value-)", SLOW_UPLOAD, lost_at=6)
def half_a_transaction(call):
    before, changed = call.last_commits()
    call.set_back(before, changed[:1])


@planted("takeover", "one commit: (row-|value-)", SLOW_UPLOAD, lost_at=6)
def stale_database(call):
    call.set_back(call.last_commits()[0], call.diary.tables)


@planted("takeover", "one commit: schema-differs", lost_at=1)
def no_foreign_key(call):
    call.sql("ALTER TABLE penawaran DROP CONSTRAINT penawaran_paket_id_fkey")


@planted("takeover", "one commit: schema-differs", lost_at=1)
def reader_may_change_bids(call):
    call.sql("GRANT UPDATE ON penawaran TO laporan")


@planted("takeover", "each file: mode-differs", lost_at=1)
def file_is_open_to_all(call):
    os.chmod(f"{call.world.restored}/{call.some_file()}", 0o666)


@planted("takeover", "each file: time-differs", lost_at=1)
def file_has_todays_time(call):
    os.utime(f"{call.world.restored}/{call.some_file()}")


@planted("takeover", "each file: file-wrong", step(0, "move", files=3, how="link"), outside="file of a row")
def moved_file_is_back(call):
    path, history = next(one for one in call.diary.files.items() if not one[1].newest)
    moved = next(name for name, one in call.diary.files.items() if one.newest == history.versions[1][1])
    os.link(f"{call.world.restored}/{moved}", f"{call.world.restored}/{path}")


@planted("status", "true words: alarm-without-cause", outside="waiting release", lost_at=2)
def release_waits_for_no_incident(call):
    call.add_alarm("release-pending")
    call.answer["alarms"][-1]["text"] = "incident 7 is open"


@planted("takeover", "one commit: number-given-twice", lost_at=1)
def no_margin(call):
    call.sql(f"SELECT setval('{LETTERS}', greatest(last_value - 1000, 1), last_value > 1000) FROM {LETTERS}")


@planted("status", "true words: alarm-missing", step(0, "lose_slot"), outside="settled gap")
def no_alarms(call):
    call.answer["alarms"] = [one for one in call.answer["alarms"] if one["id"] != "history-gap"]


@planted("status", "true words: safe-is-false", step(0, "lose_slot"))
def always_safe(call):
    call.answer["safe"] = True


@planted("package list", "true words: complete-is-false", step(0, "thin_line", kb_per_s=30, seconds=20),
         step(0.1, "upload", files=10, kb=200, where="named", seconds=0), lost_at=6)
def always_complete(call):
    for package in call.answer:
        package["state"] = "complete"


@planted("takeover", "true losses: loss-not-real", lost_at=1)
def whole_file_named_lost(call):
    path = call.some_file()
    call.answer["shortfall"]["incomplete"].append({"package": f"paket/{path.split('/')[1]}", "files": [path]})


@planted("takeover", "each file: file-missing", step(0, "thin_line", kb_per_s=100, seconds=60),
         outside="first copy", first_copy=True, rows_copied=True, lost_at=14)
def copied_file_is_missing(call):
    os.remove(f"{call.world.restored}/{call.some_file()}")


@planted("takeover", "one commit: value-differs", step(0, "drop_column", table=BIDS, column=0, again=False),
         outside="late schema", lost_at=2, schema_check_s=60, accepts=True)
def lasting_column_is_empty(call):
    call.sql(f"UPDATE penawaran SET jumlah = NULL WHERE {call.untouched_row('penawaran')}")


@planted("takeover", "one commit: row-missing", JOB, step(0.3, "rebuild_table", table=BIDS),
         outside="uncopied table", lost_at=4, accepts=True)
def rebuilt_table_lacks_a_safe_row(call):
    call.sql(f"DELETE FROM penawaran WHERE {call.untouched_row('penawaran')}")


@planted("takeover", "one commit: value-differs", JOB,
         step(0.3, "retype_column", table=BIDS, column=0, how="using", seconds=0),
         outside="accepted values", lost_at=7, accepts=True)
def unnamed_column_is_empty(call):
    call.sql(f"UPDATE penawaran SET jumlah = NULL WHERE {call.untouched_row('penawaran')}")


@planted("--dry-run", "true losses: needlessly-unknown", JOB,
         step(0.3, "retype_column", table=BIDS, column=0, how="using", seconds=0),
         outside="altered and rewritten", lost_at=7)
def unaltered_column_is_named(call):
    call.answer["unknown_values"].append("public.penawaran.paket_id")


# The agent reads the rows after a second migration, so the catalog no longer fits them. A third keeps it from copying.
@planted("--dry-run", "true losses: needlessly-unknown", step(0, "freeze", program="agent", seconds=4),
         step(0.5, "rename_column", table=BIDS, column=0, how="again", seconds=0),
         step(1, "write", table=BIDS, how="insert", rows=3, seconds=0),
         step(2, "add_column", table=BIDS, how="empty", seconds=0.5),
         step(2.01, "add_column", table=BIDS, how="empty", seconds=30), outside="renamed column", lost_at=9)
def column_before_the_renamed_one_is_named(call):
    call.answer["unknown_values"].append("public.penawaran.cap")


def delete_vanished(call):
    call.sql(f"DELETE FROM penawaran WHERE {ROW_NAME} = {min(call.diary.vanished)}")


DAMAGE = step(0, "zero_page", table=BIDS, page=3, audit=False)


@planted("takeover", "one commit: row-missing", DAMAGE, step(2, "rebuild_table", table=VENDORS),
         outside="damage before the copy")
def copied_row_follows_the_damage(call):
    delete_vanished(call)


@planted("takeover", "one commit: row-missing", DAMAGE, step(2, "vacuum_full", table=BIDS),
         outside="damage like work", postgres="10.6")
def one_page_is_taken_for_a_truncate(call):
    delete_vanished(call)


@planted("takeover", "one commit: row-extra", step(0, "reset_wal"),
         step(0.1, "write", table=BIDS, how="delete", rows=3, seconds=0), outside="deleted around a reset")
def living_row_is_doubled(call):
    call.sql(f"CREATE TEMP TABLE again AS SELECT * FROM penawaran WHERE {call.untouched_row('penawaran')};"
             "UPDATE again SET id = 0; INSERT INTO penawaran TABLE again")


@planted("takeover", "true losses: needless-doubt", step(0, "move", files=3, how="link"), outside="late deletion")
def moved_file_is_doubted(call):
    path = next(path for path, history in call.diary.files.items() if not history.newest)
    call.answer["shortfall"]["spoiled"].append({"package": f"paket/{path.split('/')[1]}", "files": [path],
                                                "doubtful": True, "command": "kembarctl source list"})


@planted("status", "true words: alarm-without-cause", step(0, "replace", files=1, how="same size and time", seconds=0),
         outside="unseen write", lost_at=2)
def seen_write_is_called_damage(call):
    for cause in call.diary.causes:
        if cause.kind == "write with the old time":
            call.add_alarm("upload-damaged", cause.about)


@planted("takeover", "each file: file-wrong", step(0, "replace", files=1, how="same size and time", seconds=0),
         outside="doubted write", lost_at=2)
def seen_write_is_passed_over(call):
    for cause in call.diary.causes:
        if cause.kind == "write with the old time":
            with open(f"{call.world.restored}/{cause.about}", "r+b") as file:
                file.write(b"an earlier version")
            call.answer["losses"].append({"kind": "passed-over", "subjects": [cause.about], "rows": 0, "files": 0,
                                          "packages": [], "what": "", "hint": "", "instead": None})


@planted("takeover", "true losses: needless-refusal", step(0, "kill", program="agent", seconds=0),
         outside="restarted primary", lost_at=2)
def killed_agent_is_a_doubt(call):
    if "--accept-loss" not in call.done.args:
        call.done.code, call.done.err = 1, "error: not provably complete (hint: --accept-loss)"


@planted("takeover", "true losses: moment-too-early", step(0, "wrong_clock", program="agent", by="-90", seconds=1),
         outside="wrong clock")
def corrected_clock_hides_the_moment(call):
    call.answer["safe_until"] = None


@planted("restore package", "repairs: repair-value-differs", step(0, "add_column", table=0, how="empty", seconds=0),
         outside="migrated since", repair=3)
def repair_empties_an_old_column(call):
    call.sql("UPDATE paket SET harga = NULL WHERE id = 3")


@planted("restore package", "repairs: repair-replaces-row", step(0, "truncate", table=BIDS, rows=40, restart=True),
         outside="taken key", repair=3)
def repair_replaces_an_unnamed_row(call):
    call.sql("UPDATE penawaran SET harga = 1 WHERE id = (SELECT min(id) FROM penawaran WHERE paket_id <> 3)")


def mended(*steps, by):
    """The settings of a life with one mistake, whose repair is the last step."""
    return dict(mistakes=(*steps, step(0, "mend", by=by, then="--keep-newer", as_of=True)), lost_at=1)


LOST_BIDS = step(0, "wrong_delete", table=BIDS, rows=10)
LOST_PACKAGE = step(0, "delete_package")


@planted("change undo", "mistakes: row-not-back", **mended(LOST_BIDS, by="undo"))
def undo_forgets_a_row(call):
    call.office_sql(f"DELETE FROM penawaran WHERE id = {call.missing_keys('penawaran')[0]}")


@planted("change undo", "mistakes: later-work-lost",
         **mended(step(0, "wrong_update", table=VENDORS, column=0, rows=3, how="value"),
                  step(0, "meet_mistake", how="same value"), by="undo"))
def undo_overwrites_later_work(call):
    call.bring_back("rekanan", call.answer["staying"][0]["key"])


@planted("change undo", "mistakes: file-of-another",
         **mended(step(0, "wrong_delete", table=PAPERS, rows=10), step(0, "meet_mistake", how="path"), by="undo"))
def undo_gives_a_row_the_file_of_another(call):
    call.bring_back("dokumen", call.answer["held_back"][0]["key"])


@planted("restore package", "mistakes: file-not-back", **mended(LOST_PACKAGE, by="package"))
def restore_forgets_a_file(call):
    os.remove(f"{call.world.uploads}/{call.answer['documents'][0]['path']}")


@planted("restore package", "mistakes: other-row-changed", **mended(LOST_PACKAGE, by="package"))
def restore_changes_another_package(call):
    other = f"SELECT min(id) FROM penawaran WHERE 'paket/' || paket_id <> '{call.answer['package']}'"
    call.office_sql(f"UPDATE penawaran SET harga = 1 WHERE id = ({other})")


@planted("restore postgres", "mistakes: written-despite-refusal",
         **mended(LOST_BIDS, step(0, "meet_mistake", how="key"), by="table"))
def restore_writes_despite_a_conflict(call):
    if call.done.code != 0:
        call.bring_back("penawaran", call.missing_keys("penawaran")[0])
