// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/base/losses.h"

#include <map>
#include <string>

#include "replicator/schema/items.h"
#include "tools/kembarctl/base/context.h"

namespace kembar::ctl {
namespace {

constexpr size_t kLostItemsListed = 1000;

struct LostCount {
  uint64_t missing = 0;
  uint64_t older = 0;  // an older version stands in

  void Add(const v1::LostItem& item) { ++(item.stand_in() == 0 ? missing : older); }
};

common::Json LostCountsJson(const std::map<std::string, LostCount>& counts, const char* key) {
  return common::ListOf(counts, [key](const auto& entry) -> common::Json {
    return {{key, entry.first}, {"missing", entry.second.missing}, {"older", entry.second.older}};
  });
}

common::Json LossesJson(const client::DamageLosses::List& lost) {
  std::map<std::string, LostCount> tables, packages;
  common::Json items = common::Json::array(), others = common::Json::array();
  for (const auto& [names, item] : lost.items) {
    const ItemName name = ParseItem(item.item());
    if (name.kind == ItemKind::kRow) tables[name.table.Display()].Add(item);
    packages[item.package()].Add(item);
    common::Json& list = name.kind == ItemKind::kRow ? items : others;
    if (list.size() == kLostItemsListed) continue;
    list.push_back({{"package", item.package()},
                    {"item", item.item()},
                    {"index", item.index()},
                    {"stand_in", common::OrNull(item.stand_in() != 0, item.stand_in())}});
  }
  const auto range = [](const auto& entry) -> common::Json {
    return {{"first", entry.first}, {"last", entry.second}};
  };
  return {{"tables", LostCountsJson(tables, "table")},
          {"packages", LostCountsJson(packages, "package")},
          {"rows", items},
          {"others", others},
          {"unnamed", common::ListOf(lost.unnamed, range)}};
}

Layout ShowLosses() {
  const auto older = If("stand_in", Line("  an older version stands in for it"));
  return Stack(
      {Rows("damaged.tables",
            "DAMAGED TABLE {table} | ROWS LOST {missing} | OLDER VERSION {older}"),
       Rows("damaged.packages",
            "DAMAGED PACKAGE {package} | LOST {missing} | OLDER VERSION {older}"),
       Each("damaged.others", Stack({Line("lost: {item}"), older})),
       Each("damaged.unnamed",
            Line("lost: records {first:plain} to {last:plain}, whose contents are not known"))});
}

}  // namespace

common::Json RecordNames(const std::vector<v1::Record>& records) {
  return common::ListOf(records, [](const v1::Record& record) -> common::Json {
    return {{"index", record.index()},
            {"source", record.source()},
            {"package", record.package()},
            {"item", record.item()}};
  });
}

void NameIgnored(const client::LogHandle& handle, client::IgnoredRecords* ignored, Answer* answer) {
  // A command may have answered without a log, such as a takeover that is not due.
  if (handle.log().empty() || !answer->json.is_object()) return;
  const auto node = handle.Reader();
  const auto add = [ignored](const v1::Record& record) { ignored->Add(record); };
  const Status asked =
      node.ok() ? client::ForEachIgnored(node->get(), handle.log(), {}, add) : node.status();
  // All is restored already, so the command must not fail.
  if (!asked.ok()) Note(Msg("warning: the ignored records cannot be listed: {}", {asked.what()}));
  const std::vector<v1::Record> records = ignored->list();
  if (records.empty()) return;
  answer->json["ignored"] = RecordNames(records);
  answer->layout = Stack(
      {Line("warning: {ignored:size} {record was|records were} ignored, because the source may not "
            "write that item:"),
       Rows("ignored", "IGNORED {index:plain} | SOURCE {source} | PACKAGE {package} | ITEM {item}"),
       answer->layout});
}

Result<Answer> WithLosses(Result<Answer> answer, const client::DamageLosses::List& lost) {
  if (lost.empty()) return answer;
  const common::Json json = LossesJson(lost);
  if (!answer.ok() || !answer->json.is_object()) {
    NoteText(ShowLosses()({{"damaged", json}}));
    if (!answer.ok()) return answer;
  } else {
    answer->json["damaged"] = json;
    answer->layout = Stack({ShowLosses(), answer->layout});
  }
  if (!answer->trouble.ok()) PrintError(answer->trouble);
  answer->trouble = {Code::kCorrupt,
                     Msg("some records or documents are damaged or missing at this site, and all "
                         "others were taken"),
                     Msg("keep this disk; an offline copy or another site may have them")};
  return answer;
}

}  // namespace kembar::ctl
