// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/base/losses.h"

#include <algorithm>
#include <map>
#include <string>

#include "replicator/schema/items.h"
#include "tools/common/client/ignored.h"
#include "tools/kembarctl/base/context.h"

namespace kembar::ctl {
namespace {

constexpr size_t kLostItemsListed = 1000;

struct LostCount {
  uint64_t missing = 0;
  uint64_t older = 0;  // an older version stands in

  void Add(const v1::LostItem& item) { ++(item.stand_in() == 0 ? missing : older); }
};

using LostCounts = std::map<std::string, LostCount>;

common::Json LostCountsJson(const LostCounts& counts, const char* key) {
  return common::ListOf(counts, [key](const auto& entry) -> common::Json {
    return {{key, entry.first}, {"missing", entry.second.missing}, {"older", entry.second.older}};
  });
}

// The counts cover all lost items, although each list has only the first ones.
struct DamageSummary {
  LostCounts tables, packages;
  std::vector<v1::LostItem> rows, others;
  std::map<uint64_t, uint64_t> unnamed;

  explicit DamageSummary(const client::DamageLosses::List& lost) : unnamed(lost.unnamed) {
    for (const auto& [names, item] : lost.items) {
      const ItemName name = ParseItem(item.item());
      if (name.kind == ItemKind::kRow) tables[name.table.Display()].Add(item);
      packages[item.package()].Add(item);
      std::vector<v1::LostItem>& list = name.kind == ItemKind::kRow ? rows : others;
      if (list.size() < kLostItemsListed) list.push_back(item);
    }
  }
  common::Json Json() const {
    const auto item = [](const v1::LostItem& one) -> common::Json {
      return {{"package", one.package()},
              {"item", one.item()},
              {"index", one.index()},
              {"stand_in", common::OrNull(one.stand_in() != 0, one.stand_in())}};
    };
    const auto range = [](const auto& entry) -> common::Json {
      return {{"first", entry.first}, {"last", entry.second}};
    };
    return {{"tables", LostCountsJson(tables, "table")},
            {"packages", LostCountsJson(packages, "package")},
            {"rows", common::ListOf(rows, item)},
            {"others", common::ListOf(others, item)},
            {"unnamed", common::ListOf(unnamed, range)}};
  }
  std::string Text() const {
    const auto counts = [](const auto& entry) {
      return Columns(entry.first, entry.second.missing, entry.second.older);
    };
    std::string text = SayTable(
        "DAMAGED TABLE {table} | ROWS LOST {missing} | OLDER VERSION {older}", tables, counts);
    text += SayTable("DAMAGED PACKAGE {package} | LOST {missing} | OLDER VERSION {older}", packages,
                     counts);
    for (const v1::LostItem& one : others) {
      text += SayLine("lost: {item}", one.item());
      if (one.stand_in() != 0) text += SayLine("  an older version stands in for it");
    }
    for (const auto& [first, last] : unnamed)
      text += SayLine("lost: records {first:plain} to {last:plain}, whose contents are not known",
                      first, last);
    return text;
  }
};

struct IgnoredList {
  std::vector<v1::Record> records;

  common::Json Json() const { return RecordNames(records); }
  std::string Text() const {
    return SayLine(
               "warning: {ignored:size} {record was|records were} ignored, because the source may "
               "not write that item:",
               records.size()) +
           SayTable("IGNORED {index:plain} | SOURCE {source} | PACKAGE {package} | ITEM {item}",
                    records, [](const v1::Record& one) {
                      return Columns(one.index(), one.source(), one.package(), one.item());
                    });
  }
};

// The part becomes the last key of the answer's JSON, and the beginning of its text.
template <CommandResult T>
void AddToAnswer(const char* key, T part, Answer* answer) {
  answer->json[key] = part.Json();
  answer->text = [part = std::move(part), rest = std::move(answer->text)] {
    const std::string first = part.Text();
    return first + rest();
  };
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

void NameIgnored(const client::LogHandle& handle, Answer* answer) {
  // A command may have answered without a log, such as a takeover that is not due.
  if (handle.log().empty() || !answer->json.is_object()) return;
  const auto node = handle.Reader();
  IgnoredList list;
  const auto add = [&list](const v1::Record& record) { list.records.push_back(record); };
  const Status asked =
      node.ok() ? client::ForEachIgnored(node->get(), handle.log(), {}, add) : node.status();
  // All is restored already, so the command must not fail.
  if (!asked.ok()) Note(Msg("warning: the ignored records cannot be listed: {}", {asked.what()}));
  std::ranges::sort(list.records, {}, &v1::Record::index);
  if (!list.records.empty()) AddToAnswer("ignored", std::move(list), answer);
}

Result<Answer> WithLosses(Result<Answer> answer, const client::DamageLosses::List& lost) {
  if (lost.empty()) return answer;
  if (answer.ok() && answer->json.is_object()) {
    AddToAnswer("damaged", DamageSummary(lost), &*answer);
  } else {
    NoteText(DamageSummary(lost).Text());
    if (!answer.ok()) return answer;
  }
  if (!answer->error.ok()) PrintError(answer->error);
  answer->error = {Code::kCorrupt,
                   Msg("some records or documents are damaged or missing at this site, and all "
                       "others were taken"),
                   Msg("keep this disk; an offline copy or another site may have them")};
  return answer;
}

}  // namespace kembar::ctl
