// SPDX-License-Identifier: Apache-2.0
#include "tools/common/incidents/incident_reader.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "node/service/log.h"
#include "replicator/base/decimal.h"
#include "replicator/base/time.h"
#include "replicator/log/record.h"
#include "replicator/log/record_time.h"
#include "replicator/schema/other_data.h"
#include "replicator/schema/writer.h"
#include "tools/common/client/erased_contents.h"
#include "tools/common/client/needs.h"
#include "tools/common/client/read_incidents.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/incidents/moved_rows.h"

namespace kembar::incidents {
namespace {

constexpr client::Millis kInquiryTimeout{60'000};

// Returns the newest version of an item without a package. Its index is 0 if there is none.
Result<LogPoint> LastVersion(const IncidentReader& incident_reader, const std::string& item,
                             const v1::AsOf& as_of) {
  history::LogReader reader(incident_reader.node, incident_reader.log);
  ASSIGN_OR_RETURN(const std::optional<history::Version> found,
                   reader.Get(kNoPackage, item, as_of));
  return found ? LogPoint{found->index, found->time_us} : LogPoint{};
}

// The agent writes signs of life while the source works. The newest ones may be from a restart.
Result<uint64_t> IndexOfDayBefore(const IncidentReader& incident_reader, const std::string& source,
                                  int64_t time_us) {
  constexpr int64_t kRestartUs = 120'000'000;
  LogPoint sign{.time_us = time_us};
  for (const int64_t back_us : {kRestartUs, kDayUs}) {
    v1::AsOf as_of;
    as_of.set_time_us(sign.time_us - back_us);
    ASSIGN_OR_RETURN(sign, LastVersion(incident_reader, kProgressPrefix + source, as_of));
    if (sign.index == 0) break;
  }
  return sign.index;
}

// The agent that takes a source may have other rules, and notes them only after its claim. Returns
// the record before a plain move between `from` and `since`, or else the later of these two.
Result<uint64_t> FirstJudged(const IncidentReader& incident_reader, const std::string& source,
                             uint64_t from, uint64_t since) {
  history::LogReader reader(incident_reader.node, incident_reader.log);
  for (uint64_t at = since; at > from;) {
    ASSIGN_OR_RETURN(
        const std::optional<history::Version> claim,
        reader.Get(kNoPackage, WriterItemName(source, WriterItem::kClaim), history::AtIndex(at)));
    if (!claim || claim->index <= from) break;
    at = claim->index - 1;
    if (DecodeWriterClaim(claim->payload).plain_move_us != 0) return at;
  }
  return std::max(from, since);
}

uint64_t LastRecordOf(const Incident& incident) {
  return std::max(incident.index, incident.end ? incident.end->index : 0);
}

// No incident may be cut in two. The newest comes first, because it may reach into an older one.
uint64_t BeforeIncidents(const std::vector<Incident>& all, uint64_t from) {
  for (auto incident = all.rbegin(); incident != all.rend(); ++incident) {
    if (IsFoundByCapture(incident->kind)) continue;
    if ((!incident->end && !incident->expiry) || LastRecordOf(*incident) > from)
      from = std::min(from, incident->last_good_index);
  }
  return from;
}

// Counts the last records of each source that may have lost something. Those that came before an
// open incident was written are its own.
Result<std::map<std::string, uint64_t>> CountLastChanges(const IncidentReader& incident_reader,
                                                         const IncidentRegistry& registry,
                                                         uint64_t newest, bool after_judged) {
  constexpr uint64_t kLastRecords = 3'000;
  auto request = client::RequestFor<v1::ReadRequest>(incident_reader.log);
  request.set_from(newest > kLastRecords ? newest - kLastRecords : 1);
  request.set_to(newest);
  std::map<std::string, uint64_t> counts, written;
  for (const auto& [source, note] : registry.watched())
    written[source] = after_judged ? note.judged : 0;
  for (const Incident& incident : registry.Open()) {
    if (incident.kind == IncidentKind::kRowsVanished) continue;
    written[incident.source] = std::max(written[incident.source], incident.index);
  }
  const auto count = [&](const v1::Record& record) {
    if (record.index() > written[record.source()] && MayLose(record)) ++counts[record.source()];
    return true;
  };
  RETURN_IF_ERROR(
      client::ReadRecords(incident_reader.node.get(), request, client::Deadline::Never(), count));
  return counts;
}

// Counts the files that were deleted or written again since a detector would begin. New files lose
// nothing. This reads only the index, while a detector reads all those records.
Result<uint64_t> CountChangedFiles(const IncidentReader& incident_reader, const std::string& source,
                                   const IncidentRegistry& registry, const LogPoint& newest) {
  ASSIGN_OR_RETURN(uint64_t from, IndexOfDayBefore(incident_reader, source, newest.time_us));
  from = BeforeIncidents(registry.AllAndExpiries(source), from);
  const HistoryQuery query{
      .prefix = kDocumentPrefix, .as_of = newest.index, .older = true, .older_max = 2};
  uint64_t changed = 0;
  std::string recent;  // the item of the version before, if that came after `from`
  const auto count = [&](const LoggedVersion& version) {
    if (version.item == recent) ++changed;
    recent = version.index > from ? version.item : "";
    return true;
  };
  RETURN_IF_ERROR(
      history::LogReader(incident_reader.node, incident_reader.log).Versions(query, count));
  return changed;
}

// Replaces each long value by its digest, because a row may hold a whole document.
capture::Row ShortValues(capture::Row row) {
  for (capture::Value& value : row.values) {
    if (value && value->size() > 64) value.emplace(ToHex(Sha256({*value})));
  }
  return row;
}

// Reads the sampled rows as they were before their deletion, and then the rows that others have
// got.
Result<RowDestinations> ReadDestinations(const IncidentReader& incident_reader,
                                         const LostRows& lost, uint64_t until,
                                         const std::stop_token& stop) {
  const auto read = [&](uint64_t after, v1::RecordKind kind,
                        const std::function<void(const v1::Record&)>& each) {
    auto request = client::RequestFor<v1::ReadRequest>(incident_reader.log);
    request.set_from(after + 1);
    request.set_to(until);
    RETURN_IF_ERROR(client::ReadRecords(incident_reader.node.get(), request,
                                        client::Deadline::Never(), [&](const v1::Record& record) {
                                          if (record.kind() == kind && IsRowItem(record.item()) &&
                                              record.source().starts_with(kDatabaseSources))
                                            each(record);
                                          return !stop.stop_requested();
                                        }));
    return stop.stop_requested() ? Status(Code::kUnavailable, Msg("stopping")) : Status();
  };
  std::map<std::string, v1::Record> deletions;
  RETURN_IF_ERROR(read(lost.deleted_after, v1::RECORD_KIND_DELETE, [&](const v1::Record& record) {
    if (lost.rows.contains(LossId(record.item()))) deletions[record.item()] = record;
  }));
  history::LogReader log(incident_reader.node, incident_reader.log);
  std::map<TableName, std::vector<std::string>> keys;
  std::vector<MovedRows::Deleted> deleted;
  for (const auto& [item, record] : deletions) {
    const v1::AsOf before = history::AtIndex(record.index() - 1);
    const TableName table = ParseItem(item).table;
    if (!keys.contains(table)) {
      ASSIGN_OR_RETURN(const auto version, log.Get(kNoPackage, TableItem(table), before));
      ASSIGN_OR_RETURN(const auto shape, capture::DecodeTable(version ? version->payload : ""));
      keys[table] = shape.key;
    }
    ASSIGN_OR_RETURN(const auto version, log.Get(record.package(), item, before));
    Result<capture::Row> row = capture::DecodeRow(version ? version->payload : "");
    if (row.ok())
      deleted.push_back({LossId(item), table.Encoded(), keys[table], ShortValues(*std::move(row))});
  }
  MovedRows moved(deleted);
  RETURN_IF_ERROR(read(lost.gained_after, v1::RECORD_KIND_PUT, [&](const v1::Record& record) {
    const std::string table = ParseItem(record.item()).table.Encoded();
    if (!lost.tables.contains(table)) return;
    // A row that is stored in parts proves no move.
    if (Result<capture::Row> row = capture::DecodeRow(record.payload()); row.ok())
      moved.Take(table, ShortValues(*std::move(row)));
  }));
  return moved.destinations();
}

Result<std::vector<TakeoverRewind>> ReadOrdersToMove(const IncidentReader& incident_reader,
                                                     const std::string& source, uint64_t from,
                                                     uint64_t to, const std::stop_token& stop) {
  history::LogReader log(incident_reader.node, incident_reader.log, stop);
  const auto point_of = [&incident_reader](uint64_t index) -> Result<LogPoint> {
    ASSIGN_OR_RETURN(const v1::Record record, incident_reader.RecordAt(index));
    return LogPoint{index, RecordTime(record)};
  };
  const auto erased = [&incident_reader]() -> Result<ErasedPuts> {
    ASSIGN_OR_RETURN(auto contents,
                     client::ReadErasedContents({incident_reader.node}, incident_reader.log));
    return std::move(contents.anywhere);
  };
  auto orders = TakeoverRewindReader{&log, source, point_of, erased}.Read(from, to);
  if (orders.status().code() != Code::kCorrupt) return orders;
  LogWarning("source={} it is not known what a takeover has left out: {}", source,
             orders.status().ToString());
  return std::vector<TakeoverRewind>();  // what cannot be judged is an incident
}

// The encoded paths that these files outside the packages had at this record.
Result<std::vector<std::string>> ReadPaths(const IncidentReader& incident_reader, uint64_t index,
                                           const std::vector<uint64_t>& files) {
  const std::unordered_set<uint64_t> ids(files.begin(), files.end());
  std::vector<std::string> paths;
  const auto take = [&](const history::Version& file) {
    if (ids.contains(LossId(file.item))) paths.push_back(ParseItem(file.item).key);
    return Status();
  };
  history::LogReader log(incident_reader.node, incident_reader.log);
  RETURN_IF_ERROR(log.List({kNoPackage, kDocumentPrefix, history::AtIndex(index)}, take));
  return paths;
}

}  // namespace

bool MayLose(const v1::Record& record) {
  return record.kind() == v1::RECORD_KIND_DELETE || IsDocument(record.item());
}

uint64_t WorthSearching(const IncidentRules& rules) {
  constexpr uint64_t kAlwaysMuch = 1'000;
  return std::clamp<uint64_t>(rules.min, 1, kAlwaysMuch);
}

Result<v1::Record> IncidentReader::RecordAt(uint64_t index) const {
  auto request = client::RequestFor<v1::ReadRequest>(log);
  request.set_from(index);
  request.set_to(index);
  v1::Record record;
  const auto take = [&record](const v1::Record& found) {
    record = found;
    return true;
  };
  RETURN_IF_ERROR(
      client::ReadRecords(node.get(), request, client::Deadline::After(kInquiryTimeout), take));
  if (record.index() == index && index != 0) return record;
  return Status(Code::kUnavailable, Msg("{} has not committed record {}", {node->address, index}));
}

Result<std::unique_ptr<IncidentDetector>> IncidentReader::Prepare(
    const std::string& source, const WatchNote& note, const IncidentRegistry& registry,
    const LogPoint& newest, const std::stop_token& stop) const {
  ASSIGN_OR_RETURN(uint64_t from, IndexOfDayBefore(*this, source, newest.time_us));
  ASSIGN_OR_RETURN(from, FirstJudged(*this, source, from, std::min(note.since, newest.index)));
  from = std::clamp<uint64_t>(from, 1, newest.index);
  IncidentDetector::Start start;
  const std::vector<Incident> all = registry.AllAndExpiries(source);
  for (const Incident& incident : all) {
    if (!IsFoundByCapture(incident.kind))
      start.quiet_until = std::max(start.quiet_until, LastRecordOf(incident));
  }
  from = BeforeIncidents(all, from);
  const v1::AsOf as_of = history::AtIndex(from);
  ASSIGN_OR_RETURN(const v1::Record first, RecordAt(from));
  start.point = {from, RecordTime(first)};
  ASSIGN_OR_RETURN(start.registry, client::ReadIncidentRegistry(node.get(), log, as_of));
  ASSIGN_OR_RETURN(const LogPoint boundary,
                   LastVersion(*this, TransactionItem(source, true), as_of));
  // An acceptance excuses the next transaction. It is used up if a boundary has followed it.
  start.copied = boundary.index > start.registry.AcceptanceOf(source).index;
  start.find_destinations = [this, source, stop](const LostRows& lost,
                                                 uint64_t until) -> Result<RowDestinations> {
    Result<RowDestinations> destinations = ReadDestinations(*this, lost, until, stop);
    if (destinations.ok() || IsRetryable(destinations.status().code())) return destinations;
    LogWarning("source={} a loss may be a move: {}", source, destinations.status().ToString());
    return RowDestinations();  // what cannot be judged is an incident
  };
  start.find_needed = [this](uint64_t index) -> Result<std::unordered_set<uint64_t>> {
    history::LogReader reader(node, log, SkippingDamage());
    ASSIGN_OR_RETURN(const client::Needs needs, client::FindNeeds(&reader, index, {}));
    std::unordered_set<uint64_t> needed;
    for (const auto& [item, need] : needs.documents) {
      if (need.package != kNoPackage) needed.insert(LossId(item));
    }
    return needed;
  };

  auto detector = std::make_unique<IncidentDetector>(source, note.rules, std::move(start));
  for (const std::string& prefix : detector->Prefixes()) {
    const HistoryQuery query{.prefix = prefix,
                             .as_of = kNewestRecord,
                             .with_payload = prefix == kTablePrefix || prefix == kDocumentPrefix,
                             .living = true};
    const auto know = [&](const LoggedVersion& version) {
      detector->Know(version);
      return !stop.stop_requested();
    };
    RETURN_IF_ERROR(history::LogReader(node, log).AsOf(as_of).Versions(query, know));
  }
  if (source.starts_with(kDocumentsSources)) {
    ASSIGN_OR_RETURN(auto orders, ReadOrdersToMove(*this, source, from, newest.index, stop));
    detector->Expect(std::move(orders));
  }
  if (stop.stop_requested()) return Status(Code::kCancelled, Msg("stopping"));
  return detector;
}

Result<std::vector<Incident>> IncidentReader::FindUnwritten(const IncidentRegistry& registry,
                                                            uint64_t newest,
                                                            bool after_judged) const {
  std::vector<Incident> found;
  if (registry.watched().empty()) return found;
  ASSIGN_OR_RETURN(auto counts, CountLastChanges(*this, registry, newest, after_judged));
  for (const auto& [source, note] : registry.watched()) {
    const uint64_t much = WorthSearching(note.rules);
    if (counts[source] < much) continue;
    ASSIGN_OR_RETURN(const v1::Record last, RecordAt(newest));
    if (source.starts_with(kDocumentsSources)) {
      ASSIGN_OR_RETURN(const uint64_t changed,
                       CountChangedFiles(*this, source, registry, {newest, RecordTime(last)}));
      if (changed < much) continue;
    }
    ASSIGN_OR_RETURN(const std::unique_ptr<IncidentDetector> detector,
                     Prepare(source, note, registry, {newest, RecordTime(last)}, {}));
    auto request = client::RequestFor<v1::ReadRequest>(log);
    request.set_from(detector->point().index);
    request.set_to(newest);
    const auto take = [&detector](const v1::Record& record) {
      if (record.index() > detector->point().index) detector->Take(record);
      return true;
    };
    RETURN_IF_ERROR(client::ReadRecords(node.get(), request, client::Deadline::Never(), take));
    detector->Conclude();
    for (const DetectedIncident& finding : detector->findings()) {
      if (finding.incident.index != 0) continue;
      Incident& incident = found.emplace_back(finding.incident);
      incident.lost = finding.loss.lost;
      incident.tables = finding.loss.tables;
      RETURN_IF_ERROR(LossAppraiser().Describe(*this, finding.loss, note.rules, &incident));
    }
  }
  return found;
}

std::vector<std::string> FoldersOfLoss(const std::vector<std::string>& paths, uint64_t min) {
  constexpr size_t kFoldersMax = 20;
  struct Folder {
    std::string path;  // the deepest one that has all these files
    uint64_t files = 0;
  };
  std::map<std::string, Folder> by_top;
  for (const std::string& path : paths) {
    Folder& folder = by_top.try_emplace(path.substr(0, path.find('/') + 1), path).first->second;
    folder.path.erase(std::ranges::mismatch(folder.path, path).in1, folder.path.end());
    folder.path.resize(folder.path.rfind('/') + 1);
    ++folder.files;
  }
  std::vector<Folder> all(std::from_range, std::views::values(by_top));
  std::ranges::stable_sort(all, std::greater(), &Folder::files);
  std::vector<std::string> folders;
  uint64_t elsewhere = paths.size();
  for (const Folder& folder : all) {
    if (folder.path.empty() || folders.size() == kFoldersMax) return {};
    folders.push_back(folder.path);
    elsewhere -= folder.files;
    if (elsewhere < min) break;
  }
  return folders;
}

// Values come from the last good record, because the incident may have destroyed them since. They
// are cached for that record. `index_` is set last, so a failed reading is repeated.
Status LossAppraiser::Describe(const IncidentReader& incident_reader, const Loss& loss,
                               const IncidentRules& rules, Incident* incident) {
  constexpr size_t kExamples = 10;
  if (index_ != incident->last_good_index) {
    *this = {};
    const v1::AsOf as_of = history::AtIndex(incident->last_good_index);
    ASSIGN_OR_RETURN(const std::vector<v1::Package> all,
                     history::LogReader(incident_reader.node, incident_reader.log).Packages(as_of));
    for (const v1::Package& package : all) {
      if (IsDecimal(package.value())) values_[package.package()] = package.value();
    }
    if (incident->source.starts_with(kDocumentsSources)) {
      ASSIGN_OR_RETURN(
          const client::Needs needs,
          history::LogReader(incident_reader.node, incident_reader.log).NeedsOf(as_of, {}));
      for (const auto& [item, need] : needs.documents) needs_[LossId(item)] = need.package;
    }
    index_ = incident->last_good_index;
  }
  std::set<std::string> packages = loss.packages;
  for (const uint64_t file : loss.files) {
    if (const auto need = needs_.find(file); need != needs_.end()) packages.insert(need->second);
  }
  packages.erase(kNoPackage);
  incident->packages = packages.size();
  incident->value = "0";
  for (const std::string& package : packages) {
    incident->value = AddDecimals(incident->value, values_.try_emplace(package, "0").first->second);
  }
  incident->examples.assign(packages.begin(), packages.end());
  std::ranges::stable_sort(incident->examples, [this](const std::string& a, const std::string& b) {
    return CompareDecimals(values_.at(a), values_.at(b)) > 0;
  });
  incident->examples.resize(std::min(packages.size(), kExamples));
  incident->folders.clear();
  if (!packages.empty() || loss.files.empty()) return {};
  ASSIGN_OR_RETURN(const auto paths, ReadPaths(incident_reader, index_, loss.files));
  incident->folders = FoldersOfLoss(paths, rules.min);
  return {};
}

}  // namespace kembar::incidents
