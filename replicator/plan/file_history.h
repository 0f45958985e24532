// SPDX-License-Identifier: Apache-2.0
// file_history.h — the successive contents of a file in a log, for shortfall.h.
//
// Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <unordered_set>
#include <utility>
#include <vector>

#include "replicator/plan/file_version.h"
#include "replicator/plan/shortfall.h"
#include "replicator/schema/attachment.h"
#include "replicator/schema/items.h"
#include "replicator/schema/percent.h"

namespace kembar {

// Finds the contents of files, and collects the commands that bring them back.
class FileHistory {
 public:
  FileHistory(LogHistory* log, uint64_t last) : log_(log), last_(last) {}

  Result<LoggedContents> Of(const std::string& item) {
    LoggedContents contents;
    if (item.empty()) return contents;
    if (++asked_ == kFilesAskedMax) {
      RETURN_IF_ERROR(
          log_->Versions({"", kDocumentPrefix, last_}, [this](const LoggedVersion& one) {
            names_.insert(IdOfName(one.item));
            return true;
          }));
    }
    if (asked_ >= kFilesAskedMax && !names_.contains(IdOfName(item))) return contents;
    std::vector<LoggedVersion> versions;
    const HistoryQuery query{"", item, last_, /*older=*/true, /*with_payload=*/true};
    RETURN_IF_ERROR(log_->Versions(query, [&](const LoggedVersion& one) {
      if (one.item == item) versions.push_back(one);
      return true;
    }));
    contents = ContentsOf(std::move(versions));
    if (!contents.empty()) contents.front().until = std::min(contents.front().until, last_);
    return contents;
  }

  // One earlier state of a package shows for most of its files that this site has their contents.
  void NoteIntact(const std::vector<NeededDocument>& needed) {
    for (const NeededDocument& one : needed) {
      if (!IsLack(one.flaw)) intact_.insert(one.index);
    }
  }
  bool IsKnownIntact(const LoggedContent& content) const { return intact_.contains(content.index); }

  // Files of a package share a command if one record has them all.
  void BringBack(Spoiled::Kind kind, const std::string& package, const LoggedContent& content) {
    const bool joins =
        !spoiled_.empty() && spoiled_.back().kind == kind && spoiled_.back().package == package &&
        spoiled_.back().files.size() < kPathsOfCommandMax &&
        content.index <= spoiled_.back().as_of && spoiled_.back().as_of <= content.until;
    if (!joins) spoiled_.push_back({.kind = kind, .package = package, .as_of = content.until});
    spoiled_.back().files.push_back(EncodePath(content.document.path));
  }
  const std::vector<Spoiled>& spoiled() const { return spoiled_; }

 private:
  // For more files than this, one listing of all names is faster than a question for each.
  static constexpr size_t kFilesAskedMax = 1'000;
  static constexpr size_t kPathsOfCommandMax = 20;

  LogHistory* const log_;
  const uint64_t last_;
  size_t asked_ = 0;
  std::unordered_set<NameId> names_;
  std::unordered_set<uint64_t> intact_;  // the records of contents
  std::vector<Spoiled> spoiled_;
};

}  // namespace kembar
