// SPDX-License-Identifier: Apache-2.0
// sample.h — chooses the files that kembar-try replicates and restores, if not all fit.
//
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tools/office/propose/preview.h"

namespace kembar::propose {

struct SampledFile {
  uint64_t bytes = 0;
  int64_t changed_ns = 0;
};

// Takes whole packages, the newest first, until it has `enough` bytes or the next one would pass
// `most`. A package that alone passes `most` is skipped. If no package fits, it takes the newest
// files. If all files are within both limits, it takes them all.
//
// If the packages are numbered in one table, the highest number is the newest, because a move to
// another server may have changed the times. Otherwise the newest file of each package counts.
std::set<std::string> ChooseSample(const std::vector<PreviewPackage>& packages,
                                   const std::map<std::string, SampledFile>& files, uint64_t enough,
                                   uint64_t most);

}  // namespace kembar::propose
