// SPDX-License-Identifier: Apache-2.0
#include "replicator/content/outside_ledger.h"

#include <span>
#include <vector>

#include "replicator/log/items.h"

namespace kembar {
namespace {

constexpr size_t kOutsideReadBytes = size_t{4} << 20;

}  // namespace

Status ForEachQuarantinedRecord(const LogAsOf& log, const QuarantinedVisitor& each) {
  ASSIGN_OR_RETURN(const std::vector<QuarantineInfo> sets, log.store.Quarantines(log.log));
  for (const QuarantineInfo& set : sets) {
    for (uint64_t next = set.first_index; next <= set.last_index;) {
      ASSIGN_OR_RETURN(const std::vector<std::string> frames,
                       log.store.QuarantinedFrames(log.log, set.id, next, kOutsideReadBytes));
      if (frames.empty()) break;
      for (const std::string& frame : frames) {
        ASSIGN_OR_RETURN(const RecordView record, ViewRecord(frame));
        RETURN_IF_ERROR(each(set.id, record, frame));
      }
      next += frames.size();
    }
  }
  return {};
}

bool IsAlsoInLog(const LogAsOf& log, uint64_t index, std::string_view frame) {
  bool equal = false;
  const auto compare = [&](uint64_t /*index*/, std::string_view held) {
    equal = held == frame;
    return true;
  };
  return index > 0 && index <= log.index &&
         log.store.Pick(log.log, std::span(&index, 1), compare).ok() && equal;
}

Status SpareQuarantined(const LogAsOf& log, std::set<Digest>* chunks) {
  return ForEachQuarantinedRecord(
      log, [&](uint64_t /*set*/, const RecordView& record, std::string_view frame) {
        std::vector<Digest> named = ChunksNamedBy(record.kind, record.item, record.payload);
        std::erase_if(named, [chunks](const Digest& one) { return !chunks->contains(one); });
        if (named.empty() || IsAlsoInLog(log, record.index, frame)) return Status();
        for (const Digest& one : named) chunks->erase(one);
        return Status();
      });
}

// The quarantine is read last, because a cut may move records there meanwhile.
Status SpareOutsideLedger(const LogAsOf& log, std::set<Digest>* chunks) {
  for (uint64_t next = log.index + 1;;) {
    const Result<FrameBatch> later = log.store.Read(log.log, next, UINT64_MAX, kOutsideReadBytes);
    if (later.status().code() == Code::kNotFound) return SpareQuarantined(log, chunks);
    RETURN_IF_ERROR(later.status());
    for (const std::string& frame : later->frames) {
      ASSIGN_OR_RETURN(const RecordView record, ViewRecord(frame));
      for (const Digest& one : ChunksNamedBy(record.kind, record.item, record.payload)) {
        chunks->erase(one);
      }
    }
    next += later->frames.size();
  }
}

}  // namespace kembar
