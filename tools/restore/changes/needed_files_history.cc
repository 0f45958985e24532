// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/changes/needed_files_history.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "replicator/schema/file_walk.h"
#include "tools/common/client/reader.h"
#include "tools/restore/changes/concurrent_calls.h"

namespace kembar::changes {

Result<NeededFilesHistory> NeededFilesHistory::Read(history::LogReader* log,
                                                    const std::string& package,
                                                    const v1::AsOf& as_of) {
  NeededFilesHistory history;
  if (package == kNoPackage) return history;
  const Source source{log, package, as_of};
  std::set<std::string> own = {kDocumentPrefix}, folders;
  const HistoryQuery rows{.package = package,
                          .prefix = kRowPrefix,
                          .as_of = kNewestRecord,
                          .older = true,
                          .referring = true};
  RETURN_IF_ERROR(log->AsOf(as_of).Versions(rows, [&own](const LoggedVersion& row) {
    own.insert(RowPrefix(ParseItem(row.item).table));
    return true;
  }));
  RETURN_IF_ERROR(history.List(source, package, own));
  RETURN_IF_ERROR(history.ReadAttachments(source));
  for (const auto& [index, row] : history.attachments_) {
    if (!row.folder.empty()) folders.insert(row.folder);
  }
  RETURN_IF_ERROR(history.List(source, "", folders));
  history.FindLinks(package);
  return history;
}

// Only attachments come with their payloads.
Status NeededFilesHistory::List(const Source& source, const std::string& package,
                                const std::set<std::string>& prefixes) {
  std::map<std::string, decltype(items_)> listed;
  for (const std::string& prefix : prefixes) listed.try_emplace(prefix);
  RETURN_IF_ERROR(FillConcurrently(&listed, [&](const std::string& prefix, auto* items) -> Status {
    ASSIGN_OR_RETURN(*items, restore::ListVersions(source.log, package, prefix, source.as_of,
                                                   prefix.starts_with(kAttachmentPrefix)));
    return {};
  }));
  for (auto& [prefix, items] : listed) {
    for (auto& [item, versions] : items) items_[item] = std::move(versions);
  }
  return {};
}

Status NeededFilesHistory::ReadAttachments(const Source& source) {
  const NameId start = HolderOfPackage(source.package);
  FileWalk<std::monostate> walk;
  walk.Ask(start, start, {});
  const auto read = [&](const std::vector<NameId>& holders) -> Status {
    std::set<std::string> prefixes;
    for (const NameId holder : holders) prefixes.insert(AttachmentsOf(holder));
    RETURN_IF_ERROR(List(source, kNoPackage, prefixes));
    for (const auto& [item, versions] : items_) {
      const std::optional<AttachmentName> name = ParseAttachmentItem(item);
      if (!name || walk.Answer(name->holder).empty()) continue;
      for (const history::Version& version : versions) {
        // A deletion leads nowhere. The package's state reports an attachment that is unreadable.
        const Result<Attachment> row = DecodeAttachment(version.payload);
        if (!row.ok()) continue;
        for (const AttachmentNumber& one : row->numbers)
          walk.Ask(start, HolderOfNumber(one.table, one.number), {});
        attachments_[version.index] = {*row, item, name->holder};
      }
    }
    return {};
  };
  return walk.Run(read, [](std::monostate /*way*/) {});
}

void NeededFilesHistory::FindLinks(const std::string& package) {
  std::vector<RecordView> entries;
  for (const auto& [item, versions] : items_) {
    for (const history::Version& version : versions) {
      RecordView& entry = entries.emplace_back();
      entry.index = version.index;
      entry.kind = version.deleted ? RecordKind::kDelete : RecordKind::kPut;
      entry.package = version.package;
      entry.item = version.item;
      entry.documents.assign(version.documents.begin(), version.documents.end());
      entry.payload = version.payload;
      times_[version.index] = version.time_us;
    }
  }
  std::ranges::sort(entries, {}, &RecordView::index);
  links_ = proof::FindLinks(package, entries);
}

std::string NeededFilesHistory::NameOf(const proof::Link& link) const {
  const auto row = attachments_.find(link.last);
  return row != attachments_.end() && row->second.folder.empty() ? row->second.name : "";
}

// The record of a row comes before that of its attachment.
std::multimap<std::string, proof::Period> NeededFilesHistory::NumberedRows() const {
  std::multimap<std::string, proof::Period> rows;
  for (const auto& [index, row] : attachments_) {
    if (!links_.attachments.contains(index) || row.holder == HolderOfPackage(row.package)) continue;
    proof::Period period{0, links_.lives.at(index).to};
    for (const history::Version& version : items_.at(row.item)) {
      if (version.index < index) period.from = std::max(period.from, version.index);
    }
    rows.emplace(row.row, period);
  }
  return rows;
}

// Returns the record since which no version of this attachment `leads`; 0: the newest one does.
uint64_t NeededFilesHistory::FirstWithout(
    uint64_t index, const std::function<bool(const Attachment&)>& leads) const {
  uint64_t first = 0;
  for (const history::Version& version : items_.at(attachments_.at(index).item)) {
    const auto row = attachments_.find(version.index);
    if (row != attachments_.end() && leads(row->second)) break;
    first = version.index;
  }
  return first;
}

std::vector<NeededFilesHistory::BrokenReference> NeededFilesHistory::BreaksOf(
    const proof::Link& link) const {
  if (link.way == proof::Way::kOwn) return {};
  if (link.way == proof::Way::kRow) return {{link.row, link.period.to}};
  const LoggedAttachment& last = attachments_.at(link.last);
  const auto names_it = [&last](const Attachment& row) {
    return row.document == last.document && row.folder == last.folder;
  };
  std::vector<BrokenReference> breaks = {{last.row, FirstWithout(link.last, names_it)}};
  std::vector<NameId> holders = {last.holder};  // from the file back to the package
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
      if (row.row != link.row && std::ranges::count(holders, row.holder) == 0)
        holders.push_back(row.holder);
    }
  }
  std::erase_if(breaks, [](const BrokenReference& one) { return one.index == 0; });
  return breaks;
}

}  // namespace kembar::changes
