// SPDX-License-Identifier: Apache-2.0
#include "node/view/follower.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <span>
#include <utility>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "replicator/core/damage.h"

namespace kembar {
namespace {

constexpr uint64_t kFollowedAtOnce = 2'000;  // records

}  // namespace

void CommitFollower::Start() {
  thread_.After(std::chrono::milliseconds(0), [this] { Run(); });
}

void CommitFollower::Stop() {
  thread_.Stop();
  if (removing_.valid()) removing_.wait();
}

Status CommitFollower::status(const std::string& log) const {
  MutexLock lock(&mutex_);
  const auto failed = failed_.find(log);
  return failed == failed_.end() ? Status() : failed->second;
}

void CommitFollower::Reread(const std::string& log) {
  const MutexLock lock(&mutex_);
  reread_.insert(log);
}

// One round over the logs that are due. The engine reports a change only once, so a log that has
// failed or has more to read must put itself into `due_` again. Each round gives a log one turn, so
// a long catch-up does not starve the others.
void CommitFollower::Run() {
  bool more = false;
  std::map<std::string, Status> failed;
  const auto fail = [&](const std::string& log, const Status& why) {
    failed[log] = why;
    if (status(log).ToString() == why.ToString()) return;
    LogError("follow_failed log={} error=\"{}\"", log, why.ToString());
  };
  if (const Status removed = BeginRemovals(); !removed.ok()) fail("-", removed);
  for (const std::string& log : engine_->LogsSince(&seen_)) due_.try_emplace(log, false);
  MutexLock taking(&mutex_);
  const std::set<std::string> reread = std::exchange(reread_, {});
  taking.Unlock();
  for (const std::string& log : reread) {
    if (!engine_->Holds(log)) continue;
    due_.try_emplace(log, false);
    for (Fold* fold : folds_) to_rewind_.emplace(log, fold);
  }
  if (MonoMs() >= compare_at_ms_) {
    compare_at_ms_ = MonoMs() + options_.compare_ms;
    for (const std::string& log : engine_->Logs()) due_[log] = true;
  }
  for (const auto& [log, compare] : std::exchange(due_, {})) {
    const Result<bool> turn = Turn(log, compare);
    more = more || (turn.ok() && *turn);
    if (turn.ok()) continue;
    fail(log, turn.status());
    due_.try_emplace(log, compare);
  }
  {
    MutexLock lock(&mutex_);
    failed_ = std::move(failed);
  }
  thread_.After(std::chrono::milliseconds(more ? 0 : options_.turn_ms), [this] { Run(); });
}

// This thread gives no more records of removed logs to the folds: the engine does not list these
// logs, and they cannot be created again yet. Returns the error of the last attempt.
Status CommitFollower::BeginRemovals() {
  // This must come before the list is read. A list that is older than the end of the last attempt
  // could name a log that has been created again since.
  if (removing_.valid() &&
      removing_.wait_for(std::chrono::seconds(0)) == std::future_status::ready) {
    removal_ = removing_.get();
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> removed, engine_->store()->Removed());
  if (removed.empty()) return {};
  for (const std::string& log : removed) {
    due_.erase(log);
    catch_up_priorities_.erase(log);
  }
  if (!removing_.valid()) {
    removing_ = std::async(std::launch::async, &CommitFollower::FinishRemovals, this, removed);
  }
  return removal_;
}

Status CommitFollower::FinishRemovals(const std::vector<std::string>& logs) {
  for (const std::string& log : logs) {
    for (Fold* fold : folds_) RETURN_IF_ERROR(fold->Forget(log));
    RETURN_IF_ERROR(engine_->store()->FinishRemoval(log));
    LogInfo("log_removed log={}", log);
  }
  return {};
}

// Whether the folds of this log wait, because a catch-up needs the CPUs.
bool CommitFollower::YieldsToCatchUp(const std::string& log, uint64_t commit) {
  return catch_up_priorities_[log].IsOn(commit, MonoMs(), [&]() -> uint64_t {
    const Result<Engine::Statuses> statuses = engine_->ReadStatus(log);
    if (!statuses.ok()) return 0;  // the node stops, or the log is gone
    const ReplicaStatus& replica = statuses->begin()->second;
    if (replica.role != Role::kMirror) return 0;
    return replica.primary_last_index - std::min(replica.primary_last_index, replica.last_index);
  });
}

// Gives the next records of a log to the folds. Returns true if more can be read at once.
Result<bool> CommitFollower::Turn(const std::string& log, bool compare) {
  const uint64_t commit = engine_->CommitIndex(log), local = engine_->LocalIndex(log);
  if (YieldsToCatchUp(log, commit)) {
    due_.try_emplace(log, compare);
    return false;
  }
  std::map<std::pair<uint64_t, uint64_t>, std::vector<Fold*>> ways;  // by their start and end
  Status failed;  // the error of one fold; the others go on
  const bool indexed = engine_->store()->CheckIndexed(log).ok();
  if (!indexed) due_.try_emplace(log, false);
  for (Fold* fold : folds_) {
    if (!indexed && fold != options_.needs_no_index) continue;
    const uint64_t last = fold == options_.needs_commit ? commit : local;
    const Result<uint64_t> position = PositionOf(fold, log, last, compare);
    if (position.ok()) ways[{*position, last}].push_back(fold);
    if (!position.ok()) failed = position.status();
  }
  bool more = false;
  bool waits = false;
  for (const auto& [way, folds] : ways) {
    const auto [position, last] = way;
    if (position >= last) continue;
    const Result<std::vector<SharedBatch>> batches = Read(log, position + 1, last);
    if (batches.status().code() == Code::kNotFound) {  // the log has just been truncated
      due_.try_emplace(log, false);
      return false;
    }
    RETURN_IF_ERROR(batches.status());
    const Applied end{batches->back()->last_index(), batches->back()->root};
    ASSIGN_OR_RETURN(std::vector<RecordView> records, ViewRecords(*batches->front()));
    for (const SharedBatch& batch : std::span(*batches).subspan(1)) {
      ASSIGN_OR_RETURN(std::vector<RecordView> some, ViewRecords(*batch));
      std::move(some.begin(), some.end(), std::back_inserter(records));
    }
    for (Fold* fold : folds) {
      // A fold takes records only if they continue the very history that it has applied.
      if (fold->applied(log).root != batches->front()->prev_root) {
        due_[log] = true;  // the next turn compares and rewinds it
        more = true;
        continue;
      }
      Status applied = fold->Apply(log, records, end);
      if (applied.ok()) {
        more = more || end.index < last;
      } else if (applied.code() == Code::kUnavailable) {
        waits = true;
      } else {
        failed = std::move(applied);
      }
    }
  }
  RETURN_IF_ERROR(failed);
  if (more || waits) due_.try_emplace(log, false);
  return more;
}

// Returns the index of the last record that the fold has applied. Rewinds it first if necessary.
Result<uint64_t> CommitFollower::PositionOf(Fold* fold, const std::string& log, uint64_t commit,
                                            bool compare) {
  const Applied applied = fold->applied(log);
  // After a start the commit index may be too low for a while, although the fold is right.
  const bool repaired = to_rewind_.contains({log, fold});
  if (!repaired && !compare && applied.index <= commit) return applied.index;
  const LogStore& store = *engine_->store();
  const Result<Digest> root = store.RootAt(log, applied.index);
  if (!repaired && root.ok() && *root == applied.root) return applied.index;
  // If the disk has lost that root, the fold goes back to a position where the log can be read.
  const Code code = root.status().code();
  if (!root.ok() && code != Code::kNotFound && code != Code::kCorrupt) return root.status();
  ASSIGN_OR_RETURN(const Digest committed, store.RootAt(log, commit));
  RETURN_IF_ERROR(fold->Rewind(log, {commit, committed}));
  to_rewind_.erase({log, fold});
  return fold->applied(log).index;
}

Result<std::vector<SharedBatch>> CommitFollower::Read(const std::string& log, uint64_t from,
                                                      uint64_t commit) const {
  const RecentBatches& recent = engine_->recent();
  std::vector<SharedBatch> batches = recent.Read(log, from, commit, options_.read_bytes);
  // Each fold walks all these records, so they should fit into the CPU's cache.
  const auto is_far = [from](const SharedBatch& batch) {
    return batch->first_index != from && batch->last_index() - from >= kFollowedAtOnce;
  };
  std::erase_if(batches, is_far);
  if (!batches.empty()) return batches;
  // This read ends where a batch in memory begins, so that the next one needs no store.
  const uint64_t to = std::min(commit, recent.NextBegin(log, from) - 1);
  Result<FrameBatch> batch = ReadPastDamage(*engine_->store(), log, from, to, options_.read_bytes);
  RETURN_IF_ERROR(batch.status());
  batches.push_back(std::make_shared<const FrameBatch>(*std::move(batch)));
  return batches;
}

}  // namespace kembar
