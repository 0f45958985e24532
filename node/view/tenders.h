// SPDX-License-Identifier: Apache-2.0
// tenders.h — a log as the tender committee asks about it: its packages with their tender codes
// and their schedules, and the accounts and settings of the committee's page.
//
// Thread-safety: pure functions over a store, which may be read from any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "replicator/content/inventory.h"
#include "replicator/log/store.h"
#include "replicator/schema/accounts.h"

namespace kembar {

// One log at one moment, as this node sees it.
struct LogSight {
  const Store* store = nullptr;
  InventoryScope scope;
  std::string node;                 // this site
  std::vector<std::string> others;  // the names of scope.others.sites
  bool certified = false;           // the node knows its callers by their certificates
};

// These take the newest version that a person has appended. Nothing: there is no such account.
Result<std::optional<Account>> ReadAccount(const LogSight& sight, const std::string& name);
Result<PageSettings> ReadPageSettings(const LogSight& sight);

struct TenderStage {
  std::string name;  // empty: not known
  int64_t begins_us = 0, ends_us = 0;
};

struct TenderInfo : PackageInfo {
  std::vector<std::string> codes = {};   // a tender that was repeated has several; the newest last
  std::vector<TenderStage> stages = {};  // by their ends; empty: its schedule is not known
  std::vector<std::string> former_codes = {};  // of its deleted rows

  // The newest code, or else the last part of the package's name.
  std::string Code() const;
  // Whether it has begun by `to_us`, and has not ended before `from_us`.
  bool IsOpen(int64_t from_us, int64_t to_us) const;
  // The stage that ends next, at this time or later; null: there is none.
  const TenderStage* StageAt(int64_t time_us) const;
};

// All packages in the order of their names, also the deleted ones, without `needed`. kCancelled:
// `go_on` has returned false.
Result<std::vector<TenderInfo>> ReadTenders(const LogSight& sight, const PageSettings& settings,
                                            const std::function<bool()>& go_on);
// kNotFound: the log has no such package.
Result<TenderInfo> ReadTender(const LogSight& sight, const std::string& package);

// Selects packages by their names and statements. An empty field sets no condition.
struct PackageSearch {
  std::string text;  // a part of the name, the title or the unit, in upper or lower case
  std::string code;  // the name, or what follows a slash in it
  PackageNames names;

  bool IsForAll() const { return text.empty() && code.empty() && names.empty(); }
};
// It reads no package's items. It finds those that are gone only with `scope.with_gone`.
Result<PackageNames> SearchPackages(const Store& store, const InventoryScope& scope,
                                    const PackageSearch& search);

// Those of `among` that have a row with this key, in whatever table. So a tender is found by its
// code although nothing names its table. It stops early when `go_on` returns false.
Result<std::vector<const TenderInfo*>> TendersWithKey(const LogSight& sight,
                                                      std::vector<const TenderInfo*> among,
                                                      const std::string& key,
                                                      const std::function<bool()>& go_on);

struct FoundTenders {
  std::vector<const TenderInfo*> tenders;
  bool by_key = false;  // none has the words, so these come from TendersWithKey
};
// The search of the page and of `package find`. Each word must be in the name, the title, the unit
// or a code. Packages outside `among` have no effect on the answer.
Result<FoundTenders> FindTenders(const LogSight& sight, const std::vector<const TenderInfo*>& among,
                                 const std::string& typed, const std::function<bool()>& go_on);
// FindTenders among all packages, also the deleted ones. It does not work out their states.
Result<PackageNames> FindAmongAllTenders(const LogSight& sight, const std::string& typed,
                                         const std::function<bool()>& go_on);

// The sites that are known to hold the document of this record whole, this one first.
std::vector<std::string> SitesOfDocument(const LogSight& sight, const NeededDocument& document);
// The same for a package with its records and all its documents.
std::vector<std::string> SitesOfPackage(const LogSight& sight, const PackageInfo& package);

// How many packages there are, and what they are worth.
struct Stake {
  uint64_t packages = 0;
  std::string value = "0";     // in rupiah, an exact decimal
  uint64_t without_value = 0;  // how many of the packages add nothing to it

  void Add(const PackageInfo& package);
};
// Applications write 0 for a value that nobody has entered yet.
bool IsKnownValue(const std::string& value);

}  // namespace kembar
