// SPDX-License-Identifier: Apache-2.0
// coordinator_test.cc — each guard of an erasure, one at a time, at two sites in memory.
#include "replicator/erasure/coordinator.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "replicator/health/evidence/archive.h"
#include "replicator/schema/attachment.h"
#include "replicator/schema/incident.h"
#include "tests/erasure_site.h"
#include "tests/unit/assert_ok.h"

namespace kembar {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class ReleaseKeeperTest : public ::testing::Test {
 protected:
  static constexpr int kWaitS = 20;

  ReleaseKeeperTest() {
    control_.log_uuid = "uuid";
    control_.primary = "tebo";
    control_.config.members = {{"tebo", "", 0}, {"jambi", "", 0}};
    for (ErasureSite* site : both_) {
      site->facts.wait_ms = kWaitS * 1'000;
      site->facts.wall_s = 1'800'000'000;
      ReplicaStatus& status = site->facts.status;
      status.role = site == &tebo_ ? Role::kPrimary : Role::kMirror;
      status.state = LogState::kProtected;
      status.primary = "tebo";
      status.control = control_;
      EXPECT_OK(site->Start());
    }
    tebo_.facts.status.peers = {{.name = "jambi", .member = true, .connected = true}};
    Append({.kind = RecordKind::kEpochStart, .package = "-", .payload = EncodeControl(control_)});
    Pass(1);
    put_ = Upload("a/dump.sql", {dump_}, "paket/1");
    Remove("a/dump.sql");
    Pass(1);
  }

  uint64_t Append(Draft draft) {
    tebo_.Add(FrameOfDraft(std::move(draft), tebo_.size() + 1, kFirstEpoch, ++position_));
    Copy();
    return tebo_.size();
  }
  void Copy() {
    while (jambi_.size() < tebo_.size()) jambi_.Add(tebo_.frames[jambi_.size()]);
    jambi_.facts.status.primary_last_index = tebo_.size();
    for (const auto& [to, from] : {std::pair(&tebo_, &jambi_), std::pair(&jambi_, &tebo_)}) {
      to->Commit(to->size());
      to->Meet(*from);
      if (cosigns_) to->Cosign(to->size());
      to->facts.peer_holdings[from->name] =
          std::make_shared<const Holding>(Holding{.cancelled = from->news.cancelled});
      to->Follow();
    }
  }
  void Pass(int seconds) {
    for (; seconds > 0; --seconds) {
      now_ms_ += 1'000;
      Copy();
      for (ErasureSite* site : both_) EXPECT_EQ(site->Poll().ToString(), "ok");
      for (Draft& draft : std::exchange(tebo_.outbox, {})) Append(std::move(draft));
    }
  }
  uint64_t Upload(const std::string& path, const std::vector<Digest>& chunks,
                  const std::string& package = "paket/1") {
    for (ErasureSite* site : both_) {
      for (const Digest& chunk : chunks) site->Put(chunk);
    }
    return Append(DraftOfFile(path, chunks, package));
  }
  void Remove(const std::string& path, const std::string& package = "paket/1") {
    Append({.kind = RecordKind::kDelete, .package = package, .item = DocumentItem(path)});
  }
  void Row(RecordKind kind) {
    Draft row{.kind = kind, .package = "paket/2", .item = "row/public.t/1", .title = "Jembatan"};
    if (kind == RecordKind::kPut) row.documents = {"document/a/dump.sql"};
    Append(std::move(row));
  }

  std::string Refusal(const std::string& path, int64_t older_than_s = 0) {
    return tebo_.coordinator->Plan(path, older_than_s, "a mistake").status().message();
  }
  void Order(const std::string& path = "a/dump.sql", int64_t older_than_s = 0) {
    const Result<ErasurePlan> plan = tebo_.coordinator->Plan(path, older_than_s, "a mistake");
    ASSERT_EQ(plan.status().ToString(), "ok");
    order_ = plan->view;
    Append(plan->record);
  }
  // The primary's root writes an order without the primary's checks.
  void Forge(std::vector<uint64_t> puts, std::vector<std::string> sites = {"jambi", "tebo"}) {
    const std::string payload =
        EncodeErasureOrder({"uuid", tebo_.size(), *tebo_.store.RootAt("log", tebo_.size()),
                            std::move(puts), std::move(sites), "routine"});
    order_.digest = Sha256({payload});
    order_.id = ErasureId(order_.digest);
    Append({.package = "-", .item = kErasurePrefix + order_.id, .payload = payload});
  }
  void ForgeSeal(ErasureAct act, const std::string& site, const NoteSigner& key) {
    const std::string text = ErasureTextOfSite(act, order_.digest, site, "budi");
    Append({.package = "-",
            .item = ErasureItem({act, order_.id, site}),
            .payload = EncodeErasureSeal({"budi", FormatNote({text, {key.Sign(text)}})})});
  }
  std::string Sign(ErasureSite* site) {
    const Result<Draft> record =
        site->coordinator->Sign(order_.id, order_.digest, {.person = "siti"});
    if (record.ok()) Append(*record);
    return record.status().ToString();
  }
  void Agree() {
    Order();
    for (ErasureSite* site : both_) EXPECT_EQ(Sign(site), "ok");
  }
  ErasureView View(ErasureSite* site) { return site->coordinator->List(order_.id, true)->at(0); }
  // The sites that hold the dump after more than the wait.
  std::string KeptAt() {
    Pass(kWaitS + 6);
    std::string names;
    for (ErasureSite* site : both_) names += site->chunks.contains(dump_) ? site->name + " " : "";
    return names;
  }
  void ExpectHeldBack(const std::string& why) {
    EXPECT_EQ(KeptAt(), "tebo jambi ");
    for (ErasureSite* site : both_) {
      EXPECT_THAT(View(site).why.English(), HasSubstr(why));
      ASSERT_EQ(site->news.alarms.size(), 1U);
      EXPECT_THAT(AlarmText(site->news.alarms[0]), HasSubstr(why));
    }
  }

  int64_t now_ms_ = 0;
  ErasureSite tebo_{"tebo", [this] { return now_ms_; }};
  ErasureSite jambi_{"jambi", [this] { return now_ms_; }};
  const std::vector<ErasureSite*> both_ = {&tebo_, &jambi_};
  const Digest dump_ = Sha256({"dump"}), other_ = Sha256({"other"});
  ControlState control_;
  ErasureView order_;
  uint64_t put_ = 0, position_ = 0;
  bool cosigns_ = true;
};

TEST_F(ReleaseKeeperTest, BothSignAndWaitAndThenTheContentGoes) {
  Order();
  EXPECT_EQ(order_.bytes, 1U);
  EXPECT_EQ(Sign(&jambi_), "ok");
  ExpectHeldBack("lacks the signature of tebo");
  EXPECT_EQ(Sign(&tebo_), "ok");
  Pass(kWaitS);
  EXPECT_TRUE(tebo_.chunks.contains(dump_) && jambi_.chunks.contains(dump_));
  EXPECT_EQ(View(&jambi_).state, ErasureState::kWaiting);
  Pass(4);
  for (ErasureSite* site : both_) {
    EXPECT_THAT(site->chunks, IsEmpty());
    EXPECT_THAT(site->Lacks(), IsEmpty());
    EXPECT_EQ(View(site).state, ErasureState::kDone);
    EXPECT_EQ(*site->news.erased, (ErasedPuts{{put_, order_.id}}));
    EXPECT_THAT(site->news.alarms, IsEmpty());
    EXPECT_FALSE(site->coordinator->busy() || site->news.notes_asks);
  }
  EXPECT_EQ(ReadErasureOrders(jambi_.store, "log", jambi_.commit, jambi_.facts.keys)->Gone(),
            *jambi_.news.erased);
  EXPECT_THAT(Refusal("a/dump.sql"), HasSubstr("released already"));
  EXPECT_EQ(jambi_.coordinator->Cancel(order_.id, "budi", "").status().code(), Code::kPrecondition);
}

TEST_F(ReleaseKeeperTest, OnlySupersededVersionsOfFilesCanBeOrdered) {
  const uint64_t living = Upload("bid.pdf", {other_});
  EXPECT_THAT(Refusal("bid.pdf"), HasSubstr("is still there"));
  EXPECT_THAT(Refusal("a/dump"), HasSubstr("no file or folder"));
  EXPECT_THAT(Refusal("/srv/a"), HasSubstr("is not the path"));
  EXPECT_THAT(Refusal("a/dump.sql", 60), HasSubstr("too young"));
  Forge({living});
  EXPECT_THAT(Sign(&jambi_), HasSubstr("not a deleted or replaced version of bid.pdf"));
  Forge({1});
  EXPECT_THAT(Sign(&jambi_), HasSubstr("record 1 is no version of a file"));
}

TEST_F(ReleaseKeeperTest, ManyFilesMustBeOldByTheOwnClock) {
  const uint64_t second = Upload("a/b.pdf", {other_});
  Remove("a/b.pdf");
  EXPECT_THAT(Refusal("a"), HasSubstr("less than 90 days ago"));
  tebo_.facts.wall_s += 91 * 86'400;
  Order("a/");
  EXPECT_EQ(order_.files.size(), 2U);
  jambi_.facts.wall_s += 89 * 86'400;
  EXPECT_THAT(Sign(&jambi_), HasSubstr("less than 90 days ago"));
  jambi_.facts.wall_s += 86'400;
  EXPECT_EQ(Sign(&jambi_), "ok");
  Upload("a/c.pdf", {other_});
  Remove("a/c.pdf");
  Order("a", 90 * 86'400);
  EXPECT_THAT(order_.other_paths, ElementsAre("a/c.pdf"));
  EXPECT_THAT(DecodeErasureOrder(tebo_.At(tebo_.size()).payload)->puts, ElementsAre(put_, second));
}

TEST_F(ReleaseKeeperTest, ARowThatNamesTheDeletedFileRefusesAndHoldsBack) {
  Row(RecordKind::kPut);
  EXPECT_THAT(Refusal("a/dump.sql"), HasSubstr("row/public.t/1 still names the deleted file"));
  Row(RecordKind::kDelete);
  Agree();
  ASSERT_EQ(order_.packages.size(), 2U);
  EXPECT_EQ(order_.packages[1].title, "Jembatan");
  Row(RecordKind::kPut);
  EXPECT_THAT(Sign(&jambi_), HasSubstr("still names"));
  ExpectHeldBack("still names");
  Row(RecordKind::kDelete);
  EXPECT_EQ(KeptAt(), "");
}

TEST_F(ReleaseKeeperTest, ARowOfFilesKeepsTheVersionThatItDescribes) {
  const NameId holder = HolderOfNumber("public.content", "7");
  const Attachment of_package{"row/public.t/1", "paket/3", {{"public.content", "7"}}};
  Append({.package = "paket/3", .item = of_package.row});
  Append({.package = "-",
          .item = AttachmentItem({HolderOfPackage("paket/3"), IdOfRow(of_package.row, false)}),
          .payload = EncodeAttachment(of_package)});
  Attachment of_file{.row = "row/public.content/7", .package = "-"};
  of_file.document = "document/a/dump.sql";
  of_file.stated.size = 1;
  Append({.package = "-",
          .item = AttachmentItem({holder, IdOfRow(of_file.row, true)}),
          .payload = EncodeAttachment(of_file)});
  EXPECT_THAT(Refusal("a/dump.sql"), HasSubstr("row/public.content/7 still names"));
  Upload("a/dump.sql", {other_, other_});
  EXPECT_THAT(Refusal("a/dump.sql"), HasSubstr("another size or hash"));
  Upload("a/dump.sql", {other_});
  Order();
  ASSERT_EQ(order_.packages.size(), 2U);
  EXPECT_EQ(order_.packages[1].package, "paket/3");
}

TEST_F(ReleaseKeeperTest, AContentStaysForANewUploadAndForAnUploadThatOnlyHasAsked) {
  Agree();
  Pass(2);
  jambi_.Ask(dump_);
  EXPECT_EQ(KeptAt(), "jambi ");
  Upload("b.sql", {dump_});
  Remove("b.sql");
  Order("b.sql");
  for (ErasureSite* site : both_) EXPECT_EQ(Sign(site), "ok");
  Upload("c.sql", {other_, dump_}, "paket/9");
  EXPECT_EQ(KeptAt(), "tebo jambi ");
  EXPECT_EQ(View(&tebo_).state, ErasureState::kDone);
  EXPECT_EQ(View(&tebo_).bytes, 0U);
  EXPECT_THAT(View(&tebo_).other_paths, ElementsAre("c.sql"));
}

TEST_F(ReleaseKeeperTest, AContentStaysForAnUploadAlsoIfTheLedgerIsMadeAgain) {
  Agree();
  Pass(2);
  for (ErasureSite* site : both_) {
    site->Ask(dump_);
    ASSERT_OK(site->RestartLedger());
  }
  ASSERT_OK(jambi_.Start());  // its ledger reads the log before its coordinator does
  EXPECT_EQ(KeptAt(), "tebo jambi ");
  for (ErasureSite* site : both_) EXPECT_EQ(View(site).state, ErasureState::kWaiting);
  // The upload's own record ends the protection.
  Upload("a/dump.sql", {dump_});
  Pass(4);
  for (ErasureSite* site : both_) EXPECT_EQ(View(site).state, ErasureState::kDone);
  Remove("a/dump.sql");
  Agree();
  EXPECT_EQ(KeptAt(), "");
}

TEST_F(ReleaseKeeperTest, ItIsNotDoneWhileAPartWaitsForAnUploadsRecord) {
  Agree();
  tebo_.Ask(dump_);
  for (int run = 0; run < 2; ++run) {
    ASSERT_OK(tebo_.Start());
    EXPECT_EQ(KeptAt(), "tebo ");
    EXPECT_THAT(View(&tebo_).why.English(), HasSubstr("an upload has asked"));
    EXPECT_TRUE(IsNote(tebo_.news.alarms.at(0)));
  }
  EXPECT_EQ(ReadErasureOrders(tebo_.store, "log", tebo_.commit, tebo_.facts.keys)->Gone().size(),
            1U);
  tebo_.facts.wall_s += 8 * 86'400;
  ASSERT_OK(tebo_.Collect());
  EXPECT_EQ(KeptAt(), "");
  EXPECT_EQ(View(&tebo_).state, ErasureState::kDone);
}

TEST_F(ReleaseKeeperTest, APartThatWasStillOnTheLineGetsNoWeekUnlessAnUploadAsks) {
  Agree();
  for (ErasureSite* site : both_) site->chunks.clear();
  EXPECT_EQ(KeptAt(), "");
  for (ErasureSite* site : both_) site->Put(dump_);
  EXPECT_TRUE(jambi_.uploads.has_given_up());
  tebo_.Ask(dump_);
  for (ErasureSite* site : both_) ASSERT_OK(site->Collect());
  EXPECT_EQ(KeptAt(), "tebo ");
}

TEST_F(ReleaseKeeperTest, ARecordThatHasJustArrivedKeepsItsContent) {
  Agree();
  Pass(kWaitS);
  jambi_.Add(FrameOfDraft(DraftOfFile("new.pdf", {dump_}), jambi_.size() + 1, kFirstEpoch, 999));
  now_ms_ += 3'000;
  ASSERT_OK(jambi_.Poll());
  EXPECT_EQ(View(&jambi_).state, ErasureState::kDone);
  EXPECT_TRUE(jambi_.chunks.contains(dump_));
}

TEST_F(ReleaseKeeperTest, AQuarantinedRecordKeepsItsContent) {
  Agree();
  jambi_.Add(FrameOfDraft(DraftOfFile("lost.pdf", {dump_}), jambi_.size() + 1, kFirstEpoch, 999));
  jambi_.Cut(jambi_.size() - 1);
  EXPECT_THAT(Sign(&jambi_), HasSubstr("in quarantine 1 has some of the same content"));
  EXPECT_EQ(KeptAt(), "jambi ");
}

TEST_F(ReleaseKeeperTest, AnOpenIncidentRefusesAndHoldsBack) {
  Agree();
  const Incident incident{.id = "7", .source = "documents/up"};
  Append({.package = "-", .item = IncidentItem(incident), .payload = EncodeIncident(incident)});
  EXPECT_THAT(Refusal("a/dump.sql"), HasSubstr("incident 7 is open"));
  EXPECT_THAT(Sign(&jambi_), HasSubstr("incident 7 is open"));
  ExpectHeldBack("incident 7 is open");
  Append({.package = "-", .item = IncidentEndItem(incident), .payload = EncodeIncidentEnd({})});
  EXPECT_EQ(KeptAt(), "");
}

TEST_F(ReleaseKeeperTest, ItWaitsForCheckpointArchiveContactAndAnOlderProgram) {
  const auto report = [this](uint64_t records) {
    Append({.package = "-",
            .item = "archive/arsip",
            .payload = EncodeArchiveReport({.name = "arsip", .records = records})});
  };
  report(put_);
  cosigns_ = false;
  Agree();
  ExpectHeldBack("no cosigned checkpoint");
  cosigns_ = true;
  ExpectHeldBack("the archive arsip does not hold the order");
  report(tebo_.size());
  for (ErasureSite* site : both_) site->facts.dispute = "two histories";
  ExpectHeldBack("two histories");
  tebo_.facts.status.peers[0].connected = false;
  jambi_.facts.status.state = LogState::kNoPrimary;
  ExpectHeldBack("not in sync");
}

TEST_F(ReleaseKeeperTest, NoForgedRecordStandsForASignature) {
  Forge({put_}, {"nobody", "tebo"});
  EXPECT_EQ(Sign(&tebo_), "ok");
  ForgeSeal(ErasureAct::kSigned, "nobody", *tebo_.signer);
  ForgeSeal(ErasureAct::kSigned, "jambi", *tebo_.signer);
  ForgeSeal(ErasureAct::kSigned, "jambi",
            NoteSigner("jambi", NoteKeyType::kSigning, AsBytes(dump_)));
  ExpectHeldBack("lacks the signature of jambi");
  // Not even with the other site's key, and a record that says that it is done.
  ForgeSeal(ErasureAct::kSigned, "jambi", *jambi_.signer);
  ForgeSeal(ErasureAct::kDone, "tebo", *tebo_.signer);
  EXPECT_THAT(KeptAt(), HasSubstr("jambi"));
  EXPECT_FALSE(View(&jambi_).signed_by.contains("jambi"));
  EXPECT_EQ(jambi_.news.erased, nullptr);
}

TEST_F(ReleaseKeeperTest, NoRecordOfAnEndExcusesAMemberThatTheOrderLeavesOut) {
  Agree();
  jambi_.facts.status.control.config.members.push_back({"bungo", "", 0});
  EXPECT_EQ(KeptAt(), "jambi ");
  EXPECT_THAT(View(&jambi_).unsigned_sites, ElementsAre("bungo"));
}

TEST_F(ReleaseKeeperTest, ACancelNeedsNoRecordAndSurvivesARestart) {
  Agree();
  Pass(kWaitS - 2);
  ASSERT_OK(jambi_.coordinator->Cancel(order_.id, "budi", ""));
  ASSERT_OK(jambi_.Start());
  EXPECT_EQ(KeptAt(), "tebo jambi ");
  EXPECT_EQ(View(&jambi_).cancelled_by, "budi");
  EXPECT_EQ(View(&tebo_).cancelled_by, "jambi");
  EXPECT_THAT(Sign(&jambi_), HasSubstr("was cancelled by budi"));
  EXPECT_THAT(tebo_.news.alarms, IsEmpty());
}

TEST_F(ReleaseKeeperTest, NoLaterRecordTakesACancelBack) {
  Agree();
  const std::string item = kErasureCancelledPrefix + order_.id;
  Append({.package = "-", .item = item});
  Append({.kind = RecordKind::kDelete, .package = "-", .item = item});
  EXPECT_EQ(KeptAt(), "tebo jambi ");
  EXPECT_EQ(View(&jambi_).state, ErasureState::kCancelled);
}

TEST_F(ReleaseKeeperTest, OnlyRunningTimeCounts) {
  Agree();
  Pass(6);
  const int64_t left_ms = View(&jambi_).wait_left_ms;
  EXPECT_EQ(left_ms, (kWaitS - 5) * 1'000);
  now_ms_ += 100 * 86'400'000LL;
  for (ErasureSite* site : both_) site->facts.wall_s += 100 * 86'400;
  ASSERT_OK(jambi_.Start());
  Pass(1);
  EXPECT_EQ(View(&jambi_).wait_left_ms, left_ms);
  EXPECT_EQ(View(&tebo_).wait_left_ms, left_ms - 5'000);
  EXPECT_EQ(KeptAt(), "");
}

TEST_F(ReleaseKeeperTest, DamagedStateVoidsTheSignature) {
  Agree();
  Pass(kWaitS - 2);
  ASSERT_OK(jambi_.Start(/*damaged=*/true));
  ASSERT_OK(jambi_.Start());
  EXPECT_THAT(KeptAt(), HasSubstr("jambi"));
  EXPECT_THAT(View(&jambi_).unsigned_sites, ElementsAre("jambi"));
}

TEST_F(ReleaseKeeperTest, ANewDiskAsksNotForWhatIsGoneAndDeletesNothingByItself) {
  Agree();
  EXPECT_EQ(KeptAt(), "");
  for (const bool holds : {false, true}) {
    jambi_.Wipe();
    if (holds) jambi_.Put(dump_);
    ASSERT_OK(jambi_.Start());
    EXPECT_EQ(KeptAt(), holds ? "jambi " : "");
    EXPECT_THAT(jambi_.Lacks(), IsEmpty());
    EXPECT_EQ(View(&jambi_).state, holds ? ErasureState::kOrdered : ErasureState::kDone);
  }
  EXPECT_EQ(Sign(&jambi_), "ok");
  EXPECT_EQ(KeptAt(), "");
}

TEST_F(ReleaseKeeperTest, InAnotherHistoryTheIndicesOfAnOrderMeanNothing) {
  Agree();
  EXPECT_EQ(KeptAt(), "");
  for (ErasureSite* site : both_) site->Cut(put_ - 1);
  EXPECT_EQ(Upload("bid.pdf", {other_}), put_);
  ASSERT_OK(jambi_.Start());
  Pass(3);
  for (ErasureSite* site : both_) {
    EXPECT_EQ(site->news.erased, nullptr);
    EXPECT_THAT(*site->DocumentsWith(other_), ElementsAre(put_));
  }
}

TEST(ReleaseOrders, HaveOneSpelling) {
  const ErasureOrder order{"uuid", 9, {}, {2, 9}, {"jambi", "tebo"}, "salah"};
  const std::string payload = EncodeErasureOrder(order);
  EXPECT_EQ(*DecodeErasureOrder(payload), order);
  for (const auto& [from, to] :
       std::vector<std::pair<std::string, std::string>>{{"[2,9]", "[9,2]"},
                                                        {"[2,9]", "[2,10]"},
                                                        {"[2,9]", "[2,-9]"},
                                                        {"[2,9]", "[[2],9]"},
                                                        {"[2,9]", "[]"},
                                                        {"\"jambi\",", ""},
                                                        {"salah", "\\n"},
                                                        {"{", "{\"also\":1,"},
                                                        {"}", "} "}}) {
    std::string other = payload;
    other.replace(other.find(from), from.size(), to);
    EXPECT_EQ(DecodeErasureOrder(other).status().code(), Code::kCorrupt) << other;
  }
}

}  // namespace
}  // namespace kembar
