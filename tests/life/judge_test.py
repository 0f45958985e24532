# SPDX-License-Identifier: Apache-2.0
"""The judge accepts right outcomes, and rejects each kind of wrong one. No program runs here."""
import unittest

from diary import Act, Column, Diary, Document, Shape, cells_of, digest_of
from judge import Hearing, Judge, Outcome, Refusal, Repair, Table

BID, PRICE, NEW_PRICE, ATTACHMENT, TEXT, OTHER = (str(700_000_001 + n) for n in range(6))
NAME, HARGA = Column("nomor", "bigint", "nomor"), Column("harga", "numeric", "harga")
BIDS = Shape("penawaran", (NAME, HARGA))
ATTACHMENTS = Shape("dokumen", (NAME, Column("berkas", "text", "berkas"), Column("isi", "text", "isi")))
FILE = Document("paket/1/a.pdf", "digest", "mark", None, 1)
IN_ROW = Document(None, digest_of(TEXT.encode()), TEXT, ATTACHMENT, 1)
OLD, BEFORE, AFTER = Act(1, 1), Act(15, 15), Act(25, 25)  # Kembar begins at 10, and states the moment 20


def row_of(shape, values):
    return dict(zip((column.name for column in shape.columns), values))


class JudgeTest(unittest.TestCase):
    def setUp(self):
        self.diary = Diary()
        self.diary.opened = 10
        self.outcome = Outcome(hearings=[Hearing(20, 21, 5)], taken_over=True, files={FILE.path: FILE.digest},
                               logged=dict.fromkeys((BID, PRICE, NEW_PRICE, ATTACHMENT, TEXT, FILE.digest), 5))
        for shape, values in ((BIDS, (BID, PRICE)), (ATTACHMENTS, (ATTACHMENT, None, TEXT))):
            self.write(OLD, shape, values)
            self.find(shape, values)
        self.diary.documents["file"].add(OLD, FILE)
        self.diary.documents["in row"].add(OLD, IN_ROW)
        self.expect()

    def write(self, act, shape, values):
        self.diary.tables[shape.name].add(act, shape)
        self.diary.rows[shape.name][values[0]].add(act, cells_of(shape, row_of(shape, values)))

    def find(self, shape, *rows):
        self.outcome.tables[shape.name] = Table([column[:2] for column in shape.columns],
                                                [row_of(shape, values) for values in rows])

    def expect(self, *kinds):
        self.assertEqual({fault.kind for fault in Judge(self.diary, self.outcome).faults()}, set(kinds))

    def test_rows_are_there_once(self):
        for kind, rows in (("row-lost", []), ("row-doubled", [(BID, PRICE)] * 2),
                           ("row-invented", [(BID, PRICE), (OTHER, PRICE)])):
            self.find(BIDS, *rows)
            self.expect(kind)
        del self.outcome.tables["penawaran"]
        self.expect("table-lost")

    def test_a_later_version_may_be_there(self):
        self.write(AFTER, BIDS, (BID, NEW_PRICE))
        self.expect()
        self.find(BIDS, (BID, NEW_PRICE))
        self.expect()

    def test_an_earlier_version_is_a_loss(self):
        self.write(BEFORE, BIDS, (BID, NEW_PRICE))
        self.expect("value-lost")
        self.outcome.hearings.append(Hearing(12, 30, 5))  # no later statement takes a promise back
        self.expect("value-lost")

    def test_a_deleted_row_stays_away(self):
        self.diary.rows["penawaran"][BID].add(BEFORE, None)
        self.expect("deleted-is-back")

    def test_a_row_that_a_reset_may_have_lost_is_kept_and_named(self):
        self.diary.rows["penawaran"][BID].add(BEFORE, None)
        self.diary.steps.append(("reset_wal", Act(17, 18)))
        self.expect("deleted-is-back")
        self.outcome.keeps_rows = True
        self.expect()
        self.outcome.hearings.append(Hearing(16, 16, 5))
        self.expect("deleted-is-back")

    def test_a_renamed_column_keeps_its_values(self):
        renamed = BIDS._replace(columns=(NAME, HARGA._replace(name="nilai")))
        self.write(AFTER, renamed, (BID, PRICE))
        self.find(renamed, (BID, PRICE))
        self.expect()
        self.find(renamed, (BID, None))
        self.expect("value-lost")

    def test_a_computed_column_does_not_get_the_old_values(self):
        retyped = BIDS._replace(columns=(NAME, HARGA._replace(type="bigint", meaning=1)))
        self.write(AFTER, retyped, (BID, NEW_PRICE))
        self.expect()
        self.find(retyped, (BID, PRICE))
        self.expect("value-lost")

    def test_a_row_that_the_disk_has_lost_comes_back(self):
        self.diary.vanished.add(BID)
        self.find(BIDS)
        self.expect("damage-deletes-row")
        self.outcome.last_good.add(BID)
        self.expect()

    def test_data_that_arrives_after_the_statement_does_not_make_it_true(self):
        self.outcome.logged.update({FILE.digest: 6, PRICE: 6})
        self.expect("moment-passes-file", "moment-passes-row")
        self.diary.documents["file"].add(AFTER, None)  # nor does a deletion after it
        self.expect("moment-passes-file", "moment-passes-row")

    def test_a_moved_file_is_there_under_one_of_its_names(self):
        self.diary.documents["file"].add(AFTER, FILE._replace(path="b.pdf"))
        for files, kinds in (({"b.pdf": FILE.digest}, []), ({}, ["file-lost"]),
                             ({"b.pdf": "half"}, ["file-lost", "file-torn"])):
            self.outcome.files = files
            self.expect(*kinds)

    def test_naming_a_promised_file_does_not_excuse_its_loss(self):
        self.write(AFTER, ATTACHMENTS, (ATTACHMENT, "b.pdf", None))
        self.diary.documents["in row"].add(AFTER, IN_ROW._replace(path="b.pdf"))
        self.find(ATTACHMENTS, (ATTACHMENT, "b.pdf", None))
        self.outcome.named = set()
        self.expect("row-lacks-its-file", "loss-not-named")
        self.outcome.named = {"b.pdf"}
        self.expect("row-lacks-its-file")
        self.outcome.files["b.pdf"] = IN_ROW.digest
        self.expect()

    def test_an_unfinished_first_copy_needs_a_refusal_that_is_true(self):
        self.outcome.hearings, self.outcome.files = [], {}
        self.expect("first-copy-taken-for-whole")
        self.outcome.refusals = [Refusal("first copy", "")]
        self.expect("loss-not-real")
        del self.outcome.logged[FILE.digest]
        self.expect()

    def test_a_refusal_needs_a_cause_and_a_way_on(self):
        for cause in ("first copy", "incident", "failover", "other", "migration"):
            self.outcome.refusals = [Refusal(cause, "")]
            self.expect("needless-refusal")
        self.diary.steps.append(("retype_column", AFTER))
        self.expect()
        self.outcome.taken_over = False
        self.expect("no-takeover")

    def test_an_alarm_needs_a_cause(self):
        self.outcome.alarms = {"history-gap": ""}
        self.expect("alarm-left")
        self.diary.steps.append(("lose_slot", BEFORE))
        self.expect()

    def test_a_new_name_looks_like_a_loss_only_after_a_dump(self):
        self.outcome.alarms = {"rows-lost": ""}
        self.diary.steps.append(("rename_table", BEFORE))
        self.expect("alarm-left")
        self.diary.steps.append(("reload_dump", BEFORE))
        self.expect()

    def test_only_a_hidden_write_looks_like_damage(self):
        self.outcome.alarms = {"upload-damaged": ""}
        self.diary.disguised = True
        self.expect("alarm-left")
        self.diary.steps.append(("kill", BEFORE))
        self.expect()
        self.diary.disguised = False
        self.expect("alarm-left")

    def test_only_a_kept_row_may_lack_its_file(self):
        self.outcome.alarms = {"packages-incomplete": ""}
        self.diary.steps.append(("reload_dump", BEFORE))
        self.expect("alarm-left")
        self.diary.rows["dokumen"][ATTACHMENT].add(AFTER, None)
        self.expect()

    def test_a_number_is_given_once(self):
        self.diary.letters.add(BEFORE, 300)
        self.outcome.next_letter = 300
        self.expect("number-given-twice")
        self.outcome.next_letter = 301
        self.expect()

    def test_a_repair_brings_its_package_and_nothing_else(self):
        shape = Shape("paket", (NAME, Column("id", "integer", "id"), HARGA))
        lost, other = (BID, "1", PRICE), (TEXT, "2", PRICE)

        def tables(*rows):
            return {"paket": Table([one[:2] for one in shape.columns], [row_of(shape, row) for row in rows])}

        for row in (lost, other):
            self.write(OLD, shape, row)
        self.find(shape, lost, other)
        right = Repair("1", self.outcome.hearings[0], tables(other), tables(lost, other), True, True, "", [])
        for changes, *kinds in (({},), (dict(tried=False), "dry-run-differs"),
                                (dict(tried=False, done=False), "repair-fails"),
                                (dict(asked=["public.paket.harga"]), "needless-refusal"),
                                (dict(after=tables(other)), "repair-lacks-row"),
                                (dict(after=tables(lost)), "repair-changes-other-rows"),
                                (dict(after=tables((BID, "1", None), other)), "repair-gives-wrong-value")):
            self.outcome.repair = right._replace(**changes)
            self.expect(*kinds)

    def test_the_application_is_left_in_peace(self):
        self.diary.waits.append((5, ""))
        self.expect()
        self.diary.waits.append((5.5, ""))
        self.diary.errors = self.outcome.unusable = self.outcome.ended = [""]
        self.outcome.stalled = True
        self.expect("statement-held-up", "statement-fails", "next-write-fails", "program-ends", "moment-stands-still")


if __name__ == "__main__":
    unittest.main(verbosity=2)
