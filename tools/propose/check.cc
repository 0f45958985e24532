// SPDX-License-Identifier: Apache-2.0
// check.cc — tests a mapping against a database and its uploads; see propose.h.
#include <algorithm>
#include <utility>

#include "replicator/text/texts.h"
#include "tools/propose/file_tables.h"
#include "tools/propose/links.h"
#include "tools/propose/propose.h"

namespace kembar::propose {
namespace {

class MappingChecker {
 public:
  MappingChecker(Survey* survey, const capture::Mapping& mapping)
      : mapping_(mapping), fields_(survey) {}

  Result<std::vector<Check>> Run(bool has_uploads) {
    const auto exists = [this](const auto& rule) {
      return fields_.IndexOf(rule.table).has_value();
    };
    const std::vector<capture::PackageTable>& packages = mapping_.packages();
    if (!packages.empty() && std::ranges::none_of(packages, exists)) {
      Warn(Msg("the database has no table {}, so no row belongs to a package",
               {packages[0].table.Display()}));
    }
    for (size_t table = 0; table < fields_.table_count(); ++table) {
      RETURN_IF_ERROR(CheckMember(table));
    }
    for (const capture::AttachmentColumn& rule : mapping_.attachments().columns()) {
      RETURN_IF_ERROR(CheckAttachment(rule));
    }
    if (has_uploads) {
      for (const capture::NumberedTable& rule : FileRulesOf(mapping_)) CheckFiles(rule);
      RETURN_IF_ERROR(CheckPatterns());
    }
    return std::move(findings_);
  }

 private:
  // One or two rows prove nothing about a rule.
  void Fail(const Msg& what) { findings_.push_back({"mapping", {Code::kInvalid, what}}); }
  void Warn(const Msg& what) { findings_.push_back({"mapping", {}, {Code::kInvalid, what}}); }

  void Judge(const Tally& tally, const Msg& what) {
    if (tally.tried >= 3 && tally.share() < 0.5)
      Fail(Msg("only {} of {} {}", {CountMsg(tally.hits), CountMsg(tally.tried), what}));
  }

  Status JudgeIds(const Field* field, const Field* target) {
    if (field == nullptr || target == nullptr) return {};  // the agent names a missing column
    const SurveyedTable& parent = fields_.table(target->table);
    if (!parent.unread.empty() || parent.rows > 5 * kParentRowsMax) return {};
    // "12.00" of a numeric column is the number 12 for an attachment.
    if (field->kind == ValueKind::kNumber && !field->ids.numeric) return {};
    ASSIGN_OR_RETURN(const IdSet* const ids, fields_.AllIds(*target));
    Tally tally{.tried = field->ids.size()};
    for (const int64_t id : field->ids.ids) tally.hits += ids->RankOf(id) ? 1U : 0U;
    Judge(tally, Msg("values of {} are in {}", {fields_.NameOf(*field), fields_.NameOf(*target)}));
    return {};
  }

  Status CheckMember(size_t table) {
    const capture::MemberTable* const rule = mapping_.FindMember(fields_.table(table).name);
    const auto parent = rule == nullptr ? std::nullopt : fields_.IndexOf(rule->parent);
    return parent ? JudgeIds(fields_.Column(table, rule->column), fields_.KeyOf(*parent))
                  : Status();
  }

  Status CheckAttachment(const capture::AttachmentColumn& rule) {
    const std::optional<size_t> table = fields_.IndexOf(rule.table), to = fields_.IndexOf(rule.to);
    if (!table || rule.optional) return {};
    if (!to) {
      Fail(Msg("the database has no table of files {}", {rule.to.Display()}));
      return {};
    }
    return JudgeIds(fields_.Matching(*table, rule.column),
                    fields_.Matching(*to, mapping_.attachments().Find(rule.to)->number));
  }

  void CheckFiles(const capture::NumberedTable& rule) {
    const std::optional<size_t> table = fields_.IndexOf(rule.table);
    if (!table) return;
    FileTable tested{.table = *table, .rule = rule};
    TestFileTable(fields_, &tested);
    const std::string name = rule.table.Display();
    const size_t rows = fields_.table(*table).sampled();
    // A column of paths may be empty. In a table of files, a field that is never there is misspelt.
    if (rule.has_files && tested.paths.tried == 0 && rule.path.Columns() != rule.number.Columns()) {
      Judge({0, rows}, Msg("rows of {} have a path", {name}));
    }
    Judge(tested.paths, Msg("paths in {} lead to a file", {name}));
    Judge(tested.sizes, Msg("sizes in {} are those of the files", {name}));
    Judge(tested.hashes, Msg("hashes in {} are those of the files", {name}));
  }

  Status CheckPatterns() {
    if (mapping_.attachments().LeadToFiles() || !mapping_.document_columns().empty()) return {};
    ASSIGN_OR_RETURN(const std::vector<std::string> paths, fields_.survey()->ListFiles());
    const auto assigned = [this](const std::string& path) {
      return mapping_.PackageOfDocument(path).has_value();
    };
    if (!paths.empty() && std::ranges::none_of(paths, assigned)) {
      Warn(Msg("it assigns none of the {} files to a package", {CountMsg(paths.size())}));
    }
    return {};
  }

  const capture::Mapping& mapping_;
  Fields fields_;
  std::vector<Check> findings_;
};

}  // namespace

std::vector<TableName> TablesOfMapping(const capture::Mapping& mapping) {
  std::vector<TableName> tables;
  for (const auto& rule : mapping.packages()) tables.push_back(rule.table);
  for (const auto& rule : mapping.members()) tables.push_back(rule.table);
  for (const auto& rule : mapping.document_columns()) tables.push_back(rule.table);
  for (const auto& rule : mapping.attachments().tables()) tables.push_back(rule.table);
  return tables;
}

Result<std::vector<Check>> CheckMapping(Survey* survey, const capture::Mapping& mapping,
                                        bool has_uploads) {
  return MappingChecker(survey, mapping).Run(has_uploads);
}

}  // namespace kembar::propose
