// SPDX-License-Identifier: Apache-2.0
#include "tools/common/incidents/references.h"

#include <algorithm>
#include <functional>

#include "replicator/base/any_case.h"
#include "replicator/base/bytes.h"
#include "replicator/base/decimal.h"
#include "replicator/schema/code_columns.h"

namespace kembar::incidents {
namespace {

constexpr size_t kNoChanceBytes = 12;  // so long a key is in no other table by chance
constexpr size_t kStemBytesMin = 3;

size_t HashOfKeyValue(std::string_view value) {
  return std::hash<std::string_view>()(value.substr(0, value.find_last_not_of(' ') + 1));
}

// The text after `before`, up to one of the characters `ends`. Empty: it has no `before`.
std::string_view SqlAfter(std::string_view sql, std::string_view before, std::string_view ends) {
  const size_t at = sql.find(before);
  if (at == sql.npos) return {};
  sql.remove_prefix(at + before.size());
  return sql.substr(0, sql.find_first_of(ends));
}

// The parts of a text between these characters.
std::vector<std::string_view> PiecesBetween(std::string_view text, std::string_view marks) {
  std::vector<std::string_view> pieces;
  for (size_t at = text.find_first_not_of(marks); at != text.npos;) {
    const size_t end = text.find_first_of(marks, at);
    pieces.push_back(text.substr(at, end - at));
    at = text.find_first_not_of(marks, end);
  }
  return pieces;
}

}  // namespace

bool IsColumnOfTimes(const capture::Column& column) {
  return column.type == "date" ||
         (column.type.starts_with("timestamp") && !column.type.ends_with(']'));
}

ReferenceSearch::ReferenceSearch(capture::TableShape table, const mapping::Mapping& mapping,
                                 std::string_view post_data, bool accepted)
    : table_(std::move(table)) {
  // Each kind of rule names its tables in quotes, so this counts the rules about the table. Any of
  // them refers to it, except the member rules that an acceptance waives.
  const auto named =
      std::ranges::count_if(PiecesBetween(mapping.text(), "\"'"),
                            [this](std::string_view piece) { return IsOwnName(piece); });
  const auto waived = std::ranges::count_if(mapping.members(), [&](const auto& rule) {
    return accepted && rule.unit.empty() && IsOwnName(rule.table.Display());
  });
  const auto is_own = [this](const CodeColumn& code) { return IsOwnName(code.table.Display()); };
  certain_ = named > waived || std::ranges::any_of(CodeColumnsOf(mapping.text()), is_own);
  ReadForeignKeys(std::string(post_data), mapping);
  // A column with a condition may refer to another table in other rows.
  for (const mapping::MemberTable& one : mapping.members()) {
    if (one.only.where.empty()) explained_.emplace(one.table.Display(), one.column);
    const bool namesake = one.column != "id" && std::ranges::count(table_.columns, one.column,
                                                                   &capture::Column::name) > 0;
    may_be_member_ = may_be_member_ || namesake;
  }
  for (const mapping::AttachmentColumn& one : mapping.attachments().columns()) {
    if (one.only.where.empty()) explained_.emplace(one.table.Display(), one.written);
  }
  for (const mapping::PackageTable& one : mapping.packages()) {
    explained_.emplace(one.table.Display(), one.value);
  }
  for (const capture::Column& column : table_.columns) {
    if (IsColumnOfTimes(column)) continue;
    targets_.push_back({column.name, std::ranges::count(table_.key, column.name) > 0});
  }
}

bool ReferenceSearch::IsOwnName(std::string_view name) const {
  const auto is_it = [name](const TableName& one) { return one.Display() == name; };
  return is_it(table_.name) || is_it(table_.root) || std::ranges::any_of(table_.inherits, is_it);
}

// pg_dump writes "ALTER TABLE ONLY s.t", and in the next line "… FOREIGN KEY (a) REFERENCES
// s.u(b)".
void ReferenceSearch::ReadForeignKeys(std::string sql, const mapping::Mapping& mapping) {
  std::erase(sql, '"');
  std::string_view child;
  for (const std::string_view line : PiecesBetween(sql, "\n")) {
    if (line.starts_with("ALTER TABLE ")) {
      child = SqlAfter(line, line.starts_with("ALTER TABLE ONLY ") ? "ONLY " : "TABLE ", "");
    }
    const std::string_view parent = SqlAfter(line, " REFERENCES ", "(");
    if (parent.empty()) continue;
    certain_ = certain_ || IsOwnName(parent) || parent == table_.root.table;
    if (const Result<TableName> name = ParseTableName(parent); name.ok() && IsOwnName(child)) {
      may_be_member_ = may_be_member_ || mapping.FindPackage(*name) != nullptr ||
                       mapping.FindMember(*name) != nullptr;
    }
    for (const auto column : PiecesBetween(SqlAfter(line, "FOREIGN KEY (", ")"), ", ")) {
      explained_.emplace(child, column);
    }
  }
}

// Beside the key, each column in which no value comes twice can name a row.
void ReferenceSearch::TakeOwn(const capture::Row& row) {
  for (auto target = targets_.begin(); target != targets_.end();) {
    const capture::ValueView value = row.Text(target->column);
    const bool twice =
        value && !value->empty() && !target->values.insert(HashOfKeyValue(*value)).second;
    target = twice && !target->of_key ? targets_.erase(target) : target + 1;
  }
}

bool ReferenceSearch::IsNamedAfterTable(std::string_view column) const {
  std::string_view stem = table_.root.table;
  if (stem.ends_with('s')) stem.remove_suffix(1);
  if (stem.size() >= kStemBytesMin && ContainsInAnyCase(column, stem)) return true;
  return table_.key.size() == 1 && column == table_.key[0] && column.find('_') != column.npos;
}

// A key may stand in an array, in JSON or in an address. But a number in a sentence is none.
bool ReferenceSearch::Hits(std::string_view value, bool named) {
  const bool is_list = value.starts_with('{') || value.starts_with('[') ||
                       value.find_first_not_of("0123456789,; ") == value.npos;
  std::vector<std::string_view> pieces = PiecesBetween(value, "{}[],;\"': /=?&");
  if (!is_list && !named) {
    std::erase_if(pieces, [](std::string_view one) { return one.size() < kNoChanceBytes; });
  }
  pieces.push_back(value);
  bool hits = false;
  for (const std::string_view piece : pieces) {
    const size_t hash = HashOfKeyValue(piece);
    for (const Target& target : targets_) {
      if (!target.values.contains(hash)) continue;
      hits = true;
      certain_ = certain_ || named || (target.of_key && piece.size() >= kNoChanceBytes);
    }
  }
  return hits;
}

void ReferenceSearch::TakeOther(const capture::TableShape& other, const capture::Row& row) {
  TableColumn place(other.root.Display(), "");
  for (size_t i = 0; i < row.columns.size(); ++i) {
    const capture::Value& value = row.values[i];
    place.second = row.columns[i];
    // Applications write 0 where a row refers to nothing.
    if (!value || value->empty() || *value == "0" || *value == "-1") continue;
    if (explained_.contains(place)) continue;
    const bool hits = Hits(*value, IsNamedAfterTable(place.second));
    // Each table counts its own rows from 1.
    if (other.key.size() == 1 && other.key[0] == place.second && IsDigits(*value)) continue;
    Count& count = counts_[place];
    ++count.values;
    if (hits) ++count.hits;
  }
}

Referred ReferenceSearch::Answer() const {
  if (certain_) return Referred::kYes;
  const auto fits = [](const auto& column) {
    return 2 * column.second.hits >= column.second.values;
  };
  return may_be_member_ || std::ranges::any_of(counts_, fits) ? Referred::kPerhaps : Referred::kNo;
}

}  // namespace kembar::incidents
