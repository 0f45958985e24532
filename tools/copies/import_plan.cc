// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/import_plan.h"

#include "replicator/log/record_time.h"
#include "replicator/schema/items.h"

namespace kembar::admin {
namespace {

// A hash of the record that stays the same when the record is imported into another log.
Digest IdentityOf(const RecordView& record) {
  const std::string source = SourceOfImported(std::string(record.source));
  return Sha256({source, " ", std::to_string(record.position), " ", record.payload});
}

}  // namespace

Status CopyPlan::AddNewest(std::string_view frame) {
  ASSIGN_OR_RETURN(const RecordView record, ViewRecord(frame));
  items_[{std::string(record.package), std::string(record.item)}] = {.identity = IdentityOf(record),
                                                                     .time_us = RecordTime(record)};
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
  } else if (!newest.copied && RecordTime(record) <= newest.time_us) {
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

}  // namespace kembar::admin
