// SPDX-License-Identifier: Apache-2.0
// tenders.h — a log as the tender committee asks about it: its packages with their tender codes
// and their schedules, and the accounts and settings of the committee's page.
//
// Thread-safety: pure functions over a store, which may be read from any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/view/tender_summary.h"
#include "replicator/content/inventory.h"
#include "replicator/log/store.h"
#include "replicator/log/summary_store.h"
#include "replicator/schema/accounts.h"
#include "replicator/text/package_label.h"

namespace kembar {

// A snapshot of one log, as this node sees it.
struct LogReadContext {
  const Store* store = nullptr;
  InventoryScope scope;
  std::string node;                   // this site
  std::vector<std::string> others;    // the names of scope.others.sites
  bool certified = false;             // the node knows its callers by their certificates
  SummaryStore* summaries = nullptr;  // null: none are stored
};

// These take the newest version that a person has appended. Nothing: there is no such account.
Result<std::optional<Account>> ReadAccount(const LogReadContext& context, const std::string& name);
// If no zone is set, it is the one that the agent has recorded, so that all sites read a schedule
// alike. For the state at the record `earlier` it is the zone of that time, because a takeover may
// have moved SPSE into another one since.
Result<PageSettings> ReadPageSettings(const LogReadContext& context, uint64_t earlier = 0);
// The same, but settings that are damaged or malformed give the defaults. The states of packages do
// not depend on them, and the page reports them.
Result<PageSettings> SettingsOfSummaries(const LogReadContext& context);
// Whether a new version of this item may change what these two return.
bool AffectsPageSettings(std::string_view item);

struct TenderInfo : PackageInfo {
  std::vector<std::string> codes = {};   // a tender that was repeated has several; the newest last
  std::vector<TenderStage> stages = {};  // by their ends; empty: its schedule is not known
  std::vector<std::string> former_codes = {};  // of its deleted rows

  // Its deadline is the next one at this time.
  PackageLabel Label(int64_t time_us = 0) const;
  // The newest code, or else the last part of the package's name.
  std::string Code() const;
  // Whether it has begun by `to_us`, and has not ended before `from_us`.
  bool IsOpen(int64_t from_us, int64_t to_us) const;
  // The stage that ends next, at this time or later; null: there is none.
  const TenderStage* StageAt(int64_t time_us) const;
};

// The sites that are known to hold the document of this record whole, this one first.
std::vector<std::string> SitesOfDocument(const LogReadContext& context,
                                         const NeededDocument& document);
// The same for a package with its records and all its documents.
std::vector<std::string> SitesOfPackage(const LogReadContext& context, const PackageInfo& package);

// How many packages there are, and what they are worth.
struct CountAndValue {
  uint64_t packages = 0;
  std::string value = "0";     // in rupiah, an exact decimal
  uint64_t without_value = 0;  // how many of the packages add nothing to it

  void Add(const PackageInfo& package);
};
// The work units of a package in one text.
std::string UnitsText(const PackageInfo& package);
// Applications write 0 for a value that nobody has entered yet.
bool IsKnownValue(const std::string& value);

}  // namespace kembar
