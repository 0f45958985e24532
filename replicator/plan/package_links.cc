// SPDX-License-Identifier: Apache-2.0
#include "replicator/plan/package_links.h"

#include <algorithm>
#include <iterator>
#include <ranges>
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

Result<PackageLinks> PackageLinks::Read(LogHistory* log, const std::string& package, uint64_t as_of,
                                        With with) {
  PackageLinks read;
  if (package.empty() || package == kNoPackage) return read;
  if (with == With::kAllRecords) RETURN_IF_ERROR(read.List(log, {package, "", as_of}).status());
  if (with == With::kContents) {
    std::set<std::string> own = {kDocumentPrefix};
    const HistoryQuery rows{
        .package = package, .prefix = kRowPrefix, .as_of = as_of, .older = true, .referring = true};
    RETURN_IF_ERROR(log->Versions(rows, [&own](const LoggedVersion& row) {
      own.insert(RowPrefix(ParseItem(row.item).table));
      return true;
    }));
    const HistoryQuery query{.package = package, .as_of = as_of, .names = {std::from_range, own}};
    RETURN_IF_ERROR(read.List(log, query).status());
  }
  // A breadth-first search along the numbers, with one query for each level.
  std::set<NameId> asked = {HolderOfPackage(package)};  // numbers may form a circle
  HistoryQuery next{.package = kNoPackage, .as_of = as_of, .with_payload = true};
  next.names = {AttachmentsOf(*asked.begin())};
  while (!next.names.empty()) {
    ASSIGN_OR_RETURN(const auto listed, read.List(log, next));
    next.names.clear();
    for (const uint64_t index : listed) {
      const LoggedVersion& version = read.versions_.at(index);
      if (!ParseAttachmentItem(version.item)) continue;
      // A deletion leads nowhere. The package's state reports an attachment that is unreadable.
      Result<Attachment> row = DecodeAttachment(version.payload);
      if (!row.ok()) continue;
      for (const AttachmentNumber& one : row->numbers) {
        const NameId holder = HolderOfNumber(one.table, one.number);
        if (asked.insert(holder).second) next.names.push_back(AttachmentsOf(holder));
      }
      read.attachments_[index] = *std::move(row);
    }
  }
  read.FindLinks(package);
  if (with == With::kNothing) return read;
  // The links say which files to read, and are then found again with the versions of these.
  HistoryQuery files{.as_of = as_of, .with_payload = with == With::kContents};
  files.names.append_range(std::views::keys(read.links_.documents));
  files.names.append_range(std::views::keys(read.links_.folders));
  if (!files.names.empty()) RETURN_IF_ERROR(read.List(log, std::move(files)).status());
  read.FindLinks(package);
  return read;
}

Result<std::set<uint64_t>> PackageLinks::List(LogHistory* log, HistoryQuery query) {
  std::set<uint64_t> listed;
  query.older = true;
  RETURN_IF_ERROR(ListDamagedToo(log, std::move(query), [&](const LoggedVersion& version) {
    listed.insert(version.index);
    if (!IsRowItem(version.item)) records_[version.item].insert(version.index);
    versions_[version.index] = version;
    return true;
  }));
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
