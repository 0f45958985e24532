// SPDX-License-Identifier: Apache-2.0
#include "tools/office/propose/row_kinds.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "node/service/config_file.h"
#include "replicator/base/config_text.h"
#include "replicator/base/utf8.h"
#include "tools/office/propose/proposal_text.h"

namespace kembar::propose {
namespace {

constexpr size_t kKindsOfTextMax = 10, kKindsOfNumberMax = 3, kKindsCountedMax = 1'000;

struct KindCount {
  HitRate paths;
  HitRate left_out;  // those of the rows for which no given condition holds
};
struct KindCounts {
  KindCount all;
  std::map<std::pair<const Field*, std::string>, KindCount> kinds;
};

mapping::RowCondition ConditionOfKind(const std::pair<const Field*, std::string>& kind) {
  return {kind.first->value, kind.second, *mapping::RowTemplate::Parse(kind.first->value)};
}

// A "kind" is one value of a column with few values (a "sorter"), such as storage = 'disk'. For
// each kind, this counts the rows that have a path, and those whose file exists.
Result<KindCounts> CountKinds(const Fields& fields, const FileIndex& index, const FileTable& table,
                              const std::vector<mapping::RowCondition>& given) {
  const std::vector<std::string> of_path = table.rule.path.Columns();
  std::set<std::string> asked;
  for (const mapping::RowCondition& one : given) {
    for (std::string& column : one.value.Columns()) asked.insert(std::move(column));
  }
  std::vector<const Field*> sorters;
  std::vector<std::string> columns;
  for (const Field& field : fields.Of(table.table)) {
    if (!field.IsColumn()) continue;
    const bool few = field.kind == ValueKind::kText ? field.ids.size() <= kKindsOfTextMax
                                                    : field.kind == ValueKind::kNumber &&
                                                          field.ids.size() <= kKindsOfNumberMax;
    const bool in_path = std::ranges::count(of_path, field.value) > 0;
    const bool sorts =
        ((few && field.filled > 0) || asked.contains(field.value)) && FitsTemplate(field.value);
    if (sorts && !in_path) sorters.push_back(&field);
    if (sorts || in_path) columns.push_back(field.value);
  }
  KindCounts counts;
  const auto take = [&](const capture::Row& row) {
    const std::optional<std::string> path = table.rule.PathOf(row);
    if (!path) return;
    const uint64_t hit = index.Find(*path) ? 1 : 0;
    const bool left_out =
        std::ranges::none_of(given, [&row](const auto& one) { return one.Holds(row); });
    const auto count = [&](KindCount* kind) {
      kind->paths = {kind->paths.hits + hit, kind->paths.tried + 1};
      if (left_out) kind->left_out = {kind->left_out.hits + hit, kind->left_out.tried + 1};
    };
    count(&counts.all);
    for (const Field* const sorter : sorters) {
      const std::pair kind(sorter, std::string(row.Text(sorter->value).value_or("")));
      if (kind.second.empty() || !IsUtf8(kind.second)) continue;
      if (counts.kinds.size() < kKindsCountedMax || counts.kinds.contains(kind))
        count(&counts.kinds[kind]);
    }
  };
  RETURN_IF_ERROR(fields.survey()->Scan(fields.table(table.table).name, columns, take));
  return counts;
}

// Returns the kinds that have all files, and hardly a row without one. The likeliest is first: what
// a file is, such as "application/pdf", varies sooner than where it is kept.
std::vector<std::pair<const Field*, std::string>> FittingKinds(const KindCounts& counts) {
  std::vector<std::pair<const Field*, std::string>> fitting;
  for (const auto& [kind, count] : counts.kinds) {
    if (count.paths.hits == counts.all.paths.hits && count.paths.share() >= 0.9 &&
        count.paths.tried < counts.all.paths.tried)
      fitting.push_back(kind);
  }
  std::ranges::stable_sort(fitting, {}, [](const auto& kind) {
    return std::tuple(kind.second.find('/') != std::string::npos,
                      kind.first->kind != ValueKind::kText, kind.first->ids.size());
  });
  return fitting;
}

std::string DoubtOfKinds(const std::vector<std::pair<const Field*, std::string>>& fitting) {
  if (fitting.empty()) return "Its condition does not fit all rows.";
  if (fitting.size() == 1) return {};
  return "The condition that " + fitting[1].first->value + " is " + fitting[1].second +
         " fits as well, so neither is sure.";
}

// The key `number` of a table of files, as the mapping has it.
Result<std::string> WrittenNumber(const mapping::Mapping& mapping,
                                  const mapping::NumberedTable& rule) {
  ASSIGN_OR_RETURN(
      const ConfigFile file,
      ConfigFile::Parse(TextOfMapping(mapping.text()), "",
                        {"[[package]]", "[[member]]", "[[unit]]", "[[document]]",
                         "[[document_column]]", "[[files]]", "[[linked]]", "[[attachment]]"}));
  const auto nth = static_cast<size_t>(&rule - mapping.attachments().tables().data());
  return file.All("files").at(nth).Texts().at("number");
}

}  // namespace

ProposedRule OwnFilesRule(const std::string& table, const std::string& number,
                          const mapping::RowCondition& only) {
  return {"attachment", table, "Each row of this table names its own file.",
          KeyLine("column", number) + KeyLine("to", table) + KeyLine("where", only.where) +
              KeyLine("is", only.is)};
}

Status SettleKind(const Fields& fields, const FileIndex& index, FileTable* table) {
  if (table->kept || table->only.where.empty()) return {};
  ASSIGN_OR_RETURN(const KindCounts counts, CountKinds(fields, index, *table, {}));
  const auto fitting = FittingKinds(counts);
  if (fitting.size() != 1) table->doubt = DoubtOfKinds(fitting);
  if (fitting.empty()) return {};
  table->only = ConditionOfKind(fitting.front());
  table->paths = counts.kinds.at(fitting.front()).paths;
  return {};
}

Status AddOtherKinds(const Fields& fields, const FileIndex& index, const mapping::Mapping& given,
                     const FileTable& table, std::vector<ProposedRule>* rules) {
  const TableName& name = table.rule.table;
  if (!table.rule.has_files ||
      (given.FindMember(name) == nullptr && given.FindPackage(name) == nullptr))
    return {};
  std::vector<mapping::RowCondition> conditions;
  bool held = false;
  for (const mapping::AttachmentColumn& rule : given.attachments().columns()) {
    if (rule.to != name) continue;
    if (rule.table == name && rule.only.where.empty()) return {};
    if (rule.table == name) conditions.push_back(rule.only);
    held = held || rule.table != name;
  }
  // `held`: other tables refer to these files by number, so the rows need no rule of their own.
  if (held && conditions.empty()) return {};
  ASSIGN_OR_RETURN(const KindCounts counts, CountKinds(fields, index, table, conditions));
  ASSIGN_OR_RETURN(const std::string number, WrittenNumber(given, *given.attachments().Find(name)));
  const auto fitting = FittingKinds(counts);
  const HitRate& left_out = counts.all.left_out;
  // The broadest rule that fits: for all rows, else for the one kind that has all files, else for
  // each further value of the column that the given rules test.
  if (left_out.share() >= 0.9 || (left_out.hits > 0 && fitting.empty() && conditions.empty())) {
    rules->push_back(OwnFilesRule(name.Display(), number, {}));
  } else if (!fitting.empty()) {
    if (counts.kinds.at(fitting.front()).left_out.tried == 0) return {};
    rules->push_back(OwnFilesRule(name.Display(), number, ConditionOfKind(fitting.front())));
    rules->back().doubt = DoubtOfKinds(fitting);
  } else {
    for (const auto& [kind, count] : counts.kinds) {
      if (count.left_out.hits > 0 && kind.first->value == conditions.front().where)
        rules->push_back(OwnFilesRule(name.Display(), number, ConditionOfKind(kind)));
    }
  }
  return {};
}

}  // namespace kembar::propose
