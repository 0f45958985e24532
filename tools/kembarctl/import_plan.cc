// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/import_plan.h"

#include <algorithm>
#include <optional>

#include "replicator/schema/items.h"

namespace kembar::ctl {
namespace {

// The largest n for which the first n elements of `rows` equal the last n elements of `versions`.
size_t Overlap(const std::vector<Digest>& versions, const std::vector<Digest>& rows) {
  for (size_t n = std::min(versions.size(), rows.size()); n > 0; --n) {
    if (std::equal(versions.end() - static_cast<std::ptrdiff_t>(n), versions.end(), rows.begin())) {
      return n;
    }
  }
  return 0;
}

// A hash of the record that stays the same when the record is imported into another log.
Digest IdentityOf(const RecordView& record) {
  const std::string source = SourceOfImported(std::string(record.source));
  return Sha256({source, " ", std::to_string(record.position), " ", record.payload});
}

}  // namespace

std::vector<size_t> PlanImport(const import::ImportFile& file, uint64_t done_position,
                               KnownVersions* known) {
  // The rows of each item, without rows that are equal to the row before.
  std::map<std::pair<std::string, std::string>, std::pair<std::vector<Digest>, std::vector<size_t>>>
      rows;
  for (size_t i = 0; i < file.drafts.size(); ++i) {
    const import::RowDraft& draft = file.drafts[i];
    if (draft.row <= done_position) continue;
    auto& [digests, places] = rows[{draft.package, draft.item}];
    const Digest digest = Sha256({draft.payload});
    if (!digests.empty() && digests.back() == digest) continue;
    digests.push_back(digest);
    places.push_back(i);
  }
  std::vector<size_t> append;
  for (const auto& [key, item] : rows) {
    const auto& [digests, places] = item;
    std::vector<Digest>& versions = (*known)[key];
    const auto held = static_cast<std::ptrdiff_t>(Overlap(versions, digests));
    append.insert(append.end(), places.begin() + held, places.end());
    versions.insert(versions.end(), digests.begin() + held, digests.end());
  }
  std::ranges::sort(append);
  return append;
}

uint32_t VersionsNeeded(const import::ImportFile& file) {
  std::map<std::pair<std::string_view, std::string_view>, uint32_t> counts;
  uint32_t most = 1;
  for (const import::RowDraft& draft : file.drafts) {
    most = std::max(most, ++counts[{draft.package, draft.item}]);
  }
  return most;
}

std::string CommonPackagePrefix(const std::vector<import::ImportFile>& files) {
  std::optional<std::string_view> prefix;
  for (const import::ImportFile& file : files) {
    for (const import::RowDraft& draft : file.drafts) {
      if (!prefix) prefix = draft.package;
      while (!draft.package.starts_with(*prefix)) prefix->remove_suffix(1);
    }
  }
  return std::string(prefix.value_or(""));
}

Status CopyPlan::AddNewest(std::string_view frame) {
  ASSIGN_OR_RETURN(const RecordView record, ViewRecord(frame));
  items_[{std::string(record.package), std::string(record.item)}] = {.identity = IdentityOf(record),
                                                                     .time_us = record.time_us};
  return {};
}

Status CopyPlan::AddCopied(std::string_view frame) {
  ASSIGN_OR_RETURN(const RecordView record, ViewRecord(frame));
  const auto at = items_.find({std::string(record.package), std::string(record.item)});
  if (at == items_.end()) return {};
  Newest& newest = at->second;
  if (newest.identity == IdentityOf(record)) {
    newest.copied = true;
    newest.known_to = record.index;
  } else if (!newest.copied && record.time_us <= newest.time_us) {
    newest.known_to = record.index;
  }
  return {};
}

std::string SourceOfImported(const std::string& source) {
  return source.starts_with(kPersonSource) ? std::string(kImportSources) + source : source;
}

bool CopyPlan::Lacks(const RecordView& record) const {
  const auto at = items_.find({std::string(record.package), std::string(record.item)});
  return at == items_.end() || record.index > at->second.known_to;
}

std::string ImportSource(const std::string& format, const import::ImportFile& file) {
  return std::string(kImportSources) + format + "/" + file.sha256_hex.substr(0, 32);
}

}  // namespace kembar::ctl
