// SPDX-License-Identifier: Apache-2.0
// package_verdict.h — says whether a package is complete, for the terminal, the page and
// statements.
//
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "replicator/base/msg.h"
#include "replicator/schema/needed.h"

namespace kembar {

struct PackageStanding {
  PackageState state = PackageState::kAtRisk;
  bool regrouped = false;
  bool whole_here = false;  // it is complete, but the log has no other site
  uint64_t missing_documents = 0;
  uint64_t arriving_documents = 0;
  int64_t deleted_us = 0;                // when it was deleted; 0: only a part of it is
  std::vector<std::string> sites = {};   // they hold it whole
  std::optional<int64_t> stale_us = {};  // see StaleRecoveryPoint
  bool primary_silent = false;           // so no file arrives now
};

// A fault of the log puts no warning on its packages. It only takes their green away.
enum class PackageSign : uint8_t {
  kGood,      // it is complete, and replication works
  kNeutral,   // it is not known to lack or await anything
  kArriving,  // it awaits files, and replication works
  kWarning,   // it lacks or awaits something
};

struct PackageVerdict {
  PackageSign sign = PackageSign::kWarning;
  Msg word;  // "Complete", "Complete up to 05:01:00 WIB", "Incomplete"
  Msg sentence;
};

PackageVerdict VerdictOfPackage(const PackageStanding& package, int64_t now_us);

// Counts the documents of a package. One is whole if every site that has answered stores it, and if
// it has the content that its row describes.
struct StoredDocuments {
  std::vector<std::string> sites = {};  // those that have answered
  uint64_t whole = 0, all = 0;

  void Add(Flaw flaw, size_t storing_sites) {
    ++all;
    if (storing_sites == sites.size() && !IsOtherContent(flaw)) ++whole;
  }
};

// The verdict for a terminal, which has the space to count the documents. `caveat` is a result of
// CaveatMsg. The last line has no line break.
Msg VerdictWithCount(const PackageStanding& package, const StoredDocuments& stored,
                     const Msg& caveat, int64_t now_us);

// "Jambi, Tebo"
std::string JoinSiteNames(const std::vector<std::string>& nodes);

}  // namespace kembar
