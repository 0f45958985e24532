// SPDX-License-Identifier: Apache-2.0
// plan.h — finds what an import must append, because the log does not hold it yet.
//
// The rows of one item are its versions, in the order of the files. The plan compares the first
// rows of the item with its last versions in the log. Rows that match them in order are unchanged;
// all later rows are appended. So the same import, run again, appends nothing, even if its rows
// repeat an item, and an interrupted import continues. The last import counts: a row that returns
// to an earlier content is a new version.
//
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "replicator/base/digest.h"
#include "tools/copies/import/import.h"

namespace kembar::import {

// (package, item) -> the VersionDigest of its versions, oldest first. A deletion has zero.
using KnownVersions = std::map<std::pair<std::string, std::string>, std::vector<Digest>>;
Digest VersionDigest(ImportFormat format, std::string_view payload);

// The drafts to append. They point into the files.
using ImportPlan = std::set<const RowDraft*>;
ImportPlan PlanImport(ImportFormat format, std::span<const ImportFile> files,
                      const KnownVersions& known);
// kInvalid: a file that is no list of plans would replace a plan of SiRUP.
Status CheckReplacedPlans(ImportFormat format, std::span<const ImportFile> files,
                          const KnownVersions& known, const ImportPlan& plan);

// Returns how many versions of each item the plan needs: as many as one item has rows.
uint32_t VersionsNeeded(std::span<const ImportFile> files);

// The longest common prefix of all package names. It limits what we must ask the node for.
std::string CommonPackagePrefix(std::span<const ImportFile> files);

// A package has the title, value and unit of the last record that gives them. In OCDS the release
// with the latest date must give them instead, and its tender counts before its plan. So this
// writes into each planned release what all releases of the package say up to there.
//
// `releases` are those of one package in the order of the files. `held` are those in the log, in
// the order of the log.
void MergeReleases(std::span<const RowDraft> held, std::span<RowDraft* const> releases,
                   const ImportPlan& plan);

}  // namespace kembar::import
