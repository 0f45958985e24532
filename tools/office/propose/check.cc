// SPDX-License-Identifier: Apache-2.0
// check.cc — tests a mapping against a database and its uploads; see propose.h.
#include <algorithm>
#include <utility>

#include "replicator/text/texts.h"
#include "tools/office/propose/file_tables.h"
#include "tools/office/propose/links.h"
#include "tools/office/propose/propose.h"
#include "tools/office/propose/study.h"

namespace kembar::propose {
namespace {

// Returns the values of a rule in the rows for which it holds; null: the table lacks its column.
const Field* FieldOfRule(Fields* fields, size_t table, const mapping::RowTemplate& value,
                         const mapping::RowCondition& only) {
  if (only.where.empty()) return fields->Matching(table, value);
  std::vector<std::string> columns = value.Columns();
  const Field* const whole = columns.empty() ? nullptr : fields->Column(table, columns.front());
  if (whole == nullptr) return nullptr;
  for (std::string& column : only.value.Columns()) columns.push_back(std::move(column));
  std::vector<Value> sample;
  for (size_t row = 0; row < whole->sample->size(); ++row) {
    const capture::Row values = fields->RowAt(table, row, columns);
    sample.push_back(only.Holds(values) ? value.Of(values) : std::nullopt);
  }
  return &fields->Part(*whole, std::move(sample));
}

const Field* FieldOfMember(Fields* fields, size_t table, const mapping::MemberTable& rule) {
  return rule.only.where.empty() ? fields->Column(table, rule.column)
                                 : FieldOfRule(fields, table, rule.value, rule.only);
}

// Asks of each rule what `mapping propose` would ask: whether more than chance supports it. The
// minimum counts and shares in this file are heuristics.
class MappingDoubter {
 public:
  explicit MappingDoubter(Study* study) : study_(study), fields_(study->fields) {}

  Result<std::vector<Msg>> Run(const mapping::Mapping& mapping) {
    for (const mapping::MemberTable& rule : mapping.members()) {
      const std::optional<size_t> table = fields_.IndexOf(rule.table),
                                  parent = fields_.IndexOf(rule.parent);
      if (!table || !parent || rule.confirmed) continue;
      const Field* const field = FieldOfMember(&fields_, *table, rule);
      const Field* const key = fields_.KeyOf(*parent);
      if (IsOpen(field, key, rule.only)) NoteDoubt(*field, *key, rule.only);
    }
    for (const mapping::AttachmentColumn& rule : mapping.attachments().columns()) {
      const std::optional<size_t> table = fields_.IndexOf(rule.table),
                                  to = fields_.IndexOf(rule.to);
      if (!table || !to || rule.confirmed || table == to) continue;
      const mapping::NumberedTable& numbered = *mapping.attachments().Find(rule.to);
      const Field* const field = FieldOfRule(&fields_, *table, rule.column, rule.only);
      const Field* const number = fields_.Matching(*to, numbered.number);
      if (!IsOpen(field, number, rule.only)) continue;
      ASSIGN_OR_RETURN(const bool holds, Holds(*field, *number, numbered));
      if (!holds) NoteDoubt(*field, *number, rule.only);
    }
    RETURN_IF_ERROR(study_->times.status());
    return std::move(doubts_);
  }

 private:
  // Whether the rule has enough values to judge it, and no certain link says the same.
  bool IsOpen(const Field* field, const Field* target, const mapping::RowCondition& only) const {
    if (field == nullptr || target == nullptr || field->ids.size() < 5) return false;
    if (!fields_.table(target->table).unread.empty()) return false;
    const auto proves = [&](const Link& link) {
      const bool down = link.field->column == field->column && link.target == target;
      const bool up = link.field == target && link.target == field;
      // Both may refer to a third table, as a bid and its files refer to an envelope.
      const Link* const own = study_->links.Of(*field);
      const bool beside =
          own != nullptr && own->certain && link.field == target && link.target == own->target;
      return link.certain && (down || up || beside) && (link.is.empty() || link.is == only.is);
    };
    const bool by_name =
        only.where.empty() && !HasKinds(*field) && RepeatsKey(field->value, target->value) &&
        study_->names.Between(field->value, &fields_.table(field->table), *target) ==
            NameAgreement::kWhole;
    return !by_name && std::ranges::none_of(study_->links.found, proves);
  }

  bool HasKinds(const Field& field) const {
    const Link* const link = study_->links.Of(field);
    return link != nullptr && link->part != nullptr;
  }

  Result<bool> Holds(const Field& field, const Field& number, const mapping::NumberedTable& rule) {
    if (!holders_.contains(&number)) {
      FileTable table{.table = number.table, .rule = rule, .kept = true};
      RETURN_IF_ERROR(ReadFileTable(fields_, study_->index, &number, &table));
      ASSIGN_OR_RETURN(holders_[&number], study_->HoldersOf(table, {}, {}));
    }
    return std::ranges::any_of(holders_[&number].columns, [&field](const FileNumberHolder& one) {
      return one.proven && one.link == nullptr && one.field->column == field.column &&
             one.field->value == field.value;
    });
  }

  void NoteDoubt(const Field& field, const Field& target, const mapping::RowCondition& only) {
    if (only.where.empty() && HasKinds(field)) {
      doubts_.push_back(
          Msg("{} refers to different tables, depending on {}, but its rule has no where",
              {fields_.NameOf(field), study_->links.Of(field)->where}));
    } else {
      doubts_.push_back(Msg("nothing proves that {} refers to {}; its values may fit by chance",
                            {fields_.NameOf(field), fields_.NameOf(target)}));
    }
  }

  Study* const study_;
  Fields& fields_;
  std::map<const Field*, FileNumberHolders> holders_;  // by the number of a table
  std::vector<Msg> doubts_;
};

// Tests whether the rules work on the sample at all: values lead to rows, and paths to files.
// MappingDoubter asks the further question of whether they may work only by chance.
class MappingChecker {
 public:
  MappingChecker(Survey* survey, const mapping::Mapping& mapping)
      : mapping_(mapping), fields_(survey) {}

  Result<std::vector<CheckResult>> Run(bool has_uploads) {
    const auto exists = [this](const auto& rule) {
      return fields_.IndexOf(rule.table).has_value();
    };
    const std::vector<mapping::PackageTable>& packages = mapping_.packages();
    if (!packages.empty() && std::ranges::none_of(packages, exists)) {
      Warn(Msg("the database has no table {}, so no row belongs to a package",
               {packages[0].table.Display()}));
    }
    for (const mapping::MemberTable& rule : mapping_.members()) RETURN_IF_ERROR(CheckMember(rule));
    for (const mapping::AttachmentColumn& rule : mapping_.attachments().columns()) {
      RETURN_IF_ERROR(CheckAttachment(rule));
    }
    if (has_uploads) {
      for (const mapping::NumberedTable& rule : FileRulesOf(mapping_)) CheckFiles(rule);
      for (const mapping::AttachmentColumn& rule : mapping_.attachments().columns())
        RETURN_IF_ERROR(CheckFolders(rule));
      RETURN_IF_ERROR(CheckPatterns());
    }
    return std::move(findings_);
  }

 private:
  void Fail(const Msg& what) { findings_.push_back({"mapping", {Code::kInvalid, what}}); }
  void Warn(const Msg& what) { findings_.push_back({"mapping", {}, {Code::kInvalid, what}}); }

  // A rule is at fault if it fails for most rows. One or two rows prove nothing.
  void Judge(const HitRate& tally, const Msg& what) {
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
    HitRate tally{.tried = field->ids.size()};
    for (const int64_t id : field->ids.ids) tally.hits += ids->RankOf(id) ? 1U : 0U;
    Judge(tally, Msg("values of {} are in {}", {fields_.NameOf(*field), fields_.NameOf(*target)}));
    return {};
  }

  Status CheckMember(const mapping::MemberTable& rule) {
    const std::optional<size_t> table = fields_.IndexOf(rule.table),
                                parent = fields_.IndexOf(rule.parent);
    return table && parent ? JudgeIds(FieldOfMember(&fields_, *table, rule), fields_.KeyOf(*parent))
                           : Status();
  }

  Status CheckAttachment(const mapping::AttachmentColumn& rule) {
    const std::optional<size_t> table = fields_.IndexOf(rule.table), to = fields_.IndexOf(rule.to);
    if (!table || rule.optional) return {};
    if (!to) {
      Fail(Msg("the database has no table of files {}", {rule.to.Display()}));
      return {};
    }
    return JudgeIds(FieldOfRule(&fields_, *table, rule.column, rule.only),
                    fields_.Matching(*to, mapping_.attachments().Find(rule.to)->number));
  }

  void CheckFiles(const mapping::NumberedTable& rule) {
    const std::optional<size_t> table = fields_.IndexOf(rule.table);
    if (!table) return;
    // A doubtful rule may say which of its rows have files.
    if (rule.has_files && mapping_.text().find(mapping::kDoubtsAboutFiles) != std::string::npos &&
        std::ranges::count(mapping_.attachments().columns(), rule.table,
                           &mapping::AttachmentColumn::to) == 0)
      return;
    FileTable tested{.table = *table, .rule = rule, .only = OwnCondition(mapping_, rule.table)};
    TestFileTable(fields_, &tested);
    const std::string name = rule.table.Display();
    const size_t rows = fields_.table(*table).sampled();
    // A column of paths may be empty. In a table of files, a field that is never there is misspelt.
    const auto in_number = [&rule](const std::string& column) {
      return std::ranges::count(rule.number.Columns(), column) > 0;
    };
    if (rule.has_files && tested.paths.tried == 0 &&
        !std::ranges::all_of(rule.path.Columns(), in_number)) {
      Judge({0, rows}, Msg("rows of {} have a path", {name}));
    }
    Judge(tested.paths, Msg("paths in {} lead to a file", {name}));
    Judge(tested.sizes, Msg("sizes in {} are those of the files", {name}));
    Judge(tested.hashes, Msg("hashes in {} are those of the files", {name}));
  }

  Status CheckFolders(const mapping::AttachmentColumn& way) {
    const mapping::NumberedTable& rule = *mapping_.attachments().Find(way.to);
    const std::optional<size_t> table = fields_.IndexOf(rule.table);
    if (!rule.is_folder || !table) return {};
    ASSIGN_OR_RETURN(std::vector<std::string> paths, fields_.survey()->ListFiles());
    std::ranges::sort(paths);
    HitRate tally;
    for (size_t row = 0; row < fields_.table(*table).sampled(); ++row) {
      const auto folder = rule.PathOf(fields_.RowAt(*table, row, rule.path.Columns()));
      if (!folder) continue;
      const auto [first, end] = FilesBelow(paths, *folder);
      ++tally.tried;
      if (first != end) ++tally.hits;
    }
    const bool for_all = !way.optional && way.only.where.empty();
    // If only some rows need a folder, the rule is at fault only if no row has one.
    if (for_all || tally.hits == 0)
      Judge(tally, Msg("paths in {} lead to a file", {rule.table.Display()}));
    return {};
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

  const mapping::Mapping& mapping_;
  Fields fields_;
  std::vector<CheckResult> findings_;
};

}  // namespace

std::vector<TableName> TablesOfMapping(const mapping::Mapping& mapping) {
  std::vector<TableName> tables;
  for (const auto& rule : mapping.packages()) tables.push_back(rule.table);
  for (const auto& rule : mapping.members()) tables.push_back(rule.table);
  for (const auto& rule : mapping.document_columns()) tables.push_back(rule.table);
  for (const auto& rule : mapping.attachments().tables()) tables.push_back(rule.table);
  return tables;
}

Result<std::vector<Msg>> DoubtMapping(Survey* survey, const mapping::Mapping& mapping) {
  ASSIGN_OR_RETURN(std::vector<std::string> paths, survey->ListFiles());
  Study study(survey, std::move(paths));
  RETURN_IF_ERROR(study.Load());
  return MappingDoubter(&study).Run(mapping);
}

Result<std::vector<CheckResult>> CheckMapping(Survey* survey, const mapping::Mapping& mapping,
                                              bool has_uploads) {
  return MappingChecker(survey, mapping).Run(has_uploads);
}

}  // namespace kembar::propose
