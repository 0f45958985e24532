// SPDX-License-Identifier: Apache-2.0
// package_names.h — finds a package by what a person has typed, for every command that takes one.
//
// Thread-safety: none.
#pragma once

#include <set>
#include <string>

#include "tools/common/client/log_handle.h"

namespace kembar::restore {

struct PackageLookup {
  // Also take the key of any row. That is too loose for a command that changes something.
  bool by_any_row = false;
  std::set<std::string> unlisted = {};  // these keys count if no package of the log fits
};

// Returns the key of the package that has this key, end of a key, or tender code, by the rules of
// replicator/text/package_choice.h. Text with a slash that fits nothing is returned as it is,
// because the log need not have that package. kNotFound: no match. kInvalid: several.
Result<std::string> CompletePackage(const client::LogHandle& handle, const std::string& typed,
                                    const PackageLookup& lookup = {});
// The same, for a command that has its own answer if the log has no such package.
Result<std::string> PackageOrTyped(const client::LogHandle& handle, const std::string& typed);

}  // namespace kembar::restore
