// SPDX-License-Identifier: Apache-2.0
// audit.h — an audit compares every byte of a directory with the log. Its result is recorded as the
// item audit/SOURCE (docs/internals/operating-rules.md).
//
// The log's version of a file has all changes with a ctime up to KnownVersion::until_ns. So another
// content without a newer ctime points to damage.
//
// Thread-safety: none; an Auditor is used by the thread of its source.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/agent/documents/recorder.h"
#include "tools/agent/documents/source.h"
#include "tools/common/files/audit_report.h"

namespace kembar::documents {

// Regularly reads every byte of a source's files, a little in each turn of the source, and writes
// the result to the log. Files that differ become candidates, so they are recorded again. Damaged
// files are not: they are reported until a person has changed or deleted them. Only this thread
// records these files. So the log cannot change while a file is compared.
class Auditor {
 public:
  // All arguments outlive the auditor. It sets the fields of `facts` that concern audits.
  Auditor(const files::SourceOptions& options, const NoteFn& note, Recorder* recorder,
          Candidates* candidates, SourceStatus* facts);

  // Reads what the last audit of the log has found, once. The recorder is loaded.
  Status Load();
  // Takes a file that the recorder has refused as damaged.
  void NoteDamaged(const std::string& path);
  // Takes a file that has got a new ctime, and no new content.
  void NoteCtime(const std::string& path, int64_t ctime_ns);
  // Whether the file was found damaged, and nothing has happened to it since.
  bool IsStillDamaged(const std::string& path, const files::FileFacts& facts) const;

  // When the next audit, or the next slice of the running one, is due; by the steady clock.
  int64_t due_ns() const { return due_ns_; }
  bool running() const { return running_.has_value(); }
  // Reads the log's list again, because another client may have changed it. Reconcile afterwards.
  Status Begin(const files::Tree& tree);
  // Reads the next slice if it is due, and records the result if it is new. `is_held` says whether
  // the deletion of a file is held back.
  using IsHeldFn = std::function<bool(const std::string& path)>;
  Status Continue(const files::Tree& tree, const IsHeldFn& is_held);

  // Files that must be recorded or deleted even if they look unchanged. The source removes them
  // when that is done.
  std::set<std::string> differing;

 private:
  void AddTrouble(files::Difference trouble);
  Status ReadSlice(const files::Tree& tree, const IsHeldFn& is_held);
  Status Compare(const files::Tree& tree, const Status& read, const files::KnownVersion& known,
                 bool is_held);
  void AddDamaged(const std::string& path, int64_t ctime_ns);
  void ForgetRepaired(const files::Tree& tree);
  void NameSuspects();
  Status Write();
  void Finish();
  void PlanNext();

  const files::SourceOptions& options_;
  const NoteFn& note_;
  Recorder* const recorder_;
  Candidates* const candidates_;
  SourceStatus* const facts_;
  int64_t due_ns_ = 0;
  std::optional<files::AuditReport> running_;
  std::string next_;  // the first file that was not read to its end
  std::optional<files::ContentReader>
      reader_;                              // reads the file next_; unset: reading has not begun
  files::AuditReport last_;                 // the last result, without repaired troubles and damage
  std::map<std::string, int64_t> damaged_;  // as in AuditReport
  std::set<std::string> doubtful_;          // of SuspectContents::Recorded
  int64_t verified_us_ = 0;                 // as in AuditReport
  bool loaded_ = false;
  bool unwritten_ = false;  // last_ is not in the log yet
};

}  // namespace kembar::documents
