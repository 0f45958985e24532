// SPDX-License-Identifier: Apache-2.0
#include "tools/common/client/losses.h"

#include <algorithm>

namespace kembar::client {

void DamageLosses::Add(const v1::LostItem& item) {
  if (item.kind() != v1::RECORD_KIND_PUT) return;
  const std::lock_guard lock(mutex_);
  v1::LostItem& known = list_.items[{item.package(), item.item()}];
  if (known.index() < item.index()) known = item;
}

void DamageLosses::Add(const v1::LostRecords& records) {
  for (const v1::LostItem& item : records.items()) Add(item);
  if (!records.unnamed() && !records.items().empty()) return;
  const std::lock_guard lock(mutex_);
  uint64_t& last = list_.unnamed[records.first_index()];
  last = std::max(last, records.last_index());
}

void DamageLosses::Add(const v1::ListItemsResponse& answer) {
  for (const v1::LostItem& item : answer.lost_items()) Add(item);
  for (const v1::LostRecords& records : answer.lost()) Add(records);
}

void DamageLosses::AddPut(std::string_view package, std::string_view item, uint64_t index) {
  v1::LostItem lost;
  lost.set_package(std::string(package));
  lost.set_item(std::string(item));
  lost.set_index(index);
  lost.set_kind(v1::RECORD_KIND_PUT);
  Add(lost);
}

bool DamageLosses::Has(const std::string& package, const std::string& item) const {
  const std::lock_guard lock(mutex_);
  return list_.items.contains({package, item});
}

DamageLosses::List DamageLosses::list() const {
  const std::lock_guard lock(mutex_);
  return list_;
}

}  // namespace kembar::client
