// SPDX-License-Identifier: Apache-2.0
// source.cc — see source.h: the loop, the reconciliation and the events.
#include "tools/documents/source.h"

#include <unistd.h>

#include <algorithm>
#include <chrono>

#include "node/service/clock.h"
#include "replicator/schema/percent.h"
#include "tools/documents/fetch.h"

namespace kembar::documents {
namespace {

constexpr int64_t kRetryMs = 1'000;
// Some file systems store times this coarsely, so a restored file may differ from its record.
constexpr int64_t kCoarseNs = 2 * kSecondNs;

}  // namespace

DocumentsSource::DocumentsSource(SourceOptions options, std::vector<std::string> nodes,
                                 std::string log, capture::Mapping mapping)
    : options_(std::move(options)),
      recording_{.nodes = std::move(nodes),
                 .log = std::move(log),
                 .source = options_.Source(),
                 .upload = {.bytes_per_s = options_.upload_limit}},
      mapping_(std::move(mapping)),
      candidates_(options_.settle_ms * kMsNs) {
  for (const std::string& text : options_.exclude) {
    exclude_.push_back(*capture::PathPattern::Parse(text));
  }
  facts_.source = options_.Source();
  facts_.started_us = WallUs();
  shown_ = facts_;
}

SourceStatus DocumentsSource::status() const {
  const std::lock_guard lock(mutex_);
  return shown_;
}

bool DocumentsSource::Skips(const std::string& path) const {
  if (IsOwnFile(path) && path != kCanaryFile) return true;
  return std::any_of(
      exclude_.begin(), exclude_.end(),
      [&path](const capture::PathPattern& pattern) { return pattern.Matches(path, nullptr); });
}

void DocumentsSource::Run(std::stop_token stop) {
  recorder_ = std::make_unique<Recorder>(recording_, &mapping_, stop);
  recorder_->on_waiting = [this](const Status& why) {
    Publish(why.ok() ? "watching" : "waiting", why);
  };
  const std::stop_callback wake(stop, [this] {
    const std::lock_guard lock(mutex_);
    if (watcher_) watcher_->Wake();
  });
  audit_at_ns_ = MonoNs() + options_.audit_every_s * kSecondNs;
  while (!stop.stop_requested()) {
    const Status status = Turn();
    if (stop.stop_requested()) break;
    Publish(status.ok() ? "watching" : "waiting", status);
    const std::chrono::milliseconds wait(status.ok() ? WaitMs() : kRetryMs);
    if (watcher_) {
      watcher_->Wait(wait, &hints_);
    } else {
      client::WaitUnlessStopped(stop, std::chrono::steady_clock::now() + wait);
    }
  }
  Publish("stopped", Status::Ok());
}

// All of a turn happens in the directory that was there when it began, even if another one is
// mounted over it meanwhile.
Status DocumentsSource::Turn() {
  if (!watcher_) {
    ASSIGN_OR_RETURN(auto watcher, make_watcher());
    const std::lock_guard lock(mutex_);
    watcher_ = std::move(watcher);
  }
  if (!recorder_->loaded()) {
    RETURN_IF_ERROR(recorder_->Load());
    reconcile_at_ns_ = 0;
    unproven_ = true;
  }
  ASSIGN_OR_RETURN(const Tree tree, OpenTree());
  TakeHints(tree, std::exchange(hints_, {}));
  RETURN_IF_ERROR(RefuseStaleTree(tree));
  if (MonoNs() >= reconcile_at_ns_) RETURN_IF_ERROR(Reconcile(tree));
  if (options_.canary_every_s > 0 && MonoNs() >= canary_at_ns_) {
    // Report the error but continue: the agent may have no right to write here.
    const Status canary = WriteCanary(tree);
    canary_trouble_ = canary.ok() ? "" : "canary: " + canary.message();
    canary_at_ns_ = MonoNs() + options_.canary_every_s * kSecondNs;
  }
  RETURN_IF_ERROR(RecordReady(tree));
  RETURN_IF_ERROR(DeleteVanished(tree));
  RETURN_IF_ERROR(AuditTurn(tree));
  // Removes an unused confirmation. Otherwise it would confirm the next loss.
  if (confirmed_ && vanished_.empty() && MonoNs() < reconcile_at_ns_) SpendConfirmation(tree);
  if (candidates_.empty() && vanished_.empty()) facts_.caught_up_us = WallUs();
  return Status::Ok();
}

Result<Tree> DocumentsSource::OpenTree() {
  ASSIGN_OR_RETURN(Tree tree, Tree::Open(options_.dir));
  const Result<FileFacts> confirmation = tree.Stat(kConfirmFile);
  confirmed_ = confirmation.ok() && spent_ != *confirmation;
  const Tree::Id root = tree.id();
  // If the directory contains the log's canary, it is the right one and was mounted late.
  other_root_ = root_ && *root_ != root && !HasKnownCanary(tree) && !confirmed_;
  if (!other_root_ && root_ != root) {
    root_ = root;
    canary_at_ns_ = 0;  // write a canary now: it may have been refused before
  }
  // A mount raises no inotify event, so look at everything again.
  if (reconciled_ && *reconciled_ != root) {
    reconcile_at_ns_ = 0;
    unproven_ = true;
  }
  return tree;
}

bool DocumentsSource::HasKnownCanary(const Tree& tree) const {
  const auto known = recorder_->known().find(kCanaryFile);
  const Result<FileFacts> canary = tree.Stat(kCanaryFile);
  return known != recorder_->known().end() && canary.ok() && known->second.size == canary->size &&
         known->second.mtime_ns == canary->mtime_ns;
}

// Only this source writes canaries, and it writes them to the directory before the log. So if the
// log's canary is newer, another agent uses the same name, or this directory is an old copy. Old
// files must not become the newest versions in the log.
Status DocumentsSource::RefuseStaleTree(const Tree& tree) {
  if (!unproven_) return Status::Ok();
  const auto known = recorder_->known().find(kCanaryFile);
  const Result<FileFacts> canary = tree.Stat(kCanaryFile);
  unproven_ = known != recorder_->known().end() && canary.ok() &&
              canary->mtime_ns + kCoarseNs < known->second.mtime_ns && !confirmed_;
  facts_.needs_operator = unproven_;
  if (!unproven_) return Status::Ok();
  return {Code::kPrecondition,
          "nothing is recorded: the log has a newer canary file than " + options_.dir +
              ", so another agent captures as " + options_.Source() +
              ", or this is an old copy of the directory",
          "stop the other agent; if this is the right directory: touch " + options_.dir + "/" +
              kConfirmFile};
}

void DocumentsSource::SpendConfirmation(const Tree& tree) {
  confirmed_ = false;
  const Result<FileFacts> facts = tree.Stat(kConfirmFile);
  if (!facts.ok()) return;
  spent_ = *facts;  // it is used now, even if we cannot remove the file
  const Result<Fd> root = tree.OpenDirectory("");
  if (root.ok()) unlinkat(root->get(), kConfirmFile, 0);
}

Tree::Visitor DocumentsSource::WatchingVisitor() {
  return {.skip = [this](const std::string& path) { return Skips(path); },
          .entered = [this](const std::string& path, int fd) { watcher_->Watch(path, fd); }};
}

// Scans the whole tree with new watches, and so finds everything that events missed. Files and
// deletions that were noticed before keep their time, so that a file that never settles cannot
// delay deletions for ever.
Status DocumentsSource::Reconcile(const Tree& tree) {
  Publish("reconciling", Status::Ok());
  RETURN_IF_ERROR(watcher_->Reset());
  TreeScan scan;
  tree.Scan("", WatchingVisitor(), &scan);
  candidates_.EraseIf([&](const std::string& path) {
    const auto at = scan.files.find(path);
    return at == scan.files.end() || !Differs(path, at->second);
  });
  for (const auto& [path, facts] : scan.files) {
    if (Differs(path, facts)) candidates_.Add(path);
  }
  if (vanished_.empty()) lost_lately_ = 0;
  const std::vector<std::string> vanished = Vanished(recorder_->known(), "", scan);
  std::erase_if(vanished_, [&vanished](const auto& entry) {
    return !std::binary_search(vanished.begin(), vanished.end(), entry.first);
  });
  NoteVanished(vanished);
  std::erase_if(unreadable_, [&](const std::string& path) { return !scan.linked.contains(path); });
  for (const std::string& path : scan.linked) NoteLink(path);
  unreadable_.insert(scan.unreadable.begin(), scan.unreadable.end());
  reconciled_ = tree.id();
  reconcile_at_ns_ = MonoNs() + options_.reconcile_every_s * kSecondNs;
  ++facts_.reconciliations;
  facts_.reconciled_us = WallUs();
  facts_.symlinks = scan.symlinks;
  facts_.special = scan.special;
  return NoteMounts(scan);
}

// Finds directories that are no longer mounted: all their files seem to be deleted. The log
// remembers what was mounted, because a disk can be missing after a restart. A directory that has
// all its files without a mount needs none any more, for example at the other site.
Status DocumentsSource::NoteMounts(const TreeScan& scan) {
  unmounted_ = recorder_->mounts();
  std::erase_if(unmounted_, [&](const std::string& mount) {
    const KnownFiles& known = recorder_->known();
    return scan.mounts.contains(mount) ||
           std::none_of(known.lower_bound(mount), known.end(), [&](const auto& file) {
             return IsBelow(file.first, mount) && !scan.files.contains(file.first);
           });
  });
  std::set<std::string> mounts = scan.mounts;
  mounts.insert(unmounted_.begin(), unmounted_.end());
  return mounts == recorder_->mounts() ? Status::Ok() : recorder_->RecordMounts(std::move(mounts));
}

bool DocumentsSource::Differs(const std::string& path, const FileFacts& facts) const {
  const auto known = recorder_->known().find(path);
  return known == recorder_->known().end() || !IsAsKnown(known->second, facts) ||
         known->second.package != recorder_->PackageOf(path) || differing_.contains(path);
}

void DocumentsSource::NoteVanished(const std::vector<std::string>& paths) {
  for (const std::string& path : paths) {
    // A file that the configuration excludes was not deleted.
    if (!Skips(path)) vanished_.try_emplace(path, MonoNs());
  }
}

void DocumentsSource::NoteUnreadable(const std::string& path, const std::string& why) {
  if (unreadable_.insert(path).second && on_note) {
    on_note(false, EncodePath(path) + " cannot be recorded: " + why);
  }
}

// The files behind a link may be used as before, but they are not captured.
void DocumentsSource::NoteLink(const std::string& path) {
  NoteUnreadable(path,
                 "it is a symbolic link, which is not followed; mount its target there instead");
}

void DocumentsSource::TakeHints(const Tree& tree, const Hints& hints) {
  if (hints.lost) {
    reconcile_at_ns_ = 0;
    ++facts_.events_lost;
  }
  for (const std::string& path : hints.files) {
    if (Skips(path)) continue;
    if (IsPlainPath(path)) {
      candidates_.Touch(path);
    } else {
      unreadable_.insert(ShortPath(path));
    }
  }
  if (reconcile_at_ns_ == 0) return;  // everything is scanned anyway
  for (const std::string& path : hints.directories) ScanDirectory(tree, path);
}

// Checks one directory that was created, moved or deleted, with everything in it.
void DocumentsSource::ScanDirectory(const Tree& tree, const std::string& path) {
  if (Skips(path)) return;
  TreeScan scan;
  tree.Scan(path, WatchingVisitor(), &scan);
  for (const auto& [file, facts] : scan.files) {
    if (Differs(file, facts)) candidates_.Add(file);
  }
  for (const std::string& directory : scan.unreadable) unreadable_.insert(directory);
  NoteVanished(Vanished(recorder_->known(), path, scan));
}

int64_t DocumentsSource::WaitMs() const {
  if (candidates_.has_ready()) return 0;
  const int64_t now = MonoNs();
  int64_t until = reconcile_at_ns_ - now;
  if (options_.canary_every_s > 0) until = std::min(until, canary_at_ns_ - now);
  if ((options_.audit_every_s > 0 || audit_) && !other_root_) {
    until = std::min(until, audit_at_ns_ - now);
  }
  if (!candidates_.empty() || !vanished_.empty()) {
    until = std::min(until, std::clamp(options_.settle_ms / 4, int64_t{20}, int64_t{500}) * kMsNs);
  }
  return std::max<int64_t>(until / kMsNs, 0) + 1;
}

void DocumentsSource::NoteChange(std::string* last, const std::string& now,
                                 const char* over) const {
  if (now == *last) return;
  *last = now;
  if (on_note) on_note(now.empty(), now.empty() ? over : now);
}

void DocumentsSource::Publish(const char* state, const Status& trouble) {
  // During a reconciliation, we do not know yet whether the trouble is over.
  if (!trouble.ok() || state != std::string_view("reconciling")) {
    NoteChange(&facts_.trouble, trouble.ok() ? canary_trouble_ : trouble.ToString(),
               "the capture works again");
  }
  const UploadTotals totals = recorder_->totals();
  facts_.state = state;
  facts_.files = recorder_->known().size();
  facts_.pending = candidates_.size();
  facts_.bytes_sent = totals.bytes_sent;
  facts_.chunks_sent = totals.sent;
  facts_.chunks_known = totals.chunks - std::min(totals.chunks, totals.sent);
  facts_.unreadable = unreadable_.size();
  facts_.unreadable_records = recorder_->unreadable();
  facts_.watches = watcher_ ? watcher_->watches() : 0;
  facts_.unwatched = watcher_ ? watcher_->unwatched() : 0;
  facts_.auditing = audit_ != nullptr;
  const std::lock_guard lock(mutex_);
  shown_ = facts_;
}

}  // namespace kembar::documents
