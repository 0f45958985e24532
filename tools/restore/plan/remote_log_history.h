// SPDX-License-Identifier: Apache-2.0
// remote_log_history.h — implements PlanLogHistory by gRPC calls to a node.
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
#include "tools/common/client/log_handle.h"
#include "tools/restore/plan/plan_log_history.h"

namespace kembar::restore {

class RemoteLogHistory final : public PlanLogHistory {
 public:
  // `node` is the one from which `handle` reads.
  RemoteLogHistory(const client::LogHandle& handle, std::shared_ptr<client::NodeStubs> node)
      : handle_(handle), node_(std::move(node)), log_(handle.log()), items_(node_, log_) {}

  Status Versions(const HistoryQuery& query, const Each& each) override;
  Status Records(uint64_t after, uint64_t to, const Each& each) override;
  Result<std::vector<NeededDocument>> Documents(const std::string& package,
                                                uint64_t as_of) override;
  Result<uint64_t> IndexAt(int64_t time_us, uint64_t last) override;

  history::LogReader* items() override { return &items_; }
  Result<std::vector<files::PlacedDocument>> Files(
      const v1::AsOf& as_of, const std::vector<std::string>& packages,
      std::vector<files::DocumentTrouble>* unreadable) override {
    return files::ListDocuments(node_.get(), log_, as_of, {packages}, unreadable);
  }
  Result<files::Places> Places(const v1::AsOf& as_of) override {
    return files::ListPlaces(node_.get(), log_, as_of);
  }
  Status FileVersions(const std::string& prefix, const Each& each) override;
  Result<client::Needs> NeedsOfAllVersions(uint64_t as_of) override;
  std::map<uint64_t, std::string> ErasedRecords() override;
  Result<bool> AllRecordsPass(uint64_t from, uint64_t to,
                              const client::Each<v1::Record>& each) override;
  Status ReadBoth(const Reading& first, const Reading& second) override;

 private:
  const client::LogHandle handle_;
  const std::shared_ptr<client::NodeStubs> node_;
  const std::string log_;
  history::LogReader items_;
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

}  // namespace kembar::restore
