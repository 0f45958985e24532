// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/source.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "node/service/clock.h"
#include "replicator/schema/percent.h"
#include "tools/agent/documents/audit.h"
#include "tools/agent/documents/backlog_meter.h"
#include "tools/agent/documents/canary_writer.h"
#include "tools/agent/documents/confirmation.h"
#include "tools/agent/documents/ctime_filter.h"
#include "tools/agent/documents/deleter.h"
#include "tools/agent/documents/deletion_gate.h"
#include "tools/agent/documents/directory_writer.h"
#include "tools/agent/documents/lineage.h"
#include "tools/agent/documents/node_folders.h"
#include "tools/agent/documents/place_recorder.h"
#include "tools/agent/documents/recorder.h"
#include "tools/agent/documents/rereader.h"
#include "tools/agent/documents/rollback.h"
#include "tools/agent/documents/troubles.h"
#include "tools/agent/documents/watermark.h"
#include "tools/common/files/canary.h"
#include "tools/common/files/file_system.h"

namespace kembar::documents {
namespace {

using files::CanaryState, files::CompareCanary, files::OpenForWriting, files::Tree;

constexpr int64_t kRetryMs = 1'000;
// An idle source takes a turn this often, because new rows are safe only after its recovery point.
constexpr int64_t kIdleNs = 2 * kSecondNs;
// A tree that other machines can change is scanned this often, but only a fifth of the time.
constexpr int64_t kRemoteScanNs = 10 * kSecondNs;
constexpr int64_t kRestsPerScan = 4;

}  // namespace

class DocumentsSource::Capture {
 public:
  Capture(DocumentsSource* source, const std::stop_token& stop)
      : source_(source),
        recorder_(source->nodes_, source->log_, options_.Source(),
                  {.bytes_per_s = options_.upload_limit}, &source->mapping_, stop),
        writer_(source->gate.get(), &recorder_, options_.Source(), options_.dir, stop) {
    recorder_.on_waiting = [this](const Status& why) { Report(why); };
  }

  void Run(const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      const Status status = Turn();
      if (stop.stop_requested()) break;
      if (const Status ended = recorder_.GiveUpLeftovers(candidates_); !ended.ok() && status.ok()) {
        source_->on_note(false, "half-sent files could not be given up: " + ended.ToString());
      }
      Report(status);
      watcher_.Wait(status.ok() ? WaitMs() : kRetryMs, &hints_);
    }
    no_space_ = {};
    Report({}, "stopped");
  }

 private:
  // A turn opens the directory once. It keeps working there, even if another file system is mounted
  // over it meanwhile.
  Status Turn() {
    RETURN_IF_ERROR(FollowLog());
    RETURN_IF_ERROR(auditor_.Load());
    RETURN_IF_ERROR(ctimes_.Load());
    RETURN_IF_ERROR(places_.Load(source_->description));
    RETURN_IF_ERROR(recorder_.FindLookalikes(&rewritten_));
    const int64_t began_us = WallUs(), began_ns = MonoNs();
    Result<Tree> opened = source_->directory_.Open();
    facts_.needs_operator = opened.status().code() == Code::kDenied;
    ASSIGN_OR_RETURN(const Tree tree, std::move(opened));
    if (HearsAll()) rollback_.Probe(tree);
    watcher_.Wait(0, &hints_);  // so that this turn knows of every change before `began_us`
    if (rollback_.WentBack(hints_)) reconcile_at_ns_ = 0;
    Recognize(tree);
    TakeHints(tree, std::exchange(hints_, {}));
    ASSIGN_OR_RETURN(const bool fill_ended, recorder_.FollowFill(tree));
    if (fill_ended) reconcile_at_ns_ = 0;
    RETURN_IF_ERROR(CheckWriter(tree));
    if (MonoNs() >= reconcile_at_ns_) RETURN_IF_ERROR(Reconcile(tree));
    if (canary_.WriteIfDue(tree, {other_root_, confirmed_})) candidates_.Touch(kCanaryFile);
    if (!other_root_ && vanished_.empty()) RETURN_IF_ERROR(places_.Record(tree));
    RETURN_IF_ERROR(deletions_.NoteMissing());
    const Status space = source_->check_space();
    facts_.needs_operator = !space.ok();
    RETURN_IF_ERROR(RecordReady(tree, space));
    watermark_.Follow(HearsAll() ? began_ns : scan_began_ns_, &candidates_);
    RETURN_IF_ERROR(DeleteVanished(tree));
    // Without events, only the next scan shows where a file has gone.
    if (!HearsAll() && facts_.held.empty() && (!vanished_.empty() || candidates_.searching())) {
      reconcile_at_ns_ = std::min(reconcile_at_ns_, rested_at_ns_);
    }
    if (!other_root_) RETURN_IF_ERROR(Audit(tree));
    for (const std::string& path : rereader_.Continue(tree)) {
      rewritten_.insert(path);
      candidates_.Add(path);
    }
    recorder_.ForgetWrites(candidates_, vanished_);
    // Removes an unused confirmation. Otherwise it would confirm the next loss.
    if (confirmed_ && vanished_.empty() && MonoNs() < reconcile_at_ns_) SpendConfirmation(tree);
    recorder_.disk().EndTurn(tree, known_, MonoNs());
    AdvanceRecoveryPoint(began_us);
    if (other_root_ || !vanished_.empty() || !no_space_.ok()) return {};
    return ctimes_.Save(tree, HearsAll() ? began_us : scan_began_us_);
  }

  // Reads the log again if it may differ from what the recorder knows.
  Status FollowLog() {
    const uint64_t epoch = source_->epoch_;
    if (epoch != facts_.checked_in) RETURN_IF_ERROR(recorder_.CheckEpoch(epoch, facts_.checked_in));
    const bool reloads = !recorder_.loaded();
    if (reloads) RETURN_IF_ERROR(recorder_.Load());
    const bool has_lost = recorder_.TakeLoss();
    if (has_lost) watermark_ = {};
    if (reloads || has_lost) {
      reconcile_at_ns_ = std::min(reconcile_at_ns_, MonoNs());  // not 0: the events still hold
      writer_.Recheck();
      places_.Forget();
    }
    facts_.checked_in = epoch;
    return {};
  }

  void AdvanceRecoveryPoint(int64_t began_us) {
    if (IsCaughtUp()) facts_.caught_up_us = facts_.remote ? scan_began_us_ : WallUs();
    const std::string unread = rereader_.Unread();
    blind_ = other_root_ || !unread.empty() || !facts_.held.empty() || !unreadable_.empty();
    const int64_t seen_us = HearsAll() ? began_us : scan_began_us_;
    facts_.captured_us = watermark_.Advance(blind_ ? 0 : seen_us, MonoNs(), candidates_, vanished_);
    const std::string& holder =
        unread.empty() ? watermark_.WaitsFor(candidates_, MonoNs()) : unread;
    facts_.waits_for = IsPlainPath(holder) ? EncodePath(holder) : std::string();
    // A takeover may wait for a flush. `left` is at least 1, because 0 would mean "done". Flushed
    // returns the time that it waits for. If changes are known only up to an earlier one, scan now.
    const uint64_t left = 1 + candidates_.size() + vanished_.size() + rereader_.later();
    if (writer_.Flushed(places_.pending() ? 0 : facts_.captured_us, left) > seen_us)
      reconcile_at_ns_ = 0;
  }

  bool IsCaughtUp() const { return candidates_.empty() && vanished_.empty() && !places_.pending(); }
  // Whether events tell of every change.
  bool HearsAll() const { return !facts_.remote && watcher_.unwatched() == 0; }

  Status Audit(const Tree& tree) {
    if (!auditor_.running() && (source_->audit_asked_ || MonoNs() >= auditor_.due_ns())) {
      RETURN_IF_ERROR(auditor_.Begin(tree));
      source_->audit_asked_ = false;
      reconcile_at_ns_ = 0;
    }
    return auditor_.Continue(tree, [this](const std::string& path) {
      return !facts_.held.empty() && vanished_.contains(path);
    });
  }

  int64_t WaitMs() const {
    if (candidates_.has_ready() || recorder_.transfers().waiting()) return 0;
    if (!hints_.files.empty() || !hints_.directories.empty()) return 0;  // they came during a scan
    int64_t until_ns =
        std::min({reconcile_at_ns_, rereader_.due_ns(), canary_.due_ns(), MonoNs() + kIdleNs});
    if (!other_root_) until_ns = std::min(until_ns, auditor_.due_ns());
    const int64_t again_ns =
        MonoNs() + 2 * kSecondNs;  // for a recovery point after the newest files
    if (facts_.captured_us < facts_.recorded_us) until_ns = std::min(until_ns, again_ns);
    const int64_t wait_ms = std::max<int64_t>((until_ns - MonoNs()) / kMsNs, 0) + 1;
    if (IsCaughtUp() && !candidates_.searching()) return wait_ms;
    return std::min(wait_ms, std::clamp<int64_t>(options_.settle_ms / 4, 20, 500));
  }

  // ---- Is this the right directory? -------------------------------------------------------------

  void Recognize(const Tree& tree) {
    confirmed_ = confirmation_.IsNew(tree, facts_.started_us);
    // A directory that was mounted late or restored has the log's canary, or lacks no file.
    const bool is_whole = last_root_ == tree.id() && reconcile_at_ns_ != 0 && vanished_.empty();
    other_root_ = root_ && root_ != tree.id() &&
                  CompareCanary(tree, known_) != CanaryState::kSame && !confirmed_ && !is_whole;
    if (!other_root_ && root_ != tree.id()) {
      root_ = tree.id();
      if (is_whole) writer_.Recheck();  // it may have been filled from an old copy
      canary_.MakeDue();                // it may have been refused before
    }
    // A mount raises no inotify event, so look at everything again.
    if (std::exchange(last_root_, tree.id()) != tree.id()) {
      reconcile_at_ns_ = 0;
      writer_.Recheck();
    }
    const std::set<std::string> mounts = files::MountsBelow(tree.root());
    if (std::exchange(last_mounts_, mounts) == mounts) return;
    reconcile_at_ns_ = 0;
    source_->folder_watch_.SetMounts(mounts, std::bind_front(&Capture::Skips, this));
  }

  Status CheckWriter(const Tree& tree) {
    Status may_record = writer_.Check(tree, confirmed_);
    facts_.needs_operator = may_record.code() == Code::kPrecondition;
    return may_record;
  }

  void SpendConfirmation(const Tree& tree) {
    confirmed_ = false;
    confirmation_.Spend(tree);
    recorder_.disk().Note(files::kConfirmFile);  // or a power cut would bring it back
  }

  // ---- Finding changes --------------------------------------------------------------------------

  bool Skips(const std::string& path) const {
    return (files::IsOwnFile(path) && path != kCanaryFile) || exclude_.Covers(path) ||
           of_nodes_.Covers(path);
  }

  bool Differs(const std::string& path, const files::FileFacts& facts) const {
    if (auditor_.IsStillDamaged(path, facts)) return false;
    const auto known = known_.find(path);
    return known == known_.end() || !files::IsAsKnown(known->second, facts) ||
           files::WentBack(known->second, facts) || recorder_.IsOutdated(path, known->second) ||
           auditor_.differing.contains(path) || rewritten_.contains(path);
  }

  bool WasRecordedOpen(const std::string& path) const {
    const auto known = known_.find(path);
    return known != known_.end() && known->second.open;
  }

  OpenForWriting WriterOf(const Tree& tree, const std::string& path) const {
    const OpenForWriting writer = tree.WriterOf(path);
    return writer == OpenForWriting::kUnknown ? watcher_.WriterOf(path) : writer;
  }

  void TakeHints(const Tree& tree, const ChangeHints& hints) {
    if (hints.lost) {
      reconcile_at_ns_ = 0;
      ++facts_.events_lost;
    }
    for (const std::string& path : lineage_.Take(hints.events, HearsAll() && !hints.lost)) {
      if (const Result<Fd> fd = tree.OpenDirectory(path); fd.ok())
        watcher_.HearReads(path, fd->get());
    }
    recorder_.NoteEvents(tree, hints.events);
    std::set<std::string> same;
    if (HearsAll() && reconcile_at_ns_ != 0)
      same = ctimes_.Explain(tree, hints, &watcher_, &hints_);
    for (const std::string& path : same) rollback_.NoteRecorded(tree, path);
    for (const std::string& path : hints.files) {
      if (Skips(path)) continue;
      places_.Consider(path);
      if (same.contains(path)) continue;
      Reconsider(tree, path);
      // The log must keep the owner of a deleted folder for as long as it has its files.
      if (known_.contains(path) && tree.Stat(path).status().code() == Code::kNotFound) {
        vanished_.try_emplace(path, MonoNs());
      }
      if (IsPlainPath(path)) {
        candidates_.Touch(path);
      } else {
        troubles_.NoteLongPath(files::ShortPath(path));
      }
    }
    if (reconcile_at_ns_ == 0) return;  // everything is scanned anyway
    for (const std::string& path : hints.directories) {
      if (Skips(path)) continue;
      Reconsider(tree, path);
      Scan(tree, path);
    }
  }

  // A path that is a link is reported at once, and what is gone is not reported any more.
  void Reconsider(const Tree& tree, const std::string& path) {
    if (!path.empty() && tree.LinkOnTheWayTo(path) == path) return troubles_.NoteLink(path);
    files::ForgetGonePaths(tree, path, &unreadable_);
  }

  // Watches a directory with everything in it, and compares it with the log. Files and deletions
  // that were noticed before keep their time, so that a file that never settles cannot delay
  // deletions for ever.
  files::TreeScan Scan(const Tree& tree, const std::string& directory) {
    const Tree::Visitor visitor{
        .skip = [this](const std::string& path) { return Skips(path); },
        .entered = [this](const std::string& path, int fd) { watcher_.Watch(path, fd); }};
    if (directory.empty()) of_nodes_.Forget();
    files::TreeScan scan = tree.Scan(directory, visitor);
    of_nodes_.Take(scan);
    // A file that is moved during a scan may be missed under both names.
    const bool deaf = scan.remote || watcher_.unwatched() > 0;
    if (deaf) tree.ScanChanged(visitor, &scan);
    watcher_.Wait(0, &hints_);
    lineage_.NoteScanned(hints_.events.size());
    // Files may have come and gone where nobody watched, also before the first scan.
    const int64_t scanned_ns = MonoNs();
    candidates_.NoteUnseenUntil(scanned_ns);
    if (directory.empty()) ctimes_.Recall(tree, scan);
    candidates_.Compare(directory, scan);
    for (const auto& [path, facts] : scan.files) {
      recorder_.SetInode(path, facts.inode);
      recorder_.NoteThere(path, facts);
      if (Differs(path, facts) || WasRecordedOpen(path) || rereader_.Consider(path, facts, false)) {
        candidates_.Add(path);
      } else {
        candidates_.NoteLoss(path, {}, /*removed=*/false);  // another content may have waited there
        candidates_.Erase(path);
      }
    }
    // A program may have deleted a file just before it writes the converted one.
    const int64_t grace_ns = directory.empty() ? options_.settle_ms * kMsNs / 4 : 0;
    if (!deaf) lineage_.NoteMissed(scan, hints_, scanned_ns + grace_ns);
    deleter_.NoteScan(directory, scan);
    troubles_.NoteScan(scan);
    places_.Consider(directory, scan);
    return scan;
  }

  // Scans the whole tree with new watches, and so finds everything that events missed.
  Status Reconcile(const Tree& tree) {
    RETURN_IF_ERROR(watcher_.Reset());
    recorder_.NoteEvents(tree, std::exchange(hints_, {}).events);  // the scan finds all that
    lineage_.Forget();
    Publish("reconciling");
    scan_began_us_ = WallUs();
    const int64_t began_ns = scan_began_ns_ = MonoNs();
    rewritten_.merge(files::MayHaveGoneBack(tree, known_));
    files::TreeScan scan = Scan(tree, "");
    rollback_.NoteScan(scan);
    deleter_.CheckExcluded(tree, &scan);
    scan.mounts.merge(deleter_.MountsOfExcluded(last_mounts_));
    std::erase_if(vanished_, [&](const auto& entry) {
      return !known_.contains(entry.first) || !files::HasVanished(entry.first, scan);
    });
    // A file that waits for another attempt stays reported, so that the alarm has no gap.
    std::erase_if(unreadable_, [&](const auto& path) {
      const auto file = scan.files.find(path);
      return file == scan.files.end() ? !scan.linked.contains(path) : !Differs(path, file->second);
    });
    unreadable_.insert(scan.unreadable.begin(), scan.unreadable.end());
    PlanReconciliation(scan.remote, MonoNs() - began_ns);
    ++facts_.reconciliations;
    facts_.reconciled_us = WallUs();
    facts_.symlinks = scan.symlinks;
    facts_.special = scan.special;
    return deletions_.NoteScan(tree, scan);
  }

  void PlanReconciliation(bool remote, int64_t took_ns) {
    int64_t pause_ns = options_.reconcile_every_s * kSecondNs;
    const int64_t rest_ns = std::max(kRemoteScanNs, kRestsPerScan * took_ns);
    rested_at_ns_ = MonoNs() + rest_ns;
    if (remote) pause_ns = std::min(pause_ns, rest_ns);
    reconcile_at_ns_ = MonoNs() + pause_ns;
    if (std::exchange(facts_.remote, remote) || !remote) return;
    source_->on_note(
        true, "the files are on a network file system, so changes are found by a scan every " +
                  std::to_string(pause_ns / kSecondNs) + " s");
  }

  // ---- Recording files --------------------------------------------------------------------------

  // Decides whether a file that may have changed is ready to be recorded.
  Candidates::Verdict Judge(const Tree& tree, const std::string& path, SettleTimer* settling) {
    using Verdict = Candidates::Verdict;
    of_nodes_.LookAbove(tree, path);
    if (Skips(path) || !IsPlainPath(path)) return Verdict::kGone;  // it was moved there
    const int64_t now = MonoNs();
    const Result<files::FileFacts> facts = tree.Stat(path);
    if (!facts.ok()) {
      if (facts.status().code() == Code::kIo) {
        troubles_.NoteUnreadable(path, facts.status());  // a later reconciliation checks it again
      } else if (known_.contains(path)) {
        vanished_.try_emplace(path, now);  // it was deleted, or is no longer a regular file
      } else {
        auditor_.differing.erase(path);
        rewritten_.erase(path);
      }
      return Verdict::kGone;
    }
    recorder_.NoteThere(path, *facts);
    // Never record the canary of a wrong directory, which would then look like the right one.
    if (other_root_ && path == kCanaryFile) return Verdict::kDrop;
    const bool closed_since =
        WasRecordedOpen(path) && WriterOf(tree, path) == OpenForWriting::kNone;
    if (!Differs(path, *facts) && !closed_since) {
      unreadable_.erase(path);
      const bool written = watcher_.WriterOf(path) != OpenForWriting::kUnknown;
      return rereader_.Consider(path, *facts, written) ? Verdict::kWait : Verdict::kDrop;
    }
    if (!settling->IsStable(*facts, now, WallNs())) return Verdict::kWait;
    if (!settling->IsLongStable(now, WallNs()) && WriterOf(tree, path) != OpenForWriting::kNone) {
      return Verdict::kWait;
    }
    return Verdict::kReady;
  }

  // Sends one slice of the ready files. The next turn sends the next one, so that events and the
  // canary wait neither behind a long backlog nor behind a large file.
  Status RecordReady(const Tree& tree, const Status& space) {
    candidates_.Judge(
        [&](const std::string& path, SettleTimer* timer) { return Judge(tree, path, timer); });
    judged_ = true;
    if (!space.ok()) {
      no_space_ = space;
      candidates_.Defer("", MonoNs());
      return {};
    }
    recorder_.OfferWhatFits(&candidates_);
    if (!no_space_.ok() && candidates_.deferred() == 0 && !candidates_.HasRefused()) no_space_ = {};
    if (!candidates_.has_ready() && !recorder_.transfers().busy()) return {};
    const auto is_open = [&](const std::string& path) {
      return WriterOf(tree, path) == OpenForWriting::kSome;
    };
    const Result<Outcomes> outcomes = recorder_.Record(tree, &candidates_, is_open, vanished_);
    if (outcomes.status().code() == Code::kFull) {
      // Deletions and smaller files go on.
      no_space_ = recorder_.Defer(outcomes.status(), &candidates_);
      return recorder_.loaded() ? Status() : no_space_;
    }
    RETURN_IF_ERROR(outcomes.status());
    for (const auto& [path, status] : *outcomes) {
      switch (status.code()) {
        case Code::kOk: NoteRecorded(tree, path); break;
        case Code::kCorrupt:
          auditor_.NoteDamaged(path);
          rewritten_.erase(path);
          break;
        case Code::kUnavailable:
        case Code::kNotFound: candidates_.Touch(path); break;  // it is judged again
        default:
          candidates_.Erase(path);
          troubles_.NoteUnreadable(path, status);
          break;
      }
    }
    Report({});
    return {};
  }

  void NoteRecorded(const Tree& tree, const std::string& path) {
    // If its folder was moved while it travelled, no event has named this file.
    if (!tree.Stat(path).ok()) candidates_.Touch(path);
    rollback_.NoteRecorded(tree, path);
    if (candidates_.deferred() == 0) no_space_ = {};
    candidates_.NoteRecorded(path);
    vanished_.erase(path);
    unreadable_.erase(path);
    rewritten_.erase(path);
    facts_.audit_repaired += auditor_.differing.erase(path);
    ++facts_.recorded;
    facts_.recorded_us = WallUs();
    source_->on_recorded(path, known_.at(path));
    const int64_t mtime_ns = known_.at(path).mtime_ns;
    if (path == kCanaryFile) canary_.NoteRecorded(mtime_ns);
    if (!files::IsTimeLimit(mtime_ns)) return;
    source_->on_note(false, EncodePath(path) + ": its time is not within the years 1677 to 2262, " +
                                "so the nearest of these is recorded");
  }

  // ---- Recording deletions ----------------------------------------------------------------------

  Status DeleteVanished(const Tree& tree) {
    deleter_.CheckExcluded(tree, nullptr);
    Deleter::Turn turn{
        confirmed_, other_root_,
        watermark_.AdvanceDeletions(options_.settle_ms * kMsNs, candidates_, vanished_)};
    if (const auto rows_us = vanished_.empty() ? std::nullopt : source_->rows_until_us())
      turn.rows_ns = MonoNs() - (WallUs() - *rows_us) * 1'000;
    ASSIGN_OR_RETURN(const std::vector<std::string> paths, deleter_.Continue(tree, turn));
    facts_.deleted += paths.size();
    for (const std::string& path : paths) {
      auditor_.differing.erase(path);
      rewritten_.erase(path);
      if (!Skips(path)) rollback_.NoteRecorded(tree, path);
    }
    if (confirmed_ && !paths.empty()) SpendConfirmation(tree);
    return {};
  }

  // ---- Reporting --------------------------------------------------------------------------------

  // Publishes the result of the last step, and logs it if it is new.
  void Report(const Status& result, const char* state = "watching") {
    const Status& trouble = result.ok() ? no_space_ : result;
    failing_ = !trouble.ok();
    troubles_.NoteFailure(trouble.ok() ? canary_.trouble() : trouble);
    Publish(trouble.ok() ? state : "waiting");
  }

  void MeasureBacklog(int64_t now_ns) {
    if (!judged_ || (now_ns - facts_.measured_ns < kSecondNs && !candidates_.empty())) return;
    facts_.measured_ns = now_ns;
    const bool faulty = blind_ || failing_ || !candidates_.restless().empty();
    facts_.backlog = meter_.Measure({.waiting = candidates_.Sum(),
                                     .sent = recorder_.transfers().progress(),
                                     .starting = facts_.captured_us == 0,
                                     .behind = watermark_.IsHeldBack(now_ns),
                                     .faulty = faulty},
                                    now_ns);
  }

  void Publish(const char* state) {
    facts_.state = state;
    const int64_t now_ns = MonoNs();
    facts_.captured_us = watermark_.RecoveryPoint(now_ns, WallUs());
    facts_.departed_us = watermark_.DepartedUs();
    facts_.files = known_.size();
    facts_.pending = candidates_.size();
    facts_.fill = recorder_.fill();
    MeasureBacklog(now_ns);
    facts_.upload = recorder_.transfers().totals();
    troubles_.CountUnreadable();
    facts_.restless = candidates_.restless().size();
    facts_.unrecorded = files::FirstPaths({&unreadable_, &candidates_.restless()});
    facts_.unreadable_records = recorder_.unreadable();
    facts_.unsynced = recorder_.disk().failures();
    facts_.watches = watcher_.watches();
    facts_.unwatched = watcher_.unwatched();
    facts_.watch_error = watcher_.watch_error();
    facts_.auditing = auditor_.running();
    const std::lock_guard lock(source_->mutex_);
    source_->shown_ = facts_;
  }

  DocumentsSource* const source_;
  const files::SourceOptions& options_ = source_->options_;
  InotifyWatcher& watcher_ = source_->watcher_;
  SourceStatus facts_ = source_->status();
  NodeFolders of_nodes_;
  const mapping::Exclusion exclude_ = *mapping::Exclusion::Parse(options_.exclude);
  std::set<std::string> unreadable_;
  CaptureTroubles troubles_{&source_->on_note, &facts_, &unreadable_};
  Recorder recorder_;
  DirectoryWriter writer_;
  const files::KnownFiles& known_ = recorder_.known();
  PlaceRecorder places_{&recorder_, options_.Source(), options_.settle_ms* kMsNs,
                        [this](const std::string& path) { return Skips(path); }};
  Candidates candidates_{options_.settle_ms * kMsNs};
  Auditor auditor_{options_, source_->on_note, &recorder_, &candidates_, &facts_};
  Rereader rereader_{&known_, options_.audit_limit};
  std::set<std::string> rewritten_;  // they look as in the log, but may have another content
  ChangeHints hints_;
  std::map<std::string, int64_t> vanished_;  // when each was noticed, by the steady clock
  DeletionGate deletions_{&options_, &recorder_, &vanished_};
  Deleter deleter_{{options_, known_, deletions_, vanished_, candidates_, recorder_.disk(),
                    std::bind_front(&Capture::Skips, this),
                    std::bind_front(&CaptureTroubles::NoteLink, &troubles_),
                    std::bind_front(&CaptureTroubles::NoteHeld, &troubles_), source_->on_note}};
  ContentLineage lineage_{&candidates_, [this](const std::string& path) {
                            return files::IsOwnFile(path) || Skips(path) || !IsPlainPath(path);
                          }};
  RollbackWatch rollback_;
  Status no_space_;  // why files are deferred
  CtimeFilter ctimes_{{options_, recorder_, auditor_, rereader_, candidates_, unreadable_}};
  std::optional<Tree::Id> root_;       // only deletions in this directory are recorded
  std::optional<Tree::Id> last_root_;  // the last turn's directory
  std::set<std::string> last_mounts_;  // what was mounted below it
  bool other_root_ = false;            // the path leads to a directory other than root_
  ConfirmationFile confirmation_;
  bool confirmed_ = false;  // an operator has created a new confirmation file
  Watermark watermark_;
  bool blind_ = false;  // files may be hidden or unreadable, so the recovery point waits
  bool failing_ = false;
  bool judged_ = false;  // the sizes of the files that waited at the start are known
  BacklogMeter meter_{options_.upload_limit};
  int64_t scan_began_us_ = 0;
  int64_t scan_began_ns_ = 0;  // this time and the next ones are by the steady clock
  int64_t rested_at_ns_ = 0;   // another scan is no burden from then on
  // When the next full scan is due. 0: at once, and events may be missing, so nothing may be
  // concluded from their absence until that scan.
  int64_t reconcile_at_ns_ = 0;
  CanaryWriter canary_{&options_, &known_, &writer_, &facts_};
};

void DocumentsSource::Run(const std::stop_token& stop) {
  const std::stop_callback wake(stop, [this] { watcher_.Wake(); });
  const std::jthread asking([this](const std::stop_token& ends) { folder_watch_.Run(ends); });
  Capture(this, stop).Run(stop);
}

}  // namespace kembar::documents
