// SPDX-License-Identifier: Apache-2.0
// package_names.h — finds a package by the name that a person has typed.
//
// Thread-safety: none.
#pragma once

#include <set>
#include <string>

#include "tools/common/client/log_handle.h"

namespace kembar::restore {

bool IsNameOrCodeOf(const std::string& package, const std::string& typed);

// Completes "10074391000" to "paket/10074391000". kNotFound: no match. kInvalid: several.
// `unlisted` are the matches that count if the node lists none.
Result<std::string> CompletePackage(const client::LogHandle& handle, const std::string& name,
                                    const std::set<std::string>& unlisted = {});

// The same, but it also takes all that `report` takes: the code of a tender, or the key of any row.
// That is too loose for a command that changes something.
Result<std::string> FindPackageToShow(const client::LogHandle& handle, const std::string& typed);

}  // namespace kembar::restore
