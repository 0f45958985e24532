// SPDX-License-Identifier: Apache-2.0
// takers.h — finds the package that has taken over a file, or a row of a table of files. The log
// holds these outside all packages, and only rows lead to them.
//
// Thread-safety: none. It uses the reader that it is given.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "replicator/log/record.h"
#include "tools/common/history/log_reader.h"

namespace kembar::restore {

class Takers {
 public:
  // `own` is the package that is restored, if there is one.
  explicit Takers(history::LogReader* log, std::optional<std::string> own = {})
      : log_(log), own_(std::move(own)) {}

  // Returns a package that needs the item now, and did not at the record `held`. That reads what
  // all packages need, so ask only for an item that has changed.
  Result<std::optional<std::string>> Of(const std::string& item, uint64_t held) {
    if (held == kNewestRecord) return std::optional<std::string>();
    if (!now_) {
      ASSIGN_OR_RETURN(now_, log_->NeedsOf({}, {}));
    }
    for (const std::string& other : now_->PackagesOf(item)) {
      if (other == own_ || other == kNoPackage) continue;
      const std::pair key(other, held);
      if (!then_.contains(key)) {
        ASSIGN_OR_RETURN(then_[key], log_->NeedsOf(history::AtIndex(held), {other}));
      }
      if (then_.at(key).PackagesOf(item).empty()) return std::optional(other);
    }
    return std::optional<std::string>();
  }

 private:
  history::LogReader* const log_;
  const std::optional<std::string> own_;
  std::optional<client::Needs> now_;
  std::map<std::pair<std::string, uint64_t>, client::Needs> then_;  // by package and record
};

}  // namespace kembar::restore
