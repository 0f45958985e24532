// SPDX-License-Identifier: Apache-2.0
// chaos.cc — one run, and what goes wrong with nodes and the network. See chaos.h.
#include "tests/sim/chaos.h"

#include <algorithm>

#include "tests/sim/chaos_impl.h"

namespace kembar::sim {
namespace {

constexpr int64_t kTenYearsUs = 10 * 365 * 86'400 * kSecond;

}  // namespace

void Chaos::DrawClients() {
  const int64_t count = random_.Between(1, 4);
  for (int64_t i = 0; i < count; ++i) {
    for (const std::string& log : options_.logs) {
      Client& client = world_.AddClient("s" + std::to_string(i + 1) + "/" + log, log);
      if (options_.runs_ahead && i % 2 == 0) client.set_sight(Sight::kLocal);
      client.set_window(1 + random_.Below(4));
      client.Generate(random_.Between(40, 600) * kMs);
    }
  }
}

void Chaos::Disturb() {
  if (!disturbing_) return;
  CheckDisks();
  const std::string& name = random_.Pick(options_.nodes);
  if (world_.node(name).up()) DisturbNode(name);
  if (world_.node(name).up()) DisturbDisk(name);
  DisturbNetwork();
  DisturbOffice();
  world_.After(world_.Delay(kFaultEveryUs), [this] { Disturb(); });
}

// ---- Nodes -------------------------------------------------------------------------------------

void Chaos::DisturbNode(const std::string& name) {
  Node& node = world_.node(name);
  if (random_.PerMille(faults_.crash)) return CrashNode(name);
  if (random_.PerMille(faults_.flicker)) return Flicker(name, static_cast<int>(random_.Below(4)));
  if (node.stopped() && random_.Percent(20)) return CrashNode(name);
  if (random_.PerMille(faults_.pause)) {
    node.Pause();
    world_.After(Duration(), [&node] { node.Resume(); });
  }
  if (random_.PerMille(faults_.clock)) {
    const int64_t most = random_.Percent(50) ? 3'600 * kSecond : kTenYearsUs;
    node.set_clock(random_.Between(-most, most));
  }
  if (random_.PerMille(faults_.clients_cut)) {
    node.set_clients_cut(true);
    world_.After(Duration(), [&node] { node.set_clients_cut(false); });
  }
}

void Chaos::CrashNode(const std::string& name) {
  ++crashes_;
  world_.node(name).Crash(random_.Below(world_.node(name).unsynced() + 1));
  RestartLater(name);
}

void Chaos::RestartLater(const std::string& name) {
  world_.After(Duration(), [this, name] {
    if (!dead_.contains(name)) world_.node(name).Start();
  });
}

// The power comes and goes: a node dies again right after each start.
void Chaos::Flicker(const std::string& name, int times) {
  Node& node = world_.node(name);
  if (dead_.contains(name)) return;
  ++crashes_;
  node.Crash(random_.Below(node.unsynced() + 1));
  node.Start();
  if (times == 0) return;
  world_.After(random_.Between(0, 300 * kMs), [this, name, times] { Flicker(name, times - 1); });
}

// ---- The network -------------------------------------------------------------------------------

void Chaos::DisturbNetwork() {
  if (random_.PerMille(faults_.lie)) Lie(random_.Pick(options_.logs));
  const std::string& a = random_.Pick(options_.nodes);
  const std::string& b = random_.Pick(options_.nodes);
  if (a == b) return;
  if (random_.PerMille(faults_.break_link)) world_.network().Break(a, b);
  if (!random_.PerMille(faults_.cut)) return;
  const uint64_t shape = random_.Below(3);
  if (shape == 2) return Isolate(a, Duration());
  world_.Say("cut " + a + (shape == 0 ? "->" : "-") + b, true);
  world_.network().Cut(a, b);
  if (shape == 1) world_.network().Cut(b, a);
  world_.After(Duration(), [this, a, b] {
    world_.network().Heal(a, b);
    world_.network().Heal(b, a);
  });
}

void Chaos::Isolate(const std::string& name, int64_t us) {
  world_.Say("cut " + name + " off", true);
  for (const std::string& other : options_.nodes) {
    if (other == name) continue;
    world_.network().Cut(other, name);
    world_.network().Cut(name, other);
    world_.After(us, [this, other, name] {
      world_.network().Heal(other, name);
      world_.network().Heal(name, other);
    });
  }
}

// A peer says what is not so. A stranger must not achieve anything by it. What a member says may
// cost the log its primary, or the proof that it is complete, but no record.
void Chaos::Lie(const std::string& log) {
  const bool member = !options_.honest && random_.Percent(50);
  const std::string from = member ? random_.Pick(options_.nodes) : "stranger";
  const std::string& to = random_.Pick(options_.nodes);
  // A node that holds nothing of a log cannot know who belongs to it.
  if (from == to || world_.truth(log).DurableIndex(to) == 0) return;
  if (from == world_.ReigningNode(log)) return;  // its word is the log
  Message lie = MakeLie(log, from, to);
  if (world_.saying(true)) world_.Say(from + " lies to " + to + ": " + Describe(lie), true);
  world_.node(to).Post(Received{from, std::move(lie)}, log);
}

void Chaos::NoteEarlyEpoch(EarlyEpoch lie, uint64_t true_epoch) {
  const Node& hearer = world_.node(lie.node);
  lie.wall_offset_us = hearer.wall_offset_us();
  if (PeerMayRaise(lie.epoch, true_epoch, hearer.wall_us() - lie.wall_offset_us)) return;
  if (PeerMayRaise(lie.epoch, 0, hearer.wall_us())) early_epochs_.push_back(std::move(lie));
}

Message Chaos::MakeLie(const std::string& log, const std::string& from, const std::string& to) {
  const std::string reigning = world_.ReigningNode(log);
  ReplicaStatus known;
  if (!reigning.empty()) known = world_.node(reigning).status(log);
  const uint64_t far = uint64_t{1} << random_.Below(64);
  const uint64_t step = random_.Percent(30) ? uint64_t{1} << 62 : far;  // beyond every limit
  const uint64_t epoch = random_.Percent(50) ? known.epoch : known.epoch + step;
  if (world_.nodes().contains(from)) NoteEarlyEpoch({to, log, epoch}, known.epoch);
  const uint64_t index = random_.Percent(50) ? known.last_index : far;
  Digest root{};
  root[0] = static_cast<uint8_t>(random_.Below(256));
  const std::string uuid = random_.Percent(90) ? "uuid-of-" + log : "another";
  const std::string primary = random_.Percent(50) ? from : reigning;
  switch (random_.Below(6)) {
    case 0:
      return Heartbeat{.epoch = epoch,
                       .primary = primary,
                       .log_uuid = uuid,
                       .last_index = index,
                       .commit_index = index,
                       .probe_index = index,
                       .probe_root = root};
    case 1:
      return Position{.epoch = epoch,
                      .seq = far,
                      .directory = known.directory,
                      .log_uuid = uuid,
                      .received_index = index,
                      .durable_index = index,
                      .durable_root = root,
                      .commit_index = index,
                      .probe_index = index,
                      .probe_match = true};
    case 2: {
      const bool member = world_.nodes().contains(from) && world_.node(from).up();
      return Ack{epoch, member ? world_.node(from).status(log).directory : 1, index, root};
    }
    case 3: return Fetch{epoch, index};
    case 4:
      return Refusal{static_cast<Refusal::Why>(1 + random_.Below(4)), epoch, from, index, "a lie"};
    default: break;
  }
  // A record that fits on the log of the one who hears of it.
  const Recovered held = *world_.node(to).store().Recover(log);
  auto batch = std::make_shared<FrameBatch>();
  batch->first_index = held.last_index + 1;
  batch->frames = {EncodeRecord(Record{.index = batch->first_index,
                                       .epoch = std::max<uint64_t>(epoch, 1),
                                       .time_us = held.last_time_us,
                                       .source = from,
                                       .position = 1,
                                       .package = "tender/1",
                                       .item = "lie",
                                       .payload = "a lie"})};
  batch->bytes = batch->frames[0].size();
  batch->prev_root = held.frontier.Root();
  merkle::Frontier after = held.frontier;
  std::vector<merkle::Node> nodes;
  after.Append(merkle::HashLeaf(batch->frames[0]), &nodes);
  batch->root = after.Root();
  return Entries{.epoch = epoch,
                 .primary = primary,
                 .log_uuid = uuid,
                 .batch = std::move(batch),
                 .commit_index = index};
}

// ---- The run -----------------------------------------------------------------------------------

void Chaos::Run() {
  for (const auto& [name, node] : world_.nodes()) node->set_drift(random_.Between(-5, 5));
  world_.Begin();
  DrawClients();
  world_.RunFor(random_.Between(100, 2'000) * kMs);
  Disturb();
  world_.RunFor(random_.Between(5, 25) * kSecond);
  Heal();
  ComeToRest();
  if (last_copy_.index != 0) return JudgeLastCopy();
  CheckEnd();
  SomeStayDead();
  ComeToRest();
  CheckEnd();
}

void Chaos::Fill(RunResult* result) {
  result->steps = world_.steps();
  for (const std::string& log : options_.logs) {
    result->acknowledged += world_.truth(log).acknowledged();
    result->quarantined += world_.truth(log).quarantined();
    result->given_up += world_.truth(log).given_up(world_.ReigningNode(log));
  }
  result->crashes = crashes_;
  result->wipes = wipes_;
  result->restores = restores_;
  for (const auto& op : world_.operators()) result->orders += op->succeeded() ? 1U : 0U;
  result->kind =
      std::to_string(options_.nodes.size()) + " nodes, " + std::to_string(options_.logs.size()) +
      " logs, k=" + std::to_string(options_.sync_mirrors) + ", " +
      std::string(ModeName(options_.mode)) + (options_.honest ? "" : ", assurances may be false");
}

RunResult RunSeed(uint64_t seed, Trace* trace) {
  RunResult result;
  Chaos chaos(seed, trace);
  try {
    chaos.Run();
  } catch (const Violation& violation) {
    result.ok = false;
    result.failure = violation.what;
  }
  chaos.Fill(&result);
  result.hash = trace->hash();
  return result;
}

}  // namespace kembar::sim
