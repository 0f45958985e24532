// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/corruption.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <iterator>
#include <memory>
#include <utility>

#include "replicator/core/record_repairer.h"
#include "tests/sim/corruptible_store.h"
#include "tests/sim/random.h"
#include "tests/sim/scheduler.h"
#include "tests/sim/words.h"

namespace kembar::sim {
namespace {

constexpr char kCorruptionLog[] = "lpse";
constexpr int64_t kCorruptionMs = 1'000;
constexpr int64_t kCorruptionTickUs = 100 * kCorruptionMs;
constexpr int64_t kCorruptionFaultsUs = 15'000 * kCorruptionMs;
constexpr int64_t kCorruptionHealingUs = 240'000 * kCorruptionMs;
constexpr size_t kCorruptionMessageBytes =
    250;  // a few records, so that a proof needs several answers

// In these runs a tree node is corrupted beside the last copy of a record, which no other node can
// prove.
constexpr uint64_t kCorruptionRegressions[] = {582,  3117, 3228, 3300, 3927, 4163,
                                               4735, 4933, 5432, 6256, 6522, 7638};

class CorruptionWorld;

// What kembard does with threads: node/engine, and Repairs and Scrub in node/content.
struct CorruptionNode final : PumpOwner {
  CorruptionNode(CorruptionWorld* in, std::string called) : world(in), name(std::move(called)) {}
  void Start();
  void Step(const std::function<void()>& work);
  void Tick();
  void ScrubSome();
  void AskForMore();
  void OnAnswer(const std::string& peer, const RecordRepairAnswer& answer);
  // Runs `work` as a step of this process, unless it has ended by then.
  void Later(int64_t delay_us, std::function<void()> work);
  Now now() const;

  void OnSend(const std::string& log, Send send) override;
  void OnWrites(std::vector<LogWrite> writes) override;
  void OnRead(const std::string& log, ReadAndSend order) override;
  void OnReply(const std::string& log, const Reply& reply) override;
  void OnCommit(const std::string& /*log*/, uint64_t /*commit*/, uint64_t /*local*/) override {}

  CorruptionWorld* const world;
  const std::string name;
  std::unique_ptr<CorruptibleStore> store;
  std::unique_ptr<Pump> pump;  // null: it is down
  std::unique_ptr<RecordRepairer> repairer;
  IndexRanges saved;  // the damage that it knows after a restart
  uint64_t life = 0;
  uint64_t scrubbed = 0;
  std::vector<uint64_t> to_find;  // what was damaged when this pass began
};

class CorruptionWorld {
 public:
  CorruptionWorld(uint64_t seed, Trace* shown) : random(seed), trace(shown) {}
  void Run();
  void Say(const std::string& text) {
    if (trace->wanted()) trace->Line(time.now_us(), text);
  }
  // Carries a message, with the faults of the network.
  void Carry(const std::string& to, const std::function<void(CorruptionNode&)>& deliver);
  std::vector<std::string> PeersOf(const CorruptionNode& node) const;

  Random random;
  Trace* const trace;
  Scheduler time;
  CorruptionResult result;
  std::vector<std::string> truth;
  std::vector<std::unique_ptr<CorruptionNode>> nodes;  // the first one is the primary
  const CorruptionNode* liar = nullptr;
  bool faulty = true;
  uint64_t acknowledged = 0;

 private:
  void Create();
  void Append();
  void Fault();
  void CorruptSome(CorruptionNode* node);
  void Restart(CorruptionNode* node, bool new_disk);
  void ReadPast(CorruptionNode* node);
  bool MayLose(const CorruptionNode& node, uint64_t first, uint64_t last) const;
  bool IsLostEverywhere(uint64_t index) const;
  std::string Unfinished() const;

  bool corrupts_last_copy_ = false;
  uint32_t loss_percent_ = 0;
  uint64_t position_ = 0;
};

// ---- A node ------------------------------------------------------------------------------------

Now CorruptionNode::now() const {
  return {world->time.now_us() / kCorruptionMs, 1'563'000'000'000'000 + world->time.now_us()};
}

void CorruptionNode::Start() {
  ++life;
  const ReplicaOptions options{
      .self = name, .address = name + ":1", .tail_bytes = 0, .read_bytes = kCorruptionMessageBytes};
  pump = std::make_unique<Pump>(options, store.get(), this, /*check_invariants=*/true);
  if (const Status opened = pump->Open(kCorruptionLog, now()); !opened.ok())
    Fail(opened.ToString());
  repairer = std::make_unique<RecordRepairer>(kCorruptionLog, store.get(),
                                              RecordRepairerOptions{.answer_ms = 300});
  for (const auto& [first, last] : saved.ranges()) repairer->Remember(first, last);
  for (const auto& other : world->nodes) {
    if (other.get() == this || !other->pump) continue;
    Step([&] { pump->SetConnected(other->name, true, now()); });
    other->Step([&] { other->pump->SetConnected(name, true, now()); });
    other->repairer->Expedite();
  }
  Later(kCorruptionTickUs, [this] { Tick(); });
}

void CorruptionNode::Step(const std::function<void()>& work) {
  work();
  pump->Finish(now());
}

void CorruptionNode::Later(int64_t delay_us, std::function<void()> work) {
  world->time.After(delay_us, [this, then = life, work = std::move(work)] {
    if (life == then) Step(work);
  });
}

void CorruptionNode::Tick() {
  pump->Tick(now());
  for (const uint64_t index : store->TakeUnreadable()) {
    const bool known = repairer->damaged().Contains(index);
    if (!repairer->Suspect(index).ok()) Fail(name + " cannot check record " + N(index));
    const auto [first, last] =
        store->Reach(std::min(index, store->last()), CorruptibleStore::CorruptionKind::kBlock);
    for (uint64_t beside = first; !known && beside <= last && !store->Gives(beside); ++beside) {
      if (beside == last && repairer->damaged().LastOf(first) < last) {
        Fail("R2: " + name + " has met record " + N(index) + ", but not all of its block");
      }
    }
  }
  ScrubSome();
  AskForMore();
  saved = repairer->damaged();
  for (uint64_t index = saved.After(0); index != 0; index = saved.After(index)) {
    if (!store->IsDamaged(index)) Fail("R2: " + name + " calls record " + N(index) + " damaged");
  }
  Later(kCorruptionTickUs, [this] { Tick(); });
}

void CorruptionNode::ScrubSome() {
  if (scrubbed < store->last()) {
    scrubbed = repairer->Check(scrubbed + 1, store->last(), 2 * kCorruptionMessageBytes)->next - 1;
    return;
  }
  for (const uint64_t index : std::exchange(to_find, {})) {
    if (!repairer->damaged().Contains(index)) Fail("R2: " + name + " misses record " + N(index));
  }
  // An inner node cannot be checked while a node before it is lost.
  for (uint64_t index = 1; index <= store->last(); ++index) {
    if (!store->Gives(index)) to_find.push_back(index);
  }
  scrubbed = 0;
}

void CorruptionNode::AskForMore() {
  const std::optional<RecordRepairer::Ask> ask =
      *repairer->Tick(now().mono_ms, world->PeersOf(*this));
  if (!ask) return;
  const RecordRepairRequest request{"uuid", ask->first_index, ask->last_index};
  world->Say(name + " asks " + ask->peer + " for " + N(ask->first_index) + ".." +
             N(ask->last_index));
  world->Carry(ask->peer, [this, request](CorruptionNode& peer) {
    RecordRepairAnswer answer =
        AnswerRecordRepair(*peer.store, kCorruptionLog, "uuid", request, kCorruptionMessageBytes);
    if (&peer == world->liar && !answer.frames.empty()) {
      answer.frames[world->random.Below(answer.frames.size())].back() ^= 1;
    }
    world->Carry(name,
                 [from = peer.name, answer](CorruptionNode& self) { self.OnAnswer(from, answer); });
  });
}

void CorruptionNode::OnAnswer(const std::string& peer, const RecordRepairAnswer& answer) {
  if (const std::optional<LogWrite> write = repairer->OnAnswer(peer, answer)) {
    const uint64_t first = write->batch->first_index, last = write->batch->last_index();
    world->Say(name + " mends " + N(first) + ".." + N(last) + " with the help of " + peer);
    store->RepairRecords(*write);
    world->result.repaired += last + 1 - first;
    std::erase_if(to_find, [&](uint64_t index) { return first <= index && index <= last; });
    if (!repairer->Check(first, last).ok()) Fail(name + " cannot check what it has mended");
    saved = repairer->damaged();
  }
  AskForMore();
}

void CorruptionNode::OnSend(const std::string& /*log*/, Send send) {
  world->Carry(send.peer, [from = name, message = std::move(send.message)](CorruptionNode& peer) {
    peer.pump->Step(kCorruptionLog, Received{from, message}, peer.now());
  });
}

void CorruptionNode::OnWrites(std::vector<LogWrite> writes) {
  for (const LogWrite& write : writes) {
    if (!write.batch || write.batch->lost_edge.empty()) continue;
    world->result.gaps += write.batch->frames.size();
    world->Say(name + " leaves a gap at " + N(write.batch->first_index) + ".." +
               N(write.batch->last_index()));
  }
  const std::vector<WriteResult> done = FinishGroup(*store, writes, store->Write(writes));
  Later(kCorruptionMs, [this, done] { pump->Written(done, now()); });
}

void CorruptionNode::OnRead(const std::string& log, ReadAndSend order) {
  Later(kCorruptionMs, [this, log, order = std::move(order)] {
    const auto is_lost = [this](uint64_t index) { return repairer->damaged().Contains(index); };
    PeerRead read = ReadForPeerPastDamage(*store, log, order, is_lost);
    if (read.entries.batch) OnSend(log, {order.peer, std::move(read.entries)});
    pump->Step(log, std::move(read.done), now());
  });
}

void CorruptionNode::OnReply(const std::string& /*log*/, const Reply& reply) {
  if (reply.status.ok()) world->acknowledged = std::max(world->acknowledged, reply.index);
}

// ---- The world ---------------------------------------------------------------------------------

void CorruptionWorld::Carry(const std::string& to,
                            const std::function<void(CorruptionNode&)>& deliver) {
  if (faulty && random.Percent(loss_percent_)) return;
  const auto called = [&to](const auto& node) { return node->name == to; };
  CorruptionNode& node = **std::ranges::find_if(nodes, called);
  for (int copies = faulty && random.Percent(5) ? 2 : 1; copies > 0 && node.pump; --copies) {
    const int64_t delay_us =
        faulty ? random.Between(1, random.Percent(3) ? 900 : 20) * kCorruptionMs : kCorruptionMs;
    node.Later(delay_us, [&node, deliver] { deliver(node); });
  }
}

std::vector<std::string> CorruptionWorld::PeersOf(const CorruptionNode& node) const {
  std::vector<std::string> peers;
  for (const auto& other : nodes) {
    if (other.get() != &node && other->pump) peers.push_back(other->name);
  }
  return peers;
}

void CorruptionWorld::Create() {
  CreateLog create{.state = {.log_uuid = "uuid", .reason = "created", .actor = "operator"}};
  for (const char* name : {"a", "b", "c"}) {
    if (nodes.size() == 2 && random.Percent(40)) break;
    CorruptionNode& node = *nodes.emplace_back(std::make_unique<CorruptionNode>(this, name));
    node.store =
        std::make_unique<CorruptibleStore>(std::string("uuid-") + name, kCorruptionLog, &truth);
    create.state.config.members.push_back({name, node.name + ":1"});
  }
  create.state.config.sync_mirrors = 1;
  if (nodes.size() == 3 && random.Percent(40)) liar = nodes.back().get();
  corrupts_last_copy_ = random.Percent(30);
  loss_percent_ = random.Percent(50) ? 0 : 10;
  for (const auto& node : nodes) node->Start();
  CorruptionNode& primary = *nodes.front();
  primary.Step([&] { primary.pump->Step(kCorruptionLog, create, primary.now()); });
}

void CorruptionWorld::Append() {
  CorruptionNode& primary = *nodes.front();
  AppendRequest request{.ticket = ++position_, .source = "source", .position = position_};
  for (int64_t count = random.Between(1, 8); count > 0; --count) {
    request.drafts.push_back({.package = "paket/" + N(random.Below(9)), .item = "row"});
    request.drafts.back().payload = N(random.Next());
  }
  if (primary.pump)
    primary.Step([&] { primary.pump->Step(kCorruptionLog, request, primary.now()); });
}

// The copies of a liar are of no use.
bool CorruptionWorld::MayLose(const CorruptionNode& node, uint64_t first, uint64_t last) const {
  for (uint64_t index = first; index <= last && !corrupts_last_copy_; ++index) {
    const auto gives = [&](const auto& other) {
      return other.get() != &node && other.get() != liar && other->store->Gives(index);
    };
    if (std::ranges::none_of(nodes, gives)) return false;
  }
  return true;
}

void CorruptionWorld::CorruptSome(CorruptionNode* node) {
  if (node->store->last() == 0) return;
  const uint64_t index = 1 + random.Below(node->store->last());
  // Where the last copy is corrupted, the spare nodes stay: without both, a mirror cannot get past
  // a gap.
  using enum CorruptibleStore::CorruptionKind;
  const CorruptibleStore::CorruptionKind corruption = random.Pick<CorruptibleStore::CorruptionKind>(
      {kBlock, kBlock, kBlock, corrupts_last_copy_ ? kBlock : kBlockAndSpares, kFrame, kNode});
  const auto [first, last] = node->store->Reach(index, corruption);
  if (!MayLose(*node, first, last)) return;
  Say(node->name + ": records " + N(first) + ".." + N(last) + " rot, in way " +
      N(static_cast<uint64_t>(corruption)));
  node->store->Damage(index, corruption);
  result.corrupted += last + 1 - first;
}

void CorruptionWorld::Restart(CorruptionNode* node, bool new_disk) {
  if (!node->pump || (new_disk && !MayLose(*node, 1, node->store->last()))) return;
  Say(node->name + (new_disk ? " gets a new disk" : " crashes"));
  ++node->life;
  node->pump.reset();
  for (const auto& other : nodes) {
    if (other->pump)
      other->Step([&] { other->pump->SetConnected(node->name, false, other->now()); });
  }
  if (new_disk) {
    node->store =
        std::make_unique<CorruptibleStore>("uuid-" + N(random.Next()), kCorruptionLog, &truth);
    node->saved = {};
    node->to_find.clear();
    node->scrubbed = 0;
  }
  time.After(random.Between(1, 2'000) * kCorruptionMs, [node] { node->Start(); });
}

void CorruptionWorld::ReadPast(CorruptionNode* node) {
  const CorruptibleStore& store = *node->store;
  for (uint64_t next = 1; next <= store.last();) {
    const RecordsOrGap got = *ReadRecordsOrGap(store, kCorruptionLog, next, store.last(), 1'000);
    if (got.last < next) Fail("R3: a reader at " + node->name + " stays at record " + N(next));
    for (const uint64_t first = next; next <= got.last; ++next) {
      const bool right =
          got.frames.empty() ? !store.Gives(next) : got.frames[next - first] == truth[next - 1];
      if (!right) Fail("R3: a reader at " + node->name + " is deceived about record " + N(next));
    }
  }
}

void CorruptionWorld::Fault() {
  if (!faulty) return;
  CorruptionNode* const node = nodes[random.Below(nodes.size())].get();
  const uint64_t what = random.Below(100);
  if (what < 40) {
    Append();
  } else if (what < 88) {
    CorruptSome(node);
  } else if (what < 92) {
    ReadPast(node);
  } else {
    Restart(node, node == nodes.back().get() && random.Percent(60));
  }
  time.After(random.Between(0, 300) * kCorruptionMs, [this] { Fault(); });
}

bool CorruptionWorld::IsLostEverywhere(uint64_t index) const {
  return std::ranges::none_of(
      nodes, [&](const auto& node) { return node.get() != liar && node->store->Gives(index); });
}

// Returns what R4 and R5 still miss.
std::string CorruptionWorld::Unfinished() const {
  if (acknowledged != truth.size()) return "R4: the last append is not acknowledged";
  for (const auto& node : nodes) {
    const CorruptibleStore& store = *node->store;
    if (store.last() != truth.size()) return "R4: " + node->name + " ends at " + N(store.last());
    bool excused = false;
    uint64_t damaged = 0;
    for (uint64_t index = 1; index <= store.last(); ++index) {
      if (store.IsDamaged(index)) damaged = index;
      if (!store.Gives(index) && !node->repairer->damaged().Contains(index)) {
        return "R2: " + node->name + " does not know that record " + N(index) + " is damaged";
      }
      excused = excused || (corrupts_last_copy_ && IsLostEverywhere(index));
      if (damaged == 0 || !store.RootAt(kCorruptionLog, index).ok()) continue;
      if (!std::exchange(excused, false))
        return "R5: " + node->name + " lacks record " + N(damaged);
      damaged = 0;
    }
  }
  return {};
}

void CorruptionWorld::Run() {
  Create();
  time.After(500 * kCorruptionMs, [this] { Fault(); });
  time.RunUntil(kCorruptionFaultsUs);
  faulty = false;
  Say("the faults end");
  std::string unfinished = "not asked";
  while (!unfinished.empty() && time.now_us() < kCorruptionFaultsUs + kCorruptionHealingUs) {
    if (acknowledged != truth.size()) Append();
    time.RunUntil(time.now_us() + 3'000 * kCorruptionMs);
    unfinished = Unfinished();
  }
  if (!unfinished.empty()) Fail(unfinished);
  for (const auto& node : nodes) {
    ReadPast(node.get());
    result.lost += node->repairer->damaged().count();
  }
}

// Returns the exit code. `which` describes the seeds in the summary.
int RunCorruptionSeeds(uint64_t count, const std::function<uint64_t(uint64_t)>& seed_at,
                       const std::string& which, bool shown) {
  CorruptionResult sum;
  uint64_t failed = 0;
  for (uint64_t at = 0; at < count; ++at) {
    const uint64_t seed = seed_at(at);
    Trace trace(0);
    if (shown) trace.set_sink([](const std::string& line) { std::puts(line.c_str()); });
    const CorruptionResult run = RunCorruptionSeed(seed, &trace);
    sum = {{},
           sum.corrupted + run.corrupted,
           sum.repaired + run.repaired,
           sum.gaps + run.gaps,
           sum.lost + run.lost};
    if (run.failure.empty()) continue;
    ++failed;
    std::puts(("FAILED: " + run.failure + "; replay: kembar-sim --rot-seed " + N(seed)).c_str());
  }
  std::puts((N(count) + " seeds of rot " + which + ", " + N(failed) + " failed: " +
             N(sum.corrupted) + " records rotted, " + N(sum.gaps) + " passed on as gaps, " +
             N(sum.repaired) + " mended, " + N(sum.lost) + " left where the last copy rotted")
                .c_str());
  return failed == 0 && count > 0 ? 0 : 1;
}

}  // namespace

CorruptionResult RunCorruptionSeed(uint64_t seed, Trace* trace) {
  CorruptionWorld world(seed, trace);
  try {
    world.Run();
  } catch (const Violation& violation) {
    world.result.failure = violation.what;
  }
  return world.result;
}

int CorruptionMain(const std::vector<std::string>& args) {
  const auto number = [&args](size_t at) {
    return at < args.size() ? std::strtoull(args[at].c_str(), nullptr, 10) : 1;
  };
  if (args[0] == "--rot-regressions") {
    const auto seed_at = [](uint64_t at) { return kCorruptionRegressions[at]; };
    return RunCorruptionSeeds(std::size(kCorruptionRegressions), seed_at, "that once failed",
                              /*shown=*/false);
  }
  const bool one = args[0] == "--rot-seed";
  const uint64_t base = one ? number(1) : number(2);
  const auto seed_at = [base](uint64_t at) { return base + at; };
  return RunCorruptionSeeds(one ? 1 : number(1), seed_at, "from " + N(base), /*shown=*/one);
}

}  // namespace kembar::sim
