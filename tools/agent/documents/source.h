// SPDX-License-Identifier: Apache-2.0
// source.h — the agent's source `documents`: records a directory tree (docs/more/documents.md).
//
// inotify events say which files to check. A full reconciliation, at the start and then regularly,
// finds what the events missed. A file is recorded after it has not changed for `settle_ms`.
//
// A directory that is not mounted, or that was exchanged, looks as if all its files were deleted.
// So deletions are believed only if it is certainly the same directory (deletion_gate.h). Other
// deletions are held back and reported, until an operator confirms them (kConfirmFile).
//
// The order in a turn matters. The events are read after its start time is taken, so that the
// recovery point may reach that time. The directory is recognized and the writer is checked before
// any file is recorded. Files precede deletions, so that a renamed file can get its new name before
// the old one counts as lost. The recovery point moves last, after the disk is synced.
//
// Thread-safety: one thread calls Run. Any thread may call status, AskAudit, NoteEpoch and Wake.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "replicator/health/evidence/reports.h"
#include "replicator/health/evidence/upload_backlog.h"
#include "replicator/schema/items.h"
#include "tools/agent/documents/disk_sync.h"
#include "tools/agent/documents/folder_watch.h"
#include "tools/agent/documents/watcher.h"
#include "tools/common/files/known_files.h"
#include "tools/common/files/options.h"
#include "tools/common/files/upload.h"
#include "tools/common/mapping/mapping.h"

namespace kembar::client {
class WriterGate;
}

namespace kembar::documents {

struct SourceStatus {
  std::string source;
  std::string state = "starting";  // "starting", "reconciling", "watching", "waiting", "stopped"
  std::string trouble;             // why it cannot continue; empty: it works
  Cause trouble_cause = {};
  bool needs_operator = false;  // the trouble stays until an operator acts
  std::string held;             // why deletions are held back; empty: they are not
  uint64_t held_deletions = 0;
  uint64_t files = 0;     // files that the log holds
  uint64_t pending = 0;   // changed files that are not recorded yet
  uint64_t recorded = 0;  // versions that this process recorded
  uint64_t deleted = 0;
  UploadBacklog backlog = {};
  std::optional<FillProgress> fill = {};
  int64_t measured_ns = 0;  // the steady time of `backlog`; 0: it is not known yet
  files::UploadTotals upload;
  uint64_t symlinks = 0;    // links that the last reconciliation skipped
  uint64_t special = 0;     // pipes, sockets and devices that it skipped
  uint64_t unreadable = 0;  // files and directories that could not be read
  Cause unreadable_cause = {};
  std::string unreadable_error = {};  // the system's reason for one with that cause; may be empty
  uint64_t restless = 0;              // files that do not settle
  // The first paths of these two, and all damaged files. They are percent-encoded.
  // Behind one that is recorded stand a blank, and the options that restore its trusted version.
  std::vector<std::string> unrecorded = {}, damaged = {};
  SyncFailures unsynced = {};
  uint64_t unreadable_records = 0;  // records of any source that cannot be decoded
  uint64_t watches = 0;
  uint64_t unwatched = 0;  // directories without inotify events
  int watch_error = 0;     // the errno that they got
  uint64_t reconciliations = 0;
  uint64_t events_lost = 0;
  uint64_t canaries = 0;  // how many of the recorded files were canaries
  // Microseconds since 1970 UTC; 0: never.
  int64_t started_us = 0;
  int64_t reconciled_us = 0;
  int64_t caught_up_us = 0;  // at this time, no change was waiting
  int64_t captured_us = 0;   // the log has every file that was written before this time
  uint64_t checked_in = 0;   // as in ComponentReport
  int64_t departed_us = 0;   // as in CaptureReport
  std::string waits_for;     // the file that has kept captured_us back; percent-encoded
  int64_t canary_us = 0;     // when the newest canary of the log was written
  int64_t recorded_us = 0;   // when files were last recorded
  bool may_write = true;     // false: it has no right to write a canary into the directory
  bool remote = false;       // events do not tell of all changes, so it scans more often
  // Audits by this process.
  bool auditing = false;           // an audit is running
  int64_t audit_us = 0;            // when the last audit began
  uint64_t audit_differences = 0;  // files that the last audit found wrong, and that still are
  uint64_t audit_unsettled = 0;    // files that changed during the last audit
  uint64_t audit_repaired = 0;     // files that were recorded again after an audit
};

using NoteFn = std::function<void(bool good, const std::string& text)>;

class DocumentsSource {
 public:
  DocumentsSource(files::SourceOptions options, std::vector<std::string> nodes, std::string log,
                  mapping::Mapping mapping);

  // Runs until `stop`. Errors are reported by status() and on_note, and the work is tried again.
  void Run(const std::stop_token& stop);
  SourceStatus status() const;
  // Asks for an audit. It begins when the log can be reached and no other audit is running.
  void AskAudit() {
    audit_asked_ = true;
    watcher_.Wake();
  }
  // As ComponentReport::on_epoch.
  void NoteEpoch(uint64_t epoch) {
    if (epoch_.exchange(epoch) != epoch) watcher_.Wake();
  }
  // Makes Run look at `gate` soon.
  void Wake() { watcher_.Wake(); }

  // Says whether this agent is the source's writer. Null: it is. Set it before Run.
  std::shared_ptr<client::WriterGate> gate;
  // The payload of the item "office/SOURCE"; empty: none. Set it before Run.
  std::string description;
  // Called by Run when something fails (`good` is false) or works again. Set it before Run.
  NoteFn on_note = [](bool, const std::string&) {};
  // Called by Run with each version that it has recorded. Set it before Run.
  std::function<void(const std::string& path, const files::KnownVersion&)> on_recorded =
      [](const std::string&, const files::KnownVersion&) {};
  // Called by Run before it stores anything. After an error it does not. Set it before Run.
  std::function<Status()> check_space = [] { return Status(); };
  // Called by Run for ComponentReport::streamed_us of the database. Set it before Run.
  std::function<std::optional<int64_t>()> rows_until_us = [] { return std::nullopt; };

 private:
  class Capture;  // everything that only Run's thread uses

  const files::SourceOptions options_;
  const std::vector<std::string> nodes_;
  const std::string log_;
  const mapping::Mapping mapping_;
  files::ConfiguredTree directory_{options_.dir};
  InotifyWatcher watcher_;
  FolderWatch folder_watch_{options_.dir};
  std::atomic<bool> audit_asked_ = false;
  std::atomic<uint64_t> epoch_ = 0;
  mutable std::mutex mutex_;
  SourceStatus shown_;  // guarded by mutex_
};

}  // namespace kembar::documents
