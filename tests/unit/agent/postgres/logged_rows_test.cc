// SPDX-License-Identifier: Apache-2.0
// logged_rows_test.cc — the rows of a log are found again, in memory and in a temporary file.
#include "tools/agent/postgres/reconcile/logged_rows.h"

#include <gtest/gtest.h>

#include <cstdlib>

#include "tests/unit/assert_ok.h"

namespace kembar::agent {
namespace {

std::string NumberedRow(uint64_t number) { return "row/public.t/" + std::to_string(number); }
std::string NumberedPackage(uint64_t number) { return "paket/" + std::to_string(number % 7); }

// Each tenth row is not taken, and each third is in a second package, too.
void ExpectAllRowsFound(LoggedRows* rows) {
  constexpr uint64_t kRows = 5'000;
  for (uint64_t i = 0; i < kRows; ++i) {
    if (i % 3 == 0) rows->Add(NumberedRow(i), "-", {.payload = 0});
    rows->Add(NumberedRow(i), NumberedPackage(i), {.payload = i + 1});
  }
  ASSERT_OK(rows->Sort());
  for (uint64_t i = 0; i < kRows; ++i) {
    if (i % 10 == 0) continue;
    const auto taken = rows->Take(NumberedRow(i), NumberedPackage(i));
    ASSERT_TRUE(taken.ok() && taken->has_value()) << i;
    ASSERT_EQ((*taken)->package, NumberedPackage(i));
    ASSERT_EQ((*taken)->content.payload, i + 1);
  }
  using Left = LoggedRows::Left;
  for (uint64_t i = 0; i < kRows; ++i) {
    const bool taken = i % 10 != 0;
    ASSERT_EQ(*rows->IsLeft(NumberedRow(i), NumberedPackage(i)),
              taken ? Left::kTaken : Left::kAlone);
    if (i % 3 != 0) continue;
    ASSERT_EQ(*rows->IsLeft(NumberedRow(i), "-"), taken ? Left::kTwin : Left::kAlone);
  }
  EXPECT_FALSE(rows->Take(NumberedRow(1), "-")->has_value()) << "it was taken";
  EXPECT_FALSE(rows->Take(NumberedRow(kRows), "-")->has_value());
}

TEST(LoggedRows, AreFoundInMemory) {
  LoggedRows rows;
  ExpectAllRowsFound(&rows);
}

TEST(LoggedRows, AreFoundInATemporaryFile) {
  LoggedRows rows(20'000);
  ExpectAllRowsFound(&rows);
  EXPECT_OK(rows.trouble());
}

TEST(LoggedRows, StayInMemoryIfThereIsNoTemporaryFile) {
  const char* const folder = std::getenv("TMPDIR");
  const std::string before = folder == nullptr ? "" : folder;
  setenv("TMPDIR", "/no/such/folder", 1);
  LoggedRows rows(20'000);
  ExpectAllRowsFound(&rows);
  before.empty() ? unsetenv("TMPDIR") : setenv("TMPDIR", before.c_str(), 1);
  EXPECT_NE(rows.trouble().message().find("/no/such/folder"), std::string::npos);
}

TEST(LoggedRows, ARowOfAnotherPackageIsTakenIfItIsTheOnlyOne) {
  LoggedRows rows;
  rows.Add(NumberedRow(1), "paket/1", {});
  ASSERT_OK(rows.Sort());
  EXPECT_EQ(rows.Take(NumberedRow(1), "paket/2")->value_or(LoggedRows::Row{}).package, "paket/1");
}

}  // namespace
}  // namespace kembar::agent
