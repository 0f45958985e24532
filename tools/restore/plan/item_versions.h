// SPDX-License-Identifier: Apache-2.0
// item_versions.h — finds the versions of a key or a path that belong to a package. The application
// may reuse both after the package has lost them.
//
// Thread-safety: ListVersions uses the reader that it is given. All else is pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "tools/common/history/log_reader.h"
#include "tools/restore/plan/document_snapshot.h"

namespace kembar::restore {

using history::ItemVersions;

using PrefixOrNames = std::variant<std::string, std::vector<std::string>>;  // as in HistoryQuery
// Returns all versions of these items. An empty package means all.
Result<std::map<std::string, ItemVersions>> ListVersions(history::LogReader* log,
                                                         const std::string& package,
                                                         const PrefixOrNames& which,
                                                         const v1::AsOf& as_of, bool with_payload);
bool IsAtOrBefore(const history::Version& version, const v1::AsOf& as_of);
const history::Version* NewestPut(const ItemVersions& versions, const v1::AsOf& as_of);
// The version that is current at the record `index`, and the one that follows it. Null: none.
const history::Version* VersionAt(const ItemVersions& versions, uint64_t index);
const history::Version* VersionAfter(const ItemVersions& versions, uint64_t index);

// The last record at which a package had an item, and the time when it lost it.
struct HeldUntil {
  uint64_t index = UINT64_MAX;  // it still has it
  int64_t time_us = 0;
};

// Returns the last version of the row that had this key at the record `held`; 0: there is none. A
// deletion ends a row, unless it comes back as it was.
uint64_t LastOwnVersion(const ItemVersions& versions, uint64_t held);

struct ChosenDocument {
  files::PlacedDocument placed;
  bool doubtful = false;  // it was written after `held`, and no size or hash speaks for it
  bool followed = false;  // the path got another content after `held`
  bool set_back = false;  // see IsSetBack
  Flaw mismatch = Flaw::kNone;
};
// As ChooseVersion, for a package that may have lost the path to another one.
std::optional<ChosenDocument> ChooseDocument(const ItemVersions& versions,
                                             const std::vector<StatedFile>& stated, Transit transit,
                                             const HeldUntil& held);

}  // namespace kembar::restore
