// SPDX-License-Identifier: Apache-2.0
// The choice of an undo for one key: examples, and seeded histories beside a plain model.
#include "tools/restore/repair/row_undo.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <random>
#include <set>

namespace kembar::restore {
namespace {

using Kind = RowChoice::Kind;
using State = std::optional<capture::Row>;

State Bid(capture::Value price, capture::Value file = "a") {
  return capture::Row{{"harga", "berkas"}, {std::move(price), std::move(file)}};
}
const capture::Row* Pointer(const State& state) { return state ? &*state : nullptr; }

struct Step {
  bool chosen = false;
  State after;
};
using Steps = std::vector<Step>;  // the first has the state before all

RowChoice ChooseFor(const Steps& steps, const State& now) {
  RowUndo undo;
  for (size_t i = 1; i < steps.size(); ++i) {
    if (steps[i].chosen) undo.TakeChosen(Pointer(steps[i - 1].after), Pointer(steps[i].after));
    if (!steps[i].chosen) undo.TakeOther(Pointer(steps[i].after), i);
  }
  return undo.Choose(Pointer(now));
}
RowChoice ChooseFor(const Steps& steps) { return ChooseFor(steps, steps.back().after); }

State Applied(const RowChoice& choice, State row) {
  if (!row) return choice.kind == Kind::kInsert ? State(choice.write) : State();
  for (size_t i = 0; i < row->columns.size(); ++i) {
    if (const capture::Value* value = choice.write.Find(row->columns[i])) row->values[i] = *value;
  }
  return row;
}

// Undoes the chosen steps one by one, the newest first.
State UndoneBackwards(const Steps& steps) {
  State row = steps.back().after;
  std::set<size_t> changed_later;
  for (size_t i = steps.size() - 1; i > 0; --i) {
    const size_t step = i;
    const State& after = steps[step].after;
    if (!steps[i - 1].after && !after) continue;
    // A chosen deletion and the chosen step that fills its key again are one update.
    size_t deletion = i;
    while (deletion > 0 && !steps[deletion - 1].after) --deletion;
    if (deletion > 0 && steps[deletion].chosen && steps[step].chosen) i = deletion;
    const State& before = steps[i - 1].after;
    if (!before || (!after && !steps[i].chosen)) break;  // all before concerns a row that is gone
    if (!after) row = before;
    for (size_t column = 0; after && column < before->values.size(); ++column) {
      if (before->values[column] == after->values[column]) continue;
      if (!steps[i].chosen) changed_later.insert(column);
      if (!changed_later.contains(column)) row->values[column] = before->values[column];
    }
  }
  return row;
}

Steps RandomSteps(uint32_t seed) {
  std::mt19937 random(seed);
  const std::vector<capture::Value> values = {std::nullopt, "", "1"};
  Steps steps(2 + random() % 7);
  for (Step& step : steps) {
    step.chosen = random() % 2 == 0;
    const capture::Value& price = values[random() % 3];
    if (random() % 6 != 0) step.after = Bid(price, values[random() % 3]);
  }
  return steps;
}

bool UsesDeletedKey(const Steps& steps) {
  for (size_t i = 1, deletions = 0; i < steps.size(); ++i) {
    if (deletions > 0 && steps[i].after) return true;
    if (steps[i].chosen && steps[i - 1].after && !steps[i].after) ++deletions;
  }
  return false;
}

TEST(RowUndo, SeededHistoriesEndAsIfUndoneFromTheNewest) {
  std::set<Kind> kinds;
  for (uint32_t seed = 1; seed <= 10'000; ++seed) {
    Steps steps = RandomSteps(seed);
    const RowChoice choice = ChooseFor(steps);
    kinds.insert(choice.kind);
    ASSERT_TRUE(choice.displaced.columns.empty() || UsesDeletedKey(steps)) << "seed " << seed;
    const State undone = Applied(choice, steps.back().after);
    ASSERT_TRUE(undone == UndoneBackwards(steps)) << "seed " << seed;
    // A second run writes nothing, whether the log has the first one or not.
    const RowChoice early = ChooseFor(steps, undone);
    steps.push_back({false, undone});
    for (const RowChoice& again : {early, ChooseFor(steps)}) {
      ASSERT_TRUE(again.write.columns.empty() && again.displaced == choice.displaced)
          << "seed " << seed;
      ASSERT_EQ(again.staying, choice.staying) << "seed " << seed;
    }
  }
  EXPECT_EQ(kinds.size(), 4U);
}

TEST(RowUndo, AValueThatWasSetToTheWrongOneAgainStaysAndIsNamed) {
  const RowChoice choice = ChooseFor(
      {{false, Bid("5")}, {true, Bid("0", "x")}, {false, Bid("7", "x")}, {false, Bid("0", "x")}});
  EXPECT_EQ(PayloadOf(choice.write), R"({"berkas":"a"})");
  EXPECT_EQ(choice.staying, std::vector<std::string>{"harga"});
  EXPECT_EQ(choice.overtaken_by, std::set<uint64_t>{2});
}

TEST(RowUndo, TheDatabaseCountsWhereItIsAheadOfTheLog) {
  const Steps steps = {{false, Bid("5")}, {true, Bid("0")}};
  EXPECT_EQ(ChooseFor(steps, Bid("7")).kind, Kind::kNothing);
  EXPECT_EQ(ChooseFor(steps, State()).kind, Kind::kDeletedLater);
}

TEST(RowUndo, AnotherRowWithTheKeyIsNotTheDeletedOne) {
  const RowChoice taken = ChooseFor({{false, Bid("5")}, {true, {}}, {false, Bid("6")}});
  EXPECT_EQ(taken.kind, Kind::kNothing);
  EXPECT_TRUE(taken.displaced == Bid("5"));
  const RowChoice back =
      ChooseFor({{false, Bid("5")}, {true, {}}, {false, Bid("5")}, {false, Bid("6")}});
  EXPECT_EQ(back.kind, Kind::kNothing);
  EXPECT_TRUE(back.displaced.columns.empty());
}

TEST(RowUndo, AKeyThatAChosenChangeHasFilledIsAnUpdate) {
  const RowChoice choice = ChooseFor({{false, Bid("5")}, {true, {}}, {true, Bid("4")}});
  EXPECT_EQ(PayloadOf(choice.write), R"({"harga":"5"})");
  EXPECT_TRUE(choice.displaced.columns.empty());
}

TEST(EqualRowsUndo, AddsEachDeletedRowOnce) {
  EqualRowsUndo undo;  // two of three are deleted by mistake, and the last one on purpose
  undo.TakeChosenDeletion(2);
  undo.TakeChosenDeletion(3);
  EXPECT_EQ(undo.Missing(1), 2U);
  undo.TakeOtherDeletion(1);
  EXPECT_EQ(undo.Missing(0), 2U);
  EXPECT_EQ(undo.Missing(2), 0U);  // the log lacks the first run
  EXPECT_EQ(undo.TakePresent(2), 2U);
  undo.TakeOtherDeletion(2);
  EXPECT_EQ(undo.Missing(1), 0U);
}

TEST(RowUndo, ALaterValueThatIsUnknownIsNotGuessed) {
  const State without_price = capture::Row{{"berkas"}, {"a"}};
  const RowChoice choice =
      ChooseFor({{false, Bid("5")}, {true, Bid("0")}, {false, without_price}}, Bid("0"));
  EXPECT_EQ(choice.unknown, "harga");
  EXPECT_EQ(choice.kind, Kind::kNothing);
}

}  // namespace
}  // namespace kembar::restore
