// SPDX-License-Identifier: Apache-2.0
// audit_result.h — what the item "audit/SOURCE" says (docs/internals/formats.md). Nodes and
// commands judge an audit only through this type.
//
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace kembar {

struct AuditedTable {
  std::string name;
  bool equal = false;
  uint64_t vanished = 0;     // rows that the database has lost, and that the log keeps
  std::string not_captured;  // why the log lacks the table; empty: it has it
};

struct AuditResult {
  bool readable = false;
  std::vector<AuditedTable> tables;
  std::optional<bool> files_equal;  // nothing: the audit is not about files

  bool Passed() const;
};

// Accepts any bytes. Only what the payload calls equal is equal. The audit of a database is
// readable only if it has tables, and that of a directory only if it has files.
AuditResult DecodeAuditResult(std::string_view source, std::string_view payload);

}  // namespace kembar
