// SPDX-License-Identifier: Apache-2.0
// chaos_rest.cc — what must be so when nothing new goes wrong: the log comes to rest, and it goes
// on while a site stays dead.
#include <algorithm>

#include "tests/sim/chaos_impl.h"

namespace kembar::sim {

void Chaos::Heal() {
  disturbing_ = false;
  world_.Say("everything is healed", true);
  world_.network().HealAll();
  world_.network().set_quiet();
  for (const auto& [name, node] : world_.nodes()) {
    if (dead_.contains(name)) continue;
    if (node->stopped()) CrashNode(name);
    node->Start();
    node->Resume();
    node->set_slow_disk(false);
    node->set_clients_cut(false);
    // A write error that has not shown itself yet: the disk is replaced, the node restarts.
    if (faults_.write_error > 0) CrashNode(name);
    node->Start();
    node->PostDiskFull(false);
  }
  for (auto& client : world_.clients()) {
    client->Stop();
    client->Submit(1);
  }
}

std::string Chaos::WhyNotAtRest(const std::string& log) {
  const std::string reigning = world_.ReigningNode(log);
  if (reigning.empty()) return "no primary";
  if (corrupt_) return "the disk of " + damaged_ + " is rotten";
  const ReplicaStatus top = world_.node(reigning).status(log);
  for (const auto& client : world_.clients()) {
    if (client->log() == log && !client->idle()) {
      return "source " + client->source() + " waits at " + reigning + ": " + client->last_failure();
    }
  }
  if (top.commit_index != top.last_index) return "not all is committed on " + reigning;
  for (const auto& [name, node] : world_.nodes()) {
    if (!node->up()) return name + " is down";
    if (top.control.config.Find(name) == nullptr) continue;
    const ReplicaStatus status = node->status(log);
    if (status.durable_index != top.last_index || status.durable_root != top.durable_root) {
      return name + " is at " + std::to_string(status.durable_index) + " of " +
             std::to_string(top.last_index) + (status.trouble.empty() ? "" : ": " + status.trouble);
    }
    if (status.commit_index != top.commit_index) return name + " does not know what is committed";
    if (!IsLevel(log, name)) return name + " does not count";
    if (!node->has_documents()) return name + " lacks documents";
  }
  if (top.state == LogState::kProtected || top.control.config.members.size() == 1) return "";
  return reigning + " is " + std::string(LogStateName(top.state));
}

// No primary, or a member that refuses it: what an interrupted failover leaves behind. Both are
// shown by the status.
bool Chaos::NeedsOperator(const std::string& log) {
  const std::string reigning = world_.ReigningNode(log);
  if (reigning.empty()) return true;
  for (const PeerStatus& peer : world_.node(reigning).status(log).peers) {
    if (!peer.trouble.empty()) return true;
  }
  return false;
}

// The limit in docs/internals/protocol.md, "A lie to a node whose clock is far ahead". Only the
// wait for the other clocks is excused. After it, the run must keep all its promises.
void Chaos::AwaitClocksAfterLies() {
  for (const EarlyEpoch& lie : early_epochs_) {
    const Node& hearer = world_.node(lie.node);
    if (!hearer.up() || hearer.status(lie.log).hard.promised_epoch < lie.epoch) continue;
    for (const auto& [name, node] : world_.nodes()) {
      if (PeerMayRaise(lie.epoch, 0, node->wall_us())) continue;
      world_.Say("the clock of " + name + " reaches the epoch of a lie", true);
      node->set_clock(lie.wall_offset_us);
    }
  }
}

// Within bounded time after the last fault the log is whole again; where the status asks for an
// operator, one order is enough.
void Chaos::ComeToRest() {
  std::map<std::string, int64_t> in_need_us;  // by log
  std::string why = "nobody has looked";
  for (int64_t waited_us = 0; waited_us < 90 * kSecond && !why.empty(); waited_us += kSecond / 2) {
    world_.RunFor(kSecond / 2);
    if (last_copy_.index != 0) return;
    CheckDisks();
    AwaitClocksAfterLies();
    why.clear();
    if (IsBusy()) why = "an operator is still at work";
    for (const std::string& log : options_.logs) {
      const std::string reason = WhyNotAtRest(log);
      if (!reason.empty()) why = log + ": " + reason;
      int64_t& need_us = in_need_us[log];
      need_us = !reason.empty() && NeedsOperator(log) ? need_us + kSecond / 2 : 0;
      if (need_us < 3 * kSecond || IsBusy()) continue;
      const std::string alarmed = AlarmedNode(log);
      if (!alarmed.empty() && !world_.ReigningNode(log).empty()) {
        // To insist on another log is a new fault, and at some time the faults must end.
        EndAlarm(log, alarmed, /*may_insist=*/waited_us < 45 * kSecond);
        continue;
      }
      OperatorOrder order;
      order.name = "op" + std::to_string(++orders_);
      order.log = log;
      // Everybody answers now. So a node with an old disk can be asked, too: whoever holds more is
      // there and says so. Where the primary got that disk, nobody can reign without asking it.
      if (random_.Percent(50)) order.unreachable = world_.avoided(log);
      order.accept_loss = !options_.honest;
      world_.AddOperator(std::move(order)).Begin();
    }
  }
  if (!why.empty()) Fail("liveness: 90 s after the last fault: " + why);
  world_.RunFor(kSecond);  // what was refused before may arrive only now
  for (const std::string& log : options_.logs) {
    const std::string reigning = world_.ReigningNode(log);
    for (const PeerStatus& peer : world_.node(reigning).status(log).peers) {
      if (peer.trouble.empty()) continue;
      Fail(reigning + " says of " + peer.name + ", which is in sync: " + peer.trouble);
    }
  }
}

void Chaos::CheckEnd() {
  for (const std::string& log : options_.logs) {
    Truth& truth = world_.truth(log);
    for (const auto& [name, node] : world_.nodes()) truth.CheckStore(name, node->store());
    truth.CheckAcknowledged(world_.ReigningNode(log));
  }
}

// ---- Sites that stay dead ----------------------------------------------------------------------

// Each source appends, and something of it must be acknowledged. (After a false assurance a source
// may have much to repeat: it goes back first, and then on.)
void Chaos::DemandProgress(const std::string& log, const std::string& why) {
  std::vector<std::pair<const Client*, size_t>> lowest;  // what was acknowledged
  for (auto& client : world_.clients()) {
    if (client->log() != log) continue;
    lowest.emplace_back(client.get(), client->acked());
    client->Submit(1);
  }
  for (int i = 0; i < 60 && !lowest.empty(); ++i) {
    world_.RunFor(kSecond / 2);
    std::erase_if(lowest, [](auto& one) {
      one.second = std::min(one.second, one.first->acked());
      return one.first->idle() || one.first->acked() > one.second;
    });
  }
  if (!lowest.empty()) Fail("progress: " + log + " takes nothing 30 s after " + why);
}

// Everything was well. Now a site is gone, and whoever is left must be able to go on. At last the
// site comes back, with an empty disk.
void Chaos::SomeStayDead() {
  const std::string& log = random_.Pick(options_.logs);
  const std::string reigning = world_.ReigningNode(log);
  const Config config = world_.node(reigning).status(log).control.config;
  if (config.members.size() > 1) {
    config.mode == Mode::kMaxProtection ? SiteBurns(log) : MirrorsStayDead(log);
  }
  dead_.clear();
  for (const auto& [name, node] : world_.nodes()) node->Start();
}

// In a mode that lets a primary acknowledge alone, it does so, whatever happened before.
void Chaos::MirrorsStayDead(const std::string& log) {
  const std::string reigning = world_.ReigningNode(log);
  for (const auto& [name, node] : world_.nodes()) {
    if (name == reigning) continue;
    dead_.insert(name);
    node->Crash(0);
  }
  const int restarts = static_cast<int>(random_.Below(4));
  if (restarts > 0) Flicker(reigning, restarts - 1);
  world_.RunFor(2 * kSecond);
  DemandProgress(log, "the mirrors of " + reigning + " died and it restarted " +
                          std::to_string(restarts) + " times");
}

// Its disk is gone too, unless a log has a mode in which only that disk may hold the last records.
void Chaos::SiteBurns(const std::string& log) {
  const std::string reigning = world_.ReigningNode(log);
  const Config config = world_.node(reigning).status(log).control.config;
  const std::string burnt = random_.Percent(70) ? reigning : random_.Pick(config.members).name;
  const auto waits = [&](const std::string& other) {
    const std::string primary = world_.ReigningNode(other);
    return primary != burnt ||
           world_.node(primary).status(other).control.config.mode == Mode::kMaxProtection;
  };
  // Who dies while it asks for its next epoch leaves a doubt that only a person can end.
  const auto spared = [&](const std::string& other) { return world_.truth(other).MaySpare(burnt); };
  const auto& logs = options_.logs;
  for (int i = 0; i < 50 && !std::all_of(logs.begin(), logs.end(), spared); ++i) {
    world_.RunFor(200 * kMs);
  }
  // (The other sites may have been removed from a log. Then its only disk stays.)
  const bool wiped =
      std::all_of(logs.begin(), logs.end(), waits) && std::all_of(logs.begin(), logs.end(), spared);
  dead_.insert(burnt);
  world_.node(burnt).Crash(0);
  if (wiped) world_.node(burnt).Wipe();
  world_.RunFor(random_.Between(0, 3) * kSecond);
  if (burnt == reigning || config.members.size() < config.RequiredMirrors() + 2) {
    std::string outcome;
    for (int tries = 0; tries < 3; ++tries) {  // a promise may come too late
      OperatorOrder order;
      order.name = "op" + std::to_string(++orders_);
      order.log = log;
      order.without = {burnt};
      if (burnt != reigning) order.to = reigning;
      Operator& op = world_.AddOperator(std::move(order));
      op.Begin();
      for (int i = 0; i < 40 && op.active(); ++i) world_.RunFor(kSecond / 2);
      outcome = op.outcome();
      if (op.succeeded()) break;
    }
    const char* const wanted = burnt == reigning ? "lost: none" : "promoted";
    if (outcome.find(wanted) == std::string::npos) {
      Fail("progress: failover after the loss of " + burnt + ": " + outcome);
    }
  }
  DemandProgress(log, burnt + " burnt");
  world_.truth(log).CheckAcknowledged(world_.ReigningNode(log));
}

}  // namespace kembar::sim
