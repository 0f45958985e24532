// SPDX-License-Identifier: Apache-2.0
// package_choice.h — decides which package a person means by a key or a tender code.
//
// Pure.
#pragma once

#include <string>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/text/package_label.h"

namespace kembar {

struct PackageCandidate {
  PackageLabel label;
  std::vector<std::string> codes = {};
  std::vector<std::string> former_codes = {};  // of its deleted rows
  bool gone = false;                           // nothing is left of it
  bool regrouped = false;                      // its rows live on in other packages
};

struct ChosenPackage {
  std::string package;
  Msg note = {};  // names the other tenders that have the typed key as their code
};

// Whether `typed` is this key, or what follows a slash in it.
bool IsKeyOrItsEnd(const std::string& package, const std::string& typed);

// A key wins over a tender code, and a present code over a former one. kNotFound: no candidate
// fits. kInvalid: several fit equally well.
Result<ChosenPackage> ChoosePackage(const std::vector<PackageCandidate>& candidates,
                                    const std::string& typed);

}  // namespace kembar
