// SPDX-License-Identifier: Apache-2.0
#include "tools/documents/audit.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "node/service/clock.h"
#include "replicator/base/time.h"
#include "replicator/schema/percent.h"

namespace kembar::documents {
namespace {

constexpr size_t kTroublesRecorded = 100;
constexpr size_t kTroublesNoted = 10;

}  // namespace

std::string EncodeAudit(const AuditReport& report, size_t troubles_max) {
  using Json = nlohmann::ordered_json;
  const auto missing = std::ranges::count(report.troubles, kMissingInLog, &Difference::why);
  const auto extra = std::ranges::count(report.troubles, kExtraInLog, &Difference::why);
  Json troubles = Json::array();
  for (size_t i = 0; i < std::min(report.troubles.size(), troubles_max); ++i) {
    const Difference& trouble = report.troubles[i];
    troubles.push_back(
        {{"package", trouble.package}, {"path", EncodePath(trouble.path)}, {"what", trouble.why}});
  }
  const Json audit = {{"time", JsonTime(report.time_us)},
                      {"files",
                       {{"files", report.files},
                        {"equal", report.equal()},
                        {"missing", missing},
                        {"extra", extra},
                        {"differing", std::ssize(report.troubles) - missing - extra},
                        {"unsettled", report.unsettled},
                        {"troubles", std::move(troubles)}}}};
  return audit.dump();
}

Auditor::Auditor(const SourceOptions& options, const NoteFn& note, Recorder* recorder,
                 Candidates* candidates, SourceStatus* facts)
    : options_(options), note_(note), recorder_(recorder), candidates_(candidates), facts_(facts) {
  PlanNext();
}

void Auditor::PlanNext() {
  due_ns_ = options_.audit_every_s > 0 ? MonoNs() + options_.audit_every_s * kSecondNs : INT64_MAX;
}

Status Auditor::Begin(const Tree& tree) {
  const int64_t time_us = WallUs();
  const KnownFiles before = recorder_->known();
  RETURN_IF_ERROR(recorder_->Load());
  running_ = AuditReport{.time_us = time_us};
  const KnownFiles& now = recorder_->known();
  for (const auto& [path, file] : now) {
    const auto old = before.find(path);
    if (old != before.end() && old->second.IsSameVersion(file)) continue;
    AddTrouble({file.package, path, tree.Stat(path).ok() ? "content" : kExtraInLog});
  }
  for (const auto& [path, file] : before) {
    if (!now.contains(path) && tree.Stat(path).ok()) {
      AddTrouble({file.package, path, kMissingInLog});
    }
  }
  // What an earlier audit found may still wait for an operator.
  for (const Difference& trouble : last_.troubles) {
    if (trouble.why != kCannotBeRead) running_->troubles.push_back(trouble);
  }
  next_.clear();
  due_ns_ = 0;
  return {};
}

Status Auditor::Continue(const Tree& tree, const IsHeldFn& is_held) {
  if (running_ && MonoNs() >= due_ns_) ReadSlice(tree, is_held);
  // When everything that differed is recorded again, the log is equal to the directory.
  const auto repaired = std::erase_if(last_.troubles, [this](const Difference& trouble) {
    return trouble.why != kCannotBeRead && !differing.contains(trouble.path);
  });
  if (repaired > 0 && differing.empty()) unwritten_ = true;
  if (!unwritten_) return {};
  RETURN_IF_ERROR(recorder_->RecordFact(kAuditPrefix + options_.Source(),
                                        EncodeAudit(last_, kTroublesRecorded)));
  unwritten_ = false;
  note_(last_.equal(), "audit: " + std::to_string(last_.files) + " files compared, " +
                           std::to_string(last_.troubles.size()) + " differ");
  facts_->audit_us = last_.time_us;
  facts_->audit_differences = last_.troubles.size();
  facts_->audit_unsettled = last_.unsettled;
  return {};
}

void Auditor::AddTrouble(Difference trouble) {
  if (trouble.why != kCannotBeRead) {
    differing.insert(trouble.path);
    if (trouble.why != kExtraInLog) candidates_->Add(trouble.path);
  }
  running_->troubles.push_back(std::move(trouble));
}

// Continues where the last turn stopped. The pause before the next slice enforces audit_limit.
void Auditor::ReadSlice(const Tree& tree, const IsHeldFn& is_held) {
  uint64_t bytes = 0;
  while (bytes < kSliceBytes) {
    const auto file = recorder_->known().lower_bound(next_);
    if (file == recorder_->known().end()) return Finish();
    // The file that was being read may be gone.
    if (!reader_ || file->first != next_) reader_.emplace(tree, file->first);
    next_ = file->first;
    const Result<std::string> chunk = reader_->Next();
    if (chunk.ok() && !chunk->empty()) {
      bytes += chunk->size();
      continue;
    }
    Compare(tree, chunk.status(), file->second, is_held(next_));
    reader_.reset();
    next_ += '\0';
    bytes += kOpenBytes;
  }
  due_ns_ = MonoNs() + PauseNs(bytes, options_.audit_limit);
}

// Compares the file next_ with the log. `read` says how reading it has ended.
void Auditor::Compare(const Tree& tree, const Status& read, const Known& known, bool is_held) {
  if (IsOwnFile(next_) || differing.contains(next_)) return;
  ++running_->files;
  if (read.ok() && IsAsKnown(known, reader_->facts())) {
    if (reader_->Finish() != known.sha256) AddTrouble({known.package, next_, "content"});
  } else if (read.code() == Code::kIo || is_held || !tree.LinkOnTheWayTo(next_).empty()) {
    AddTrouble({known.package, next_, is_held ? kExtraInLog : kCannotBeRead});
  } else {
    ++running_->unsettled;  // it is changing, and will be recorded
  }
}

void Auditor::Finish() {
  last_ = *std::exchange(running_, std::nullopt);
  reader_.reset();
  unwritten_ = true;
  PlanNext();
  for (size_t i = 0; i < std::min(last_.troubles.size(), kTroublesNoted); ++i) {
    const Difference& trouble = last_.troubles[i];
    note_(false, "audit: package " + trouble.package + ", " + EncodePath(trouble.path) + ": " +
                     trouble.why);
  }
}

}  // namespace kembar::documents
