// SPDX-License-Identifier: Apache-2.0
#include "tools/office/propose/watched_rules.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "replicator/base/config_text.h"
#include "replicator/schema/percent.h"
#include "tools/office/propose/proposal_text.h"

namespace kembar::propose {
namespace {

// The agent "watches" a table for values that look like references to files, but that no rule
// covers. This turns each such find into a proposed rule, once for each column and kind of row.
class WatchedRuleFinder {
 public:
  WatchedRuleFinder(const FileIndex& index, const mapping::Mapping& mapping, const TableName& table,
                    std::vector<ProposedRule>* rules)
      : index_(index), mapping_(mapping), table_(table), rules_(rules) {}

  // One table may hold several kinds of rows. A rule then has a condition, `only`: the column or
  // template `where` must have the value `is`. A row of a kind without a rule, whose number leads
  // to a table of files, gets a copy of the existing rule with its own kind.
  void Take(const capture::Row& row) {
    if (mapping_.FindMember(table_) != nullptr && mapping_.MemberFor(table_, row) == nullptr)
      return TakeOwner(row);
    const WatchedFiles watched = mapping_.WatchedIn(table_, row);
    if (watched.empty()) return;
    for (const mapping::AttachmentColumn& rule : mapping_.attachments().columns()) {
      const std::string kind = rule.only.value.Of(row).value_or("");
      if (rule.table != table_ || rule.to == table_ || kind.empty() || rule.only.Holds(row))
        continue;
      if (std::ranges::count(watched.numbers, rule.to.Display(), &AttachmentNumber::table) == 0)
        continue;
      Add("attachment", rule.written,
          KeyLine("to", rule.to.Display()) + KeyLine("where", rule.only.where) +
              KeyLine("none", rule.none),
          kind);
    }
    for (size_t i = 0; i < row.columns.size(); ++i)
      TakeColumn(row.columns[i], row.values[i].value_or(""));
  }

 private:
  void TakeColumn(const std::string& column, const std::string& text) {
    const auto has_it = [&](const mapping::AttachmentColumn& rule) {
      return rule.table == table_ && rule.written == column;
    };
    if (!FitsTemplate(column) || std::ranges::any_of(mapping_.attachments().columns(), has_it))
      return;
    const WatchedFiles watched = mapping_.WatchedIn(table_, {{column}, {text}});
    for (const AttachmentNumber& one : watched.numbers) {
      if (one.table != table_.Display() && one.number != "0")
        Add("attachment", column, KeyLine("to", one.table) + KeyLine("none", "0"), "");
    }
    for (const std::string& item : watched.documents) {
      const std::string path = DecodePath(ParseItem(item).key).value_or("");
      const size_t base = text.ends_with(path) ? text.size() - path.size() : 0;
      if (index_.Find(path))
        Add("document_column", column, KeyLine("base", text.substr(0, base)), "");
    }
  }

  // For a row that no [[member]] rule of its table covers: proposes one for its kind. `sorter` is
  // the column that tells the kinds apart. If it also holds the key, two substrings split it.
  void TakeOwner(const capture::Row& row) {
    const auto owner = mapping_.UnruledOwner(table_, row);
    if (!owner || owner->first == table_) return;
    const mapping::MemberTable& known = *mapping_.FindMember(table_);
    const std::string sorter = known.only.value.Columns().front();
    std::string column = known.column, where = sorter, kind(row.Text(sorter).value_or(""));
    if (known.value.Columns() == known.only.value.Columns()) {  // "paket,12"
      kind.resize(kind.size() - owner->second.size());
      where = "{" + sorter + ":0.." + std::to_string(kind.size()) + "}";
      column = "{" + sorter + ":" + std::to_string(kind.size()) + "..999}";
    }
    if (!kind.empty())
      Add("member", column, KeyLine("parent", owner->first.Display()) + KeyLine("where", where),
          kind);
  }

  void Add(const char* kind, const std::string& column, const std::string& keys,
           const std::string& is) {
    if (!seen_.emplace(column, is).second) return;
    const auto has_it = [&](const ProposedRule& rule) {
      return rule.table == table_.Display() && rule.keys.contains(KeyLine("", column)) &&
             rule.keys.contains(KeyLine("is", is));
    };
    const auto is_given = [&](const mapping::AttachmentColumn& rule) {
      return rule.table == table_ && rule.written == column &&
             (rule.only.is.empty() || rule.only.is == is);
    };
    if (std::ranges::any_of(*rules_, has_it) ||
        std::ranges::any_of(mapping_.attachments().columns(), is_given))
      return;
    rules_->push_back({kind, table_.Display(),
                       "Such rows lead to files that no other rule assigns.",
                       KeyLine("column", column) + keys + KeyLine("is", is)});
  }

  const FileIndex& index_;
  const mapping::Mapping& mapping_;
  const TableName& table_;
  std::vector<ProposedRule>* const rules_;
  std::set<std::pair<std::string, std::string>> seen_;
};

// The [[member]] for each table that the agent watches without a rule, unless `rules` give it
// files.
std::map<TableName, ProposedRule> MembersByName(const Fields& fields,
                                                const mapping::Mapping& mapping,
                                                const std::vector<ProposedRule>& rules) {
  std::map<TableName, ProposedRule> members;
  for (size_t table = 0; table < fields.table_count(); ++table) {
    const TableName& name = fields.table(table).name;
    std::vector<std::string> columns;
    for (const Field& field : fields.Of(table)) columns.push_back(field.column->name);
    const auto owner = mapping.OwnerByName(name, columns);
    const auto settles = [&name](const ProposedRule& rule) {
      return rule.table == name.Display() && rule.kind != "member" && rule.kind != "files";
    };
    if (!owner || std::ranges::any_of(rules, settles)) continue;
    members[name] = {"member", name.Display(), "The column is named after this parent.",
                     KeyLine("column", owner->second) + KeyLine("parent", owner->first.Display())};
  }
  return members;
}

}  // namespace

Status AddWatchedRules(const Fields& fields, const FileIndex& index,
                       const mapping::Mapping& mapping, std::vector<ProposedRule>* rules) {
  constexpr size_t kValueBytesMax = 300;
  // A table with several [[member]] rules is watched only if all of them say so.
  std::map<TableName, bool> watched;
  for (const mapping::PackageTable& rule : mapping.packages()) watched[rule.table] = rule.watch;
  for (const mapping::MemberTable& rule : mapping.members())
    watched.try_emplace(rule.table, true).first->second &= rule.watch;
  const std::map<TableName, ProposedRule> members = MembersByName(fields, mapping, *rules);
  for (const auto& member : members) watched[member.first] = true;
  for (const auto& [name, watch] : watched) {
    const std::optional<size_t> table = fields.IndexOf(name);
    if (!watch) {
      std::erase_if(*rules, [text = name.Display()](const ProposedRule& rule) {
        return rule.table == text && rule.kind != "files";
      });
    }
    if (!watch || !table || !fields.table(*table).unread.empty()) continue;
    std::vector<std::string> columns;
    for (const Field& field : fields.Of(*table)) {
      const bool plain = field.kind == ValueKind::kNumber || field.kind == ValueKind::kText ||
                         field.kind == ValueKind::kList;
      if (plain && field.IsColumn() && field.bytes <= kValueBytesMax)
        columns.push_back(field.value);
    }
    if (columns.empty()) continue;
    const size_t before = rules->size();
    WatchedRuleFinder finder(index, mapping, name, rules);
    RETURN_IF_ERROR(fields.survey()->Scan(
        name, columns, [&finder](const capture::Row& row) { finder.Take(row); }));
    const auto is_its_member_rule = [text = name.Display()](const ProposedRule& rule) {
      return rule.table == text && rule.kind == "member";
    };
    if (rules->size() > before && members.contains(name) &&
        std::ranges::none_of(*rules, is_its_member_rule))
      rules->push_back(members.at(name));
  }
  return {};
}

}  // namespace kembar::propose
