// SPDX-License-Identifier: Apache-2.0
#include "tools/common/incidents/inquiry.h"

#include <algorithm>
#include <utility>

#include "node/service/log.h"
#include "replicator/base/decimal.h"
#include "replicator/base/time.h"
#include "replicator/log/record.h"
#include "replicator/log/record_time.h"
#include "replicator/schema/other_data.h"
#include "replicator/schema/writer.h"
#include "tools/common/client/incident_book.h"
#include "tools/common/client/needs.h"
#include "tools/common/client/released.h"
#include "tools/common/incidents/expiry.h"
#include "tools/common/incidents/moved_rows.h"
#include "tools/common/past/log_reader.h"

namespace kembar::incidents {
namespace {

constexpr client::Millis kInquiryTimeout{60'000};

// Returns the newest version of an item without a package. Its index is 0 if there is none.
Result<LogMoment> LastVersion(const Inquiry& inquiry, const std::string& item,
                              const v1::AsOf& as_of) {
  restore::LogReader reader(inquiry.node, inquiry.log);
  ASSIGN_OR_RETURN(const std::optional<restore::Version> found,
                   reader.Get(kNoPackage, item, as_of));
  return found ? LogMoment{found->index, found->time_us} : LogMoment{};
}

// The agent writes signs of life while the source works. The newest ones may be from a restart.
Result<uint64_t> IndexOfDayBefore(const Inquiry& inquiry, const std::string& source,
                                  int64_t time_us) {
  constexpr int64_t kRestartUs = 120'000'000;
  LogMoment sign{.time_us = time_us};
  for (const int64_t back_us : {kRestartUs, kDayUs}) {
    v1::AsOf as_of;
    as_of.set_time_us(sign.time_us - back_us);
    ASSIGN_OR_RETURN(sign, LastVersion(inquiry, kProgressPrefix + source, as_of));
    if (sign.index == 0) break;
  }
  return sign.index;
}

// The agent that takes a source may have other rules, and notes them only after its claim. Returns
// the record before a plain move between `from` and `since`, or else the later of these two.
Result<uint64_t> FirstJudged(const Inquiry& inquiry, const std::string& source, uint64_t from,
                             uint64_t since) {
  restore::LogReader reader(inquiry.node, inquiry.log);
  for (uint64_t at = since; at > from;) {
    ASSIGN_OR_RETURN(
        const std::optional<restore::Version> claim,
        reader.Get(kNoPackage, WriterItemName(source, WriterItem::kClaim), restore::AtIndex(at)));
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

// Counts the last records of each source that may have lost something: deletions and files.
// Those that came before an open incident was written are its own.
Result<std::map<std::string, uint64_t>> CountLastChanges(const Inquiry& inquiry,
                                                         const IncidentBook& book,
                                                         uint64_t newest) {
  constexpr uint64_t kLastRecords = 3'000;
  auto request = client::RequestFor<v1::ReadRequest>(inquiry.log);
  request.set_from(newest > kLastRecords ? newest - kLastRecords : 1);
  request.set_to(newest);
  std::map<std::string, uint64_t> counts, written;
  for (const Incident& incident : book.Open()) {
    if (incident.kind == IncidentKind::kRowsVanished) continue;
    written[incident.source] = std::max(written[incident.source], incident.index);
  }
  const auto count = [&](const v1::Record& record) {
    if (record.index() <= written[record.source()]) return true;
    const bool deletes = record.kind() == v1::RECORD_KIND_DELETE;
    if (deletes || IsDocument(record.item())) ++counts[record.source()];
    return true;
  };
  RETURN_IF_ERROR(
      client::ReadRecords(inquiry.node.get(), request, client::Deadline::Never(), count));
  return counts;
}

// Counts the files that were deleted or written again since a detector would begin. New files lose
// nothing. This reads only the index, while a detector reads all those records.
Result<uint64_t> CountChangedFiles(const Inquiry& inquiry, const std::string& source,
                                   const IncidentBook& book, const LogMoment& newest) {
  ASSIGN_OR_RETURN(uint64_t from, IndexOfDayBefore(inquiry, source, newest.time_us));
  from = BeforeIncidents(book.AllAndExpiries(source), from);
  auto request =
      client::ItemsRequest(inquiry.log, restore::AtIndex(newest.index), "", kDocumentPrefix);
  request.set_versions_max(2);
  uint64_t changed = 0;
  std::string recent;  // the item of the version before, if that came after `from`
  const auto count = [&](const v1::ItemVersion& version) {
    if (version.item() == recent) ++changed;
    recent = version.index() > from ? version.item() : "";
    return true;
  };
  RETURN_IF_ERROR(client::ListItems(inquiry.node.get(), request, count));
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
Result<RowHomes> ReadHomes(const Inquiry& inquiry, const LostRows& lost, uint64_t until,
                           const std::stop_token& stop) {
  const auto read = [&](uint64_t after, v1::RecordKind kind,
                        const std::function<void(const v1::Record&)>& each) {
    auto request = client::RequestFor<v1::ReadRequest>(inquiry.log);
    request.set_from(after + 1);
    request.set_to(until);
    RETURN_IF_ERROR(client::ReadRecords(inquiry.node.get(), request, client::Deadline::Never(),
                                        [&](const v1::Record& record) {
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
  restore::LogReader log(inquiry.node, inquiry.log);
  std::map<TableName, std::vector<std::string>> keys;
  std::vector<MovedRows::Deleted> deleted;
  for (const auto& [item, record] : deletions) {
    const v1::AsOf before = restore::AtIndex(record.index() - 1);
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
  return moved.homes();
}

Result<std::vector<GoingBack>> ReadOrdersToMove(const Inquiry& inquiry, const std::string& source,
                                                uint64_t from, uint64_t to,
                                                const std::stop_token& stop) {
  restore::LogReader log(inquiry.node, inquiry.log, stop);
  const auto moment_of = [&inquiry](uint64_t index) -> Result<LogMoment> {
    ASSIGN_OR_RETURN(const v1::Record record, inquiry.RecordAt(index));
    return LogMoment{index, RecordTime(record)};
  };
  const auto released = [&inquiry]() -> Result<ReleasedPuts> {
    ASSIGN_OR_RETURN(auto contents, client::ReadReleasedContents({inquiry.node}, inquiry.log));
    return std::move(contents.anywhere);
  };
  auto orders = GoingBackReader{&log, source, moment_of, released}.Read(from, to);
  if (orders.status().code() != Code::kCorrupt) return orders;
  LogWarning("source={} it is not known what a takeover has left out: {}", source,
             orders.status().ToString());
  return std::vector<GoingBack>();  // what cannot be judged is an incident
}

}  // namespace

Result<v1::Record> Inquiry::RecordAt(uint64_t index) const {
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

Result<std::unique_ptr<Judge>> Inquiry::Prepare(const std::string& source, const WatchNote& note,
                                                const IncidentBook& book, const LogMoment& newest,
                                                const std::stop_token& stop) const {
  ASSIGN_OR_RETURN(uint64_t from, IndexOfDayBefore(*this, source, newest.time_us));
  ASSIGN_OR_RETURN(from, FirstJudged(*this, source, from, std::min(note.since, newest.index)));
  from = std::clamp<uint64_t>(from, 1, newest.index);
  Judge::Start start;
  const std::vector<Incident> all = book.AllAndExpiries(source);
  for (const Incident& incident : all) {
    if (!IsFoundByCapture(incident.kind))
      start.quiet_until = std::max(start.quiet_until, LastRecordOf(incident));
  }
  from = BeforeIncidents(all, from);
  const v1::AsOf as_of = restore::AtIndex(from);
  ASSIGN_OR_RETURN(const v1::Record first, RecordAt(from));
  start.moment = {from, RecordTime(first)};
  ASSIGN_OR_RETURN(start.book, client::ReadIncidentBook(node.get(), log, as_of));
  ASSIGN_OR_RETURN(const LogMoment boundary,
                   LastVersion(*this, TransactionItem(source, true), as_of));
  start.copied = boundary.index > start.book.AcceptanceOf(source).index;
  start.find_homes = [this, source, stop](const LostRows& lost,
                                          uint64_t until) -> Result<RowHomes> {
    Result<RowHomes> homes = ReadHomes(*this, lost, until, stop);
    if (homes.ok() || IsRetryable(homes.status().code())) return homes;
    LogWarning("source={} a loss may be a move: {}", source, homes.status().ToString());
    return RowHomes();  // what cannot be judged is an incident
  };

  auto judge = std::make_unique<Judge>(source, note.rules, std::move(start));
  for (const std::string& prefix : judge->Prefixes()) {
    auto request = client::ItemsRequest(log, as_of, "", prefix);
    request.set_with_payload(prefix == kTablePrefix || prefix == kDocumentPrefix);
    request.set_living(true);
    const auto know = [&](const v1::ItemVersion& version) {
      judge->Know(version);
      return !stop.stop_requested();
    };
    RETURN_IF_ERROR(client::ListItems(node.get(), request, know));
  }
  if (source.starts_with(kDocumentsSources)) {
    ASSIGN_OR_RETURN(auto orders, ReadOrdersToMove(*this, source, from, newest.index, stop));
    judge->Expect(std::move(orders));
  }
  if (stop.stop_requested()) return Status(Code::kCancelled, Msg("stopping"));
  return judge;
}

Result<std::vector<Incident>> Inquiry::FindUnwritten(const IncidentBook& book,
                                                     uint64_t newest) const {
  constexpr uint64_t kAlwaysMuch = 1'000;
  std::vector<Incident> found;
  if (book.watched().empty()) return found;
  ASSIGN_OR_RETURN(auto counts, CountLastChanges(*this, book, newest));
  for (const auto& [source, note] : book.watched()) {
    const uint64_t much = std::min(note.rules.min, kAlwaysMuch);
    if (counts[source] < much) continue;
    ASSIGN_OR_RETURN(const v1::Record last, RecordAt(newest));
    if (source.starts_with(kDocumentsSources)) {
      ASSIGN_OR_RETURN(const uint64_t changed,
                       CountChangedFiles(*this, source, book, {newest, RecordTime(last)}));
      if (changed < much) continue;
    }
    ASSIGN_OR_RETURN(const std::unique_ptr<Judge> judge,
                     Prepare(source, note, book, {newest, RecordTime(last)}, {}));
    auto request = client::RequestFor<v1::ReadRequest>(log);
    request.set_from(judge->moment().index);
    request.set_to(newest);
    const auto take = [&judge](const v1::Record& record) {
      if (record.index() > judge->moment().index) judge->Take(record);
      return true;
    };
    RETURN_IF_ERROR(client::ReadRecords(node.get(), request, client::Deadline::Never(), take));
    judge->Conclude();
    for (const Finding& finding : judge->findings()) {
      const bool grown = finding.incident.expiry && Outgrows(finding.loss, finding.incident);
      if (finding.incident.index != 0 && !grown) continue;
      Incident incident = finding.incident;
      incident.index = 0;
      incident.lost = finding.loss.lost;
      incident.tables = finding.loss.tables;
      RETURN_IF_ERROR(
          Appraiser().Describe(*this, finding.loss.packages, finding.loss.files, &incident));
      restore::LogReader reader(node, log);
      const ExpiryQuestion question{
          finding.loss, judge->DeletedDuring(finding).value_or(std::unordered_set<uint64_t>()),
          book.routines(), note.rules};
      // What cannot be judged is an incident.
      const bool expiry = JudgeExpiry(&reader, question, &incident).ok() && incident.expiry;
      if (!expiry || !grown) found.push_back(std::move(incident));
    }
  }
  return found;
}

Status Appraiser::Describe(const Inquiry& inquiry, std::set<std::string> packages,
                           const std::vector<uint64_t>& files, Incident* incident) {
  constexpr size_t kExamples = 10;
  if (index_ != incident->last_good_index) {
    *this = {};
    const v1::AsOf as_of = restore::AtIndex(incident->last_good_index);
    ASSIGN_OR_RETURN(const std::vector<v1::Package> all,
                     restore::LogReader(inquiry.node, inquiry.log).Packages(as_of));
    for (const v1::Package& package : all) {
      if (IsDecimal(package.value())) values_[package.package()] = package.value();
    }
    if (incident->source.starts_with(kDocumentsSources)) {
      ASSIGN_OR_RETURN(const client::Needs needs,
                       client::FindNeeds(inquiry.node.get(), inquiry.log, as_of, {}));
      for (const auto& [item, need] : needs.documents) needs_[LossId(item)] = need.package;
    }
    index_ = incident->last_good_index;
  }
  for (const uint64_t file : files) {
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
  return {};
}

}  // namespace kembar::incidents
