// SPDX-License-Identifier: Apache-2.0
// tender_summary.h — the summary of a package, with what the search and the pages need beside it:
// its tender codes, its schedule and the keys of its rows.
//
// Thread-safety: values, and pure functions over a store, which may be read from any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/content/summarizer.h"
#include "replicator/schema/accounts.h"

namespace kembar {

struct TenderStage {
  std::string name;  // empty: not known
  int64_t begins_us = 0, ends_us = 0;
};

struct TenderSummary : PackageSummary {
  std::vector<std::string> codes = {}, former_codes = {};  // see TenderInfo
  // By their ends. A name may be the key of a row in PageSettings::stages, which belongs to no
  // package. So it is looked up when the stage is shown.
  std::vector<TenderStage> stages = {};
  std::vector<uint32_t> row_keys = {};  // HashOfRowKey of its rows, also of deleted ones; sorted
};

// Takes the item of a row, or its key as it is written there.
uint32_t HashOfRowKey(std::string_view item);

// The value of a column in the payload of a row; empty: it has none.
std::string ColumnOfRow(std::string_view payload, const std::string& column);

// Summarizes these packages, or all, in the order of their names. That includes those that are
// gone. A damaged record gives no code and no stage. kCancelled: `go_on` has returned false.
Result<std::vector<TenderSummary>> SummarizeTenders(const Store& store,
                                                    const SummarizerOptions& options,
                                                    const PageSettings& settings,
                                                    const std::optional<PackageNames>& names,
                                                    const std::function<bool()>& go_on);

// What the items of the rows begin with that give a code or a stage.
Result<std::vector<std::string>> PrefixesOfDetailRows(const Store& store,
                                                      const SummarizerOptions& options,
                                                      const PageSettings& settings);

// Identifies everything beside the records of a package on which its summary depends.
NameId BasisOfSummaries(const PageSettings& settings, const PackageRules& rules);

}  // namespace kembar
