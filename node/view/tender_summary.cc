// SPDX-License-Identifier: Apache-2.0
#include "node/view/tender_summary.h"

#include <fmt/core.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "replicator/base/bytes.h"
#include "replicator/base/decimal.h"
#include "replicator/base/json.h"
#include "replicator/base/time.h"
#include "replicator/log/items.h"
#include "replicator/schema/code_columns.h"
#include "replicator/schema/row.h"

namespace kembar {
namespace {

// The stages of tenders as `kembarctl import isb` stores them.
constexpr char kImportedStages[] = "jadwal/";
constexpr size_t kStageRowBytesMax = size_t{64} << 10;
constexpr size_t kTenderCodeBytesMax = 300;

nlohmann::json StageRow(std::string_view payload) {
  if (payload.size() > kStageRowBytesMax) return {};
  return ParseJson(payload);
}

// Reads a date or a timestamp as PostgreSQL writes it. `zone` is for one that names none.
std::optional<int64_t> StageTime(std::string text, const std::string& zone, bool is_end) {
  if (IsDate(text)) text += is_end ? " 23:59:59" : " 00:00:00";
  constexpr size_t kDateBytes = 10;
  if (text.size() <= kDateBytes) return std::nullopt;
  if (!zone.empty() && text.find_first_of("+-Z", kDateBytes) == text.npos) text += " " + zone;
  const Result<int64_t> time = ParseTime(text);
  return time.ok() ? std::optional(*time) : std::nullopt;
}

// The code of a deleted row is a former one, unless the whole package is deleted: that keeps its
// codes.
void AddCode(std::string code, bool deleted, TenderSummary* tender) {
  (deleted && !tender->deleted ? tender->former_codes : tender->codes).push_back(std::move(code));
}

// Adds codes, stages and row keys to summaries that are in the order of their names. It walks their
// items once, and then reads the rows that it needs in the order of the log.
class DetailsReader {
 public:
  DetailsReader(const Store& store, const SummarizerOptions& options, const PageSettings& settings,
                std::vector<TenderSummary>* tenders)
      : store_(store), options_(options), settings_(settings), tenders_(*tenders) {}

  Status ReadRules() {
    for (const std::string& name : settings_.tenders) {
      ASSIGN_OR_RETURN(const TableName table, ParseTableName(name));
      keyed_by_code_.push_back(RowPrefix(table));
    }
    for (const std::string& text : settings_.schedules) {
      ASSIGN_OR_RETURN(const ScheduleRule rule, ParseScheduleRule(text));
      rules_.push_back({.prefix = RowPrefix(rule.table), .schedule = rule});
    }
    rules_.push_back({kImportedStages, {}, {{}, "tgl_awal", "tgl_akhir", "nama_tahapan"}});
    std::vector<uint64_t> mappings;
    const ItemQuery query{.package = kNoPackage,
                          .item_prefix = kMappingPrefix,
                          .as_of = options_.as_of,
                          .brief = true,
                          .living = true};
    RETURN_IF_ERROR(ForEachVersion(store_, options_.log, query, [&](const ItemVersion& version) {
      mappings.push_back(version.index);
      return true;
    }));
    std::ranges::sort(mappings);
    std::string text;
    RETURN_IF_ERROR(
        PickPayloads(store_, options_.log, mappings, [&](size_t, const std::string_view* payload) {
          if (payload != nullptr) text.append(*payload).append("\n");
        }));
    for (const CodeColumn& code : CodeColumnsOf(text)) {
      rules_.push_back({.prefix = RowPrefix(code.table), .code_column = code.column});
    }
    return {};
  }

  std::vector<std::string> Prefixes() const {
    std::vector<std::string> prefixes = keyed_by_code_;
    for (const RowRule& rule : rules_) prefixes.push_back(rule.prefix);
    return prefixes;
  }

  // `only`: the one package that is walked; empty: all.
  Status Walk(const std::string& only, const std::function<bool()>& go_on) {
    TenderSummary* tender = nullptr;
    bool before_deletion = false;
    const ItemRange range{.package = only, .as_of = options_.as_of, .brief = true};
    return store_.VisitItems(options_.log, range, [&](const ItemVersion& version) {
      if (tender == nullptr || tender->package != version.package) {
        const auto at =
            std::ranges::lower_bound(tenders_, version.package, {}, &TenderSummary::package);
        if (at == tenders_.end() || at->package != version.package) return Visit::kNextPackage;
        if (!go_on()) return Visit::kStop;
        tender = &*at;
      }
      const bool older = std::exchange(before_deletion, false) && version.item == deleted_item_;
      before_deletion = Take(version, older, tender);
      return before_deletion ? Visit::kNext : Visit::kNextItem;
    });
  }

  Status Finish() {
    std::ranges::stable_sort(wanted_, {}, &WantedRow::index);
    std::vector<uint64_t> indices;
    for (const WantedRow& row : wanted_) {
      if (indices.empty() || indices.back() != row.index) indices.push_back(row.index);
    }
    auto next = wanted_.begin();
    RETURN_IF_ERROR(PickPayloads(
        store_, options_.log, indices, [&](size_t place, const std::string_view* payload) {
          for (; next != wanted_.end() && next->index == indices[place]; ++next) {
            if (payload != nullptr) ReadRow(*next, *payload);
          }
        }));
    const auto as_number = [](const std::string& code) { return std::pair(code.size(), code); };
    const auto sort_unique = [](auto* list, const auto& by) {
      std::ranges::sort(*list, {}, by);
      list->erase(std::unique(list->begin(), list->end()), list->end());
    };
    for (TenderSummary& tender : tenders_) {
      sort_unique(&tender.codes, as_number);
      sort_unique(&tender.former_codes, as_number);
      sort_unique(&tender.row_keys, std::identity());
      std::ranges::stable_sort(tender.stages, {}, &TenderStage::ends_us);
    }
    return {};
  }

 private:
  // The rows whose items begin with `prefix` hold a code, or else a stage.
  struct RowRule {
    std::string prefix;
    std::string code_column = {};
    ScheduleRule schedule = {};
  };
  struct WantedRow {
    uint64_t index = 0;
    TenderSummary* tender = nullptr;
    const RowRule* rule = nullptr;
    bool deleted = false;  // since then
  };

  // Takes an item's newest version, or the `older` one before its deletion. Returns true if that
  // one is needed next.
  bool Take(const ItemVersion& version, bool older, TenderSummary* tender) {
    const bool put = version.kind == RecordKind::kPut;
    if (!older && version.item.starts_with(kRowPrefix)) {
      tender->row_keys.push_back(HashOfRowKey(version.item));
      for (const std::string& prefix : keyed_by_code_) {
        if (!version.item.starts_with(prefix)) continue;
        AddCode(PercentToBytes(version.item.substr(prefix.size())), !put, tender);
      }
    }
    bool needs_older = false;
    for (const RowRule& rule : rules_) {
      if (!version.item.starts_with(rule.prefix)) continue;
      const bool of_code = !rule.code_column.empty();
      if (put && (of_code || !older)) wanted_.push_back({version.index, tender, &rule, older});
      needs_older = needs_older || (of_code && !put && !older);
    }
    if (needs_older) deleted_item_ = version.item;
    return needs_older;
  }

  void ReadRow(const WantedRow& wanted, std::string_view payload) const {
    if (!wanted.rule->code_column.empty()) {
      const Result<capture::Row> row = capture::DecodeRow(payload);
      if (!row.ok()) return;
      std::string code(row->Text(wanted.rule->code_column).value_or(""));
      code.erase(code.find_last_not_of(' ') + 1);
      if (code.empty() || code.size() > kTenderCodeBytesMax) return;
      return AddCode(std::move(code), wanted.deleted, wanted.tender);
    }
    const ScheduleRule& rule = wanted.rule->schedule;
    const nlohmann::json row = StageRow(payload);
    const auto begins = StageTime(TextAt(row, rule.begins), settings_.zone, false);
    const auto ends = StageTime(TextAt(row, rule.ends), settings_.zone, true);
    if (!begins || !ends) return;  // the stage is not planned yet
    wanted.tender->stages.push_back({TextAt(row, rule.stage), *begins, *ends});
  }

  const Store& store_;
  const SummarizerOptions& options_;
  const PageSettings& settings_;
  std::vector<TenderSummary>& tenders_;
  std::vector<std::string> keyed_by_code_;  // the prefixes of rows whose key is a code
  std::vector<RowRule> rules_;
  std::vector<WantedRow> wanted_;
  std::string deleted_item_;
};

}  // namespace

// FNV-1a. The hashes are stored, so they must not depend on the standard library.
uint32_t HashOfRowKey(std::string_view item) {
  uint32_t hash = 2'166'136'261;
  for (const char c : item.substr(item.rfind('/') + 1)) {
    hash = (hash ^ static_cast<uint8_t>(c)) * 16'777'619;
  }
  return hash;
}

std::string ColumnOfRow(std::string_view payload, const std::string& column) {
  return TextAt(StageRow(payload), column);
}

Result<std::vector<TenderSummary>> SummarizeTenders(const Store& store,
                                                    const SummarizerOptions& options,
                                                    const PageSettings& settings,
                                                    const std::optional<PackageNames>& names,
                                                    const std::function<bool()>& go_on) {
  std::vector<TenderSummary> tenders;
  if (names && names->empty()) return tenders;
  bool going = true;
  const auto still = [&] { return going = going && go_on(); };
  const auto add = [&](PackageSummary summary) {
    tenders.push_back({std::move(summary)});
    return still();
  };
  {  // its memory is freed before the details take theirs
    PackageSummarizer summarizer(store, options);
    RETURN_IF_ERROR(names ? summarizer.Named(*names, add) : summarizer.All(true, add));
  }
  DetailsReader details(store, options, settings, &tenders);
  RETURN_IF_ERROR(details.ReadRules());
  if (!names && going) RETURN_IF_ERROR(details.Walk({}, still));
  for (size_t i = 0; names && going && i < tenders.size(); ++i) {
    RETURN_IF_ERROR(details.Walk(tenders[i].package, still));
  }
  if (!going) return Status(Code::kCancelled, Msg("the node is stopping"));
  RETURN_IF_ERROR(details.Finish());
  return tenders;
}

Result<std::vector<std::string>> PrefixesOfDetailRows(const Store& store,
                                                      const SummarizerOptions& options,
                                                      const PageSettings& settings) {
  std::vector<TenderSummary> none;
  DetailsReader details(store, options, settings, &none);
  RETURN_IF_ERROR(details.ReadRules());
  return details.Prefixes();
}

// Another release may summarize differently, and a time without a zone is read in the node's.
NameId BasisOfSummaries(const PageSettings& settings, const PackageRules& rules) {
  const PageSettings used{.tenders = settings.tenders, .schedules = settings.schedules};
  const int64_t sample_us = StageTime("2020-01-01", settings.zone, false).value_or(0);
  return IdOfName(fmt::format("{} {} {} {}", KEMBAR_VERSION, rules.unfinished.lost_at, sample_us,
                              EncodePageSettings(used)));
}

}  // namespace kembar
