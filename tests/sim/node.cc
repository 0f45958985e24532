// SPDX-License-Identifier: Apache-2.0
// node.cc — see node.h.
#include "tests/sim/node.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "replicator/log/items.h"
#include "replicator/schema/protocols.h"
#include "tests/sim/words.h"
#include "tests/sim/world.h"

namespace kembar::sim {
namespace {

constexpr int64_t kWallBaseUs = 1'563'000'000'000'000;  // July 2019
constexpr int64_t kTurnUs = 30;
constexpr int64_t kWriteUs = 100;
constexpr int64_t kSyncUs = 500;
constexpr int64_t kSlowSyncUs = 400'000;
constexpr int64_t kReadUs = 400;
constexpr int64_t kTickMs = 100;

}  // namespace

Node::Node(World* world, std::string name)
    : world_(world),
      name_(std::move(name)),
      store_("uuid-" + name_),
      queue_(world->options().group_bytes_max) {
  store_.hold_writes(true);
}

void Node::set_clock(int64_t wall_offset_us) {
  wall_offset_us_ = wall_offset_us;
  for (const std::string& log : world_->options().logs)
    world_->truth(log).OnClockSet(name_, now().wall_us);
}

Now Node::now() const {
  const int64_t us = world_->now_us();
  return {.mono_ms = us / 1000 + us * drift_per_mille_ / 1'000'000,
          .wall_us = kWallBaseUs + us + wall_offset_us_};
}

void Node::Later(int64_t delay_us, std::function<void()> action) {
  world_->After(delay_us, [this, incarnation = incarnation_, action = std::move(action)] {
    if (incarnation == incarnation_) action();
  });
}

// ---- Life and death ----------------------------------------------------------------------------

void Node::Start() {
  if (up()) return;
  ++incarnation_;
  ReplicaOptions options = world_->options().replica;
  options.self = name_;
  options.address = name_ + ":7000";
  pump_ = std::make_unique<Pump>(std::move(options), &store_, this, /*check_invariants=*/true);
  paused_ = stopped_ = false;
  shown_.clear();
  for (const std::string& peer : world_->options().nodes) {
    const bool is_older = world_->options().older.contains(peer);
    pump_->NoteProtocol({peer, is_older ? kOldestProtocol : kNewestProtocol}, now());
  }
  for (const std::string& log : world_->options().logs) {
    const Recovered recovered = *store_.Recover(log);
    world_->truth(log).OnRestart(name_, recovered);
    if (world_->saying(true)) {
      world_->Say(name_ + ": starts with " + N(recovered.last_index) + " records", true);
    }
    if (Status status = pump_->Open(log, now()); !status.ok()) {
      Fail(name_ + " cannot recover: " + status.ToString());
    }
    Observe(log);
  }
  PlanTick();
}

void Node::Crash(size_t keep) {
  if (!up()) return;
  if (keep > 0) {
    for (const LogWrite& write : writing_) {
      world_->truth(write.log).OnSynced(name_, write, store_);
    }
  }
  store_.Crash(keep);
  size_t under_way = writing_.size();
  while (!queue_.empty()) under_way += queue_.TakeGroup().size();
  if (world_->saying(true)) {
    world_->Say(name_ + ": crashes, " + N(under_way) + " writes under way, " +
                    N(keep > 0 ? writing_.size() : 0) + " kept",
                true);
  }
  ++incarnation_;
  pump_.reset();
  inbox_.clear();
  writing_.clear();
  turn_planned_ = disk_planned_ = paused_ = stopped_ = false;
  world_->network().OnDown(name_);
}

void Node::Wipe() {
  if (world_->saying(true)) world_->Say(name_ + ": gets a new, empty disk", true);
  store_.Wipe();
  corrupt_ = false;
  for (const std::string& log : world_->options().logs) world_->truth(log).OnWiped(name_);
}

bool Node::has_documents() const { return world_->now_us() >= documents_from_us_; }

void Node::SaveDisk() {
  if (corrupt_) return;
  saved_ = store_.Save();
  saved_reigns_ = saved_alone_ = false;
  for (const std::string& log : world_->options().logs) {
    world_->truth(log).OnSaved(name_);
    if (!up() || status(log).primary != name_) continue;
    saved_reigns_ = true;
    saved_alone_ |= status(log).control.config.RequiredMirrors() == 0;
  }
}

void Node::RestoreDisk() {
  if (world_->saying(true)) world_->Say(name_ + ": gets an old disk back", true);
  store_.Restore(*saved_);
  went_back_ = true;
  for (const std::string& log : world_->options().logs) world_->truth(log).OnRestored(name_);
}

void Node::Pause() {
  if (!up() || paused_) return;
  paused_ = true;
  if (world_->saying(true)) world_->Say(name_ + ": is paused", true);
}

void Node::Resume() {
  if (!up() || !paused_) return;
  paused_ = false;
  woke_us_ = world_->now_us();
  if (world_->saying(true)) {
    world_->Say(name_ + ": wakes, " + N(inbox_.size()) + " events waiting", true);
  }
  PlanTurn();
}

// ---- Turns -------------------------------------------------------------------------------------

void Node::Enqueue(std::function<void()> item) {
  if (!up()) return;
  inbox_.push_back(std::move(item));
  PlanTurn();
}

void Node::Post(Event event, const std::string& log) {
  Enqueue([this, log, event = std::move(event)] { Take(log, event); });
}

void Node::PostConnection(const std::string& peer, bool connected) {
  Enqueue([this, peer, connected] { pump_->SetConnected(peer, connected, now()); });
}

// Every third full disk still has some spare space.
void Node::PostDiskFull(bool full) {
  const bool has_spare = world_->now_us() / kSecond % 3 == 1;
  const DiskSpace space{full ? "disk nearly full" : "", has_spare ? uint64_t{8} << 10 : 0};
  Enqueue([this, space] { pump_->SetRefused(space, {}, now()); });
}

// A primary that goes on without a promise cannot fetch what its disk has forgotten. In an honest
// run the node knows of that, as it does of a lost end.
void Node::PostCallerWaits(const std::string& log) {
  if (!clients_cut_ && !(went_back_ && world_->options().honest)) Post(CallerWaits{}, log);
}

void Node::PostQuery(std::function<void(const ReplicaStatus&)> answer, const std::string& log) {
  Enqueue([this, log, answer = std::move(answer)] { answer(status(log)); });
}

void Node::PlanTick() {
  // What happens meanwhile may bring the next tick forward.
  const int64_t wait_ms = std::clamp<int64_t>(pump_->next_tick_ms() - now().mono_ms, 1, kTickMs);
  Later(world_->Delay(wait_ms * kMs), [this] {
    Enqueue([this] {
      pump_->Tick(now());
      ticked_ = true;
      PlanTick();
    });
  });
}

void Node::PlanTurn() {
  if (turn_planned_ || paused_ || inbox_.empty()) return;
  turn_planned_ = true;
  Later(world_->Delay(kTurnUs), [this] {
    turn_planned_ = false;
    if (!paused_) Turn();
  });
}

void Node::Turn() {
  while (!inbox_.empty()) {
    const std::function<void()> item = std::move(inbox_.front());
    inbox_.pop_front();
    item();
    for (const std::string& log : world_->options().logs) Observe(log);
  }
  pump_->Finish(now());
  const bool ticked = std::exchange(ticked_, false);
  for (const std::string& log : world_->options().logs) {
    Observe(log);
    if (ticked) ShowStatus(log);
  }
}

void Node::Take(const std::string& log, Event event) {
  world_->Mix(event.index());
  pump_->Step(log, std::move(event), now());
}

void Node::Observe(const std::string& log) {
  const Replica& replica = *pump_->Find(log);
  Shown& shown = shown_[log];
  const bool primary = replica.is_primary();
  if (const uint64_t commit = replica.commit_index(); commit != shown.commit) {
    shown.commit = commit;
    const Config config = primary ? status(log).control.config : Config{};
    world_->truth(log).OnCommit(name_, commit, primary, config);
  }
  if (primary == shown.primary) return;
  shown.primary = primary;
  const uint64_t epoch = status(log).epoch;
  world_->Mix(epoch * 2 + (primary ? 1 : 0));
  if (world_->saying(true)) {
    world_->Say(name_ + (primary ? ": reigns in epoch " + EpochText(epoch) : ": steps down"), true);
  }
}

void Node::ShowStatus(const std::string& log) {
  const ReplicaStatus now_is = status(log);
  // A node that has just woken still hears what was said while it slept.
  if (world_->now_us() - woke_us_ > 5 * kSecond) world_->truth(log).OnStatus(name_, now_is);
  if (now_is.commit_index > 0) ReadSomething(log, now_is.commit_index);
  std::string& state = shown_[log].state;
  if (!world_->saying(true) || LogStateName(now_is.state) == state) return;
  state = LogStateName(now_is.state);
  world_->Say(
      name_ + ": is " + state + " as " + (now_is.role == Role::kPrimary ? "primary" : "mirror"),
      true);
}

// Somebody reads the latest version of an item here, as of some committed record.
void Node::ReadSomething(const std::string& log, uint64_t commit) {
  if (!world_->options().chance || !world_->random().Percent(10)) return;
  const uint64_t as_of = 1 + world_->random().Below(commit);
  const Truth::Item item = world_->truth(log).LastItem(name_, as_of);
  if (item.index == 0) return;
  const Result<ItemVersion> read = FindItem(store_, log, as_of, item.package, item.source);
  const bool right = read.ok() && read->index == item.index;
  if (!right) {
    Fail("P5: " + name_ + " reads another version of " + item.package + " as of record " +
         N(as_of) + " than record " + N(item.index));
  }
}

// ---- What the pump gives out -------------------------------------------------------------------

void Node::OnSend(const std::string& log, Send send) {
  world_->truth(log).OnSend(name_, send.message);
  world_->Mix(send.message.index());
  world_->network().Send(name_, send.peer, log, std::move(send.message));
}

void Node::OnRead(const std::string& log, ReadAndSend order) {
  Later(world_->Delay(kReadUs), [this, log, order = std::move(order)] {
    PeerRead read = ReadForPeer(store_, log, order);
    if (read.entries.batch) OnSend(log, {order.peer, std::move(read.entries)});
    Post(std::move(read.done), log);
  });
}

void Node::OnCommit(const std::string& log, uint64_t commit_index, uint64_t local_index) {
  if (pump_->Find(log) == nullptr) return;  // it is being opened; Start observes that
  Observe(log);
  world_->truth(log).OnShown(name_, commit_index, local_index, world_->options().older);
}

void Node::OnReply(const std::string& log, const Reply& reply) {
  Observe(log);  // the end of this turn may have committed what is acknowledged here
  if (reply.fence && reply.status.ok()) {
    world_->truth(log).OnFenceAnswered(name_, reply.fence->promised_epoch,
                                       reply.fence->promised_to);
  }
  world_->AnswerTicket(this, log, reply);
}

void Node::OnWrites(std::vector<LogWrite> writes) {
  for (const LogWrite& write : writes) {
    if (write.batch) world_->Mix(write.batch->last_index());
    if (!write.truncate) continue;
    world_->Mix(write.truncate->after);
    if (world_->saying(true)) {
      world_->Say(name_ + ": quarantines what follows record " + N(write.truncate->after) + " (" +
                      write.truncate->origin + ")",
                  true);
    }
  }
  queue_.Add(std::move(writes));
  PlanDisk();
}

// ---- Disk --------------------------------------------------------------------------------------

void Node::PlanDisk() {
  if (disk_planned_ || queue_.empty()) return;
  disk_planned_ = true;
  Later(world_->Delay(kWriteUs), [this] { WriteGroup(); });
}

void Node::WriteGroup() {
  writing_ = queue_.TakeGroup();
  const Status status = store_.Write(writing_);
  if (!status.ok()) {
    if (world_->saying(true)) world_->Say(name_ + ": a write fails", true);
    stopped_ = true;
    Report(status);
    return;
  }
  Later(world_->Delay(slow_disk_ ? kSlowSyncUs : kSyncUs), [this] { SyncGroup(); });
}

void Node::SyncGroup() {
  store_.Sync();
  for (const LogWrite& write : writing_) {
    world_->truth(write.log).OnSynced(name_, write, store_);
  }
  Report({});
}

// The disk has done with the group that it was given.
void Node::Report(const Status& status) {
  Enqueue([this, done = FinishGroup(store_, writing_, status)] { pump_->Written(done, now()); });
  writing_.clear();
  disk_planned_ = false;
  PlanDisk();
}

}  // namespace kembar::sim
