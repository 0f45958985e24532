// SPDX-License-Identifier: Apache-2.0
// items_in_flight.h — the items of the batches that the log has not acknowledged yet. The log has
// the newest version of any other item at its last acknowledged index.
//
// Every record passes here, and few are asked for. So it only lists hashes, and a question reads
// all.
//
// Pure.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "kembar/v1/log.pb.h"

namespace kembar::agent {

class ItemsInFlight {
 public:
  void NoteSent(const std::vector<v1::Draft>& batch) {
    std::vector<size_t>& items = batches_.emplace_back();
    items.reserve(batch.size());
    for (const v1::Draft& draft : batch) items.push_back(Hash()(draft.item()));
  }
  // Only so many of the newest batches are not acknowledged.
  void NoteWaiting(size_t batches) {
    while (batches_.size() > batches) batches_.pop_front();
  }
  // False is certain. A put and a delete both count, in any package.
  bool MayHave(const std::string& item) const {
    return std::ranges::any_of(batches_, [hash = Hash()(item)](const std::vector<size_t>& items) {
      return std::ranges::find(items, hash) != items.end();
    });
  }

 private:
  using Hash = std::hash<std::string>;
  std::deque<std::vector<size_t>> batches_;  // the oldest first
};

}  // namespace kembar::agent
