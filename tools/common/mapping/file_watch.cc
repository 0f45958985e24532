// SPDX-License-Identifier: Apache-2.0
// file_watch.cc — what a row may lead to, although no rule says so (docs/reference/mapping.md,
// "Rules stay under watch"). It judges by the row alone. A node then looks whether the file exists,
// so a wrong guess here costs only a few bytes.
#include <algorithm>
#include <cctype>
#include <utility>

#include "replicator/base/decimal.h"
#include "replicator/schema/percent.h"
#include "tools/common/mapping/mapping.h"

namespace kembar::mapping {
namespace {

constexpr size_t kWatchedPerRowMax = 100;
constexpr size_t kWatchedPathBytesMax = 1'024;
constexpr size_t kMadeUpNameBytesMin = 24;  // a hash or a UUID in the place of a name

std::string SmallLettersOf(std::string_view name) {
  std::string letters;
  for (const char c : name) {
    if (c >= 'a' && c <= 'z') letters += c;
    if (c >= 'A' && c <= 'Z') letters += static_cast<char>(c - 'A' + 'a');
  }
  return letters;
}

// The letters of a table's name, without the ending of a plural.
std::string SingularOf(const TableName& table) {
  std::string letters = SmallLettersOf(table.table);
  if (letters.ends_with("ies")) return letters.substr(0, letters.size() - 3) + "y";
  if (letters.ends_with('s')) letters.pop_back();
  return letters;
}

bool MayBePathOfFile(std::string_view text) {
  if (text.size() > kWatchedPathBytesMax || text.find_first_of("\n@") != text.npos ||
      text.find("://") != text.npos)
    return false;
  const std::string_view name = text.substr(text.rfind('/') + 1);
  const size_t dot = name.rfind('.');
  if (dot == name.npos) {
    return name.size() < text.size() && name.size() >= kMadeUpNameBytesMin && !name.contains(' ');
  }
  const std::string_view ending = name.substr(dot + 1);
  const auto plain = [](unsigned char c) { return std::isalnum(c) != 0; };
  return ending.size() >= 2 && ending.size() <= 5 && !IsDigits(ending) &&
         std::ranges::all_of(ending, plain);
}

// Whether a name ends with the last two words of another one: "sgh_id_attachment" and
// "dok_id_attachment". One word is too little, because "jumlah_berkas" only counts files.
bool EndsLikeColumn(std::string_view name, std::string_view known) {
  const size_t last = known.rfind('_');
  if (last == known.npos || last == 0) return false;
  const std::string_view end = known.substr(known.rfind('_', last - 1) + 1);
  return name.ends_with(end) &&
         (name.size() == end.size() || name[name.size() - end.size() - 1] == '_');
}

// "kontrak_berkas_id" and "kontrak_id_berkas" mean the table "berkas".
bool IsNamedAsKeyOf(const std::string& name, const TableName& table) {
  if (!name.contains("id") || !name.contains(table.table.substr(0, 3))) return false;
  const std::string words = "_" + name + "_";
  const auto has = [&words](const std::string& word) {
    return words.ends_with("_" + word + "_id_") || words.ends_with("_id_" + word + "_");
  };
  return has(table.table) || has(SingularOf(table));
}

void WatchNumbers(const AttachmentColumn& rule, std::string_view value, WatchedFiles* watched) {
  for (std::string& number : NumbersIn(value)) {
    if (number != rule.none && watched->numbers.size() < kWatchedPerRowMax)
      watched->numbers.push_back({rule.to.Display(), std::move(number)});
  }
}

// In the rows that a condition leaves out, a plain number may mean another table.
void WatchOtherKinds(const AttachmentColumn& rule, const capture::Row& row, WatchedFiles* watched) {
  const std::string value = rule.column.Of(row).value_or("");
  const bool means_files = rule.table == rule.to || !IsDigits(value) ||
                           SmallLettersOf(rule.written).contains(SingularOf(rule.to));
  if (means_files) WatchNumbers(rule, value, watched);
}

void WatchPath(const Mapping& mapping, std::string_view text, WatchedFiles* watched) {
  std::string_view base;
  const auto try_base = [&](const std::string& one) {
    if (one.size() > base.size() && text.starts_with(one)) base = one;
  };
  for (const NumberedTable& rule : mapping.attachments().tables()) try_base(rule.base);
  for (const DocumentColumn& rule : mapping.document_columns()) try_base(rule.base);
  const std::optional<std::string> path = CleanPath(text, base);
  if (path && watched->documents.size() < kWatchedPerRowMax)
    watched->documents.push_back(DocumentItem(EncodePath(*path)));
}

bool IsTableWatched(const Mapping& mapping, const TableName& root) {
  const auto refuses = [&root](const auto& rule) { return !rule.watch && rule.table == root; };
  return std::ranges::none_of(mapping.packages(), refuses) &&
         std::ranges::none_of(mapping.members(), refuses);
}

// Without any rule for files, no package is complete anyway.
bool HasRulesForFiles(const Mapping& mapping) {
  return !mapping.attachments().columns().empty() || !mapping.document_columns().empty() ||
         !mapping.documents().empty();
}

// "paket" for "paket_id" and "id_paket". Empty: the column is not named like a key.
std::string_view StemOfKeyColumn(std::string_view column) {
  if (column.ends_with("_id")) return column.substr(0, column.size() - 3);
  return column.starts_with("id_") ? column.substr(3) : std::string_view();
}

// "pkt" is short for "paket", and "parent" is not.
bool IsShortForTable(std::string_view stem, std::string_view table) {
  if (!table.starts_with(stem.front())) return false;
  for (const char c : table) {
    if (stem.starts_with(c)) stem.remove_prefix(1);
  }
  return stem.empty();
}

// A doubtful rule is one that nobody has confirmed, and that the file has only as a comment. Adds
// what the row leads to by `trusting`, which has them in force, unless its package needs that
// already.
void WatchDoubtfulRules(const Mapping& trusting, const TableName& root, const capture::Row& row,
                        Placement* placement) {
  Attachment& of_row = placement->attachments.attachment;
  const auto add = [placement](const auto& one, const auto& needed, auto* watched) {
    if (placement->package != kNoPackage && std::ranges::count(needed, one) > 0) return false;
    if (watched->size() < kWatchedPerRowMax && std::ranges::count(*watched, one) == 0)
      watched->push_back(one);
    return true;
  };
  const RowAttachments would = trusting.attachments().Of(root, row);
  std::vector<std::string> documents = trusting.DocumentsOf(root, row);
  const std::string own = would.attachment.document.value_or("");
  for (const AttachmentNumber& one : would.attachment.numbers) {
    // If the [[files]] is doubtful too, a node cannot follow the row's own number.
    if (add(one, of_row.numbers, &of_row.watched.numbers) && !of_row.document && !own.empty() &&
        would.holder == HolderOfNumber(one.table, one.number))
      documents.push_back(own);
  }
  for (const std::string& item : documents)
    add(item, placement->documents, &of_row.watched.documents);
}

}  // namespace

void Mapping::ReadDoubtfulRules() {
  // With kDoubtfulFiles, no package is complete anyway.
  const size_t line = text_.find(kDoubtsAboutFiles);
  if (line == text_.npos || text_.contains(kDoubtfulFiles) || !HasRulesForFiles(*this)) return;
  std::string text = text_;
  const std::string mark = "\n" + std::string(kDoubtMark);
  for (size_t at = text.find(mark); at != text.npos; at = text.find(mark, at))
    text.erase(at + 1, kDoubtMark.size());
  if (text == text_) return;
  // After an edit, doubtful rules may not go with the others. Then they are only comments.
  Result<Mapping> parsed = Parse(text, "");
  if (parsed.ok()) trusting_ = std::make_shared<const Mapping>(*std::move(parsed));
}

WatchedFiles Mapping::WatchedIn(const TableName& root, const capture::Row& row) const {
  WatchedFiles watched;
  if (!HasRulesForFiles(*this) || !IsTableWatched(*this, root)) return watched;
  // The rules whose column names serve as patterns: a column that is named alike may hold numbers
  // too.
  std::vector<const AttachmentColumn*> holders;
  for (const AttachmentColumn& rule : attachments_.columns()) {
    if (!attachments_.Find(rule.to)->has_files) continue;
    if (rule.table == root && !rule.only.Holds(row)) WatchOtherKinds(rule, row, &watched);
    if (rule.table != rule.to && !rule.optional && rule.only.where.empty())
      holders.push_back(&rule);
  }
  // The only rule for the row's own file may be doubtful.
  const NumberedTable* const own = attachments_.Find(root);
  if (own != nullptr && own->has_files &&
      std::ranges::count(attachments_.columns(), root, &AttachmentColumn::to) == 0) {
    WatchNumbers({.table = root, .column = {}, .to = root, .none = {}},
                 own->number.Of(row).value_or(""), &watched);
  }
  // Beside the path of its file, a row often has the name that a person gave it.
  const bool has_path =
      own != nullptr || std::ranges::count(document_columns_, root, &DocumentColumn::table) > 0;
  for (size_t i = 0; i < row.columns.size(); ++i) {
    const std::string& column = row.columns[i];
    const capture::Value& text = row.values[i];
    if (!text) continue;
    const auto namesake = std::ranges::find_if(holders, [&](const AttachmentColumn* rule) {
      return EndsLikeColumn(column, rule->written) ||
             (rule->to != root && IsNamedAsKeyOf(column, rule->to));
    });
    const bool path = MayBePathOfFile(*text) && (!has_path || text->find('/') != std::string::npos);
    if (!path && namesake == holders.end()) continue;
    const auto is_it = [&](const NamedColumn& one) {
      return one.column == column && one.table == root;
    };
    if (std::ranges::any_of(named_, is_it)) continue;
    if (path) WatchPath(*this, *text, &watched);
    if (namesake != holders.end()) WatchNumbers(**namesake, *text, &watched);
  }
  return watched;
}

std::optional<std::pair<TableName, std::string>> Mapping::UnruledOwner(
    const TableName& root, const capture::Row& row) const {
  const MemberTable* const rule = FindMember(root);
  if (rule == nullptr || !IsTableWatched(*this, root)) return std::nullopt;
  const std::vector<std::string> sorters = rule->only.value.Columns();
  if (sorters.size() != 1) return std::nullopt;
  std::string kind(row.Text(sorters[0]).value_or(""));
  std::string key = rule->value.Of(row).value_or("");
  if (rule->value.Columns() == sorters) {  // one column has both: "paket,12"
    key = kind.substr(kind.find_last_of(",:/#") + 1);
    kind.resize(kind.size() - std::min(kind.size(), key.size() + 1));
  }
  if (key.empty()) return std::nullopt;
  const auto is_named = [](const TableName& table, const std::string& text) {
    // The name of a class may begin with those of its modules.
    const std::string lower_name = SmallLettersOf(text.substr(text.find_last_of("\\:") + 1));
    return !lower_name.empty() &&
           (lower_name == SingularOf(table) || lower_name == SmallLettersOf(table.table));
  };
  // A column that is named after its parent means that table in all kinds of rows.
  if (SmallLettersOf(rule->column).find(SingularOf(rule->parent)) != std::string::npos)
    return std::pair(rule->parent, key);
  for (const PackageTable& one : packages_) {
    if (is_named(one.table, kind)) return std::pair(one.table, key);
  }
  for (const MemberTable& one : members_) {
    if (is_named(one.table, kind)) return std::pair(one.table, key);
  }
  return std::nullopt;
}

std::optional<std::pair<TableName, std::string>> Mapping::OwnerByName(
    const TableName& root, const std::vector<std::string>& columns) const {
  if (!HasRulesForFiles(*this) || Rank(root) != kUnmapped) return std::nullopt;
  for (const std::string& column : columns) {
    const std::string_view stem = StemOfKeyColumn(column);
    if (stem.empty()) continue;
    // Another schema may have a table of the same name.
    const auto is_named = [&](const TableName& table) {
      return table.table.starts_with(stem.front()) && table.schema == root.schema &&
             (table.table == stem || SingularOf(table) == SmallLettersOf(stem));
    };
    for (const PackageTable& one : packages_) {
      if (one.watch && is_named(one.table)) return std::pair(one.table, column);
    }
    for (const MemberTable& one : members_) {
      if (one.watch && is_named(one.table)) return std::pair(one.table, column);
      if (one.column == column && one.table.schema == root.schema &&
          IsShortForTable(stem, one.parent.table) && IsTableWatched(*this, one.parent))
        return std::pair(one.parent, column);
    }
  }
  return std::nullopt;
}

bool PackageIndex::WatchesUnmapped(const TableName& root,
                                   const std::vector<std::string>& columns) const {
  const Mapping* const trusting = mapping_->trusting();
  return (trusting != nullptr && trusting->FindMember(root) != nullptr) ||
         mapping_->OwnerByName(root, columns).has_value();
}

void PackageIndex::Watch(const TableName& root, const capture::Row& row,
                         Placement* placement) const {
  RowAttachments& of_row = placement->attachments;
  const Mapping* const trusting = mapping_->trusting();
  if (placement->package == kNoPackage) {
    if (!of_row.attachment.watched.empty()) return;  // its kind of owner has no rule
    of_row.watched_for = kNoPackage;
    if (const MemberTable* rule = trusting != nullptr ? trusting->MemberFor(root, row) : nullptr) {
      of_row.watched_for = OfParent(rule->parent, rule->KeyIn(row).value_or(""));
    } else if (const auto owner = mapping_->OwnerByName(root, row.columns)) {
      if (const capture::ValueView key = row.Text(owner->second))
        of_row.watched_for = OfParent(owner->first, *key);
    }
    if (of_row.watched_for == kNoPackage) return;
  }
  of_row.attachment.watched = mapping_->WatchedIn(root, row);
  if (trusting != nullptr && IsTableWatched(*mapping_, root))
    WatchDoubtfulRules(*trusting, root, row, placement);
}

}  // namespace kembar::mapping
