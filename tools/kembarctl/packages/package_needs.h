// SPDX-License-Identifier: Apache-2.0
// package_needs.h — shows the documents that the rows of a package lead to, and what is wrong with
// them, for `package show` and `restore documents --package` (docs/reference/mapping.md).
//
// Thread-safety: none; kembarctl runs one command on one thread.
#pragma once

#include <string>
#include <vector>

#include "kembar/v1/tender.pb.h"
#include "tools/common/client/channel.h"
#include "tools/kembarctl/terminal/layout.h"

namespace kembar::ctl {

// The documents that the node which answered does not store whole. One that only differs from its
// row is stored.
std::vector<std::string> NotStored(const v1::ShowPackageResponse& shown);

// Adds "flaws" and "caveat" to the JSON of `package show`, and the documents of other packages to
// its "items". Each document among the items gets its "flaw".
void AddNeededDocuments(const v1::ShowPackageResponse& shown, common::Json* json);

// What the package's state cannot promise, in the reader's language; empty: nothing.
std::string CaveatOf(const v1::Package& package);
// One line for each flaw, in the reader's language.
std::string FlawLines(const v1::ShowPackageResponse& shown);

}  // namespace kembar::ctl
