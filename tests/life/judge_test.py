# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""The judge accepts a right outcome, and rejects each kind of wrong one. No program runs here."""
import pathlib
import unittest

from catalog import Database, Found
from diary import Act, Attributes, Cause, Column, Diary, Document, Shape, cells_of
from exceptions import EXCEPTIONS, excuse_for
from judge import judge, wrong_fill, named_columns
from outcome import Fault, Fill, Hearing, MirrorLog, Outcome, Record, Refusal, Repair, Words
from planted import PLANTED
from switched_off import OFF

HERE = pathlib.Path(__file__).parent
TENDER, BID, PRICE, NEW_PRICE, TITLE, NEW_TITLE = (str(700_000_001 + n) for n in range(6))
FILE = Document("berkas/1/a.pdf", "d" * 64, "mark", BID, 1)
SHAPES = {name: Shape(name, tuple(Column(one, "text", one) for one in columns.split()))
          for name, columns in (("paket", "nomor id uraian"), ("dokumen", "nomor paket_id berkas isi harga"))}
SCHEMA = frozenset({("dokumen", "a foreign key")})


def rows_with(title, price):
    values = {"paket": (TENDER, "1", title), "dokumen": (BID, "1", FILE.path, None, price)}
    return {name: dict(zip((one.name for one in SHAPES[name].columns), row)) for name, row in values.items()}


class JudgeTest(unittest.TestCase):
    """Kembar begins at 10, and states the moment 20. At 25, one transaction changes both tables."""

    def setUp(self):
        self.diary = Diary()
        self.diary.opened = 10
        for time, values in ((1, (TITLE, PRICE)), (25, (NEW_TITLE, NEW_PRICE))):
            for name, row in rows_with(*values).items():
                self.diary.tables[name].add(Act(time, time), SHAPES[name])
                self.diary.rows[name][row["nomor"]].add(Act(time, time), cells_of(SHAPES[name], row))
            self.diary.add_commit(Act(time, time), time, SCHEMA, dict.fromkeys(SHAPES, (1, 1)))
        self.diary.documents["bid"].add(Act(1, 1), FILE)
        self.diary.files[FILE.path].add(Act(1, 1), FILE.digest)
        self.records = [Record(1, "paket/1", "row/a", f"{TENDER} {BID} {PRICE} {TITLE} {FILE.path}"),
                        Record(5, "-", f"document/{FILE.path}", FILE.digest)]
        self.shortfall = {"unfinished": [], "released": [], "spoiled": [], "incomplete": [], "unknown": None}
        files = {FILE.path: FILE.digest}
        self.seen = Outcome(hearings=[Hearing(20, 21, 5, "takeover")], files=files, mended_files=files,
                            answer={"primary": "jambi", "shortfall": self.shortfall})
        self.find(TITLE, PRICE)
        self.expect()

    def find(self, title, price, schema=SCHEMA):
        tables = {name: Found(SHAPES[name].columns, [row]) for name, row in rows_with(title, price).items()}
        self.seen.database = self.seen.mended_database = Database(schema, tables)

    def hear(self, when, safe, alarms=(), state="complete", held=5):
        alarms = [{"id": one, "text": "", "nodes": [], "subjects": []} for one in alarms]
        status = {"safe": safe, "safe_until": "1970-01-01T00:00:20Z", "alarms": alarms, "evidence": []}
        self.seen.words = [Words(when, 22, 22, held, status, [{"package": "paket/1", "state": state, "last_index": 1}])]

    def expect(self, *kinds):
        self.seen.log = MirrorLog(self.records)
        self.assertEqual({fault.kind for fault in judge(self.diary, self.seen)[0]}, set(kinds))

    def test_a_fill_brings_only_old_files_and_leaves_the_new_work_alone(self):
        old, new = "paket/1/a.pdf", Record(9, "-", "document/new", "e" * 64)
        self.records += [Record(6 + n, f"paket/{number}", f"document/paket/{number}/{name}.pdf", "f" * 64)
                         for n, (number, name) in enumerate(((1, "a"), (1, "b"), (2, "c")))]
        right = Fill({old: -40 * 86_400}, {"paket/2/c.pdf"}, {"new": new.text}, {"new": new.text}, MirrorLog([new]),
                     [])
        for wrong, kinds in (({}, []), ({"pending": {old: 0}}, ["needed-file-late"]),
                             ({"recent": {"paket/1/b.pdf"}}, ["needed-file-late"]),
                             ({"said": ["error"]}, ["fill-fails"]),
                             ({"found": {"new": None}}, ["fill-harms-file"]),
                             ({"log": MirrorLog()}, ["work-not-recorded"]),
                             ({"log": MirrorLog([new, Record(10, "-", f"document/{old}", None)])},
                              ["pending-file-recorded"])):
            self.seen.fill = right._replace(**wrong)
            self.expect(*kinds)

    def test_only_without_a_database_may_an_old_file_leave_its_package(self):
        old = Record(6, "paket/1", "document/a.pdf", "f" * 64)
        for has_database, text, kinds in ((False, old.text, []), (True, old.text, ["pending-file-recorded"]),
                                          (False, "e" * 64, ["pending-file-recorded"])):
            since = MirrorLog([Record(7, old.package, old.item, None), Record(8, "-", old.item, text)])
            fill = Fill({"a.pdf": -40 * 86_400}, set(), {}, {}, since, [])
            self.assertEqual([one.kind for one in wrong_fill(self.diary, fill, MirrorLog([old]), has_database)], kinds)

    def test_a_transaction_is_whole_or_absent(self):
        self.find(NEW_TITLE, NEW_PRICE)
        self.expect()
        self.find(NEW_TITLE, PRICE)
        self.expect("value-differs")

    def test_what_the_mirror_held_comes_back_unless_a_person_went_back(self):
        self.records.append(Record(6, "-", "transaction/a", '{"xid": 25, "committed": "1970-01-01T00:00:25Z"}'))
        self.expect("value-differs")
        self.seen.options["--as-of"] = "5"
        self.expect()

    def test_a_commit_that_has_waited_comes_back(self):
        self.diary.waiting_since = 15
        self.expect("value-differs")

    def test_the_way_home_loses_nothing(self):
        self.seen.planned = True
        self.expect("value-differs")

    def test_the_schema_and_the_sequence(self):
        self.diary.letter = self.seen.next_letter = 7
        self.expect("number-given-twice")
        self.find(TITLE, PRICE, frozenset())
        self.expect("schema-differs")

    def test_rows_are_neither_doubled_nor_lost_with_the_disk(self):
        rows = self.seen.database.tables["paket"].rows
        rows.append(rows[0])
        self.expect("row-extra")
        rows.clear()
        self.diary.vanished[TENDER] = 26
        self.expect("row-missing")

    def test_files(self):
        self.seen.files["other"] = FILE.digest
        self.expect("file-wrong")
        self.seen.files.clear()
        self.expect("file-missing", "document-lost", "loss-not-named")

    def test_the_owner_the_mode_and_the_time_of_a_file(self):
        had = Attributes((1, 1), "0o640", 5)
        self.diary.attributes[FILE[:2]].add(had)
        for changed in ({}, {"owner": (1, 0)}, {"mode": "0o644"}, {"time": 6}):
            self.seen.attributes = {(FILE[:2], had._replace(**changed))}
            self.expect(*(f"{name}-differs" for name in changed))

    def test_only_a_row_brings_a_deleted_file_back(self):
        self.diary.files[FILE.path].add(Act(2, 2), None)
        self.expect()
        self.diary.files["other"], self.seen.files["other"] = self.diary.files[FILE.path], FILE.digest
        self.expect("file-wrong")

    def test_a_named_table_excuses_only_its_own_moved_data(self):
        self.seen.options["--accept-loss"] = ""
        lost = Fault("lost-in-a-move", "", value={"dokumen"})
        for name, excuse in (("paket", None), ("?", None), ("dokumen", "accepted values")):
            self.seen.unknown = [f"public.{name}"]
            self.assertEqual(excuse_for(self.diary, self.seen, lost), excuse)

    def test_a_rewrite_excuses_only_the_question_for_an_altered_column(self):
        self.diary.add_commit(Act(26, 26), 26, {("paket", "column 2 id a default")}, dict.fromkeys(SHAPES, (1, 2)))
        self.seen.repair = Repair("paket/1", self.seen.hearings[0], None, None, True, True, "", ["public.paket.id"], {})
        for kind, column, excuse in (("asks", "id", "altered and rewritten"), ("asks", "uraian", None),
                                     ("value-differs", "id", None), ("lacks-row", "id", None)):
            fault = Fault(f"repair-{kind}", "", "paket", TENDER, (column, 0))
            self.assertEqual(excuse_for(self.diary, self.seen, fault), excuse)

    def test_a_rename_excuses_only_its_columns_and_only_until_the_copy(self):
        def excused():
            self.seen.log = MirrorLog(self.records)
            names = {f"public.{shape.name}.{one.name}" for history in self.diary.tables.values()
                     for shape in history.since(20) for one in shape.columns}
            self.seen.unknown = list(names)
            found = list(named_columns(self.diary, self.seen))
            return {fault.text.split(".", 1)[1] for fault in found if excuse_for(self.diary, self.seen, fault)}

        def migrate(time, *columns):
            self.diary.tables["dokumen"].add(Act(time, time), Shape("dokumen", columns))
            self.diary.add_commit(Act(time, time), time, SCHEMA, dict.fromkeys(SHAPES, (1, 1)))

        def record(table, text):
            self.records.append(Record(len(self.records) + 5, "-", f"table/public.{table}", text))

        number, package, path, content, price = SHAPES["dokumen"].columns
        renamed = (number, package, path._replace(name="jalur"), content, price)
        migrate(26, *renamed)
        record("paket", '{"identity": {"width": 0}}')
        record("dokumen", '{"identity": {"width": 5}}')
        self.assertEqual(excused(), set())
        record("dokumen", '{"identity": {"width": 0}}')
        self.assertEqual(excused(), {"dokumen.berkas", "dokumen.jalur"})
        migrate(27, *renamed, Column("berkas", "text", "new"))
        self.assertEqual(excused(), {"dokumen.jalur", "dokumen.isi", "dokumen.harga"})
        record("dokumen", '{"storage": "1", "identity": {"width": 6}}')
        self.assertEqual(excused(), set())

    def test_a_named_loss_must_be_real(self):
        self.shortfall["incomplete"].append({"package": "paket/1", "files": [FILE.path]})
        self.seen.unknown = ["public.dokumen.harga"]
        self.seen.refusals.append(Refusal("incident", ""))
        self.seen.hearings.append(Hearing(24, 24, 5, "jambi"))
        self.expect("loss-not-real", "needlessly-unknown", "needless-refusal", "moment-too-early")

    def test_a_moment_needs_the_records_of_its_time(self):
        self.seen.hearings.append(Hearing(15, 16, 4, "tebo"))
        self.expect("moment-passes-file")
        self.seen.hearings[-1] = Hearing(26, 27, 5, "tebo")
        self.expect("moment-passes-row", "value-differs")

    def test_safe_and_complete_both_ways(self):
        self.hear("at rest", True)
        self.expect()
        self.hear("at rest", False, state="incomplete")
        self.expect("safe-not-said", "complete-not-said")
        self.hear("at work", True, held=4)
        self.expect("complete-is-false")

    def test_alarms_both_ways(self):
        self.hear("at work", True, ["stalled"])
        self.expect("alarm-without-cause", "safe-is-false")
        self.diary.causes.append(Cause("cut line", Act(12, 13), due=True))
        self.expect("safe-is-false")
        self.hear("at rest", False, ["stalled"])
        self.expect("alarm-without-cause")
        self.hear("at work", False)
        self.expect("alarm-missing")

    def test_a_crash_does_not_end_the_alarm_of_a_lost_slot(self):
        self.diary.causes += [Cause("lost slot", Act(11, 12), due=True), Cause("killed agent", Act(13, 14))]
        self.hear("at work", False, ["history-gap"])
        told = self.seen.words
        self.hear("at rest", True)
        self.seen.words[:0] = told
        self.expect("alarm-missing")

    def test_an_accepted_database_settles_only_an_earlier_gap(self):
        self.diary.causes += [Cause("lost slot", Act(11, 12), due=True), Cause("accepted database", Act(13, 14), "7")]
        self.hear("at rest", True)
        self.expect("alarm-missing")  # the command has failed
        self.records.append(Record(6, "-", "incident-ended/7/postgres/spse", '{"by": "siti"}'))
        self.expect()
        self.diary.causes.append(Cause("lost slot", Act(21.5, 21.5), due=True))
        self.expect("alarm-missing")

    def test_a_damaged_table_is_named_as_it_is_called_later(self):
        self.diary.causes.append(Cause("damage", Act(11, 11), "paket", due=True))
        self.diary.tables["paket"].add(Act(26, 26), SHAPES["paket"]._replace(name="tender"))
        self.hear("at rest", False, ["rows-vanished"])
        self.seen.words[0].status["alarms"][0]["text"] = "in table dokumen"
        self.expect("alarm-missing")
        self.seen.words[0].status["alarms"][0]["text"] = "in table tender"
        self.expect()

    def test_a_release_waits_only_for_an_open_incident(self):
        self.diary.causes += [Cause("release", Act(11, 12)), Cause("many rows deleted", Act(13, 14))]
        self.hear("at rest", False, ["release-pending", "rows-lost"])
        release, incident = self.seen.words[0].status["alarms"]
        release["text"], incident["text"] = "incident 24 is open", "incident 247: rows were deleted"
        self.expect("alarm-without-cause")
        release["text"] = "incident 247 is open"
        self.expect()

    def test_peace(self):
        self.diary.waits, self.diary.errors, self.seen.ended = [(6, "UPDATE")], ["deadlock"], ["a crash"]
        self.expect("statement-held-up", "statement-fails", "program-ends")

    def test_only_trouble_lets_a_commit_wait(self):
        self.diary.logins, self.diary.waiting_since, self.diary.commits[-1].act.accepted = [6], 10, 36
        self.find(NEW_TITLE, NEW_PRICE)
        self.hear("at work", False, ["commits-wait"])
        self.expect("login-held-up", "commit-held-up", "alarm-without-cause")
        self.diary.causes.append(Cause("cut line", Act(11, 35)))
        self.expect("login-held-up")


class TablesTest(unittest.TestCase):
    def test_each_exception_has_its_sentence_and_a_fault_just_outside(self):
        limits = " ".join((HERE / "../../docs/reference/limits.md").read_text(encoding="utf-8").split())
        self.assertEqual([one.sentence for one in EXCEPTIONS.values() if one.sentence not in limits], [])
        self.assertEqual({one.outside for one in PLANTED.values()} - {None}, set(EXCEPTIONS))

    def test_all_that_is_switched_off_has_its_life(self):
        self.assertEqual({path.stem for path in HERE.glob("open/*.json")}, set(OFF))


if __name__ == "__main__":
    unittest.main(verbosity=2)
