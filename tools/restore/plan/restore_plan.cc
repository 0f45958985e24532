// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/plan/restore_plan.h"

#include <algorithm>
#include <ranges>

#include "replicator/log/record.h"
#include "replicator/text/paragraphs.h"
#include "tools/restore/plan/good_files.h"
#include "tools/restore/plan/log_losses.h"

namespace kembar::restore {
namespace {

// Returns the description as of `index`, or the newest one if an older agent wrote the log up to
// there. `each` gets all of them.
Result<std::string> OfficeAt(LogHistory* history, const std::string& source, uint64_t index,
                             const std::function<void(const std::string&)>& each) {
  const HistoryQuery query{kNoPackage, mapping::OfficeItem(source), kNewestRecord, /*older=*/true,
                           /*with_payload=*/true};
  LoggedVersion best;
  RETURN_IF_ERROR(history->Versions(query, [&](const LoggedVersion& one) {
    if (one.item != query.prefix) return false;  // only longer names follow
    if (one.deleted) return true;
    if (each) each(one.payload);
    if (best.index == 0 || (best.index > index && one.index <= index)) best = one;
    return true;
  }));
  return std::move(best.payload);
}

Result<std::optional<DatabaseCopy>> PlanTables(history::LogReader* log, const PlanRequest& request,
                                               uint64_t index,
                                               std::optional<DatabaseCopy> earlier) {
  const RestoreScope& scope = request.scope;
  const Result<history::TransactionBoundary> boundary =
      history::FindBoundary(log, history::AtIndex(index), scope.source);
  if (boundary.status().code() == Code::kNotFound && scope.files && scope.source.empty())
    return std::optional<DatabaseCopy>();
  RETURN_IF_ERROR(boundary.status());
  // A retired database is no part of the office.
  if (scope.IsOffice() && request.sources.contains(boundary->source) &&
      request.sources.at(boundary->source))
    return std::optional<DatabaseCopy>();
  if (earlier && earlier->captured.boundary.index == boundary->index) return earlier;
  DatabaseCopy copy;
  ASSIGN_OR_RETURN(copy.captured, history::ReadCaptured(log, *boundary));
  if (scope.to_run && copy.captured.post_data.empty()) return std::optional<DatabaseCopy>();
  if (scope.IsPart()) return std::optional(std::move(copy));
  ASSIGN_OR_RETURN(copy.migration, ReadMigration(log, copy.captured));
  ASSIGN_OR_RETURN(copy.unknowns, FindUnknowns(log, copy.captured, copy.migration));
  const auto note_server = [&copy](const std::string& payload) {
    const mapping::DatabaseOffice then = mapping::DecodeDatabaseOffice(payload);
    if (!then.zone.empty()) copy.zones.insert(then.zone);
    const int had = then.version;
    if (had != 0 && (copy.oldest_version == 0 || had < copy.oldest_version))
      copy.oldest_version = had;
  };
  ASSIGN_OR_RETURN(const std::string office,
                   OfficeAt(log, boundary->source, boundary->index, note_server));
  copy.office = mapping::DecodeDatabaseOffice(office);
  return std::optional(std::move(copy));
}

// Returns the keys, the one with the highest count first.
std::vector<std::string> MostFrequentFirst(const std::map<std::string, uint64_t>& counts) {
  std::vector<std::string> keys(std::from_range, std::views::keys(counts));
  std::ranges::stable_sort(keys, std::greater{}, [&](const auto& key) { return counts.at(key); });
  return keys;
}

Status DescribeFolders(history::LogReader* history, const PlanRequest& request, uint64_t index,
                       FilesCopy* copy) {
  std::map<std::string, uint64_t> sources, owners;
  for (const auto& [path, place] : copy->places) owners.emplace(place.owner, 0);
  for (const files::PlacedDocument& placed : copy->found.documents) {
    const std::string& source = placed.document.source;
    if (!source.empty() && !source.starts_with(kDocumentsSources)) continue;
    ++sources[source];
    ++owners[files::PlaceOf(copy->places, placed.document.path, false).owner];
  }
  for (const auto& [source, retired] : request.sources) {
    sources.emplace(source, 0);
    if (retired) sources.erase(source);
  }
  std::erase_if(sources, [](const auto& one) { return !one.first.starts_with(kDocumentsSources); });
  std::erase_if(owners, [](const auto& one) {
    return one.first.empty() || one.first.starts_with("root:") || one.first.starts_with("0:");
  });
  copy->sources = MostFrequentFirst(sources);
  if (!owners.empty()) copy->usual_owner = MostFrequentFirst(owners).front();
  if (copy->sources.empty()) return {};
  ASSIGN_OR_RETURN(const std::string office, OfficeAt(history, copy->sources.front(), index, {}));
  copy->office = mapping::DecodeDocumentsOffice(office);
  return {};
}

// `listed` is the list of an earlier plan, if that still holds.
Status PlanFiles(history::LogReader* history, const PlanRequest& request,
                 std::optional<DocumentSnapshot> listed, const FindErasedRecords& find_erased,
                 RestorePlan* plan) {
  const RestoreScope& scope = request.scope;
  const v1::AsOf as_of = scope.IsPart() ? request.as_of : history::AtIndex(plan->index);
  ASSIGN_OR_RETURN(plan->transit, FindTransit(history, RecordOf(as_of), request.later_is_suspect,
                                              request.target_us));
  if (!listed) {
    ASSIGN_OR_RETURN(
        listed, scope.pick ? scope.pick(*plan)
                           : ListDocumentSnapshot(history, scope.packages, as_of, plan->transit));
  }
  DocumentSnapshot& found = plan->files.found = *std::move(listed);
  if (!scope.pick) found.as_of = as_of;
  if (request.good_files != 0)
    RETURN_IF_ERROR(TakeGoodFiles(history, scope.packages, request.good_files, &found));
  const bool names_version = scope.pick && request.target_us == 0 && !request.is_last_good;
  RETURN_IF_ERROR(TakeSoundVersions(history, scope.packages, &found,
                                    names_version ? request.as_of.index() : 0));
  // A reused list may have erased documents. They rejoin it, and all are judged by today's orders.
  for (ErasedDocument& one : std::exchange(found.erased, {}))
    found.documents.push_back(std::move(one.placed));
  const auto orders =
      found.documents.empty() || !find_erased ? std::map<uint64_t, std::string>() : find_erased();
  std::erase_if(found.documents, [&](const files::PlacedDocument& placed) {
    const std::string& source = placed.document.source;
    const bool erased = orders.contains(placed.index);
    if (erased) found.erased.push_back({placed, orders.at(placed.index)});
    return erased || (scope.to_run && !source.empty() && !source.starts_with(kDocumentsSources));
  });
  ASSIGN_OR_RETURN(plan->files.places, files::ListPlaces(history, found.as_of));
  return scope.IsOffice() ? DescribeFolders(history, request, plan->index, &plan->files) : Status();
}

// Reads the records `from` to `to`. False: `each` has stopped, or one is damaged or missing.
Result<bool> AllRecordsPass(history::LogReader* log, uint64_t from, uint64_t to,
                            const client::Each<v1::Record>& each) {
  uint64_t next = from;
  const Status read = log->ReadAsSent(from, to, [&](const v1::Record& record) {
    const bool passes = record.index() == next && each(record);
    if (passes) ++next;
    return passes;
  });
  if (read.code() != Code::kCorrupt) RETURN_IF_ERROR(read);
  return next > to;
}

// Returns the list of files of the earlier plan, if no later record has changed it. It drops the
// plan's tables if they may belong to another history.
Result<std::optional<DocumentSnapshot>> KeepWhatHolds(history::LogReader* history, uint64_t index,
                                                      RestorePlan* earlier) {
  std::optional<DocumentSnapshot> found = std::move(earlier->files.found);
  bool same_history = false, holds = earlier->stamp && earlier->index <= index;
  const auto take = [&](const v1::Record& record) {
    if (record.index() > earlier->index) return RollSnapshotForward(record, &*found);
    return same_history = earlier->stamp == std::pair(record.epoch(), record.time_us());
  };
  if (holds) {
    ASSIGN_OR_RETURN(holds, AllRecordsPass(history, earlier->index, index, take));
  }
  if (!same_history) earlier->database.reset();
  if (!holds) found.reset();  // two lists would need twice the memory
  return found;
}

}  // namespace

Result<RestorePlan> PlanRestore(history::LogReader* history, const PlanRequest& request,
                                RestorePlan earlier, const FindErasedRecords& erased) {
  if (request.good_files != 0 && request.scope.pick) {
    return Status(Code::kInvalid,
                  Msg("--as-of last-good-files cannot choose single files or repair a package"),
                  Msg("use --as-of last-good, or kembarctl restore documents without --path"));
  }
  RestorePlan plan{.index = request.as_of.has_index() ? request.as_of.index() : request.last};
  ASSIGN_OR_RETURN(auto listed, KeepWhatHolds(history, plan.index, &earlier));
  if (plan.index != request.last) listed.reset();  // its rows may need a file that has come since
  if (request.good_files != 0) listed.reset();     // any later row may speak for another version
  if (request.scope.rows) {
    ASSIGN_OR_RETURN(plan.database,
                     PlanTables(history, request, plan.index, std::move(earlier.database)));
  }
  if (request.scope.files)
    RETURN_IF_ERROR(PlanFiles(history, request, std::move(listed), erased, &plan));
  const auto stamp = [&plan](const v1::Record& record) {
    plan.stamp.emplace(record.epoch(), record.time_us());
    return true;
  };
  if (plan.index != 0 && request.scope.to_run)
    RETURN_IF_ERROR(AllRecordsPass(history, plan.index, plan.index, stamp).status());
  RETURN_IF_ERROR(FindLosses(history, request, &plan));
  return plan;
}

Msg PlanText(const std::vector<Msg>& notes, const Losses& losses) {
  Msg text;
  for (const Msg& note : notes) text += Msg("Note: {}", {note}) + "\n";
  return Paragraphs({text, LossesText(losses, /*more_may_come=*/false, /*all_commands=*/true)});
}

common::Json UnknownsJson(const RestorePlan& plan) {
  const DatabaseCopy none;
  const DatabaseCopy& copy = plan.database ? *plan.database : none;
  const Loss* const unknown = FindLoss(plan.losses, LossKind::kUnknownValues);
  return {
      {"unknown_values", ColumnNames(copy.unknowns.values)},
      {"whole_as_of", unknown != nullptr && unknown->instead ? common::Json(unknown->instead->as_of)
                                                             : common::Json()},
      {"fitted_by_name", common::ListOf(copy.migration.by_name, &TableName::Display)}};
}

}  // namespace kembar::restore
