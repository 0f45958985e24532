// SPDX-License-Identifier: Apache-2.0
// bounds.h — how large an imported file may be. Each limit is checked before the memory is taken.
// One regency makes about 15 MB of JSON a year. docs/reference/limits.md states the same numbers.
#pragma once

#include <cstddef>

#include "replicator/base/status.h"

namespace kembar::import {

inline constexpr size_t kImportBytesMax = size_t{512} << 20;
// A CSV file, a workbook, and the texts of all their cells.
inline constexpr size_t kTableBytesMax = size_t{128} << 20;
// The parts of a workbook that are read, after unpacking.
inline constexpr size_t kUnpackedBytesMax = size_t{256} << 20;
inline constexpr size_t kImportRowsMax = 1'048'576;  // as many as a sheet of Excel holds
inline constexpr size_t kTableCellsMax = 5'000'000;  // cells that are not empty
inline constexpr size_t kTableColumnsMax = 16'384;   // as many as a sheet of Excel holds
inline constexpr size_t kNestingMax = 128;           // in JSON, and in the XML of a workbook

inline Status OverImportLimit(const Msg& what) {
  return {Code::kInvalid, what, Msg("split it into smaller files")};
}
inline Status TooLarge(size_t bytes_max) {
  return OverImportLimit(Msg("is larger than {} MiB", {bytes_max >> 20}));
}
inline Status TooManyRows() {
  return OverImportLimit(Msg("has more than {} rows", {kImportRowsMax}));
}

}  // namespace kembar::import
