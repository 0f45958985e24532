// SPDX-License-Identifier: Apache-2.0
#include "tools/plan/restore_plan.h"

#include <algorithm>
#include <map>

#include "node/service/clock.h"
#include "replicator/base/json.h"
#include "replicator/log/record.h"
#include "tools/client/reader.h"
#include "tools/plan/moment.h"
#include "tools/status/log_view.h"
#include "tools/write_rows/owners.h"

namespace kembar::admin {
namespace {

constexpr int64_t kRereadingMaxUs = int64_t{3'600} * 1'000'000;
constexpr int kMigrationsInARow = 8;

// Calls `each` with every version of one item, the newest first.
Status ForEachVersionOf(restore::LogReader* log, const std::string& item, const v1::AsOf& as_of,
                        const std::function<void(const restore::Version&)>& each) {
  const restore::ListQuery query{.package = kNoPackage,
                                 .item_prefix = item,
                                 .as_of = as_of,
                                 .versions_max = restore::kAllVersions,
                                 .with_payload = true,
                                 .deleted = true};
  return log->List(query, [&](const restore::Version& version) {
    if (version.item == item) each(version);
    return Status::Ok();
  });
}

Result<DatabaseCopy> ReadDatabaseCopy(restore::LogReader* log, const restore::Boundary& boundary) {
  ASSIGN_OR_RETURN(restore::Captured captured, restore::ReadCaptured(log, boundary));
  DatabaseCopy copy{.captured = std::move(captured)};
  const std::string item = capture::OfficeItem(boundary.source);
  ASSIGN_OR_RETURN(const std::string payload, restore::ReadOfficeItem(log, item, boundary.index));
  copy.office = capture::DecodeDatabaseOffice(payload);
  RETURN_IF_ERROR(ForEachVersionOf(log, item, {}, [&copy](const restore::Version& version) {
    const int had = capture::DecodeDatabaseOffice(version.payload).version;
    if (had != 0 && (copy.oldest_version == 0 || had < copy.oldest_version)) {
      copy.oldest_version = had;
    }
  }));
  ASSIGN_OR_RETURN(const auto places, ReadDatabasePlaces(log, boundary.source));
  if (!places.empty()) copy.place = places.front();
  // An older agent has named the database only there.
  if (copy.office.name.empty()) copy.office.name = copy.place.second;
  if (!capture::IsPlainSqlName(copy.office.name)) copy.office.name = "spse";
  return copy;
}

// Returns the keys, the one with the highest count first.
std::vector<std::string> MostFrequentFirst(const std::map<std::string, uint64_t>& counts) {
  std::vector<std::string> keys;
  keys.reserve(counts.size());
  for (const auto& [key, count] : counts) keys.push_back(key);
  std::ranges::stable_sort(keys, std::greater{}, [&](const auto& key) { return counts.at(key); });
  return keys;
}

// Reads the records `from` to `to`. False: `each` has stopped, or one is damaged or missing.
Result<bool> AllRecordsPass(const client::LogHandle& handle, uint64_t from, uint64_t to,
                            const client::Each<v1::Record>& each) {
  ASSIGN_OR_RETURN(const auto node, handle.Reader());
  auto request = client::RequestFor<v1::ReadRequest>(handle.log());
  request.set_from(from);
  request.set_to(to);
  uint64_t next = from;
  const auto take = [&](const v1::Record& record) {
    const bool passes = record.index() == next && each(record);
    if (passes) ++next;
    return passes;
  };
  const Status read = client::ReadRecords(node.get(), request, client::Deadline::Never(), take);
  if (read.code() != Code::kCorrupt) RETURN_IF_ERROR(read);
  return next > to;
}

Result<DocumentsOfMoment> ListDocumentsAfter(const client::LogHandle& handle, uint64_t index,
                                             OfficeCopy earlier) {
  DocumentsOfMoment& found = earlier.files.found;
  const auto take = [&](const v1::Record& record) {
    if (record.index() > earlier.index) return BringForward(record, &found);
    return earlier.stamp == std::pair(record.epoch(), record.time_us());
  };
  bool holds = earlier.stamp && earlier.index <= index;
  if (holds) {
    ASSIGN_OR_RETURN(holds, AllRecordsPass(handle, earlier.index, index, take));
  }
  if (!holds) {
    found = {};  // two lists would need twice the memory
    return ListDocumentsOfMoment(handle, {}, restore::AtIndex(index));
  }
  found.as_of = restore::AtIndex(index);
  ASSIGN_OR_RETURN(found.node, handle.Reader());
  for (ReleasedDocument& one : std::exchange(found.released, {}))
    found.documents.push_back(std::move(one.placed));
  return std::move(found);
}

Result<FilesCopy> ReadFilesCopy(const client::LogHandle& handle, restore::LogReader* log,
                                const LogView& view, uint64_t index, OfficeCopy earlier) {
  FilesCopy copy;
  ASSIGN_OR_RETURN(copy.found, ListDocumentsAfter(handle, index, std::move(earlier)));
  copy.found.released = TakeReleased(handle, copy.found.node, &copy.found.documents);
  ASSIGN_OR_RETURN(copy.places, documents::ListPlaces(copy.found.node.get(), handle.log(),
                                                      restore::AtIndex(index)));
  std::map<std::string, uint64_t> sources, owners;
  for (const auto& [path, place] : copy.places) owners.emplace(place.owner, 0);
  for (const documents::PlacedDocument& placed : copy.found.documents) {
    const std::string& source = placed.document.source;
    if (!source.empty() && !source.starts_with(kDocumentsSources)) continue;
    ++sources[source];
    ++owners[documents::PlaceOf(copy.places, placed.document.path, false).owner];
  }
  for (const v1::SourceStatus& source : view.sources) {
    sources.emplace(source.source(), 0);
    if (source.retired()) sources.erase(source.source());
  }
  std::erase_if(sources, [](const auto& one) { return !one.first.starts_with(kDocumentsSources); });
  std::erase_if(owners, [](const auto& one) {
    return one.first.empty() || one.first.starts_with("root:") || one.first.starts_with("0:");
  });
  copy.sources = MostFrequentFirst(sources);
  if (!owners.empty()) copy.usual_owner = MostFrequentFirst(owners).front();
  if (copy.sources.empty()) return copy;
  ASSIGN_OR_RETURN(const std::string payload,
                   restore::ReadOfficeItem(log, capture::OfficeItem(copy.sources.front()), index));
  copy.office = capture::DecodeDocumentsOffice(payload);
  return copy;
}

}  // namespace

Result<uint64_t> ChosenMoment(const client::LogHandle& handle, const std::string& text) {
  ASSIGN_OR_RETURN(const Msg zone, CheckAsOf(text, WallUs()));
  handle.audience()->Note(zone);
  ASSIGN_OR_RETURN(const v1::AsOf as_of, ChooseMoment(handle, text, ""));
  const Result<v1::AsOf> typed = ParseAsOf(text, WallUs());
  if (!typed.ok() || !typed->has_time_us()) return as_of.index();
  // A time is refused if the log had nothing of the office then.
  ASSIGN_OR_RETURN(const auto log, restore::OpenLog(handle));
  const Result<restore::Boundary> boundary = restore::FindBoundary(log.get(), as_of, "");
  if (boundary.status().code() != Code::kNotFound) RETURN_IF_ERROR(boundary.status());
  ASSIGN_OR_RETURN(
      const uint64_t index,
      IndexOfDocuments(log.get(), as_of, boundary.ok() ? *boundary : restore::Boundary()));
  return index != 0 ? Result<uint64_t>(as_of.index()) : boundary.status();
}

Result<OfficeCopy> ReadOfficeCopy(const client::LogHandle& handle, uint64_t index) {
  return ReadOfficeCopy(handle, index, {});
}

Result<OfficeCopy> ReadOfficeCopy(const client::LogHandle& handle, uint64_t index,
                                  OfficeCopy earlier) {
  ASSIGN_OR_RETURN(const auto log, restore::OpenLog(handle));
  const LogView view = MakeLogView(handle.cluster()->nodes(), handle.log());
  OfficeCopy copy{.index = index};
  const Result<restore::Boundary> boundary =
      restore::FindBoundary(log.get(), restore::AtIndex(index), "");
  if (boundary.status().code() != Code::kNotFound) {
    RETURN_IF_ERROR(boundary.status());
    const auto is_retired = [&boundary](const v1::SourceStatus& source) {
      return source.retired() && source.source() == boundary->source;
    };
    if (std::ranges::none_of(view.sources, is_retired)) {
      ASSIGN_OR_RETURN(copy.database, ReadDatabaseCopy(log.get(), *boundary));
    }
  }
  const auto stamp = [&copy](const v1::Record& record) {
    copy.stamp.emplace(record.epoch(), record.time_us());
    return true;
  };
  if (index != 0) RETURN_IF_ERROR(AllRecordsPass(handle, index, index, stamp).status());
  ASSIGN_OR_RETURN(copy.files, ReadFilesCopy(handle, log.get(), view, index, std::move(earlier)));
  return copy;
}

Result<std::optional<restore::Boundary>> MomentBeforeMigration(restore::LogReader* log,
                                                               restore::Captured captured) {
  const std::optional<restore::Boundary> none;
  if (captured.incomplete.empty()) return none;
  const auto history = restore::ReadSchemaHistory(log, restore::AtIndex(captured.boundary.index));
  if (history.status().code() == Code::kCorrupt) return none;  // FindUnknowns tells of that
  RETURN_IF_ERROR(history.status());
  const int64_t earliest_us = captured.boundary.time_us - kRereadingMaxUs;
  for (int round = 0; round < kMigrationsInARow; ++round) {
    uint64_t first = captured.boundary.index;
    for (const TableName& table : captured.incomplete) {
      const capture::TableRecord* const mark = history->OpenMark(table, captured.boundary.index);
      if (mark == nullptr || mark->index <= 1 || mark->time_us < earliest_us) return none;
      first = std::min(first, mark->index);
    }
    Result<restore::Captured> earlier =
        restore::ReadCaptured(log, restore::AtIndex(first - 1), captured.boundary.source);
    if (earlier.status().code() == Code::kNotFound) return none;
    ASSIGN_OR_RETURN(captured, std::move(earlier));
    if (captured.incomplete.empty()) return std::optional(captured.boundary);
  }
  return none;
}

}  // namespace kembar::admin
