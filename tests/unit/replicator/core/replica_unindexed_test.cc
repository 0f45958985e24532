// SPDX-License-Identifier: Apache-2.0
// replica_unindexed_test.cc — a replica whose store is still making the index of its log.
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "tests/unit/replicator/core/replica_fixture.h"

namespace kembar {
namespace {

struct StoreWithLateIndex : MemoryStore {
  using MemoryStore::MemoryStore;
  Status CheckIndexed(const std::string& /*log*/) const override {
    return indexed ? Status() : Status(Code::kUnavailable, Msg("the index is made again"));
  }
  Result<Recovered> Recover(const std::string& log) const override {
    ASSIGN_OR_RETURN(Recovered recovered, MemoryStore::Recover(log));
    recovered.knows_positions = indexed;
    if (!indexed) recovered.positions.clear();
    return recovered;
  }
  bool indexed = true;
};

TEST_F(ReplicaTest, WithoutItsIndexAMirrorAcknowledgesAndAPrimaryDoublesNothing) {
  for (const std::string name : {"tebo", "jambi"}) {
    nodes_[name].store_ = std::make_unique<StoreWithLateIndex>("uuid-" + name);
    Start(name);
  }
  const auto restart_without_index = [this](const std::string& name) {
    auto* const store = dynamic_cast<StoreWithLateIndex*>(nodes_[name].store_.get());
    Kill(name);
    store->indexed = false;
    Start(name);
    Pass(1'000);
    return store;
  };
  Create("tebo", MakeConfig({"tebo", "jambi"}));
  restart_without_index("jambi");
  EXPECT_TRUE(Acknowledged(Append("tebo", 1)));
  StoreWithLateIndex* const store = restart_without_index("tebo");
  const uint64_t last = Status_("tebo").last_index;
  EXPECT_EQ(replies_.at(Append("tebo", 1)).status.message(), "the index is made again");
  store->indexed = true;
  EXPECT_TRUE(Acknowledged(Append("tebo", 1)));
  EXPECT_EQ(Status_("tebo").last_index, last);
}

}  // namespace
}  // namespace kembar
