// SPDX-License-Identifier: Apache-2.0
// propose.h — proposes a mapping from what a database and its uploads hold, and tests a mapping
// against them (docs/reference/mapping.md, "Proposing a mapping").
//
// The steps are in this order: links.h, file_tables.h, holders.h, packages.h.
//
// Thread-safety: the functions use the Survey they are given.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "node/service/finding.h"
#include "tools/capture/mapping.h"
#include "tools/propose/survey.h"

namespace kembar::propose {

struct ProposedRule {
  std::string kind;   // "member"
  std::string table;  // empty for a rule about paths
  std::string evidence;
  std::string keys;  // lines of TOML
};
struct UnassignedTable {
  std::string table;
  uint64_t rows = 0;
  std::string why;  // what a person should know; may be empty
};
struct UnassignedFiles {
  std::string folder;  // the first part of their paths; empty: they lie at the top
  uint64_t files = 0;
  uint64_t named = 0;  // those that a row names which belongs to no package
  std::vector<std::string> examples;
};

struct Proposal {
  std::vector<ProposedRule> rules;     // without those of the given mapping
  std::vector<ProposedRule> doubtful;  // chance may explain them, so the text has them as comments
  bool doubts_about_files = false;     // they would give packages more files
  std::vector<std::string> notes;
  std::vector<UnassignedTable> tables;
  std::vector<UnassignedFiles> folders;
  uint64_t tables_in_all = 0, files_in_all = 0, files_assigned = 0;
  bool has_packages = false;
  std::string text;  // the whole mapping
};

// Keeps the text of `given`, and adds what that lacks.
Result<Proposal> ProposeMapping(Survey* survey, const capture::Mapping& given);

std::vector<TableName> TablesOfMapping(const capture::Mapping& mapping);
// A failed check: the mapping gives false answers. A warning: it only says too little.
// Single files may really be missing. So a rule is at fault only if it fails for most rows.
// `has_uploads`: the survey knows the files.
Result<std::vector<Check>> CheckMapping(Survey* survey, const capture::Mapping& mapping,
                                        bool has_uploads);
// Names the rules in force that only chance may support, unless a person has confirmed them.
Result<std::vector<Msg>> DoubtMapping(Survey* survey, const capture::Mapping& mapping);

}  // namespace kembar::propose
