// SPDX-License-Identifier: Apache-2.0
// source.h — the agent's source `documents`: records a directory tree (docs/documents.md).
//
// inotify events say which files to check. A full reconciliation, at the start and then regularly,
// finds what the events missed. A file is recorded after it has not changed for `settle_ms`.
// Deletions that are not believed are held back and reported, until an operator creates the file
// `.kembar-confirm-deletions` in the directory. This file is valid for one confirmation.
// Deletions are believed only if it is certainly the same directory, because one that is not
// mounted looks as if all its files were deleted. If many files vanish at once, an operator must
// confirm it.
//
// Regularly, an audit reads every byte, a little in each turn. Its result is written to the log,
// and files that differ are recorded again.
//
// Thread-safety: one thread calls Run. status() and AskAudit() may be called from any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/schema/items.h"
#include "tools/capture/mapping.h"
#include "tools/documents/audit.h"
#include "tools/documents/content.h"
#include "tools/documents/plan.h"
#include "tools/documents/recorder.h"
#include "tools/documents/watcher.h"

namespace kembar::documents {

inline constexpr char kConfirmFile[] = ".kembar-confirm-deletions";

// [documents] of the agent's configuration.
struct SourceOptions {
  std::string name;  // SOURCE is "documents/NAME"
  std::string dir;
  int64_t settle_ms = 2'000;
  int64_t reconcile_every_s = 600;
  int64_t canary_every_s = 300;      // 0: off
  std::vector<std::string> exclude;  // patterns that capture::PathPattern accepts
  uint64_t upload_limit = 0;         // bytes a second; 0: no limit
  DeletionLimit mass_delete;
  int64_t audit_every_s = 86'400;             // 0: only when asked for
  uint64_t audit_limit = uint64_t{32} << 20;  // bytes a second that it reads; 0: no limit

  std::string Source() const { return std::string(kDocumentsSources) + name; }
};

struct SourceStatus {
  std::string source;
  std::string state = "starting";  // "starting", "reconciling", "watching", "waiting", "stopped"
  std::string trouble;             // why it cannot continue; empty: it works
  bool needs_operator = false;     // the trouble stays until an operator acts
  std::string held;                // why deletions are held back; empty: they are not
  uint64_t held_deletions = 0;
  uint64_t files = 0;     // in the log
  uint64_t pending = 0;   // changed files that are not recorded yet
  uint64_t recorded = 0;  // versions that this process recorded
  uint64_t deleted = 0;
  uint64_t bytes_sent = 0;
  uint64_t chunks_sent = 0;
  uint64_t chunks_known = 0;  // chunks that the primary already had
  uint64_t symlinks = 0;      // skipped in the last reconciliation
  uint64_t special = 0;
  uint64_t unreadable = 0;          // files and directories that could not be read
  uint64_t unreadable_records = 0;  // records of all sources in the log
  uint64_t watches = 0;
  uint64_t unwatched = 0;  // directories without inotify events
  uint64_t reconciliations = 0;
  uint64_t events_lost = 0;
  // Microseconds since 1970 UTC; 0: never.
  int64_t started_us = 0;  // always set
  int64_t reconciled_us = 0;
  int64_t caught_up_us = 0;  // at this time, no change was waiting
  int64_t canary_us = 0;     // when the newest canary of the log was written
  // Audits by this process.
  bool auditing = false;           // an audit is running
  int64_t audit_us = 0;            // when the last one began
  uint64_t audit_differences = 0;  // files that the last one found wrong, and that still are
  uint64_t audit_unsettled = 0;    // files that changed during the last one
  uint64_t audit_repaired = 0;     // files that were recorded again after an audit
};

class DocumentsSource {
 public:
  DocumentsSource(SourceOptions options, std::vector<std::string> nodes, std::string log,
                  capture::Mapping mapping);

  // Runs until `stop`. Errors are reported by status() and on_note, and the work is tried again.
  void Run(std::stop_token stop);
  SourceStatus status() const;
  // Asks for an audit. It begins when the log can be reached and no other audit is running.
  void AskAudit();

  // Called by Run when something fails (`good` is false) or works again. Set it before Run.
  std::function<void(bool good, const std::string& text)> on_note;
  // Creates the watcher. Tests may replace it before Run.
  std::function<Result<std::unique_ptr<Watcher>>()> make_watcher = &Watcher::Make;

 private:
  bool Skips(const std::string& path) const;
  Status Turn();
  // Opens the directory for one turn, and updates other_root_ and confirmed_.
  Result<Tree> OpenTree();
  bool HasKnownCanary(const Tree& tree) const;
  Status RefuseStaleTree(const Tree& tree);
  void SpendConfirmation(const Tree& tree);
  Status Reconcile(const Tree& tree);
  Status NoteMounts(const TreeScan& scan);
  Tree::Visitor WatchingVisitor();
  void TakeHints(const Tree& tree, const Hints& hints);
  bool Differs(const std::string& path, const FileFacts& facts) const;
  void NoteVanished(const std::vector<std::string>& paths);
  void NoteUnreadable(const std::string& path, const std::string& why);
  void NoteLink(const std::string& path);
  void ScanDirectory(const Tree& tree, const std::string& path);
  Candidates::Verdict Judge(const Tree& tree, const std::string& path, Settling* settling);
  Status RecordReady(const Tree& tree);
  Status DeleteVanished(const Tree& tree);
  std::vector<std::string> SurelyVanished(const Tree& tree);
  Status DeleteOrHold(const Tree& tree, const std::vector<std::string>& paths);
  std::string WhyOtherTree(const Tree& tree) const;
  std::string WhyTooMany(size_t deletions, uint64_t lost) const;
  void PublishHeld(const std::string& why, uint64_t held);
  Status WriteCanary(const Tree& tree);
  // source_audit.cc
  struct Audit {
    AuditReport report;
    std::string next;                       // the first file that was not read to its end
    std::unique_ptr<ContentReader> reader;  // of this file; null: it was not begun
  };
  Status AuditTurn(const Tree& tree);
  Status BeginAudit(const Tree& tree);
  void AddTrouble(Audit* audit, Trouble trouble);
  void ReadSlice(const Tree& tree);
  uint64_t ReadSome(const Tree& tree, const std::string& path, const Known& known);
  void FinishAudit();
  Status WriteAudit();
  int64_t WaitMs() const;
  void Publish(const char* state, const Status& trouble);
  void NoteChange(std::string* last, const std::string& now, const char* over) const;

  // Constant.
  const SourceOptions options_;
  const RecorderOptions recording_;
  const capture::Mapping mapping_;
  std::vector<capture::PathPattern> exclude_;
  // Used by Run's thread only.
  std::unique_ptr<Watcher> watcher_;  // set under mutex_, for AskAudit
  std::unique_ptr<Recorder> recorder_;
  Candidates candidates_;
  std::map<std::string, int64_t> vanished_;  // path -> when it was noticed, steady ns
  std::set<std::string> unreadable_;
  Hints hints_;
  std::optional<Tree::Id> root_;        // the directory whose deletions are believed
  std::optional<Tree::Id> reconciled_;  // the directory of the last reconciliation
  bool other_root_ = false;             // the path leads to a directory other than root_
  bool unproven_ = true;                // not yet checked whether this tree is an old copy
  std::set<std::string> unmounted_;     // directories where a file system was mounted before
  uint64_t lost_lately_ = 0;            // files deleted since a reconciliation, without moved ones
  std::string too_many_;                // why deletions need an operator; empty: they do not
  std::optional<FileFacts> spent_;      // the confirmation file that was already used
  bool confirmed_ = false;              // an operator has created a new confirmation file
  int64_t reconcile_at_ns_ = 0;         // steady
  int64_t canary_at_ns_ = 0;
  int64_t audit_at_ns_ = 0;          // the next audit, or the next slice of the running one
  std::unique_ptr<Audit> audit_;     // set while an audit runs
  AuditReport audited_;              // the last audit, without the troubles that were repaired
  bool audit_unwritten_ = false;     // audited_ is not in the log yet
  std::set<std::string> differing_;  // found by an audit: recorded even if they look unchanged
  std::string canary_trouble_;
  SourceStatus facts_;
  std::atomic<bool> audit_asked_ = false;
  mutable std::mutex mutex_;
  SourceStatus shown_;  // facts_ as last published; guarded by mutex_
};

}  // namespace kembar::documents
