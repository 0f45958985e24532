// SPDX-License-Identifier: Apache-2.0
// json_rows.h — finds the rows of a JSON file without parsing them.
//
// A record holds the exact bytes of its row, so only quotes, brackets and commas count here. A row
// that the JSON parser refuses therefore does not affect other rows. If a quote or a bracket is
// missing, it is not certain where the next row begins. Then the whole file is refused.
//
// Pure. The time is linear in the size of the file.
#pragma once

#include <string_view>
#include <vector>

#include "replicator/base/status.h"

namespace kembar::import {

struct JsonRow {
  std::string_view bytes;  // points into the file
  bool compiled = false;   // it is the compiled release of an OCDS record
};

// Whether the text begins like a JSON array or object.
bool IsJson(std::string_view text);

// Returns the elements of an array, the objects of JSON Lines, or the rows in a single object. With
// `packages`, each element may be a package of OCDS, and its releases are returned.
Result<std::vector<JsonRow>> FindJsonRows(std::string_view text, bool packages);

}  // namespace kembar::import
