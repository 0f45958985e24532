// SPDX-License-Identifier: Apache-2.0
// values_test.cc — amounts and dates: what people write is read, what can mean two things is
// refused, and whatever Kembar prints, in either language, it reads back.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <random>

#include "replicator/base/decimal.h"
#include "replicator/base/time.h"
#include "replicator/text/texts.h"
#include "tests/unit/copies/import/parsed.h"
#include "tools/copies/import/amount.h"
#include "tools/copies/import/date.h"

namespace kembar::import {
namespace {

constexpr uint64_t kValuesSeed = 20'260'805;
constexpr Language kBothLanguages[] = {Language::kEnglish, Language::kIndonesian};

// The value, or the reason why there is none.
std::string ValueOrWhy(const Result<std::string>& read) {
  ExpectTranslated(read.status());
  return read.ok() ? *read : read.status().message();
}

TEST(Amounts, AreReadAsPeopleWriteThem) {
  const std::vector<std::pair<std::string, std::vector<const char*>>> amounts = {
      {"150000000",
       {"150000000", "150.000.000", "150,000,000", "150 000 000", "Rp150.000.000,-",
        "RP. 150.000.000.-", "IDR 150,000,000", "150.000.000 rupiah", "Rp\u00a0150.000.000 ",
        "'150000000", "150 juta", "Rp 0,15 miliar"}},
      {"1500.50", {"1500.50", "1500,50", "1.500,50", "Rp 1,500.50", "1 500,50"}},
      {"750000", {"Rp 750.000", "Rp 750,000", "750.000,-", "750rb", "7,50000E+05"}},
      {"0.125", {"0.125", "Rp 0,125"}},
      {"-5", {"-5", "-Rp 5", "Rp -5", "(Rp 5)", "Rp (5)", "\u22125"}},
      {"0", {"-", "Rp -"}}};
  for (const auto& [amount, texts] : amounts) {
    for (const char* text : texts) EXPECT_EQ(ValueOrWhy(ReadAmount(text)), amount) << text;
  }
}

TEST(Amounts, AreNeverGuessed) {
  for (const char* text :
       {"",   "1.5.0",  "1500.", "1500,",       ".5",       "1e9",          "1.50.000", "lima",
        "Rp", "1.500.", ",-",    "12.3456,1",   "1500-",    "1,500,-",      "1500.5,-", "R 1500",
        "$5", "USD 5",  "5 M",   "Rp 1500.000", "1500,000", "1.000,000.00", "--5",      "5%"}) {
    EXPECT_THAT(ValueOrWhy(ReadAmount(text)), ::testing::HasSubstr("is not an amount")) << text;
  }
  for (const char* text : {"750.000", "750,000", "Rp 1.500 juta"}) {
    EXPECT_THAT(ValueOrWhy(ReadAmount(text)), ::testing::HasSubstr("can mean two amounts"));
  }
  for (const char* text : {"1,5E+08", "7.5000E+05", "1E+1"})
    EXPECT_THAT(ValueOrWhy(ReadAmount(text)), ::testing::HasSubstr("has lost digits"));
}

TEST(Amounts, OtherRowsMayProveTheThousands) {
  AmountStyle style;
  style.Learn("750.000");
  style.Learn("750000");
  EXPECT_FALSE(ReadAmount("750.000", style).ok());
  style.Learn("1.500.000");
  EXPECT_EQ(ValueOrWhy(ReadAmount("750.000", style)), "750000");
  EXPECT_FALSE(ReadAmount("750,000", style).ok());
  style.Learn("12.50");
  EXPECT_FALSE(ReadAmount("750.000", style).ok());
}

TEST(Amounts, WhatKembarPrintsIsReadBack) {
  std::mt19937_64 random(kValuesSeed);
  for (int i = 0; i < 5'000; ++i) {
    const std::string whole = std::to_string(random() >> (random() % 64));
    // "Rp 1.125" is 1125 in Indonesian, so only larger amounts can have three digits of fraction.
    const size_t places = random() % (whole.size() > 3 ? 5 : 3);
    const std::string amount =
        (random() % 8 == 0 ? "-" : "") + whole +
        (places == 0 ? "" : "." + std::to_string(random() % 10'000 + 10'000).substr(1, places));
    for (const Language language : kBothLanguages) {
      const std::string text = RupiahText(amount, language);
      const Result<std::string> read = ReadAmount(text);
      ASSERT_TRUE(read.ok() && CompareDecimals(*read, amount) == 0)
          << text << ": " << ValueOrWhy(read);
    }
    ASSERT_EQ(CompareDecimals(*ReadAmount(amount), amount), 0) << amount;
  }
}

TEST(Dates, AreReadAsPeopleWriteThem) {
  for (const char* text : {"2026-08-05",
                           "2026/8/5",
                           "20260805",
                           "05-08-2026",
                           "5/8/2026",
                           "05.08.2026",
                           "5/8/26",
                           "05-08-26",
                           "5 Agustus 2026",
                           "05-Agu-26",
                           "5 AGT 2026",
                           "5 Ags. '26",
                           "5Aug2026",
                           "Rabu, 5 Agustus 2026",
                           "Wednesday, August 5th, 2026",
                           "Aug 5, 2026",
                           "2026-Aug-05",
                           "05/08/2026 00:00",
                           "2026-08-05T00:00:00.000Z",
                           "2026-08-05 23:10:00+07:00",
                           "5 Agustus 2026 pukul 13.56 WIB",
                           "5\u00a0Agustus\u00a02026 "}) {
    EXPECT_EQ(ValueOrWhy(ReadDate(text)), "2026-08-05") << text;
  }
  EXPECT_EQ(ValueOrWhy(ReadDate("Jum'at, 27 Nopember 2026")), "2026-11-27");
  EXPECT_EQ(DateOfDays("46239", false), "2026-08-05");
  EXPECT_EQ(DateOfDays("44777.5", true), "2026-08-05 12:00:00");
}

TEST(Dates, AreNeverGuessed) {
  const std::vector<std::pair<const char*, std::vector<const char*>>> refused = {
      {"is not a date",
       {"", "0019-08-05", "5/8/20266", "aaaa-bb-cc", "05/08-2019", "Agustus 2026", "5 Agustus",
        "5 Ju 2026", "5/8/2026 - 7/8/2026", "5-7 Agustus 2026", "5/8/2026 lunas"}},
      {"is not a day of the calendar", {"29-02-2019", "2019-13-01", "31 April 2026"}},
      {"wrong day of the week", {"Senin, 5 Agustus 2026"}},
      {"has the month first", {"11/24/2026"}},
      {"may have the year first", {"26-08-05"}},
      {"may have the day or the month first", {"8/5/2026 12:00:00 AM"}},
      {"is the next day in Indonesia", {"2026-08-04T17:00:00.000Z"}}};
  for (const auto& [why, texts] : refused) {
    for (const char* text : texts)
      EXPECT_THAT(ValueOrWhy(ReadDate(text)), ::testing::HasSubstr(why));
  }
}

TEST(Dates, OtherRowsMayProveTheOrder) {
  DateStyle style;
  style.Learn("08/05/2026");
  EXPECT_EQ(style.Note().English(), "\"08/05/2026\" is read as 2026-05-08, with the day first");
  style.Learn("12/31/2026");
  EXPECT_EQ(ValueOrWhy(ReadDate("08/05/2026", style)), "2026-08-05");
  EXPECT_THAT(style.Note().English(),
              ::testing::HasSubstr("\"12/31/2026\" shows that the month comes first"));
  style.Learn("24/11/2026");
  EXPECT_FALSE(ReadDate("08/05/2026", style).ok());
  EXPECT_EQ(ValueOrWhy(ReadDate("24/11/2026", style)), "2026-11-24");
}

TEST(Dates, WhatKembarPrintsIsReadBack) {
  std::mt19937_64 random(kValuesSeed);
  for (const char* zone : {"Asia/Jakarta", "Asia/Makassar", "Asia/Jayapura", "UTC"}) {
    ASSERT_EQ(setenv("TZ", zone, 1), 0);
    for (int i = 0; i < 1'000; ++i) {
      const auto time_us = static_cast<int64_t>(7'400 * kDayUs + random() % (70'000 * kDayUs));
      const std::string day = FormatTime(time_us, "%F");
      for (const Language language : kBothLanguages) {
        ASSERT_EQ(ValueOrWhy(ReadDate(TimestampText(time_us, 0, language))), day);
      }
      ASSERT_EQ(ValueOrWhy(ReadDate(FormatTime(time_us))), day);
      ASSERT_EQ(ValueOrWhy(ReadDate(FormatTime(time_us, "%A, %B %e, %Y"))), day);
      ASSERT_EQ(ValueOrWhy(ReadDate(JsonTime(time_us))), JsonTime(time_us).substr(0, 10));
    }
  }
  unsetenv("TZ");
}

}  // namespace
}  // namespace kembar::import
