// SPDX-License-Identifier: Apache-2.0
// tender_list.h — the list of a log's packages with their states, and the search in it.
//
// A list comes from the stored summaries. Packages that records have touched between the table's
// record and the one that is asked for are summarized again. So the list is always exactly that of
// `scope.as_of`, however old the table is.
//
// Thread-safety: functions over stores, which may be used from any thread.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "node/view/tenders.h"

namespace kembar {

// All packages in the order of their names, also the deleted ones, without `needed`. Nothing: there
// are no stored summaries, or too many of them differ at this record. kCancelled: `go_on` has
// returned false while packages were summarized again.
Result<std::optional<std::vector<TenderInfo>>> StoredTenders(const LogReadContext& context,
                                                             const PageSettings& settings,
                                                             const std::function<bool()>& go_on);
// The same list from a full pass over the index, or only its packages with these `names`.
Result<std::vector<TenderInfo>> ReadTenders(const LogReadContext& context,
                                            const PageSettings& settings,
                                            const std::function<bool()>& go_on,
                                            const std::optional<PackageNames>& names = {});
// kNotFound: the log has no such package.
Result<TenderInfo> ReadTender(const LogReadContext& context, const std::string& package);

// Compares the stored summaries with a full pass. kCorrupt: they differ, and were discarded. The
// scope only names the log.
Status VerifySummaries(const LogReadContext& context, const std::function<bool()>& go_on);

// Selects packages by their names and statements. An empty field sets no condition.
struct PackageSearch {
  std::string text;  // a part of the name, the title or a unit, in upper or lower case
  std::string code;  // the name, or what follows a slash in it
  PackageNames names;

  bool IsForAll() const { return text.empty() && code.empty() && names.empty(); }
  bool Selects(const PackageInfo& package) const;
};
// The packages that the search may select, for a record that the stored summaries do not cover. It
// reads no package's items. It finds those that are gone only with `scope.with_gone`.
Result<PackageNames> SearchPackages(const Store& store, const InventoryScope& scope,
                                    const PackageSearch& search);

// Those of `among` that have a row with this key, in whatever table. So a tender is found by its
// code although nothing names its table. It stops early when `go_on` returns false.
Result<std::vector<const TenderInfo*>> TendersWithKey(const LogReadContext& context,
                                                      std::vector<const TenderInfo*> among,
                                                      const std::string& key,
                                                      const std::function<bool()>& go_on);

struct FoundTenders {
  std::vector<const TenderInfo*> tenders;
  bool by_key = false;  // none has the words, so these come from TendersWithKey
};
// The search of the page and of `package find`. Each word must be in the name, the title, a unit
// or a code. Packages outside `among` have no effect on the answer.
Result<FoundTenders> FindTenders(const LogReadContext& context,
                                 const std::vector<const TenderInfo*>& among,
                                 const std::string& typed, const std::function<bool()>& go_on);

}  // namespace kembar
