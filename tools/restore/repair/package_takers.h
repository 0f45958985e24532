// SPDX-License-Identifier: Apache-2.0
// package_takers.h — finds the paths, and the numbers in tables of files, of one package that other
// packages have reused. The log holds these outside all packages, and only rows lead to them.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "tools/restore/plan/item_versions.h"
#include "tools/restore/repair/repair.h"

namespace kembar::restore {

class PackageTakers {
 public:
  PackageTakers(const history::LogReader& log, std::string package)
      : log_(log), package_(std::move(package)) {}

  // Notes until when the package had the item. The latest time counts.
  void NoteHeld(const std::string& item, const HeldUntil& until);
  HeldUntil Held(const std::string& item) const;

  // Returns a package that needs the item now, and did not share it with ours; empty: none does.
  // That reads what all packages need, so ask only for an item that has changed.
  Result<std::string> Of(const std::string& item) { return Newcomer(item, {item}); }

  // Follows the numbers that the package held at `index`. Fills `ties` and `taken` of `rules`.
  Status FollowNumbers(uint64_t index, RowRules* rules);

 private:
  // The same for a package that needs `item` now, and shared none of `ours`.
  Result<std::string> Newcomer(const std::string& item, const std::set<std::string>& ours);
  // Whoever has put other items under our number or into our folder has taken all of it.
  Status NoteTaker(const std::set<std::string>& living, const std::set<std::string>& ours,
                   RowRules* rules);
  Status FollowFolder(const Attachment& row, RowRules* rules);

  history::LogReader log_;
  const std::string package_;
  std::map<std::string, HeldUntil> held_;
  std::optional<client::Needs> now_;
  std::map<std::pair<std::string, uint64_t>, client::Needs> then_;  // by package and record
};

}  // namespace kembar::restore
