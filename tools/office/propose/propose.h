// SPDX-License-Identifier: Apache-2.0
// propose.h — proposes a mapping from what a database and its uploads hold, and tests a mapping
// against them (docs/reference/mapping.md, "Proposing a mapping").
//
// The steps are in this order: links.h, file_tables.h, file_number_holders.h, example.h,
// packages.h, row_folders.h. draft.h writes the rules, and preview.h tries them on all rows.
//
// A new rule with evidence (links.h) is still doubtful in these cases:
//   - It would make more than a tenth of its packages incomplete, alone or with the other rules,
//     and at least three.
//   - Three hashes are wrong. They are tried for 12 files only.
//   - Only some rows have files, and two conditions fit these rows equally well.
//
// Thread-safety: the functions use the Survey they are given.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/service/check_result.h"
#include "replicator/schema/code_columns.h"
#include "tools/common/mapping/mapping.h"
#include "tools/office/propose/survey.h"

namespace kembar::propose {

// What ties the rows of a rule to its files.
enum class RuleBasis : uint8_t {
  kMore,           // names, sizes, hashes or other evidence
  kNumbersOfRows,  // only numbers lead to the rows, which name their files
  kNumbersOfFiles  // the files themselves are only called 1, 2, 3
};

struct ProposedRule {
  std::string kind;   // "member"
  std::string table;  // empty for a rule about paths
  std::string evidence;
  std::string keys;        // lines of TOML
  std::string doubt = {};  // why it is doubtful, although chance does not explain it
  RuleBasis rests_on = RuleBasis::kMore;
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

// A table that has the tender which a person has named.
struct ExampleFit {
  TableName table;
  uint64_t rows = 0;
  std::string title_column = {};      // empty: it has none
  std::vector<std::string> key = {};  // of that tender
  std::string title = {};
  std::vector<std::string> others = {};  // the titles of some other rows
  std::optional<CodeColumn> code = {};   // where the example is, unless it is the key or the title
};
struct TenderExample {
  std::string text = {};  // the code or the title of one tender; empty: there is no example
  // Returns a place in the list, which has the likeliest table first. It is asked only if several
  // tables fit. Without an answer the first one counts, and a note names the others.
  std::function<std::optional<size_t>(const std::vector<ExampleFit>&)> choose = {};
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
  std::optional<ExampleFit> example;
};

// Keeps the text of `given`, and adds what that lacks. kNotFound: no table has the example.
Result<Proposal> ProposeMapping(Survey* survey, const mapping::Mapping& given,
                                const TenderExample& example = {});

// The files to which the rows of packages lead, although a mapping has no rule for them.
struct MappingGap {
  std::set<std::string> files, packages;
  std::string text;  // the mapping, with the missing rules as doubtful ones

  Msg ToMsg() const;  // if there are files
};
Result<MappingGap> FindMappingGap(Survey* survey, const mapping::Mapping& mapping);
// Returns the text of a mapping with the line kDoubtfulFiles, if its doubtful rules would give a
// package a further file.
Result<std::string> MarkDoubtfulFiles(Survey* survey, const std::string& text);

std::vector<TableName> TablesOfMapping(const mapping::Mapping& mapping);
// A failed check: the mapping gives false answers. A warning: it only says too little.
// Single files may really be missing. So a rule is at fault only if it fails for most rows.
// `has_uploads`: the survey knows the files.
Result<std::vector<CheckResult>> CheckMapping(Survey* survey, const mapping::Mapping& mapping,
                                              bool has_uploads);
// Names the rules in force that only chance may support, unless a person has confirmed them.
Result<std::vector<Msg>> DoubtMapping(Survey* survey, const mapping::Mapping& mapping);

}  // namespace kembar::propose
