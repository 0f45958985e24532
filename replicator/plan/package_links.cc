// SPDX-License-Identifier: Apache-2.0
#include "replicator/plan/package_links.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "replicator/schema/items.h"
#include "replicator/schema/other_data.h"

namespace kembar {
namespace {

// A damaged version must not be left out, because it ends the one before it. The index has it.
Status ListDamagedToo(LogHistory* log, HistoryQuery query, const LogHistory::Each& each) {
  query.strict = query.with_payload;
  Status listed = log->Versions(query, each);
  if (listed.code() != Code::kCorrupt || !query.with_payload) return listed;
  // First all versions without payloads, then the readable ones again. The caller keeps the last.
  query.strict = query.with_payload = false;
  RETURN_IF_ERROR(log->Versions(query, each));
  query.with_payload = true;
  return log->Versions(query, each);
}

}  // namespace

Status PackageLinks::OneByOne(size_t count, const Call& call) {
  for (size_t at = 0; at < count; ++at) RETURN_IF_ERROR(call(at));
  return {};
}

Result<PackageLinks> PackageLinks::Read(LogHistory* log, const std::string& package, uint64_t as_of,
                                        With with, CallAll call_all) {
  PackageLinks read;
  if (package.empty() || package == kNoPackage) return read;
  const auto attachments_of = [](NameId holder) {
    return HistoryQuery{
        .package = kNoPackage, .prefix = AttachmentsOf(holder), .with_payload = true};
  };
  std::set<NameId> asked = {HolderOfPackage(package)};  // numbers may form a circle
  std::vector<HistoryQuery> next = {attachments_of(*asked.begin())};
  if (with == With::kAllRecords) next.push_back({package, ""});
  if (with == With::kContents) {
    std::set<std::string> own = {kDocumentPrefix};
    const HistoryQuery rows{
        .package = package, .prefix = kRowPrefix, .as_of = as_of, .older = true, .referring = true};
    RETURN_IF_ERROR(log->Versions(rows, [&own](const LoggedVersion& row) {
      own.insert(RowPrefix(ParseItem(row.item).table));
      return true;
    }));
    for (const std::string& prefix : own) next.push_back({package, prefix});
  }
  // A breadth-first search along the numbers. The queries of one level can share a round trip.
  while (!next.empty()) {
    ASSIGN_OR_RETURN(const auto listed, read.List(log, as_of, call_all, std::exchange(next, {})));
    for (const uint64_t index : listed) {
      const LoggedVersion& version = read.versions_.at(index);
      if (version.package != kNoPackage || !ParseAttachmentItem(version.item)) continue;
      // A deletion leads nowhere. The package's state reports an attachment that is unreadable.
      Result<Attachment> row = DecodeAttachment(version.payload);
      if (!row.ok()) continue;
      for (const AttachmentNumber& one : row->numbers) {
        const NameId holder = HolderOfNumber(one.table, one.number);
        if (asked.insert(holder).second) next.push_back(attachments_of(holder));
      }
      read.attachments_[index] = *std::move(row);
    }
  }
  read.FindLinks(package);
  if (with == With::kNothing) return read;
  // The links say which files to read, and are then found again with the versions of these.
  const bool contents = with == With::kContents;
  for (const auto& file : read.links_.documents)
    next.push_back({.package = "", .prefix = file.first, .with_payload = contents, .exact = true});
  for (const auto& folder : read.links_.folders)
    next.push_back({.package = "", .prefix = folder.first, .with_payload = contents});
  RETURN_IF_ERROR(read.List(log, as_of, call_all, std::move(next)).status());
  read.FindLinks(package);
  return read;
}

Result<std::vector<uint64_t>> PackageLinks::List(LogHistory* log, uint64_t as_of, CallAll call_all,
                                                 std::vector<HistoryQuery> queries) {
  std::vector<std::map<uint64_t, LoggedVersion>> answers(queries.size());
  RETURN_IF_ERROR(call_all(queries.size(), [&](size_t at) {
    HistoryQuery& query = queries[at];
    query.as_of = as_of;
    query.older = true;
    return ListDamagedToo(log, query, [&](const LoggedVersion& one) {
      if (!query.exact || one.item == query.prefix) answers[at][one.index] = one;
      return true;
    });
  }));
  std::vector<uint64_t> listed;
  for (auto& answer : answers) {
    for (auto& [index, version] : answer) {
      listed.push_back(index);
      if (!IsRowItem(version.item)) records_[version.item].insert(index);
      versions_[index] = std::move(version);
    }
  }
  return listed;
}

void PackageLinks::FindLinks(const std::string& package) {
  std::vector<RecordView> entries;
  entries.reserve(versions_.size());
  for (const auto& [index, version] : versions_) {
    RecordView& entry = entries.emplace_back();
    entry.index = index;
    entry.kind = version.deleted ? RecordKind::kDelete : RecordKind::kPut;
    entry.package = version.package;
    entry.item = version.item;
    entry.documents.assign(version.documents.begin(), version.documents.end());
    entry.payload = version.payload;
  }
  links_ = proof::FindLinks(package, entries);
}

const std::set<uint64_t>& PackageLinks::RecordsOf(const std::string& item) const {
  static const auto* const kNone = new std::set<uint64_t>();
  return records_.contains(item) ? records_.at(item) : *kNone;
}

NameId PackageLinks::HolderAt(uint64_t index) const {
  return ParseAttachmentItem(versions_.at(index).item).value_or(AttachmentName()).holder;
}

std::string PackageLinks::NameOf(const proof::Link& link) const {
  const auto row = attachments_.find(link.last);
  return row != attachments_.end() && row->second.folder.empty() ? row->second.name : "";
}

// The record of a row comes before that of its attachment, so the period begins at the attachment's
// previous version. Rows that the package itself holds are left out: no number led to them.
std::multimap<std::string, proof::Period> PackageLinks::NumberedRows() const {
  std::multimap<std::string, proof::Period> rows;
  for (const auto& [index, row] : attachments_) {
    if (!links_.attachments.contains(index) || HolderAt(index) == HolderOfPackage(row.package))
      continue;
    const std::set<uint64_t>& records = RecordsOf(versions_.at(index).item);
    const uint64_t from = index == *records.begin() ? 0 : *std::prev(records.find(index));
    rows.emplace(row.row, proof::Period{from, links_.lives.at(index).to});
  }
  return rows;
}

// Returns the record since which no version of this attachment `leads`; 0: the newest one does.
uint64_t PackageLinks::FirstWithout(uint64_t index,
                                    const std::function<bool(const Attachment&)>& leads) const {
  uint64_t first = 0;
  const std::set<uint64_t>& records = RecordsOf(versions_.at(index).item);
  for (auto at = records.rbegin(); at != records.rend(); ++at) {
    if (attachments_.contains(*at) && leads(attachments_.at(*at))) break;
    first = *at;
  }
  return first;
}

// Walks the chain backwards, through the attachments that were current when the link ended. A row
// is reported if its newest version does not lead to the next step.
std::vector<PackageLinks::BrokenReference> PackageLinks::BreaksOf(const proof::Link& link) const {
  if (link.way == proof::Way::kOwn) return {};
  if (link.way == proof::Way::kRow) return {{link.row, link.period.to}};
  const Attachment& last = attachments_.at(link.last);
  const auto names_it = [&last](const Attachment& row) {
    return row.document == last.document && row.folder == last.folder;
  };
  std::vector<BrokenReference> breaks = {{last.row, FirstWithout(link.last, names_it)}};
  std::vector<NameId> holders = {HolderAt(link.last)};  // from the file back to the package
  for (size_t at = 0; at < holders.size(); ++at) {
    const auto holds_it = [holder = holders[at]](const Attachment& row) {
      return std::ranges::any_of(row.numbers, [holder](const AttachmentNumber& one) {
        return HolderOfNumber(one.table, one.number) == holder;
      });
    };
    for (const auto& [index, row] : attachments_) {
      if (index >= link.period.to || links_.lives.at(index).to < link.period.to || !holds_it(row))
        continue;
      breaks.push_back({row.row, FirstWithout(index, holds_it)});
      if (row.row != link.row && std::ranges::count(holders, HolderAt(index)) == 0)
        holders.push_back(HolderAt(index));
    }
  }
  std::erase_if(breaks, [](const BrokenReference& one) { return one.index == 0; });
  return breaks;
}

}  // namespace kembar
