// SPDX-License-Identifier: Apache-2.0
#include "node/erasure/erasure_runner.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "replicator/checkpoints/kept_notes.h"

namespace kembar {
namespace {

constexpr std::chrono::milliseconds kErasureTurn{500};
constexpr std::chrono::milliseconds kAwaitLedgerStep{20};
constexpr int64_t kAwaitLedgerMs = 5'000;

}  // namespace

// One log's ErasureCoordinator, and the node as that coordinator sees it.
class ErasureRunner::Host final : public ErasureHost {
 public:
  Host(ErasureRunner* owner, const std::string& log)
      : owner_(*owner), log_(log), coordinator_(owner->engine_->store(), log, this, MonoMs()) {}

  // `last`: the log is gone, so no later call runs.
  Status With(const std::function<Status(ErasureCoordinator*)>& call, bool last = false) {
    const MutexLock lock(&keeping_);
    if (removed_) return {Code::kNotFound, Msg("log {} was removed", {log_})};
    removed_ = last;
    Status status = call(&coordinator_);
    const MutexLock of_owner(&owner_.mutex_);
    owner_.LogOf(log_).busy = coordinator_.busy();
    return status;
  }

  // Only the runner's thread calls this.
  void Poll(bool changed) {
    const Status polled =
        With([changed](ErasureCoordinator* coordinator) { return coordinator->Poll(changed); });
    if (std::exchange(fault_, polled.ToString()) != polled.ToString() && !polled.ok()) {
      LogError("release_fails log={} error=\"{}\"", log_, fault_);
    }
  }

  int64_t NowMs() override { return MonoMs(); }

  Result<ErasureFacts> Facts() override {
    ErasureFacts facts;
    facts.node = owner_.options_.node;
    facts.wall_s = WallUs() / 1'000'000;
    facts.wait_ms = owner_.wait_s() * 1'000;
    ASSIGN_OR_RETURN(Engine::Statuses statuses, owner_.engine_->ReadStatus(log_));
    facts.status = std::move(statuses.at(log_));
    facts.keys = owner_.notary_->Keys(log_);
    if (const Result<CheckpointNote> note = owner_.notary_->Cosigned(log_); note.ok()) {
      facts.cosigned_to = note->checkpoint.size;
    }
    // A record that the ledger could not read may name any chunk.
    if (owner_.ledgers_->FirstUnreadable(log_) == 0)
      facts.ledger_to = owner_.ledgers_->Covers(log_);
    facts.recovering = owner_.blobs_->recovering(log_);
    facts.peer_holdings = owner_.ledgers_->HoldingsOfPeers(log_);
    for (const Alarm& alarm : owner_.notary_->FactsOf(log_, facts.status).alarms) {
      if (!alarm.key.empty()) facts.dispute = AlarmText({alarm.condition, alarm.values});
    }
    return facts;
  }

  Result<std::vector<OwnCosignature>> Cosignatures() override {
    ASSIGN_OR_RETURN(const KeptCheckpoints kept, owner_.notary_->Kept(log_));
    const std::string& node = owner_.options_.node;
    std::vector<OwnCosignature> own;
    for (const CheckpointNote& one : kept.notes) {
      if (!IsCosignedBy(one.note, node)) continue;
      own.push_back({one.checkpoint.size, CosignedAt(one.note, node)});
    }
    return own;
  }

  Result<std::string> Seal(std::string_view text) override { return owner_.notary_->Seal(text); }

  Status Save(const std::string& name, std::string value) override {
    return owner_.Save(log_ + "/" + name, std::move(value));
  }

  void Publish(const ErasureNews& news) override {
    owner_.ledgers_->SetErasures(log_, news);  // first, so that later steps leave the new marks
    owner_.blobs_->NoteAsks(log_, news.notes_asks);
    const MutexLock lock(&owner_.mutex_);
    owner_.LogOf(log_).alarms = news.alarms;
    owner_.LogOf(log_).due = news.due;
  }

  void Append(Draft draft) override {
    AppendRequest request{.source = "node/" + owner_.options_.node, .drafts = {std::move(draft)}};
    const auto last = owner_.engine_->store()->LastPosition(log_, request.source, UINT64_MAX);
    request.position = (last.ok() ? last->position : 0) + 1;  // a wrong one is refused
    owner_.engine_->Append(log_, std::move(request), [log = log_](const Reply& reply) {
      if (reply.status.ok()) return;
      LogWarning("release_not_recorded log={} error=\"{}\"", log, reply.status.ToString());
    });
  }

  Result<std::vector<Digest>> Missing(std::span<const Digest> chunks) override {
    return owner_.blobs_->Missing(log_, chunks);
  }
  Result<std::vector<uint64_t>> DocumentsWith(const Digest& chunk) override {
    return owner_.blobs_->DocumentsWith(log_, chunk);
  }
  Status Unname(std::span<const DocumentChunks> documents) override {
    return owner_.ledgers_->Unname(log_, documents);
  }
  Status RestartLedger() override {
    LogWarning("release_lapsed log={}", log_);
    return owner_.ledgers_->Restart(log_);
  }
  Status Delete(std::span<const Digest> chunks, bool again, uint64_t ledger_to) override {
    RETURN_IF_ERROR(owner_.ledgers_->DeleteErased(log_, chunks, again, ledger_to));
    if (!again) LogWarning("contents_released log={} chunks={}", log_, chunks.size());
    return {};
  }

 private:
  ErasureRunner& owner_;
  const std::string log_;
  std::string fault_;  // of the last poll
  Mutex keeping_;      // taken before the runner's locks
  ErasureCoordinator coordinator_ GUARDED_BY(keeping_);
  bool removed_ GUARDED_BY(keeping_) = false;
};

ErasureRunner::ErasureRunner(ErasureRunnerOptions options, Engine* engine, BlobStore* blobs,
                             DocumentLedgers* ledgers, CheckpointNotary* notary)
    : options_(std::move(options)),
      engine_(engine),
      blobs_(blobs),
      ledgers_(ledgers),
      notary_(notary),
      file_(options_.data + "/checkpoints/releases") {}

ErasureRunner::~ErasureRunner() = default;

ErasureRunner::Log& ErasureRunner::LogOf(const std::string& log) {
  Log& known = logs_[log];
  if (known.host == nullptr) known.host = std::make_shared<Host>(this, log);
  return known;
}

void ErasureRunner::Start() {
  MutexLock of_file(&file_mutex_);
  const Result<size_t> lost_lines = file_.Load();
  unreadable_ = lost_lines.status();
  std::map<std::string, std::map<std::string, std::string>> saved;  // by log
  for (const auto& [name, value] : file_.values()) {
    // A name in the file is "LOG/NAME"; see Host::Save.
    const size_t slash = name.rfind('/');
    if (slash != name.npos) saved[name.substr(0, slash)][name.substr(slash + 1)] = value;
  }
  const bool damaged = voiding_ = !lost_lines.ok() || *lost_lines > 0;
  of_file.Unlock();
  if (damaged) LogWarning("release_signatures_void error=\"{}\"", "their file is damaged");
  for (const std::string& log : engine_->Logs()) {
    const Status started = With(log, [&](ErasureCoordinator* coordinator) {
      return coordinator->Start(saved[log], damaged);
    });
    if (!started.ok()) LogError("release_fails log={} error=\"{}\"", log, started.ToString());
  }
  of_file.Lock();
  voiding_ = false;
  if (const Status synced = file_.Sync(); !synced.ok()) {
    LogError("release_fails error=\"{}\"", synced.ToString());
  }
  thread_.Every(kErasureTurn, [this] { Turn(); });
}

void ErasureRunner::Stop() {
  thread_.Stop();
  MutexLock lock(&mutex_);
  const std::map<std::string, Log> logs = logs_;
  lock.Unlock();
  for (const auto& [log, known] : logs) {
    const Status saved =
        known.host->With([](ErasureCoordinator* coordinator) { return coordinator->SaveWaits(); });
    if (!saved.ok()) LogError("release_fails log={} error=\"{}\"", log, saved.ToString());
  }
}

Status ErasureRunner::Save(const std::string& name, std::string value) {
  const MutexLock lock(&file_mutex_);
  RETURN_IF_ERROR(unreadable_);
  file_.Set(name, std::move(value));
  return voiding_ ? Status() : file_.Sync();
}

void ErasureRunner::Turn() {
  std::vector<std::pair<std::shared_ptr<Host>, bool>> due;
  {
    const MutexLock lock(&mutex_);
    for (auto& [log, known] : logs_) {
      if (!engine_->store()->CheckIndexed(log).ok()) continue;
      if (known.changed || known.busy) due.emplace_back(known.host, known.changed);
      known.changed = false;
    }
  }
  for (const auto& [host, changed] : due) host->Poll(changed);
}

Status ErasureRunner::With(const std::string& log,
                           const std::function<Status(ErasureCoordinator*)>& call) {
  MutexLock lock(&mutex_);
  const std::shared_ptr<Host> host = LogOf(log).host;
  lock.Unlock();
  return host->With(call);
}

void ErasureRunner::AwaitLedger(const std::string& log) {
  const uint64_t commit = engine_->CommitIndex(log);
  const int64_t until_ms = MonoMs() + kAwaitLedgerMs;
  while (ledgers_->applied(log).index < commit && MonoMs() < until_ms) {
    MutexLock lock(&mutex_);
    never_.WaitUntil(&lock, Workers::Clock::now() + kAwaitLedgerStep);
  }
}

std::vector<Alarm> ErasureRunner::AlarmsOf(const std::string& log) const {
  const MutexLock lock(&mutex_);
  const auto known = logs_.find(log);
  return known == logs_.end() ? std::vector<Alarm>() : known->second.alarms;
}

bool ErasureRunner::IsDue(const std::string& log) const {
  const MutexLock lock(&mutex_);
  const auto known = logs_.find(log);
  return known != logs_.end() && known->second.due;
}

// ---- The fold ----------------------------------------------------------------------------------

Applied ErasureRunner::applied(const std::string& log) const {
  const MutexLock lock(&mutex_);
  const auto known = logs_.find(log);
  return known == logs_.end() ? Applied() : known->second.applied;
}

Status ErasureRunner::Apply(const std::string& log, std::span<const RecordView> records,
                            const Applied& end) {
  const bool concerned = std::ranges::any_of(records, [](const RecordView& record) {
    // Index 0 is a record that is damaged here. It may be anything.
    return record.index == 0 || IsControl(record.kind) || ErasureOrders::Concerns(record);
  });
  const MutexLock lock(&mutex_);
  Log& known = LogOf(log);
  known.applied = end;
  known.changed = known.changed || concerned;
  return {};
}

Status ErasureRunner::Rewind(const std::string& log, const Applied& committed) {
  const MutexLock lock(&mutex_);
  Log& known = LogOf(log);
  known.applied = committed;
  known.changed = true;
  return {};
}

Status ErasureRunner::Forget(const std::string& log) {
  MutexLock lock(&mutex_);
  const std::shared_ptr<Host> host = LogOf(log).host;
  lock.Unlock();
  // This waits for a step that is under way. It fails only if an earlier call has done so.
  host->With([](ErasureCoordinator* /*keeper*/) { return Status(); }, /*last=*/true).IgnoreError();
  blobs_->NoteAsks(log, false);
  lock.Lock();
  logs_.erase(log);
  lock.Unlock();
  const MutexLock of_file(&file_mutex_);
  const std::map<std::string, std::string> values = file_.values();
  for (const auto& [name, value] : values) {
    if (name.substr(0, name.rfind('/')) == log) file_.Set(name, {});
  }
  return unreadable_.ok() ? file_.Sync() : Status();
}

}  // namespace kembar
