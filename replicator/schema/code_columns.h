// SPDX-License-Identifier: Apache-2.0
// code_columns.h — the lines of a mapping that say where the codes of tenders are
// (docs/reference/mapping.md, "Codes of tenders"). They are comments, so every release reads such a
// mapping, and a node needs no parser for the rules.
//
// Pure functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "replicator/schema/items.h"

namespace kembar {

struct CodeColumn {
  TableName table;
  std::string column;
  bool operator==(const CodeColumn&) const = default;
};

// Accepts any bytes. It returns each column once, and at most 16.
std::vector<CodeColumn> CodeColumnsOf(std::string_view mapping);
// It leaves out a name that one line cannot hold.
std::string CodeColumnLines(const std::vector<CodeColumn>& columns);

}  // namespace kembar
