// SPDX-License-Identifier: Apache-2.0
// losses.h — the items that a reader has missed, because they are corrupt on disk.
//
// Thread-safety: may be used from many threads.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "kembar/v1/record.pb.h"
#include "kembar/v1/tender.pb.h"

namespace kembar::client {

class DamageLosses {
 public:
  struct List {
    // By package and item: the newest version that is lost. Lost deletions are not listed.
    std::map<std::pair<std::string, std::string>, v1::LostItem> items;
    std::map<uint64_t, uint64_t> unnamed;  // first and last index of records that nobody can name
    bool empty() const { return items.empty() && unnamed.empty(); }
  };

  void Add(const v1::LostItem& item);
  void Add(const v1::LostRecords& records);
  void Add(const v1::ListItemsResponse& answer);
  // Adds a version that was read, but whose content is not whole.
  void AddPut(std::string_view package, std::string_view item, uint64_t index);
  bool Has(const std::string& package, const std::string& item) const;
  List list() const;

 private:
  mutable std::mutex mutex_;
  List list_;
};

}  // namespace kembar::client
