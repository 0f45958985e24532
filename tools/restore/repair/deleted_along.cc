// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/repair/deleted_along.h"

#include <algorithm>

namespace kembar::restore {

// A row moves to another package by a deletion and a put.
void DeletedAlong::Put(const std::string& item) {
  const auto deleted = deleted_.find(item);
  if (deleted == deleted_.end()) {
    wrote_ = true;
  } else {
    deleted->second.index = 0;
  }
}

void DeletedAlong::Delete(const std::string& item, const std::string& package, uint64_t index) {
  deleted_.try_emplace(item, Row{item, package}).first->second.index = index;
}

void DeletedAlong::EndTransaction() {
  std::erase_if(deleted_, [](const auto& one) { return one.second.index == 0; });
  const bool has_own =
      std::ranges::any_of(deleted_, [this](const auto& one) { return own_.contains(one.first); });
  found_own_ = found_own_ || has_own;
  for (auto& [item, row] : deleted_) {
    row.same_transaction = has_own;
    if (!own_.contains(item) && (has_own || !wrote_)) rows_.push_back(std::move(row));
  }
  deleted_.clear();
  wrote_ = false;
}

}  // namespace kembar::restore
