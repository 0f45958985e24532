// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/import_plan.h"

#include "replicator/log/record_time.h"
#include "replicator/schema/document.h"
#include "replicator/schema/items.h"

namespace kembar::copies {
namespace {

// A hash of the record that stays the same when the record is imported into another log.
Digest IdentityOf(const RecordView& record) {
  const std::string source = SourceOfImported(std::string(record.source));
  return Sha256({source, " ", std::to_string(record.position), " ", record.payload});
}

// All offices have the same rows outside their packages, such as the list of provinces.
std::optional<Digest> CapturedContentOf(const RecordView& record) {
  if (record.kind != RecordKind::kPut) return std::nullopt;
  if (record.source.starts_with(kDatabaseSources) && record.package != kNoPackage &&
      record.item.starts_with(kRowPrefix))
    return Sha256({record.payload});
  if (!record.source.starts_with(kDocumentsSources) || !IsDocument(record.item))
    return std::nullopt;
  const Result<Document> file = DecodeDocument(record.payload);
  return file.ok() && file->path != kCanaryFile ? std::optional(file->sha256) : std::nullopt;
}

}  // namespace

Status CopyPlan::AddNewest(std::string_view frame) {
  ASSIGN_OR_RETURN(const RecordView record, ViewRecord(frame));
  items_[{std::string(record.package), std::string(record.item)}] = {
      .identity = IdentityOf(record),
      .time_us = RecordTime(record),
      .content = CapturedContentOf(record)};
  return {};
}

Status CopyPlan::AddCopied(std::string_view frame) {
  ASSIGN_OR_RETURN(const RecordView record, ViewRecord(frame));
  const auto at = items_.find({std::string(record.package), std::string(record.item)});
  const std::optional<Digest> content = CapturedContentOf(record);
  copy_is_captured_ = copy_is_captured_ || content;
  if (at == items_.end()) return {};
  Newest& newest = at->second;
  newest.met = true;
  newest.alike = newest.alike || newest.content == content;
  if (newest.identity == IdentityOf(record)) {
    newest.copied = true;
    newest.known_to = record.index;
  } else if (!newest.copied && RecordTime(record) <= newest.time_us) {
    newest.known_to = record.index;
  }
  return {};
}

common::TargetOffice CopyPlan::OfficeOfCopy() const {
  uint64_t captured = 0, met = 0, alike = 0;
  for (const auto& [name, newest] : items_) {
    // Only these two have something that no other office has by chance: a time, or a server's id.
    if (newest.copied && (IsDocument(name.second) ? newest.content.has_value()
                                                  : name.second.starts_with(kIdentityPrefix)))
      return common::TargetOffice::kThisOffice;
    if (!newest.content) continue;
    ++captured;
    met += newest.met;
    alike += newest.alike;
  }
  if (captured == 0 || !copy_is_captured_) return common::TargetOffice::kThisOffice;
  // Heuristics: it is another office if most items that both have differ, and this one if at least
  // a quarter of the log's captured items are alike in the copy.
  if (2 * alike < met) return common::TargetOffice::kAnotherOffice;
  return 4 * alike >= captured ? common::TargetOffice::kThisOffice : common::TargetOffice::kUnknown;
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

}  // namespace kembar::copies
