// SPDX-License-Identifier: Apache-2.0
// file_fit.h — whether a file matches the row that refers to it. A package's state and each plan of
// a restore ask here, so they agree.
//
// Pure.
#pragma once

#include "replicator/schema/attachment.h"
#include "replicator/schema/needed.h"

namespace kembar {

// `had_content`: an earlier version of the file is not empty, or cannot be read. That matters only
// for an empty file. Returns kNone, kUnchecked, or a flaw for which IsOtherContent holds.
inline Flaw FitToRow(const FileMarks& file, bool had_content, const StatedMarks& row) {
  if (row.SayAnything()) return CompareWithStated(file, row);
  return file.size == 0 && had_content ? Flaw::kEmptied : Flaw::kNone;
}

}  // namespace kembar
