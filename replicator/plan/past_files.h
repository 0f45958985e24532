// SPDX-License-Identifier: Apache-2.0
// past_files.h — the contents that a path has had in a log, for shortfall.h.
//
// Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <unordered_set>
#include <utility>
#include <vector>

#include "replicator/plan/shortfall.h"
#include "replicator/schema/attachment.h"
#include "replicator/schema/document.h"
#include "replicator/schema/items.h"
#include "replicator/schema/percent.h"

namespace kembar {

// One content that a path has had, from the record `index` up to the record `until`.
struct PastContent {
  uint64_t index = 0, until = 0;
  Document document;
};
using PastContents = std::vector<PastContent>;  // the newest first

// Finds the contents of files, and collects the commands that bring them back.
class PastFiles {
 public:
  PastFiles(LogPast* log, uint64_t last) : log_(log), last_(last) {}

  Result<PastContents> Of(const std::string& item) {
    PastContents contents;
    if (item.empty()) return contents;
    if (++asked_ == kPastFilesAskedMax) {
      RETURN_IF_ERROR(log_->Versions({"", kDocumentPrefix, last_}, [this](const PastVersion& one) {
        names_.insert(IdOfName(one.item));
        return true;
      }));
    }
    if (asked_ >= kPastFilesAskedMax && !names_.contains(IdOfName(item))) return contents;
    std::map<uint64_t, std::string, std::greater<>> payloads;
    const PastQuery query{"", item, last_, /*older=*/true, /*with_payload=*/true};
    RETURN_IF_ERROR(log_->Versions(query, [&](const PastVersion& one) {
      if (one.item == item) payloads[one.index] = one.payload;
      return true;
    }));
    uint64_t until = last_;
    for (const auto& [index, payload] : payloads) {
      Result<Document> document = DecodeDocument(payload);  // a deletion has none
      if (document.ok()) contents.push_back({index, until, *std::move(document)});
      until = index - 1;
    }
    return contents;
  }

  // Files of a package share a command if one record has them all.
  void BringBack(Spoiled::Kind kind, const std::string& package, const PastContent& content) {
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
  static constexpr size_t kPastFilesAskedMax = 1'000;
  static constexpr size_t kPathsOfCommandMax = 20;

  LogPast* const log_;
  const uint64_t last_;
  size_t asked_ = 0;
  std::unordered_set<NameId> names_;
  std::vector<Spoiled> spoiled_;
};

}  // namespace kembar
