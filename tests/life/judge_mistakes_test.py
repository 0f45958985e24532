# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""The rule for mistakes accepts a right repair or undo, and rejects each kind of wrong one. No program runs here."""
import unittest

from catalog import Database, Found
from diary import Act, Column, Diary, Document, Mistake, Shape, cells_of
from judge_mistakes import mistakes
from outcome import Attempt, Outcome, Run

COLUMNS = tuple(Column(name, "text", name) for name in ("id", "nomor", "paket_id", "berkas", "harga"))
PATH, FILE, OTHER_FILE = "berkas/1/a.pdf", "d" * 64, "e" * 64


def row(key, name, package, price, path=None):
    return {"id": key, "nomor": name, "paket_id": package, "berkas": path, "harga": price}


# Package 1 has a bid with a file, and a note. Package 2 has one row.
BID, NOTE, FOREIGN = row("1", "bid", "1", "10", PATH), row("2", "note", "1", "20"), row("3", "foreign", "2", "30")


def listed(*rows):
    return [{"table": "public.dokumen", "key": one["id"]} for one in rows]


def undone(updated=0, returned=0, files=(), **more):
    return {"updated": updated, "returned": returned, "files": list(files), **more}


def restored(inserted=0, updated=0, files=0, **more):
    return {"tables": [{"inserted": inserted, "updated": updated}], "files": files, **more}


class MistakeCase(unittest.TestCase):
    def setUp(self):
        self.diary, self.time, self.shape, self.files = Diary(), 0, Shape("dokumen", COLUMNS), {}
        self.commit([BID, NOTE, FOREIGN], {PATH: FILE})
        self.diary.documents["bid"].add(Act(1, 1), Document(PATH, FILE, "mark", "bid", 1))

    def commit(self, rows, files):
        self.time += 1
        act, histories = Act(self.time, self.time), self.diary.rows["dokumen"]
        self.diary.tables["dokumen"].add(act, self.shape)
        cells = {one["nomor"]: cells_of(self.shape, one) for one in rows}
        for name in cells.keys() | histories.keys():
            histories[name].add(act, cells.get(name))
        for path in files.keys() | self.files.keys():
            self.diary.files[path].add(act, files.get(path))
        self.diary.add_commit(act, self.time, frozenset(), {"dokumen": (1, 1)})
        self.rows, self.files = rows, files

    def run_with(self, code, answer, rows, files):
        return Run(code, answer, "", Database(frozenset(), {"dokumen": Found(self.shape.columns, rows)}), files)

    def expect(self, kinds, answer, rows, files, code=0, option=None, given=None, tried=None):
        """The second commit was the mistake. The command has left these rows and files."""
        attempt = Attempt(Mistake("", 1.5, 0, 1), len(self.diary.commits) - 1, self.time + 1, "", self.COMMAND,
                          "paket/1", option, True, given or {},
                          tried or self.run_with(code, answer, self.rows, self.files),
                          self.run_with(code, answer, rows, files))
        self.assertEqual({one.kind for one in mistakes(self.diary, Outcome(attempts=[attempt]))}, set(kinds.split()))

    def convert_prices(self):
        self.shape = Shape("dokumen", (*COLUMNS[:-1], COLUMNS[-1]._replace(meaning=1)))
        self.commit([one | {"harga": one["harga"] + "00"} for one in self.rows], self.files)


class UndoTest(MistakeCase):
    COMMAND = "change undo"

    def test_deleted_rows_come_back_with_their_files(self):
        self.commit([FOREIGN], {})
        rows = [BID, NOTE, FOREIGN]
        self.expect("", undone(returned=2, files=[PATH]), rows, {PATH: FILE})
        self.expect("row-not-back", undone(returned=1, files=[PATH]), [BID, FOREIGN], {PATH: FILE})
        self.expect("file-not-back", undone(returned=2), rows, {})
        self.expect("row-doubled", undone(returned=2, files=[PATH]), [*rows, NOTE], {PATH: FILE})
        self.expect("row-deleted", undone(returned=3, files=[PATH]), [BID, NOTE], {PATH: FILE})
        self.expect("count-is-false", undone(returned=3, files=[PATH]), rows, {PATH: FILE})
        self.expect("refused-without-cause", {}, self.rows, {}, code=1)

    def test_a_later_value_stays_and_is_listed(self):
        self.commit([BID | {"harga": "0"}, NOTE | {"harga": "0"}, FOREIGN], self.files)
        later = NOTE | {"harga": "21"}
        self.commit([BID | {"harga": "0"}, later, FOREIGN], self.files)
        self.expect("", undone(1, staying=listed(NOTE)), [BID, later, FOREIGN], self.files)
        self.expect("conflict-not-listed", undone(1), [BID, later, FOREIGN], self.files)
        self.expect("later-work-lost", undone(2, staying=listed(NOTE)), [BID, NOTE, FOREIGN], self.files)
        self.expect("value-not-back", undone(staying=listed(NOTE)), self.rows, self.files)

    def test_no_row_gets_the_file_of_another_package(self):
        self.commit([NOTE, FOREIGN], {})
        self.commit([NOTE, FOREIGN, row("4", "taker", "2", "40", PATH)], {PATH: OTHER_FILE})
        self.expect("", undone(held_back=listed(BID)), self.rows, self.files)
        self.expect("row-not-asked-for file-of-another", undone(returned=1, held_back=listed(BID)),
                    [*self.rows, BID], self.files)
        self.expect("other-file-changed", undone(files=[PATH], held_back=listed(BID)), self.rows, {PATH: FILE})

    def test_it_refuses_a_converted_value_and_does_not_guess(self):
        self.commit([BID, FOREIGN], self.files)
        self.convert_prices()
        self.expect("", {}, self.rows, self.files, code=1)
        self.expect("value-not-back", undone(returned=1), [*self.rows, NOTE], self.files)

    def test_the_dry_run_agrees_and_writes_nothing(self):
        self.commit([BID, FOREIGN], self.files)
        answer, rows = undone(returned=1), [BID, NOTE, FOREIGN]
        self.expect("dry-run-disagrees", answer, rows, self.files,
                    tried=self.run_with(0, undone(), self.rows, self.files))
        self.expect("dry-run-writes", answer, rows, self.files, tried=self.run_with(0, answer, rows, self.files))


class RestoreTest(MistakeCase):
    COMMAND = "restore package"

    def test_only_its_package_changes(self):
        self.commit([], {})
        self.expect("", restored(2, files=1), [BID, NOTE], {PATH: FILE})
        self.expect("row-not-asked-for", restored(3, files=1), [BID, NOTE, FOREIGN], {PATH: FILE})
        self.expect("file-not-back", restored(2), [BID, NOTE], {})

    def test_a_conflict_changes_nothing_unless_the_operator_chooses(self):
        self.commit([FOREIGN], {})
        taker = row("2", "taker", "2", "40")
        self.commit([FOREIGN, taker], {})
        conflict = {"newer_rows": listed(NOTE)}
        self.expect("", conflict, self.rows, {}, code=1)
        self.expect("conflict-not-listed", {}, self.rows, {}, code=1)
        self.expect("conflict-not-refused", conflict, self.rows, {})
        self.expect("written-despite-refusal", conflict, self.rows, {PATH: FILE}, code=1)
        self.expect("", restored(1, 0, 1, **conflict), [FOREIGN, taker, BID], {PATH: FILE}, option="--keep-newer")
        for option, kinds in (("--overwrite", ""), ("--keep-newer", "later-work-lost")):
            self.expect(kinds, restored(1, 1, 1, **conflict), [FOREIGN, NOTE, BID], {PATH: FILE}, option=option)
        self.expect("other-row-changed", restored(1, 2, 1), [FOREIGN | {"harga": "0"}, NOTE, BID], {PATH: FILE},
                    option="--overwrite")

    def test_a_converted_column_gets_the_given_value(self):
        self.commit([BID, FOREIGN], self.files)
        self.convert_prices()
        given = {"public.dokumen.harga": "7"}
        self.expect("", restored(1), [*self.rows, NOTE | {"harga": "7"}], self.files, given=given)
        self.expect("value-not-back", restored(1), [*self.rows, NOTE], self.files, given=given)
        self.expect("value-not-back", restored(1), [*self.rows, NOTE], self.files)
        self.expect("refused-without-cause", {}, self.rows, self.files, code=1, given=given)


if __name__ == "__main__":
    unittest.main(verbosity=2)
