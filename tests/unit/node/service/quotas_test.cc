// SPDX-License-Identifier: Apache-2.0
// quotas_test.cc — the count between two measurements.
#include "node/service/quotas.h"

#include <gtest/gtest.h>

namespace kembar {
namespace {

TEST(Quotas, OneBatchMayPassTheQuota) {
  Quotas quotas;
  quotas.SetQuotas({{"free", 0}}, /*others=*/100);
  quotas.SetSizes({{"tebo", 60}}, {});
  EXPECT_TRUE(quotas.Take("tebo", 40));
  EXPECT_TRUE(quotas.Take("tebo", 500));
  EXPECT_FALSE(quotas.Take("tebo", 1));
  EXPECT_TRUE(quotas.Take("free", 500));
  EXPECT_TRUE(quotas.Take("free", 500));
  EXPECT_EQ(quotas.Full(), std::vector<std::string>{"tebo"});
}

TEST(Quotas, RecordsGoOnForTheirAllowance) {
  Quotas quotas;
  quotas.SetQuotas({}, /*others=*/100);
  quotas.SetSizes({{"tebo", 101}}, {});
  EXPECT_FALSE(quotas.Take("tebo", 1));
  EXPECT_TRUE(quotas.FullOfRecords().empty());
  EXPECT_TRUE(quotas.TakeRecords("tebo", 100));
  EXPECT_FALSE(quotas.TakeRecords("tebo", 1));
  EXPECT_EQ(quotas.FullOfRecords(), std::vector<std::string>{"tebo"});
}

TEST(Quotas, WhatComesDuringAMeasurementStaysCounted) {
  Quotas quotas;
  quotas.SetQuotas({}, /*others=*/100);
  ASSERT_TRUE(quotas.Take("tebo", 90));
  const Quotas::Bytes included = quotas.Taken();
  ASSERT_TRUE(quotas.Take("tebo", 80));
  quotas.SetSizes({{"tebo", 10}}, included);  // it was compressed
  EXPECT_TRUE(quotas.Take("tebo", 20));
  EXPECT_FALSE(quotas.Take("tebo", 1));
}

}  // namespace
}  // namespace kembar
