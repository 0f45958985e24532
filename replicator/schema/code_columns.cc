// SPDX-License-Identifier: Apache-2.0
#include "replicator/schema/code_columns.h"

#include <algorithm>
#include <sstream>
#include <utility>

#include "replicator/base/utf8.h"

namespace kembar {
namespace {

constexpr std::string_view kCodeColumnLine = "# Kembar finds the codes of tenders in ";
constexpr size_t kCodeColumnsMax = 16;  // each costs a node one reading of a table

}  // namespace

std::vector<CodeColumn> CodeColumnsOf(std::string_view mapping) {
  std::vector<CodeColumn> columns;
  std::istringstream lines{std::string(mapping)};
  for (std::string line; columns.size() < kCodeColumnsMax && std::getline(lines, line);) {
    if (!line.starts_with(kCodeColumnLine)) continue;
    line.erase(0, kCodeColumnLine.size());
    line.erase(line.find_last_not_of(" \t\r") + 1);
    const size_t colon = line.find(':');
    const Result<TableName> table = ParseTableName(line.substr(0, colon));
    if (colon == std::string::npos || !table.ok()) continue;
    CodeColumn one{*table, line.substr(colon + 1)};
    if (std::ranges::count(columns, one) == 0) columns.push_back(std::move(one));
  }
  return columns;
}

std::string CodeColumnLines(const std::vector<CodeColumn>& columns) {
  std::string lines;
  for (const CodeColumn& one : columns) {
    const std::string name = one.table.Display() + ":" + one.column;
    if (!IsUtf8(name) || HasControlCharacter(name)) continue;
    lines.append("\n").append(kCodeColumnLine).append(name).append("\n");
  }
  return lines;
}

}  // namespace kembar
