// SPDX-License-Identifier: Apache-2.0
// fitting_files.h — the size and hash that rows give for a file, and which earlier version matches.
// A takeover and `package show` offer the same version.
//
// Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "replicator/plan/file_history.h"

namespace kembar {

// The rows of the table of files that name the document at the record `index`.
Result<std::vector<Attachment>> RowsOfFile(LogHistory* log, const NeededDocument& document,
                                           uint64_t index);
// What its rows state there, as MismatchOf takes it.
Result<std::vector<StatedFile>> StatedAt(LogHistory* log, const NeededDocument& document,
                                         uint64_t index);

// If the content in the record `present` does not fit the rows at `rows_to`, `files` gets a kUnfit
// for the newest earlier one that does.
Status OfferEarlierFit(LogHistory* log, const std::string& package, const NeededDocument& document,
                       uint64_t rows_to, uint64_t present, FileHistory* files);
// The same for all `needed` files of a package at the record `as_of`.
Result<std::vector<Spoiled>> FindEarlierFits(LogHistory* log, const std::string& package,
                                             const std::vector<NeededDocument>& needed,
                                             uint64_t as_of);

}  // namespace kembar
