// SPDX-License-Identifier: Apache-2.0
// replaced_files.h — shows how to restore the earlier versions of a package's files.
//
// Thread-safety: none.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "replicator/plan/shortfall.h"
#include "tools/common/json/json.h"
#include "tools/kembarctl/base/context.h"
#include "tools/restore/repair/package_history.h"

namespace kembar::ctl {

struct ReplacedVersion {
  restore::ReplacedFile file;
  std::string command;
};
// The newest comes first. Nothing: a warning was given, because no restore must fail for this.
using ReplacedVersions = std::optional<std::vector<ReplacedVersion>>;
// Each command writes into `dir`. Paths that are `is_foreign` are left out: they may belong to
// another package now.
ReplacedVersions FindReplacedVersions(
    const Context& context, const std::string& package, const v1::AsOf& as_of,
    const std::string& dir, const std::function<bool(const std::string& path)>& is_foreign);
common::Json ReplacedFilesJson(const ReplacedVersions& versions);
std::string ReplacedFilesText(const ReplacedVersions& versions);

// Files of a package that do not fit their rows, while an earlier version does.
struct FittingVersion {
  Spoiled earlier;
  std::string command;
};
using FittingVersions = std::optional<std::vector<FittingVersion>>;  // nothing after a warning
FittingVersions FindFittingVersions(const Context& context, const v1::ShowPackageResponse& shown,
                                    const v1::AsOf& as_of, const std::string& dir);
common::Json EarlierFilesJson(const FittingVersions& versions);
std::string EarlierFilesText(const FittingVersions& versions);

}  // namespace kembar::ctl
