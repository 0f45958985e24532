// SPDX-License-Identifier: Apache-2.0
// source_audit.cc — see source.h: audits. An audit is a reconciliation that also reads every byte,
// and whose result is written to the log.
//
// Only this source records these files, and on this thread. So what it knows of the log cannot
// change while a file is compared, and each difference is real.
#include <algorithm>
#include <utility>

#include "node/service/clock.h"
#include "replicator/schema/percent.h"
#include "tools/documents/audit.h"
#include "tools/documents/fetch.h"
#include "tools/documents/source.h"

namespace kembar::documents {
namespace {

constexpr size_t kTroublesRecorded = 100;
constexpr size_t kTroublesNoted = 10;
constexpr uint64_t kSliceBytes = uint64_t{4} << 20;  // the most that one turn reads
constexpr uint64_t kOpenBytes = uint64_t{4} << 10;   // opening a file takes as long as reading this

}  // namespace

void DocumentsSource::AskAudit() {
  audit_asked_ = true;
  const std::lock_guard lock(mutex_);
  if (watcher_) watcher_->Wake();
}

// Called at the end of a turn, when the log can be reached and the directory was checked.
Status DocumentsSource::AuditTurn(const Tree& tree) {
  if (other_root_) return Status::Ok();
  const bool due = options_.audit_every_s > 0 && MonoNs() >= audit_at_ns_;
  if (audit_ == nullptr && (audit_asked_ || due)) RETURN_IF_ERROR(BeginAudit(tree));
  if (audit_ != nullptr && MonoNs() >= audit_at_ns_) ReadSlice(tree);
  // When everything that differed is recorded again, the log is equal to the directory.
  const auto repaired = std::erase_if(audited_.troubles, [this](const Trouble& trouble) {
    return trouble.why != kCannotBeRead && !differing_.contains(trouble.path);
  });
  if (repaired > 0 && differing_.empty()) audit_unwritten_ = true;
  return audit_unwritten_ ? WriteAudit() : Status::Ok();
}

// Another client may have changed the log. What it changed is reconciled in the next turn.
Status DocumentsSource::BeginAudit(const Tree& tree) {
  auto audit = std::make_unique<Audit>();
  audit->report.time_us = WallUs();
  ASSIGN_OR_RETURN(const KnownFiles before, recorder_->Reload());
  const KnownFiles& now = recorder_->known();
  KnownFiles all = now;
  all.insert(before.begin(), before.end());
  for (const auto& [path, file] : all) {
    const auto old = before.find(path);
    const auto known = now.find(path);
    if (old != before.end() && known != now.end() && old->second == known->second) continue;
    const bool exists = tree.Stat(path).ok();
    if (known == now.end() && !exists) continue;
    const char* const what = known == now.end() ? kMissingInLog : exists ? "content" : kExtraInLog;
    AddTrouble(audit.get(), {file.package, path, what});
  }
  // What an earlier audit found may still wait for an operator.
  for (const Trouble& trouble : audited_.troubles) {
    if (trouble.why != kCannotBeRead) audit->report.troubles.push_back(trouble);
  }
  reconcile_at_ns_ = 0;
  audit_at_ns_ = MonoNs();
  audit_ = std::move(audit);
  audit_asked_ = false;
  return Status::Ok();
}

void DocumentsSource::AddTrouble(Audit* audit, Trouble trouble) {
  if (trouble.why != kCannotBeRead) {
    differing_.insert(trouble.path);
    if (trouble.why != kExtraInLog) candidates_.Add(trouble.path);
  }
  audit->report.troubles.push_back(std::move(trouble));
}

// Continues where the last turn stopped. The pause before the next slice enforces audit_limit.
void DocumentsSource::ReadSlice(const Tree& tree) {
  uint64_t bytes = 0;
  while (bytes < kSliceBytes) {
    const auto file = recorder_->known().lower_bound(audit_->next);
    if (file == recorder_->known().end()) return FinishAudit();
    if (file->first != audit_->next) audit_->reader.reset();  // the file that was read is gone
    bytes += ReadSome(tree, file->first, file->second);
  }
  audit_at_ns_ = MonoNs();
  if (options_.audit_limit > 0) {
    audit_at_ns_ += static_cast<int64_t>(bytes * uint64_t{kSecondNs} / options_.audit_limit);
  }
}

// Reads one chunk of a file, and compares the file after its last chunk. Returns the bytes read.
uint64_t DocumentsSource::ReadSome(const Tree& tree, const std::string& path, const Known& known) {
  Status read;
  if (audit_->reader == nullptr) {
    auto reader = ContentReader::Open(tree, path);
    read = reader.status();
    if (read.ok()) audit_->reader = *std::move(reader);
  }
  std::string bytes;
  if (read.ok()) read = audit_->reader->Next(&bytes);
  if (read.ok() && !bytes.empty()) {
    audit_->next = path;
    return bytes.size();
  }
  const std::unique_ptr<ContentReader> reader = std::move(audit_->reader);
  audit_->next = path + '\0';
  if (IsOwnFile(path) || differing_.contains(path)) return kOpenBytes;
  ++audit_->report.files;
  const bool is_held = !facts_.held.empty() && vanished_.contains(path);
  if (read.ok() && IsAsKnown(known, reader->facts())) {
    if (reader->Finish() != known.sha256)
      AddTrouble(audit_.get(), {known.package, path, "content"});
  } else if (read.code() == Code::kIo || is_held || !tree.LinkOnTheWayTo(path).empty()) {
    AddTrouble(audit_.get(), {known.package, path, is_held ? kExtraInLog : kCannotBeRead});
  } else {
    ++audit_->report.unsettled;  // it is changing, and will be recorded
  }
  return kOpenBytes;
}

void DocumentsSource::FinishAudit() {
  audited_ = std::move(audit_->report);
  audit_.reset();
  audit_unwritten_ = true;
  audit_at_ns_ = MonoNs() + options_.audit_every_s * kSecondNs;
  const size_t noted = std::min(audited_.troubles.size(), kTroublesNoted);
  for (size_t i = 0; on_note && i < noted; ++i) {
    const Trouble& trouble = audited_.troubles[i];
    on_note(false, "audit: package " + trouble.package + ", " + EncodePath(trouble.path) + ": " +
                       trouble.why);
  }
}

Status DocumentsSource::WriteAudit() {
  RETURN_IF_ERROR(recorder_->RecordAudit(EncodeAudit(audited_, kTroublesRecorded)));
  if (on_note) {
    on_note(audited_.equal(), "audit: " + std::to_string(audited_.files) + " files compared, " +
                                  std::to_string(audited_.troubles.size()) + " differ");
  }
  audit_unwritten_ = false;
  facts_.audit_us = audited_.time_us;
  facts_.audit_differences = audited_.troubles.size();
  facts_.audit_unsettled = audited_.unsettled;
  return Status::Ok();
}

}  // namespace kembar::documents
