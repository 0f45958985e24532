// SPDX-License-Identifier: Apache-2.0
// chaos_office.cc — what people do while things go wrong: they fail over, often from a place that
// sees only a part of the nodes, often two at a time; they change who counts, declare sites lost,
// and choose between two histories.
#include <algorithm>

#include "tests/sim/chaos_impl.h"

namespace kembar::sim {

// No acknowledgement is ever given without a mirror.
bool Chaos::AlwaysWaits() const {
  return options_.mode == Mode::kMaxProtection && faults_.change == 0;
}

void Chaos::DisturbOffice() {
  if (AwaitsDisk()) return;
  const std::string& log = random_.Pick(options_.logs);
  FailBack(log);
  if (random_.PerMille(faults_.repair)) {
    const std::string alarmed = AlarmedNode(log);
    EndAlarm(log, alarmed.empty() ? random_.Pick(options_.nodes) : alarmed);
  }
  const bool no_primary = world_.ReigningNode(log).empty();
  if (random_.PerMille(no_primary ? faults_.failover * 4 : faults_.failover)) FailOver(log);
  if (random_.PerMille(faults_.switchover)) {
    OperatorOrder order = DrawOrder(log);
    order.kind = OperatorOrder::Kind::kSwitchover;
    if (order.to.empty()) order.to = random_.Pick(options_.nodes);
    order.accept_loss = false;
    world_.AddOperator(std::move(order)).Begin();
  }
  if (random_.PerMille(faults_.note)) {
    OperatorOrder order = DrawOrder(log);
    order.kind = OperatorOrder::Kind::kNote;
    world_.AddOperator(std::move(order)).Begin();
  }
  if (random_.PerMille(faults_.change)) ChangeSomething(log);
  if (random_.PerMille(faults_.weaken)) WeakenWhileAway(log, random_.Pick(options_.nodes));
}

OperatorOrder Chaos::DrawOrder(const std::string& log) {
  OperatorOrder order;
  order.log = log;
  order.name = "op" + std::to_string(++orders_);
  order.to = random_.Percent(50) ? random_.Pick(options_.nodes) : "";
  order.accept_loss = faults_.accept_loss && random_.Percent(50);
  order.unreachable = world_.avoided(log);
  for (const std::string& name : options_.nodes) {
    if (random_.Percent(15)) order.unreachable.insert(name);
  }
  if (random_.Percent(20)) order.reads_us = random_.Between(0, 3 * kSecond);
  if (random_.Percent(15)) order.dies_at = static_cast<int>(random_.Below(8));
  return order;
}

bool Chaos::IsBusy() const {
  return std::any_of(world_.operators().begin(), world_.operators().end(),
                     [](const auto& op) { return op->active(); });
}

// ---- Failover ----------------------------------------------------------------------------------

// Who declares a site lost gives his assurance that it was not let go on alone, and will not be
// until the sites have met. In an honest run this is true: the site is down, and the candidate
// holds everything.
bool Chaos::MayDeclareLost(const OperatorOrder& order, const Names& names) {
  if (names.empty() || names.contains(order.to)) return false;
  if (!options_.honest) return true;
  return AlwaysWaits() && !order.to.empty() && !IsBusy() &&
         world_.truth(order.log).HoldsAllCommitted(order.to) &&
         std::none_of(names.begin(), names.end(),
                      [&](const std::string& name) { return world_.node(name).up(); });
}

void Chaos::DeclareLost(OperatorOrder order, const Names& names) {
  order.without = names;
  order.unreachable.insert(names.begin(), names.end());
  if (options_.honest) {
    dead_.insert(names.begin(), names.end());
    world_.avoided(order.log).insert(names.begin(), names.end());
  }
  Operator& op = world_.AddOperator(std::move(order));
  op.Begin();
  if (options_.honest) AwaitEnd(&op, names);
}

// The lost sites may come back when the tool has ended. If it made nobody primary, no assurance was
// given. Otherwise they come one by one: two of them could go on together before they have met the
// new primary, and then the assurance would be false.
void Chaos::AwaitEnd(const Operator* op, const Names& lost) {
  world_.After(100 * kMs, [this, op, rest = lost]() mutable {
    const Names& all = op->order().without;
    Names& avoided = world_.avoided(op->order().log);
    const bool meets = std::any_of(all.begin(), all.end(), [&](const std::string& name) {
      return !rest.contains(name) && avoided.contains(name);
    });
    if (op->active() || meets) return AwaitEnd(op, rest);
    const std::string name = *rest.begin();
    rest.erase(name);
    if (!op->promoted()) avoided.erase(name);
    dead_.erase(name);
    RestartLater(name);
    if (!rest.empty()) AwaitEnd(op, rest);
  });
}

// An operator fails over, often because the primary is out of reach from there. At times a second
// one does so too, for a candidate of his own.
void Chaos::FailOver(const std::string& log) {
  OperatorOrder order = DrawOrder(log);
  const std::string reigning = world_.ReigningNode(log);
  if (!reigning.empty() && order.to != reigning && random_.Percent(50)) {
    order.unreachable.insert(reigning);
  }
  OperatorOrder other = DrawOrder(log);
  if (random_.Percent(50)) other.unreachable = order.unreachable;
  Names silent;
  for (const std::string& name : options_.nodes) {
    const bool answers = world_.node(name).up() && !order.unreachable.contains(name);
    if (!answers && name != order.to) silent.insert(name);
  }
  if (random_.Percent(60) && MayDeclareLost(order, silent)) {
    DeclareLost(std::move(order), silent);
  } else {
    world_.AddOperator(std::move(order)).Begin();
  }
  if (!random_.Percent(50)) return;
  world_.After(random_.Between(0, kSecond), [this, other] {
    if (disturbing_) world_.AddOperator(other).Begin();
  });
}

// Somebody reaches one node only, and wants to make it primary.
void Chaos::FailOverAlone(const std::string& log, const std::string& to) {
  OperatorOrder order = DrawOrder(log);
  order.to = to;
  order.dies_at = -1;
  order.insist = true;
  order.unreachable = {options_.nodes.begin(), options_.nodes.end()};
  order.unreachable.erase(to);
  const Names others = order.unreachable;
  if (MayDeclareLost(order, others)) DeclareLost(std::move(order), others);
}

// A node that has just had its tail cut off is made primary again: what it forgot must be forgotten
// wholly.
void Chaos::FailBack(const std::string& log) {
  for (const auto& [name, node] : world_.nodes()) {
    const size_t count = node->store().Quarantines(log)->size();
    const bool more = count > std::exchange(quarantines_[{log, name}], count);
    if (!more || !random_.Percent(40)) continue;
    world_.After(random_.Between(5, 400) * kMs, [this, log, to = name] {
      OperatorOrder order = DrawOrder(log);
      order.to = to;
      order.unreachable = world_.avoided(log);
      if (disturbing_) world_.AddOperator(std::move(order)).Begin();
    });
  }
}

// ---- Who counts, and in which mode -------------------------------------------------------------

void Chaos::ChangeSomething(const std::string& log) {
  OperatorOrder order = DrawOrder(log);
  order.kind = OperatorOrder::Kind::kChange;
  const std::string who = random_.Pick(options_.nodes);
  const uint64_t what = random_.Below(4);
  const uint64_t number = random_.Next();
  const uint64_t modes = options_.honest ? 2 : 3;
  order.change = [this, who, what, number, modes](Config* config) {
    static constexpr Mode kModes[] = {Mode::kMaxProtection, Mode::kMaxPerformance,
                                      Mode::kMaxAvailability};
    auto& members = config->members;
    auto named = [&](const Member& member) { return member.name == who; };
    if (what == 0 && members.size() > 1) {
      if (corrupt_) return;  // the sites that are whole must stay
      std::erase_if(members, named);
    } else if (what <= 1 && config->Find(who) == nullptr) {
      members.push_back({who, who + ":7000"});
    } else if (what == 3) {
      config->mode = kModes[number % modes];
    } else {
      config->sync_mirrors = 1 + static_cast<uint32_t>(number % members.size());
    }
  };
  world_.AddOperator(std::move(order)).Begin();
  const std::string reigning = world_.ReigningNode(log);
  if (reigning.empty() || !random_.Percent(30)) return;
  world_.After(random_.Between(0, 100 * kMs), [this, reigning] {  // and is cut short
    if (disturbing_ && world_.node(reigning).up()) CrashNode(reigning);
  });
}

// A mirror is cut off. Somebody asks for a weaker configuration, which cannot be in force without
// it. Then the primary restarts, or somebody switches over; later the mirror is all that is left.
void Chaos::WeakenWhileAway(const std::string& log, const std::string& away) {
  const std::string reigning = world_.ReigningNode(log);
  if (faults_.change == 0 || reigning.empty() || reigning == away) return;
  Isolate(away, 9 * kSecond);
  OperatorOrder change = DrawOrder(log);
  change.kind = OperatorOrder::Kind::kChange;
  change.unreachable = {away};
  change.change = [away, remove = random_.Percent(50)](Config* config) {
    if (remove && config->members.size() > 2) {
      std::erase_if(config->members, [&](const Member& member) { return member.name == away; });
    } else if (config->sync_mirrors > 1) {
      --config->sync_mirrors;
    } else {
      config->mode = Mode::kMaxPerformance;
    }
  };
  world_.AddOperator(std::move(change)).Begin();
  world_.After(3 * kSecond, [this, log, away, reigning] {
    if (!disturbing_) return;
    if (options_.nodes.size() == 2 || random_.Percent(50)) return Flicker(reigning, 0);
    OperatorOrder order = DrawOrder(log);
    order.to.clear();
    order.unreachable.insert(away);
    world_.AddOperator(std::move(order)).Begin();
  });
  world_.After(7 * kSecond, [this, log, away] {
    if (!disturbing_) return;
    for (const std::string& other : options_.nodes) {
      if (other != away && world_.node(other).up()) CrashNode(other);
    }
    FailOverAlone(log, away);
  });
}

// ---- Two histories -----------------------------------------------------------------------------

// A node whose log is stopped, if there is one. (One that was removed from the log stays as it is.)
std::string Chaos::AlarmedNode(const std::string& log) {
  const std::string reigning = world_.ReigningNode(log);
  for (const auto& [name, node] : world_.nodes()) {
    if (!node->up() || node->is_primary(log) || node->status(log).hard.alarm.empty()) continue;
    if (reigning.empty() ||
        world_.node(reigning).status(log).control.config.Find(name) != nullptr) {
      return name;
    }
  }
  return "";
}

// Which of the two logs is the truth? The operator says: the primary's, or the stopped node's.
void Chaos::EndAlarm(const std::string& log, const std::string& alarmed, bool may_insist) {
  OperatorOrder order;
  order.log = log;
  order.name = "op" + std::to_string(++orders_);
  order.to = alarmed;
  order.kind = OperatorOrder::Kind::kRepair;
  if (may_insist && !options_.honest && random_.Percent(30)) {
    order.kind = OperatorOrder::Kind::kFailover;
    order.accept_loss = order.insist = true;
  }
  world_.AddOperator(std::move(order)).Begin();
}

}  // namespace kembar::sim
