// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/rot.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <iterator>
#include <memory>
#include <utility>

#include "replicator/core/mender.h"
#include "tests/sim/random.h"
#include "tests/sim/rot_store.h"
#include "tests/sim/scheduler.h"
#include "tests/sim/words.h"

namespace kembar::sim {
namespace {

constexpr char kRotLog[] = "lpse";
constexpr int64_t kRotMs = 1'000;
constexpr int64_t kRotTickUs = 100 * kRotMs;
constexpr int64_t kRotFaultsUs = 15'000 * kRotMs;
constexpr int64_t kRotHealingUs = 240'000 * kRotMs;
constexpr size_t kRotMessageBytes = 250;  // a few records, so that a proof needs several answers

// In these runs a tree node is corrupted beside the last copy of a record, which no other node can
// prove.
constexpr uint64_t kRotRegressions[] = {582,  3117, 3228, 3300, 3927, 4163,
                                        4735, 4933, 5432, 6256, 6522, 7638};

class RotWorld;

// What kembard does with threads: node/engine, and Repairs and Scrub in node/content.
struct RotNode final : PumpOwner {
  RotNode(RotWorld* in, std::string called) : world(in), name(std::move(called)) {}
  void Start();
  void Step(const std::function<void()>& work);
  void Tick();
  void ScrubSome();
  void AskForMore();
  void OnAnswer(const std::string& peer, const MendAnswer& answer);
  // Runs `work` as a step of this process, unless it has ended by then.
  void Later(int64_t delay_us, std::function<void()> work);
  Now now() const;

  void OnSend(const std::string& log, Send send) override;
  void OnWrites(std::vector<LogWrite> writes) override;
  void OnRead(const std::string& log, ReadAndSend order) override;
  void OnReply(const std::string& log, const Reply& reply) override;
  void OnCommit(const std::string& /*log*/, uint64_t /*index*/) override {}

  RotWorld* const world;
  const std::string name;
  std::unique_ptr<RotStore> store;
  std::unique_ptr<Pump> pump;  // null: it is down
  std::unique_ptr<Mender> mender;
  IndexRanges saved;  // the damage that it knows after a restart
  uint64_t life = 0;
  uint64_t scrubbed = 0;
  std::vector<uint64_t> to_find;  // what was damaged when this pass began
};

class RotWorld {
 public:
  RotWorld(uint64_t seed, Trace* shown) : random(seed), trace(shown) {}
  void Run();
  void Say(const std::string& text) {
    if (trace->wanted()) trace->Line(time.now_us(), text);
  }
  // Carries a message, with the faults of the network.
  void Carry(const std::string& to, const std::function<void(RotNode&)>& deliver);
  std::vector<std::string> PeersOf(const RotNode& node) const;

  Random random;
  Trace* const trace;
  Scheduler time;
  RotResult result;
  std::vector<std::string> truth;
  std::vector<std::unique_ptr<RotNode>> nodes;  // the first one is the primary
  const RotNode* liar = nullptr;
  bool faulty = true;
  uint64_t acknowledged = 0;

 private:
  void Create();
  void Append();
  void Fault();
  void RotSome(RotNode* node);
  void Restart(RotNode* node, bool new_disk);
  void ReadPast(RotNode* node);
  bool MayLose(const RotNode& node, uint64_t first, uint64_t last) const;
  bool IsLostEverywhere(uint64_t index) const;
  std::string Unfinished() const;

  bool last_copy_rots_ = false;
  uint32_t loss_percent_ = 0;
  uint64_t position_ = 0;
};

// ---- A node ------------------------------------------------------------------------------------

Now RotNode::now() const {
  return {world->time.now_us() / kRotMs, 1'563'000'000'000'000 + world->time.now_us()};
}

void RotNode::Start() {
  ++life;
  const ReplicaOptions options{
      .self = name, .address = name + ":1", .tail_bytes = 0, .read_bytes = kRotMessageBytes};
  pump = std::make_unique<Pump>(options, store.get(), this, /*check_invariants=*/true);
  if (const Status opened = pump->Open(kRotLog, now()); !opened.ok()) Fail(opened.ToString());
  mender = std::make_unique<Mender>(kRotLog, store.get(), MenderOptions{.answer_ms = 300});
  for (const auto& [first, last] : saved.ranges()) mender->Remember(first, last);
  for (const auto& other : world->nodes) {
    if (other.get() == this || !other->pump) continue;
    Step([&] { pump->SetConnected(other->name, true, now()); });
    other->Step([&] { other->pump->SetConnected(name, true, now()); });
    other->mender->Hurry();
  }
  Later(kRotTickUs, [this] { Tick(); });
}

void RotNode::Step(const std::function<void()>& work) {
  work();
  pump->Finish(now());
}

void RotNode::Later(int64_t delay_us, std::function<void()> work) {
  world->time.After(delay_us, [this, then = life, work = std::move(work)] {
    if (life == then) Step(work);
  });
}

void RotNode::Tick() {
  pump->Tick(now());
  for (const uint64_t index : store->TakeUnreadable()) {
    const bool known = mender->damaged().Contains(index);
    if (!mender->Suspect(index).ok()) Fail(name + " cannot check record " + N(index));
    const auto [first, last] = store->Reach(std::min(index, store->last()), RotStore::Rot::kBlock);
    for (uint64_t beside = first; !known && beside <= last && !store->Gives(beside); ++beside) {
      if (beside == last && mender->damaged().LastOf(first) < last) {
        Fail("R2: " + name + " has met record " + N(index) + ", but not all of its block");
      }
    }
  }
  ScrubSome();
  AskForMore();
  saved = mender->damaged();
  for (uint64_t index = saved.After(0); index != 0; index = saved.After(index)) {
    if (!store->IsDamaged(index)) Fail("R2: " + name + " calls record " + N(index) + " damaged");
  }
  Later(kRotTickUs, [this] { Tick(); });
}

void RotNode::ScrubSome() {
  if (scrubbed < store->last()) {
    scrubbed = mender->Check(scrubbed + 1, store->last(), 2 * kRotMessageBytes)->next - 1;
    return;
  }
  for (const uint64_t index : std::exchange(to_find, {})) {
    if (!mender->damaged().Contains(index)) Fail("R2: " + name + " misses record " + N(index));
  }
  // An inner node cannot be checked while a node before it is lost.
  for (uint64_t index = 1; index <= store->last(); ++index) {
    if (!store->Gives(index)) to_find.push_back(index);
  }
  scrubbed = 0;
}

void RotNode::AskForMore() {
  const std::optional<Mender::Ask> ask = *mender->Tick(now().mono_ms, world->PeersOf(*this));
  if (!ask) return;
  const MendRequest request{"uuid", ask->first_index, ask->last_index};
  world->Say(name + " asks " + ask->peer + " for " + N(ask->first_index) + ".." +
             N(ask->last_index));
  world->Carry(ask->peer, [this, request](RotNode& peer) {
    MendAnswer answer = AnswerMend(*peer.store, kRotLog, "uuid", request, kRotMessageBytes);
    if (&peer == world->liar && !answer.frames.empty()) {
      answer.frames[world->random.Below(answer.frames.size())].back() ^= 1;
    }
    world->Carry(name, [from = peer.name, answer](RotNode& self) { self.OnAnswer(from, answer); });
  });
}

void RotNode::OnAnswer(const std::string& peer, const MendAnswer& answer) {
  if (const std::optional<LogWrite> write = mender->OnAnswer(peer, answer)) {
    const uint64_t first = write->batch->first_index, last = write->batch->last_index();
    world->Say(name + " mends " + N(first) + ".." + N(last) + " with the help of " + peer);
    store->Mend(*write);
    world->result.mended += last + 1 - first;
    std::erase_if(to_find, [&](uint64_t index) { return first <= index && index <= last; });
    if (!mender->Check(first, last).ok()) Fail(name + " cannot check what it has mended");
    saved = mender->damaged();
  }
  AskForMore();
}

void RotNode::OnSend(const std::string& /*log*/, Send send) {
  world->Carry(send.peer, [from = name, message = std::move(send.message)](RotNode& peer) {
    peer.pump->Step(kRotLog, Received{from, message}, peer.now());
  });
}

void RotNode::OnWrites(std::vector<LogWrite> writes) {
  for (const LogWrite& write : writes) {
    if (!write.batch || write.batch->lost_edge.empty()) continue;
    world->result.gaps += write.batch->frames.size();
    world->Say(name + " leaves a gap at " + N(write.batch->first_index) + ".." +
               N(write.batch->last_index()));
  }
  const std::vector<WriteResult> done = FinishGroup(*store, writes, store->Write(writes));
  Later(kRotMs, [this, done] { pump->Written(done, now()); });
}

void RotNode::OnRead(const std::string& log, ReadAndSend order) {
  Later(kRotMs, [this, log, order = std::move(order)] {
    const auto is_lost = [this](uint64_t index) { return mender->damaged().Contains(index); };
    PeerRead read = ReadForPeerPastDamage(*store, log, order, is_lost);
    if (read.entries.batch) OnSend(log, {order.peer, std::move(read.entries)});
    pump->Step(log, std::move(read.done), now());
  });
}

void RotNode::OnReply(const std::string& /*log*/, const Reply& reply) {
  if (reply.status.ok()) world->acknowledged = std::max(world->acknowledged, reply.index);
}

// ---- The world ---------------------------------------------------------------------------------

void RotWorld::Carry(const std::string& to, const std::function<void(RotNode&)>& deliver) {
  if (faulty && random.Percent(loss_percent_)) return;
  const auto called = [&to](const auto& node) { return node->name == to; };
  RotNode& node = **std::ranges::find_if(nodes, called);
  for (int copies = faulty && random.Percent(5) ? 2 : 1; copies > 0 && node.pump; --copies) {
    const int64_t delay_us =
        faulty ? random.Between(1, random.Percent(3) ? 900 : 20) * kRotMs : kRotMs;
    node.Later(delay_us, [&node, deliver] { deliver(node); });
  }
}

std::vector<std::string> RotWorld::PeersOf(const RotNode& node) const {
  std::vector<std::string> peers;
  for (const auto& other : nodes) {
    if (other.get() != &node && other->pump) peers.push_back(other->name);
  }
  return peers;
}

void RotWorld::Create() {
  CreateLog create{.state = {.log_uuid = "uuid", .reason = "created", .actor = "operator"}};
  for (const char* name : {"a", "b", "c"}) {
    if (nodes.size() == 2 && random.Percent(40)) break;
    RotNode& node = *nodes.emplace_back(std::make_unique<RotNode>(this, name));
    node.store = std::make_unique<RotStore>(std::string("uuid-") + name, kRotLog, &truth);
    create.state.config.members.push_back({name, node.name + ":1"});
  }
  create.state.config.sync_mirrors = 1;
  if (nodes.size() == 3 && random.Percent(40)) liar = nodes.back().get();
  last_copy_rots_ = random.Percent(30);
  loss_percent_ = random.Percent(50) ? 0 : 10;
  for (const auto& node : nodes) node->Start();
  RotNode& primary = *nodes.front();
  primary.Step([&] { primary.pump->Step(kRotLog, create, primary.now()); });
}

void RotWorld::Append() {
  RotNode& primary = *nodes.front();
  AppendRequest request{.ticket = ++position_, .source = "source", .position = position_};
  for (int64_t count = random.Between(1, 8); count > 0; --count) {
    request.drafts.push_back({.package = "paket/" + N(random.Below(9)), .item = "row"});
    request.drafts.back().payload = N(random.Next());
  }
  if (primary.pump) primary.Step([&] { primary.pump->Step(kRotLog, request, primary.now()); });
}

// The copies of a liar are of no use.
bool RotWorld::MayLose(const RotNode& node, uint64_t first, uint64_t last) const {
  for (uint64_t index = first; index <= last && !last_copy_rots_; ++index) {
    const auto gives = [&](const auto& other) {
      return other.get() != &node && other.get() != liar && other->store->Gives(index);
    };
    if (std::ranges::none_of(nodes, gives)) return false;
  }
  return true;
}

void RotWorld::RotSome(RotNode* node) {
  if (node->store->last() == 0) return;
  const uint64_t index = 1 + random.Below(node->store->last());
  // Where the last copy is corrupted, the spare nodes stay: without both, a mirror cannot get past
  // a gap.
  using enum RotStore::Rot;
  const RotStore::Rot rot = random.Pick<RotStore::Rot>(
      {kBlock, kBlock, kBlock, last_copy_rots_ ? kBlock : kBlockAndSpares, kFrame, kNode});
  const auto [first, last] = node->store->Reach(index, rot);
  if (!MayLose(*node, first, last)) return;
  Say(node->name + ": records " + N(first) + ".." + N(last) + " rot, in way " +
      N(static_cast<uint64_t>(rot)));
  node->store->Damage(index, rot);
  result.rotted += last + 1 - first;
}

void RotWorld::Restart(RotNode* node, bool new_disk) {
  if (!node->pump || (new_disk && !MayLose(*node, 1, node->store->last()))) return;
  Say(node->name + (new_disk ? " gets a new disk" : " crashes"));
  ++node->life;
  node->pump.reset();
  for (const auto& other : nodes) {
    if (other->pump)
      other->Step([&] { other->pump->SetConnected(node->name, false, other->now()); });
  }
  if (new_disk) {
    node->store = std::make_unique<RotStore>("uuid-" + N(random.Next()), kRotLog, &truth);
    node->saved = {};
    node->to_find.clear();
    node->scrubbed = 0;
  }
  time.After(random.Between(1, 2'000) * kRotMs, [node] { node->Start(); });
}

void RotWorld::ReadPast(RotNode* node) {
  const RotStore& store = *node->store;
  for (uint64_t next = 1; next <= store.last();) {
    const RecordsOrGap got = *ReadRecordsOrGap(store, kRotLog, next, store.last(), 1'000);
    if (got.last < next) Fail("R3: a reader at " + node->name + " stays at record " + N(next));
    for (const uint64_t first = next; next <= got.last; ++next) {
      const bool right =
          got.frames.empty() ? !store.Gives(next) : got.frames[next - first] == truth[next - 1];
      if (!right) Fail("R3: a reader at " + node->name + " is deceived about record " + N(next));
    }
  }
}

void RotWorld::Fault() {
  if (!faulty) return;
  RotNode* const node = nodes[random.Below(nodes.size())].get();
  const uint64_t what = random.Below(100);
  if (what < 40) {
    Append();
  } else if (what < 88) {
    RotSome(node);
  } else if (what < 92) {
    ReadPast(node);
  } else {
    Restart(node, node == nodes.back().get() && random.Percent(60));
  }
  time.After(random.Between(0, 300) * kRotMs, [this] { Fault(); });
}

bool RotWorld::IsLostEverywhere(uint64_t index) const {
  return std::ranges::none_of(
      nodes, [&](const auto& node) { return node.get() != liar && node->store->Gives(index); });
}

// Returns what R4 and R5 still miss.
std::string RotWorld::Unfinished() const {
  if (acknowledged != truth.size()) return "R4: the last append is not acknowledged";
  for (const auto& node : nodes) {
    const RotStore& store = *node->store;
    if (store.last() != truth.size()) return "R4: " + node->name + " ends at " + N(store.last());
    bool excused = false;
    uint64_t damaged = 0;
    for (uint64_t index = 1; index <= store.last(); ++index) {
      if (store.IsDamaged(index)) damaged = index;
      if (!store.Gives(index) && !node->mender->damaged().Contains(index)) {
        return "R2: " + node->name + " does not know that record " + N(index) + " is damaged";
      }
      excused = excused || (last_copy_rots_ && IsLostEverywhere(index));
      if (damaged == 0 || !store.RootAt(kRotLog, index).ok()) continue;
      if (!std::exchange(excused, false))
        return "R5: " + node->name + " lacks record " + N(damaged);
      damaged = 0;
    }
  }
  return {};
}

void RotWorld::Run() {
  Create();
  time.After(500 * kRotMs, [this] { Fault(); });
  time.RunUntil(kRotFaultsUs);
  faulty = false;
  Say("the faults end");
  std::string unfinished = "not asked";
  while (!unfinished.empty() && time.now_us() < kRotFaultsUs + kRotHealingUs) {
    if (acknowledged != truth.size()) Append();
    time.RunUntil(time.now_us() + 3'000 * kRotMs);
    unfinished = Unfinished();
  }
  if (!unfinished.empty()) Fail(unfinished);
  for (const auto& node : nodes) {
    ReadPast(node.get());
    result.lost += node->mender->damaged().count();
  }
}

// Returns the exit code. `which` describes the seeds in the summary.
int RunRotSeeds(uint64_t count, const std::function<uint64_t(uint64_t)>& seed_at,
                const std::string& which, bool shown) {
  RotResult sum;
  uint64_t failed = 0;
  for (uint64_t at = 0; at < count; ++at) {
    const uint64_t seed = seed_at(at);
    Trace trace(0);
    if (shown) trace.set_sink([](const std::string& line) { std::puts(line.c_str()); });
    const RotResult run = RunRotSeed(seed, &trace);
    sum = {{},
           sum.rotted + run.rotted,
           sum.mended + run.mended,
           sum.gaps + run.gaps,
           sum.lost + run.lost};
    if (run.failure.empty()) continue;
    ++failed;
    std::puts(("FAILED: " + run.failure + "; replay: kembar-sim --rot-seed " + N(seed)).c_str());
  }
  std::puts((N(count) + " seeds of rot " + which + ", " + N(failed) + " failed: " + N(sum.rotted) +
             " records rotted, " + N(sum.gaps) + " passed on as gaps, " + N(sum.mended) +
             " mended, " + N(sum.lost) + " left where the last copy rotted")
                .c_str());
  return failed == 0 && count > 0 ? 0 : 1;
}

}  // namespace

RotResult RunRotSeed(uint64_t seed, Trace* trace) {
  RotWorld world(seed, trace);
  try {
    world.Run();
  } catch (const Violation& violation) {
    world.result.failure = violation.what;
  }
  return world.result;
}

int RotMain(const std::vector<std::string>& args) {
  const auto number = [&args](size_t at) {
    return at < args.size() ? std::strtoull(args[at].c_str(), nullptr, 10) : 1;
  };
  if (args[0] == "--rot-regressions") {
    const auto seed_at = [](uint64_t at) { return kRotRegressions[at]; };
    return RunRotSeeds(std::size(kRotRegressions), seed_at, "that once failed", /*shown=*/false);
  }
  const bool one = args[0] == "--rot-seed";
  const uint64_t base = one ? number(1) : number(2);
  const auto seed_at = [base](uint64_t at) { return base + at; };
  return RunRotSeeds(one ? 1 : number(1), seed_at, "from " + N(base), /*shown=*/one);
}

}  // namespace kembar::sim
