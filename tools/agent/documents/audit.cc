// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/audit.h"

#include <algorithm>
#include <utility>

#include "node/service/clock.h"
#include "replicator/schema/percent.h"

namespace kembar::documents {
namespace {

constexpr size_t kTroublesRecorded = 100;
constexpr size_t kTroublesNoted = 10;
// The kernel takes a ctime from a coarse clock.
constexpr int64_t kCoarseClockUs = 2'000'000;

}  // namespace

Auditor::Auditor(const files::SourceOptions& options, const NoteFn& note, Recorder* recorder,
                 Candidates* candidates, SourceStatus* facts)
    : options_(options), note_(note), recorder_(recorder), candidates_(candidates), facts_(facts) {
  PlanNext();
}

void Auditor::PlanNext() {
  due_ns_ = options_.audit_every_s > 0 ? MonoNs() + options_.audit_every_s * kSecondNs : INT64_MAX;
}

// A restore and `chown -R` give files a ctime that is newer than their record. Without the time of
// the last audit, their damage would look like a new version after each restart.
Status Auditor::Load() {
  if (loaded_) return {};
  const std::string item = kAuditPrefix + options_.Source();
  ASSIGN_OR_RETURN(auto found, recorder_->ReadFacts(item));
  const files::AuditReport logged = files::DecodeAuditMemory(found[item]);
  last_ = {.time_us = logged.time_us, .files = logged.files, .troubles = {}};
  verified_us_ = logged.verified_us <= WallUs() ? std::max<int64_t>(logged.verified_us, 0) : 0;
  for (const auto& [path, file] : recorder_->known()) {
    if (file.until_ns < verified_us_ * 1'000) recorder_->SetUntil(path, verified_us_ * 1'000);
  }
  damaged_ = logged.damaged;
  for (const auto& [path, ctime_ns] : damaged_) recorder_->RecallDamage(path, ctime_ns);
  NameSuspects();
  loaded_ = true;
  return {};
}

void Auditor::NoteDamaged(const std::string& path) {
  candidates_->NoteRecorded(path);  // it stays a candidate if it has changed since it was read
  differing.erase(path);
  AddDamaged(path, recorder_->known().at(path).until_ns);
}

void Auditor::NoteCtime(const std::string& path, int64_t ctime_ns) {
  if (damaged_.contains(path)) AddDamaged(path, ctime_ns);
}

bool Auditor::IsStillDamaged(const std::string& path, const files::FileFacts& facts) const {
  const auto file = damaged_.find(path);
  const auto known = recorder_->known().find(path);
  return file != damaged_.end() && file->second == facts.ctime_ns &&
         known != recorder_->known().end() && HasSizeAndTime(known->second, facts);
}

// It is written to the log at once, because an audit may run for hours.
void Auditor::AddDamaged(const std::string& path, int64_t ctime_ns) {
  recorder_->SetCtime(path, ctime_ns);
  const auto [file, is_new] = damaged_.try_emplace(path, ctime_ns);
  if (std::exchange(file->second, ctime_ns) != ctime_ns) unwritten_ = true;
  if (!is_new) return;
  unwritten_ = true;
  note_(false, EncodePath(path) + " is damaged: its content has changed, but not its times");
}

// A file that is only hidden, as by a mount, is still damaged.
void Auditor::ForgetRepaired(const files::Tree& tree) {
  const auto is_repaired = [&](const auto& file) {
    const auto known = recorder_->known().find(file.first);
    if (known == recorder_->known().end()) return true;
    const Result<files::FileFacts> facts = tree.Stat(file.first);
    if (!facts.ok()) return false;
    // A new ctime repairs nothing, until the file has had the log's content with it.
    const bool is_read =
        facts->ctime_ns <= known->second.until_ns && !files::WentBack(known->second, *facts);
    return (facts->ctime_ns != file.second && is_read) || !HasSizeAndTime(known->second, *facts);
  };
  for (auto next = damaged_.begin(); next != damaged_.end();) {
    const auto file = next++;
    if (!is_repaired(*file)) continue;
    recorder_->NoteRepaired(file->first);
    damaged_.erase(file);
    unwritten_ = true;
  }
}

// An alarm has space for few names, so the journal has them all.
void Auditor::NameSuspects() {
  const auto reported =
      std::exchange(doubtful_, recorder_->suspects().Recorded(recorder_->known()));
  facts_->damaged.clear();
  for (const std::string& path : doubtful_) {
    facts_->damaged.push_back(EncodePath(path));
    if (!reported.contains(path)) note_(false, EncodePath(path) + " may be damaged");
  }
  for (const auto& [path, ctime_ns] : damaged_) {
    if (!doubtful_.contains(path)) facts_->damaged.push_back(EncodePath(path));
  }
}

Status Auditor::Begin(const files::Tree& tree) {
  const int64_t time_us = WallUs();
  std::vector<files::Difference> found;
  RETURN_IF_ERROR(
      recorder_->Load([&](const std::string& path, const files::KnownVersion& file, bool in_log) {
        const bool there = tree.Stat(path).ok();
        if (in_log) found.push_back({file.package, path, there ? "content" : files::kExtraInLog});
        if (!in_log && there) found.push_back({file.package, path, files::kMissingInLog});
      }));
  running_ = files::AuditReport{.time_us = time_us};
  for (files::Difference& trouble : found) AddTrouble(std::move(trouble));
  // What an earlier audit found may still wait for an operator.
  for (const files::Difference& trouble : last_.troubles) {
    if (trouble.why != files::kCannotBeRead) running_->troubles.push_back(trouble);
  }
  next_.clear();
  due_ns_ = 0;
  return {};
}

Status Auditor::Continue(const files::Tree& tree, const IsHeldFn& is_held) {
  if (running_ && MonoNs() >= due_ns_) RETURN_IF_ERROR(ReadSlice(tree, is_held));
  // When everything that differed is recorded again, the log is equal to the directory.
  const auto repaired = std::erase_if(last_.troubles, [this](const files::Difference& trouble) {
    return trouble.why != files::kCannotBeRead && !differing.contains(trouble.path);
  });
  if (repaired > 0 && differing.empty()) unwritten_ = true;
  ForgetRepaired(tree);
  NameSuspects();
  return unwritten_ ? Write() : Status::Ok();
}

Status Auditor::Write() {
  files::AuditReport report = last_;
  if (report.time_us == 0) report.time_us = WallUs();  // damage was found before the first audit
  report.damaged = damaged_;
  report.verified_us = verified_us_;
  for (const auto& [path, ctime_ns] : damaged_) {
    report.troubles.push_back({recorder_->known().at(path).package, path, "content"});
  }
  RETURN_IF_ERROR(recorder_->RecordFact(kAuditPrefix + options_.Source(),
                                        files::EncodeAudit(report, kTroublesRecorded)));
  unwritten_ = false;
  note_(report.equal(), "audit: " + std::to_string(report.files) + " files compared, " +
                            std::to_string(report.troubles.size()) + " differ");
  facts_->audit_us = last_.time_us;
  facts_->audit_differences = last_.troubles.size();
  facts_->audit_unsettled = last_.unsettled;
  return {};
}

void Auditor::AddTrouble(files::Difference trouble) {
  if (trouble.why != files::kCannotBeRead) {
    differing.insert(trouble.path);
    recorder_->SetUntil(trouble.path, 0);  // what the directory has is no damage
    if (trouble.why != files::kExtraInLog) candidates_->Add(trouble.path);
  }
  running_->troubles.push_back(std::move(trouble));
}

// Continues where the last turn stopped. The pause before the next slice enforces audit_limit.
Status Auditor::ReadSlice(const files::Tree& tree, const IsHeldFn& is_held) {
  uint64_t bytes = 0;
  while (bytes < files::kSliceBytes) {
    const auto file = recorder_->known().lower_bound(next_);
    if (file == recorder_->known().end()) {
      Finish();
      return {};
    }
    // The file that was being read may be gone.
    if (!reader_ || file->first != next_) reader_.emplace(tree, file->first);
    next_ = file->first;
    const Result<std::string> chunk = reader_->Next();
    if (chunk.ok() && !chunk->empty()) {
      bytes += chunk->size();
      continue;
    }
    const Status compared = Compare(tree, chunk.status(), file->second, is_held(next_));
    reader_.reset();
    RETURN_IF_ERROR(compared);
    next_ += '\0';  // the least name after this one
    bytes += files::kOpenBytes;
  }
  due_ns_ = MonoNs() + files::PauseNs(bytes, options_.audit_limit);
  return {};
}

// Compares the file next_ with the log. `read` says how reading it has ended.
Status Auditor::Compare(const files::Tree& tree, const Status& read,
                        const files::KnownVersion& known, bool is_held) {
  if (files::IsOwnFile(next_) || known.pending || differing.contains(next_)) return {};
  const bool is_settled =
      files::IsAsKnown(known, reader_->facts()) && !files::WentBack(known, reader_->facts());
  if (read.ok() && (is_settled || IsStillDamaged(next_, reader_->facts()))) {
    const Digest sha256 = reader_->Finish();
    ASSIGN_OR_RETURN(const bool damaged,
                     recorder_->CheckForDamage(next_, sha256, reader_->facts()));
    if (!damaged && damaged_.erase(next_) > 0) {
      recorder_->NoteRepaired(next_);
      unwritten_ = true;
    }
    if (sha256 == known.sha256) {
      if (files::MayBeRewritten(known, reader_->facts())) recorder_->disk().Note(next_);
      recorder_->SetUntil(next_, reader_->facts().ctime_ns);
    } else if (damaged) {
      AddDamaged(next_, reader_->facts().ctime_ns);
    } else {
      AddTrouble({known.package, next_, "content"});
    }
  } else if (read.code() == Code::kIo || is_held || !tree.LinkOnTheWayTo(next_).empty()) {
    AddTrouble({known.package, next_, is_held ? files::kExtraInLog : files::kCannotBeRead});
  } else {
    ++running_->unsettled;  // it is changing, and will be recorded
  }
  ++running_->files;
  return {};
}

void Auditor::Finish() {
  last_ = *std::exchange(running_, std::nullopt);
  reader_.reset();
  unwritten_ = true;
  if (last_.equal()) verified_us_ = last_.time_us - kCoarseClockUs;
  PlanNext();
  for (size_t i = 0; i < std::min(last_.troubles.size(), kTroublesNoted); ++i) {
    const files::Difference& trouble = last_.troubles[i];
    note_(false, "audit: package " + trouble.package + ", " + EncodePath(trouble.path) + ": " +
                     trouble.why);
  }
}

}  // namespace kembar::documents
