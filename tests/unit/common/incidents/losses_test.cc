// SPDX-License-Identifier: Apache-2.0
// What is much, and what the last good recovery point is: examples, and properties over random
// histories.
#include "tools/common/incidents/losses.h"

#include <gtest/gtest.h>

#include <map>
#include <random>
#include <set>
#include <string>

#include "tests/unit/assert_ok.h"
#include "tools/common/incidents/moved_rows.h"

namespace kembar {
namespace {

constexpr int64_t kLedgerSecond = 1'000'000;
constexpr int64_t kLedgerHour = 3'600 * kLedgerSecond;

// A source whose item N is in package N / per_package, and has the content N unless it is changed.
struct LedgerSource {
  explicit LedgerSource(incidents::LossLedger::Of of, uint32_t items, IncidentRules rules = {})
      : ledger(of, rules), table(of == incidents::LossLedger::Of::kRows ? "bids" : "") {
    for (uint32_t n = 0; n < items; ++n) ledger.Know({Name(n), Package(n), table, n});
  }
  std::string Name(uint32_t n) const { return table + "/" + std::to_string(n); }
  static std::string Package(uint32_t n) { return "paket/" + std::to_string(n % 10); }
  incidents::LogPoint Next() { return {index++, time_us}; }
  void Put(uint32_t from, uint32_t count, uint32_t changed_by = 0) {
    for (uint32_t n = from; n < from + count; ++n) {
      ledger.Put({Name(n), Package(n), table, n + changed_by}, Next());
    }
  }
  void Delete(uint32_t from, uint32_t count) {
    for (uint32_t n = from; n < from + count; ++n)
      ledger.Delete({Name(n), Package(n), table}, Next());
  }
  // Ends the step, and lets time pass after it.
  void End(int64_t pause_us = kLedgerSecond) {
    ledger.EndStep(time_us, false);
    time_us += pause_us;
  }

  incidents::LossLedger ledger;
  std::string table;
  uint64_t index = 1;
  int64_t time_us = 1'000 * kLedgerHour;
};
constexpr auto kOfRows = incidents::LossLedger::Of::kRows;
constexpr auto kOfFiles = incidents::LossLedger::Of::kFiles;

// Returns how many items are reported as lost; 0: it is not much.
uint64_t LostOf(LedgerSource* source) {
  return source->ledger.Judge().value_or(incidents::Loss()).lost;
}

// Opens an incident about the loss that is much.
uint32_t ClaimOf(LedgerSource* source) {
  const std::optional<incidents::Loss> loss = source->ledger.Judge();
  EXPECT_TRUE(loss);
  return source->ledger.Open(loss.value_or(incidents::Loss()).last_good, /*logged=*/false);
}

// Puts or deletes rows outside the packages, as one step.
void ChangeLoose(LedgerSource* source, const std::string& table, uint32_t from, uint32_t count,
                 bool put, int64_t pause_us = kLedgerSecond) {
  for (uint32_t n = from; n < from + count; ++n) {
    const std::string name = table + "/" + std::to_string(n);
    const incidents::LossLedger::Item item{name, "-", table,
                                           static_cast<uint32_t>(source->index) + 1'000'000};
    put ? source->ledger.Put(item, source->Next()) : source->ledger.Delete(item, source->Next());
  }
  source->End(pause_us);
}

TEST(Losses, MuchIsAShareAndAMinimum) {
  struct Case {
    uint32_t items, deleted;
    IncidentRules rules;
    bool much;
  };
  const Case cases[] = {{1'000, 199, {}, false},     {1'000, 200, {}, true},
                        {99, 99, {}, false},         {100, 100, {}, true},
                        {1'000, 50, {5, 50}, true},  {1'000, 49, {1, 50}, false},
                        {1'000, 400, {50, 1}, false}};
  for (const Case& one : cases) {
    for (const auto of : {kOfRows, kOfFiles}) {
      LedgerSource source(of, one.items, one.rules);
      source.Delete(0, one.deleted);
      source.End();
      EXPECT_EQ(LostOf(&source), one.much ? one.deleted : 0) << one.deleted << " of " << one.items;
    }
  }
}

TEST(Losses, PackagesCountBesideALargeTableWithoutThem) {
  for (const uint32_t packages : {1U, 2U}) {
    LedgerSource source(kOfRows, 1'000);
    for (uint32_t n = 0; n < 50'000; ++n)
      source.ledger.Know({"log/" + std::to_string(n), "-", "log"});
    for (uint32_t n = 0; n < 1'000; ++n) source.Delete(n, n % 10 < packages ? 1 : 0);
    source.End();
    const std::optional<incidents::Loss> loss = source.ledger.Judge();
    ASSERT_EQ(loss.has_value(), packages == 2);
    if (loss) {
      EXPECT_EQ(source.ledger.Missing(ClaimOf(&source)).packages,
                (std::set<std::string>{"paket/0", "paket/1"}));
    }
  }
}

TEST(Losses, EachTableIsMeasuredByItself) {
  LedgerSource source(kOfRows, 50'000);
  ChangeLoose(&source, "vendors", 0, 1'500, true, 25 * kLedgerHour);
  ChangeLoose(&source, "vendors", 0, 299, false);
  EXPECT_EQ(LostOf(&source), 0U);
  ChangeLoose(&source, "vendors", 299, 1, false);
  EXPECT_EQ(LostOf(&source), 300U);
  EXPECT_EQ(source.ledger.Missing(ClaimOf(&source)).tables, std::vector<std::string>{"vendors"});
}

TEST(Losses, AQueueIsScratchBesideAnAccessLogThatIsTrimmed) {
  LedgerSource source(kOfRows, 600);
  ChangeLoose(&source, "log", 0, 10'000, true, 25 * kLedgerHour);
  ChangeLoose(&source, "log", 0, 500, false);
  for (int hour = 0; hour < 60; hour += 2) {
    ChangeLoose(&source, "queue", 0, 150, true, kLedgerHour);
    ChangeLoose(&source, "queue", 0, 150, false, kLedgerHour);
    ASSERT_EQ(LostOf(&source), 0U) << hour;
  }
}

TEST(Losses, ARefilledTableIsNoScratch) {
  LedgerSource source(kOfRows, 600);
  ChangeLoose(&source, "list", 0, 400, true, 25 * kLedgerHour);
  ChangeLoose(&source, "list", 0, 400, false);
  ChangeLoose(&source, "list", 0, 400, true, kLedgerHour);
  EXPECT_EQ(LostOf(&source), 0U);
  ChangeLoose(&source, "list", 0, 400, false);
  EXPECT_EQ(LostOf(&source), 400U);
}

TEST(Losses, AJobMayGiveNewKeysAndAFewRowsLessButOrdinaryWorkEndsNothing) {
  for (const int64_t pause_us : {60 * kLedgerSecond, 2 * kLedgerHour}) {
    LedgerSource source(kOfRows, 600);
    ChangeLoose(&source, "list", 0, 4'000, true, 25 * kLedgerHour);
    ChangeLoose(&source, "list", 0, 4'000, false, pause_us);
    const uint32_t claim = ClaimOf(&source);
    ChangeLoose(&source, "list", 4'000, 2'000, true);
    EXPECT_FALSE(source.ledger.Missing(claim).back);
    ChangeLoose(&source, "list", 6'000, 1'850, true);
    EXPECT_EQ(source.ledger.Missing(claim).back, pause_us < kLedgerHour);
  }
}

TEST(Losses, AnIncidentDoesNotMakeAnEarlierSmallLossMuch) {
  LedgerSource source(kOfRows, 1'000);
  source.Delete(0, 150);
  source.End(5 * kLedgerHour);
  source.Delete(150, 800);
  source.End();
  const uint32_t claim = ClaimOf(&source);
  EXPECT_EQ(source.ledger.Missing(claim).lost, 800U);
  EXPECT_EQ(LostOf(&source), 0U);
  source.ledger.Close(claim);
  EXPECT_EQ(LostOf(&source), 0U);
}

TEST(Losses, ALossThatGoesOnIsOneAndALaterOneIsAnother) {
  for (const auto of : {kOfRows, kOfFiles}) {
    LedgerSource source(of, 1'000);
    source.Delete(0, 300);
    source.End();
    const uint32_t first = ClaimOf(&source);
    source.Delete(300, 300);
    source.End();
    EXPECT_EQ(LostOf(&source), 0U);
    source.Put(2'000, 30);
    source.End(4 * kLedgerSecond);
    const uint64_t good = source.index;
    source.Delete(600, 400);
    source.End();
    const uint32_t second = ClaimOf(&source);
    EXPECT_EQ(source.ledger.Missing(second).last_good.index, good);
    source.Put(600, 400);
    source.End();
    EXPECT_TRUE(source.ledger.Missing(second).back);
    EXPECT_FALSE(source.ledger.Missing(first).back);
    source.Put(0, 600);
    source.End();
    EXPECT_TRUE(source.ledger.Missing(first).back);
  }
}

TEST(Losses, NewFilesUnderLostNamesCanBeLostAgain) {
  LedgerSource source(kOfFiles, 1'000);
  const auto overwrite = [&source](uint32_t changed_by) {
    source.Put(0, 300, changed_by);
    source.End(kLedgerHour);
  };
  overwrite(10'000);
  const uint32_t first = ClaimOf(&source);
  overwrite(20'000);  // the vendors upload new versions
  EXPECT_EQ(LostOf(&source), 0U);
  const uint64_t good = source.index;
  overwrite(30'000);
  const uint32_t second = ClaimOf(&source);
  EXPECT_EQ(source.ledger.Missing(second).last_good.index, good);
  overwrite(20'000);
  EXPECT_TRUE(source.ledger.Missing(second).back);
  EXPECT_FALSE(source.ledger.Missing(first).back);
  source.ledger.Close(second);
  overwrite(0);
  EXPECT_TRUE(source.ledger.Missing(first).back);
  EXPECT_EQ(LostOf(&source), 0U);
}

TEST(Losses, AFolderMayBeMovedAgainAndBack) {
  for (const bool judged_between : {true, false}) {
    incidents::LossLedger ledger(kOfFiles, {});
    uint64_t index = 1;
    const auto change = [&](const std::string& folder, bool put) {
      for (uint32_t n = 0; n < 300; ++n) {
        const std::string name = folder + std::to_string(n);
        put ? ledger.Put({name, "-", "", n}, {++index, 0})
            : ledger.Delete({name, "-", ""}, {++index, 0});
      }
      ledger.EndStep(static_cast<int64_t>(index) * kLedgerSecond, false);
    };
    std::string from = "a/";
    change(from, true);
    for (const char* to : {"b/", "c/", "b/", "a/", "d/"}) {
      change(to, true);
      change(std::exchange(from, to), false);
      EXPECT_FALSE((judged_between || from == "d/") && ledger.Judge()) << to;
    }
    change(from, false);
    EXPECT_EQ(ledger.Judge().value_or(incidents::Loss()).lost, 300U);
  }
}

TEST(Losses, SlowDamageCountsForADayAndBeginsAtItsFirstStep) {
  for (const int64_t span_us :
       {30 * kLedgerSecond, kLedgerHour / 2, 23 * kLedgerHour, 26 * kLedgerHour}) {
    LedgerSource source(kOfRows, 1'000);
    for (uint32_t n = 0; n < 200; ++n) {
      source.Delete(n, 1);
      source.End(span_us / 200);
    }
    const std::optional<incidents::Loss> loss = source.ledger.Judge();
    ASSERT_EQ(loss.has_value(), span_us < 24 * kLedgerHour) << span_us;
    if (loss) {
      EXPECT_EQ(loss->last_good.index, 1U);
    }
  }
}

TEST(Losses, TheLastGoodMomentIsBeforeAFirstBlowButAfterOrdinaryDeletions) {
  LedgerSource source(kOfRows, 1'000);
  source.Delete(0, 3);
  source.End(20 * kLedgerSecond);
  const incidents::LogPoint good{source.index, source.time_us - 1};
  source.Delete(3, 90);
  source.End(30 * kLedgerSecond);
  source.Delete(100, 400);
  source.End();
  const incidents::Loss loss = source.ledger.Judge().value_or(incidents::Loss());
  EXPECT_EQ(loss.last_good, good);
  EXPECT_EQ(loss.lost, 490U);
}

TEST(Losses, OneFileThatIsRecordedBeforeTheOthersBelongsToTheDamage) {
  LedgerSource source(kOfFiles, 300);
  for (uint32_t n = 0; n < 4; ++n) {  // only the last of these is that close to the blow
    source.Put(n, 1, 1'000);
    source.End(4 * kLedgerSecond);
  }
  source.Put(4, 296, 1'000);
  source.End();
  EXPECT_EQ(LostOf(&source), 297U);
}

TEST(Losses, AnOverwrittenFileIsLostAndAnUpdatedRowIsNot) {
  for (const auto of : {kOfRows, kOfFiles}) {
    LedgerSource source(of, 300);
    source.Put(0, 300);  // the same contents again
    source.End();
    EXPECT_EQ(LostOf(&source), 0U);
    source.Put(0, 300, 1'000);
    source.End();
    EXPECT_EQ(LostOf(&source), of == kOfFiles ? 300U : 0U);
  }
}

TEST(Losses, AnotherPackageIsNoLoss) {
  for (const auto of : {kOfRows, kOfFiles}) {
    LedgerSource source(of, 300);
    for (uint32_t n = 0; n < 300; ++n) {
      source.Delete(n, 1);
      source.ledger.Put({source.Name(n), "-", source.table, n}, source.Next());
    }
    EXPECT_EQ(source.ledger.EndStep(source.time_us, false), 0U);
    EXPECT_EQ(LostOf(&source), 0U);
  }
}

TEST(Losses, RenamedFilesAreLostOnlyIfTheirContentsChanged) {
  for (const uint32_t changed_by : {0U, 5'000U}) {
    LedgerSource source(kOfFiles, 300);
    for (uint32_t n = 0; n < 300; ++n) {
      source.ledger.Put({source.Name(n) + ".locked", "-", "", n + changed_by}, source.Next());
    }
    source.End();
    source.Delete(0, 300);
    source.End();
    EXPECT_EQ(LostOf(&source), changed_by == 0 ? 0U : 300U);
  }
}

// As if this table had the values of each deleted row.
void FindLostRowsIn(LedgerSource* source, const std::string& table) {
  const auto find =
      [&table](const incidents::LostRows& lost) -> Result<incidents::RowDestinations> {
    incidents::RowDestinations destinations;
    for (const uint64_t row : lost.rows) destinations[row] = {table};
    return destinations;
  };
  EXPECT_OK(source->ledger.KeepFound(find));
}

TEST(MovedRows, OnlyOwnValuesProveAMove) {
  std::vector<incidents::MovedRows::Deleted> vendors;
  for (uint64_t n = 1; n < 10; ++n) {
    const std::string id = std::to_string(n);
    vendors.push_back(
        {n,
         "vendor",
         {"id"},
         {{"id", "name", "tax", "by"}, {id, "CV " + id, "70" + id, "ADMINISTRATOR"}}});
  }
  incidents::MovedRows moved(vendors);
  moved.Take("log", {{"id", "page", "by"}, {"1", "CV 1", "ADMINISTRATOR"}});
  moved.Take("vendor", vendors[1].row);
  moved.Take("archive", {{"a", "b", "c"}, {"703.00", "3", "CV 3"}});
  EXPECT_EQ(moved.destinations(), (incidents::RowDestinations{{3, {"archive"}}}));
}

TEST(Losses, RowsThatAnotherTableHasTakenOverAreKept) {
  struct Case {
    uint32_t changed_by;
    bool renamed, found, kept;
  };
  for (const Case& one : {Case{0, false, false, true}, Case{999, true, false, true},
                          Case{999, false, true, true}, Case{999, false, false, false}}) {
    LedgerSource source(kOfRows, 600);
    source.table = "other";
    source.Put(0, 600, one.changed_by);
    source.table = "bids";
    for (uint32_t n = 0; n < 600; ++n) {
      source.ledger.Delete({source.Name(n), LedgerSource::Package(n), "bids"}, source.Next(),
                           one.renamed ? "other" : "");
    }
    source.End();
    FindLostRowsIn(&source, one.found ? "other" : "has not grown");
    EXPECT_EQ(LostOf(&source), one.kept ? 0U : 600U);
    if (!one.kept) continue;
    source.table = "other";  // the heir is watched in its turn
    source.Delete(0, 600);
    source.End();
    EXPECT_EQ(LostOf(&source), 600U);
  }
}

TEST(Losses, AMoveStaysAMoveWhenItsHeirLosesTheRowsLater) {
  for (const bool sought_between : {true, false}) {
    LedgerSource source(kOfRows, 600);
    source.table = "other";
    source.Put(0, 600, 1'000);
    source.End();
    source.table = "bids";
    source.Delete(0, 600);
    source.End();
    if (sought_between) FindLostRowsIn(&source, "other");
    const uint64_t good = source.index;
    source.table = "other";
    source.Delete(0, 600);
    source.End();
    FindLostRowsIn(&source, "other");
    const incidents::Loss loss = source.ledger.Missing(ClaimOf(&source));
    EXPECT_EQ(loss.last_good.index, good) << sought_between;
    EXPECT_EQ(loss.lost, 600U) << sought_between;
    EXPECT_EQ(LostOf(&source), 0U) << sought_between;
  }
}

TEST(Losses, ACopyThatWasDroppedBeforeIsNoHeir) {
  LedgerSource source(kOfRows, 0);
  source.Put(0, 600, 1'000);
  source.End();
  source.table = "other";
  source.Put(0, 600, 2'000);
  source.End();
  source.Delete(0, 600);
  source.End();
  FindLostRowsIn(&source, "bids");
  EXPECT_EQ(LostOf(&source), 0U);
  source.table = "bids";
  source.Delete(0, 600);
  source.End();
  FindLostRowsIn(&source, "other");
  EXPECT_EQ(LostOf(&source), 600U);
}

TEST(Losses, ACopyThatWentAsScratchIsNoHeir) {
  LedgerSource source(kOfRows, 1'000);
  ChangeLoose(&source, "copy", 0, 600, true);
  source.Delete(0, 600);
  source.End();
  ChangeLoose(&source, "copy", 0, 600, false);
  FindLostRowsIn(&source, "copy");
  EXPECT_EQ(LostOf(&source), 600U);
}

TEST(Losses, RowsMayBeMigratedBackAndForth) {
  LedgerSource source(kOfRows, 600);
  std::string from = "bids", to = "other";
  for (uint32_t turn = 1; turn <= 4; ++turn, std::swap(from, to)) {
    source.table = to;
    source.Put(0, 600, 1'000 * turn);
    source.End();
    source.table = from;
    source.Delete(0, 600);
    source.End();
    FindLostRowsIn(&source, to);
    EXPECT_EQ(LostOf(&source), 0U) << turn;
  }
}

TEST(Losses, NewRowsOutsideThePackagesMayGoAgainAndOldOnesMayNot) {
  LedgerSource source(kOfRows, 600);
  const auto change = [&source](const std::string& table, bool put, uint32_t first_content) {
    for (uint32_t n = 0; n < 5'000; ++n) {
      const std::string name = table + std::to_string(n);
      const incidents::LossLedger::Item item{name, "-", table, first_content + n};
      put ? source.ledger.Put(item, source.Next()) : source.ledger.Delete(item, source.Next());
    }
  };
  for (int turn = 0; turn < 2; ++turn) {
    change("scratch", true, 10'000);
    source.End();
    change("scratch", false, 0);
    source.End();
    EXPECT_EQ(LostOf(&source), 0U);
  }
  change("vendors", true, 20'000);
  source.End(25 * kLedgerHour);
  change("renamed", true, 20'000);
  change("vendors", false, 0);
  source.End();
  EXPECT_EQ(LostOf(&source), 0U);
  change("renamed", false, 0);
  source.End();
  EXPECT_EQ(LostOf(&source), 5'000U);
}

TEST(Losses, ForgivenFilesMayGetTheirContentsBack) {
  LedgerSource source(kOfFiles, 300);
  source.Put(0, 300, 1'000);
  source.End();
  source.ledger.Close(ClaimOf(&source));
  source.Put(0, 300);
  source.End();
  EXPECT_EQ(LostOf(&source), 0U);
}

// One step of an ordinary day: something new, a temporary item, or a rare deletion.
void OrdinaryStep(std::mt19937* random, LedgerSource* source, uint32_t* next, uint32_t* oldest) {
  const auto count = static_cast<uint32_t>((*random)() % 5 + 1);
  const auto choice = (*random)() % 40;
  if (choice == 0) {
    source->Delete((*oldest)++, 1);
  } else if (choice < 20) {
    source->Put(*next, count);
    *next += count;
  } else {
    source->Put(1'000'000, count, *next);
    source->End();
    source->Delete(1'000'000, count);
  }
  source->End(static_cast<int64_t>((*random)() % 120 + 10) * kLedgerSecond);
}

// After any ordinary day, a blow of any shape is found, and last good is exactly before it.
TEST(Losses, OrdinaryDaysAreQuietAndEveryBlowAfterThemIsDatedExactly) {
  for (uint32_t seed = 1; seed <= 30; ++seed) {
    std::mt19937 random(seed);
    LedgerSource source(seed % 2 == 0 ? kOfRows : kOfFiles, 500);
    uint32_t next = 500, oldest = 0;
    for (int step = 0; step < 600; ++step) {
      OrdinaryStep(&random, &source, &next, &oldest);
      if (step % 50 == 0) {
        ASSERT_EQ(LostOf(&source), 0U) << "seed " << seed;
      }
    }
    const uint64_t good = source.index;
    const uint32_t blow = (next - oldest) / 2;
    const auto each = static_cast<uint32_t>(random() % blow + 1);
    for (uint32_t done = 0; done < blow; done += each) {
      source.Delete(oldest + done, std::min(each, blow - done));
      source.End(static_cast<int64_t>(random() % 50'000));
    }
    const incidents::Loss loss = source.ledger.Judge().value_or(incidents::Loss());
    EXPECT_EQ(loss.last_good.index, good) << "seed " << seed;
    EXPECT_EQ(loss.lost, blow) << "seed " << seed;
  }
}

// The ledger agrees with a model that keeps every state: it reports a loss if and only if some
// earlier state had much more rows than there are now.
TEST(Losses, AgreesWithAComparisonOfWholeStates) {
  for (uint32_t seed = 1; seed <= 100; ++seed) {
    std::mt19937 random(seed);
    incidents::LossLedger ledger(kOfRows, {.percent = 20, .min = 10});
    std::set<uint32_t> rows;
    size_t most = 0;
    uint32_t content = 0;
    for (uint64_t step = 1; step <= 60; ++step) {
      const bool deletes = step > 10 && random() % 2 == 0;
      for (auto changes = random() % 30; changes > 0; --changes) {
        const auto n = static_cast<uint32_t>(random() % 200);
        const std::string name = std::to_string(n);
        deletes ? ledger.Delete({name, "-", "t"}, {step, 0})
                : ledger.Put({name, "-", "t", ++content}, {step, 0});
        deletes ? void(rows.erase(n)) : void(rows.insert(n));
      }
      ledger.EndStep(static_cast<int64_t>(step) * kLedgerSecond, false);
      most = std::max(most, rows.size());
      const size_t lost = most - rows.size();
      ASSERT_EQ(ledger.Judge().has_value(), lost >= 10 && lost * 5 >= most)
          << "seed " << seed << ", step " << step;
    }
  }
}

TEST(LivingItems, AgreesWithAMap) {
  for (uint32_t seed = 1; seed <= 3; ++seed) {
    std::mt19937 random(seed);
    incidents::LivingItems table;
    std::map<uint64_t, uint32_t> model;
    for (uint32_t turn = 0; turn < 20'000; ++turn) {
      const uint64_t name = random() % 800 + 1;
      const incidents::LivingItems::Entry* const found = table.Find(name);
      ASSERT_EQ(found != nullptr, model.contains(name));
      ASSERT_TRUE(found == nullptr || found->content == model[name]);
      if (random() % 2 == 0) {
        table.Set({name, turn, 0});
        model[name] = turn;
      } else {
        table.Erase(name);
        model.erase(name);
      }
      ASSERT_EQ(table.size(), model.size());
    }
  }
}

}  // namespace
}  // namespace kembar
