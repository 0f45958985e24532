// SPDX-License-Identifier: Apache-2.0
// package_names.h — finds a package by the name that a person has typed.
//
// Thread-safety: none.
#pragma once

#include <string>

#include "tools/client/log_handle.h"

namespace kembar::admin {

// Completes "10074391000" to "paket/10074391000". kNotFound: no match. kInvalid: several.
Result<std::string> CompletePackage(const client::LogHandle& handle, const std::string& name);

}  // namespace kembar::admin
