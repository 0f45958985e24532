// SPDX-License-Identifier: Apache-2.0
// asked_past.h — answers the questions of replicator/plan/log_past.h by calls to a node.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "replicator/plan/shortfall.h"
#include "tools/client/log_handle.h"

namespace kembar::admin {

class AskedPast final : public LogPast {
 public:
  AskedPast(std::shared_ptr<client::NodeStubs> node, std::string log)
      : node_(std::move(node)), log_(std::move(log)) {}

  Status Versions(const PastQuery& query, const Each& each) override;
  Status Records(uint64_t after, uint64_t to, const Each& each) override;
  Result<std::vector<NeededDocument>> Documents(const std::string& package,
                                                uint64_t as_of) override;
  Result<uint64_t> IndexAt(int64_t time_us, uint64_t last) override;

 private:
  const std::shared_ptr<client::NodeStubs> node_;
  const std::string log_;
};

// The state of a package before its rows came to lead to files that the log lacks.
struct EarlierRows {
  Spoiled spoiled;
  int64_t time_us = 0;
  std::string command;  // as it is typed on this server
};
// Nothing: the missing files have taken the place of nothing.
Result<std::optional<EarlierRows>> FindEarlierRows(const client::LogHandle& handle,
                                                   const std::string& package,
                                                   const v1::AsOf& as_of);

}  // namespace kembar::admin
