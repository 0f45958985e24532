// SPDX-License-Identifier: Apache-2.0
// WriteQueue: which writes share a Store::Write.
#include "replicator/core/write_queue.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

namespace kembar {
namespace {

LogWrite Append(const std::string& log, size_t bytes = 1) {
  auto batch = std::make_shared<FrameBatch>();
  batch->bytes = bytes;
  return {.log = log, .batch = std::move(batch)};
}
LogWrite Cut(const std::string& log) { return {.log = log, .truncate = Truncation{}}; }
LogWrite PromiseOf(const std::string& log) { return {.log = log, .hard = HardState{}}; }

// The logs of each group.
std::vector<std::string> Groups(std::vector<LogWrite> writes, size_t bytes_max = 100) {
  WriteQueue queue(bytes_max);
  queue.Add(std::move(writes));
  std::vector<std::string> groups;
  while (!queue.empty()) {
    groups.emplace_back();
    for (const LogWrite& write : queue.TakeGroup()) groups.back() += write.log;
  }
  return groups;
}

using Texts = std::vector<std::string>;

TEST(WriteQueue, AllThatWaitsIsOneGroup) {
  EXPECT_EQ(Groups({Append("a"), PromiseOf("b"), Append("a"), Append("c")}), Texts{"abac"});
}

TEST(WriteQueue, AGroupEndsWithTheWriteThatFillsIt) {
  EXPECT_EQ(Groups({Append("a", 60), Append("b", 60), Append("c", 60)}), (Texts{"ab", "c"}));
  EXPECT_EQ(Groups({Append("a", 500), Append("b", 1)}), (Texts{"a", "b"}));
}

TEST(WriteQueue, ATruncationIsTheOnlyWriteOfItsLogInAGroup) {
  EXPECT_EQ(Groups({Append("a"), Append("b"), Cut("a"), Append("c")}), (Texts{"ab", "ac"}));
  EXPECT_EQ(Groups({Cut("a"), Append("b"), PromiseOf("a"), Append("b")}), (Texts{"ab", "ab"}));
  EXPECT_EQ(Groups({Cut("a"), Cut("b"), Cut("a")}), (Texts{"ab", "a"}));
}

}  // namespace
}  // namespace kembar
