// SPDX-License-Identifier: Apache-2.0
#include "replicator/checkpoints/primaries.h"

#include <algorithm>
#include <utility>

#include "replicator/health/evidence/signing.h"

namespace kembar {
namespace {

constexpr size_t kPrimaryOrdersMax = 32;
// A lying primary can write any number of epochs. The first changes say enough.
constexpr size_t kUnorderedChangesMax = 8;

std::string KeyOfChange(const PrimaryChange& change) {
  return std::string(kSignedAlarmKeys) + "primary-changed/" + std::to_string(change.epoch);
}

bool IsOrderedChange(uint64_t epoch, const ControlState& control, const PrimaryFacts& facts,
                     const PrimariesSeen& seen) {
  std::vector<std::string> givers = {facts.ordered_by(epoch, control)};
  for (const PrimaryOrder& order : seen.orders) {
    if (order.epoch == epoch && order.primary == control.primary) {
      givers.push_back(order.institution);
    }
  }
  if (std::ranges::count(givers, facts.institution) > 0) return true;
  // If the first record is lost for good, an alarm that can be acknowledged is the best answer.
  const Result<ControlState> first = facts.control_at(1);
  const std::string office = first.ok() ? facts.institution_of(first->primary) : std::string();
  return !office.empty() && std::ranges::count(givers, office) > 0;
}

}  // namespace

void NotePrimaryOrder(PrimaryOrder order, PrimariesSeen* seen) {
  if (std::ranges::count(seen->orders, order) > 0) return;
  if (seen->orders.size() == kPrimaryOrdersMax) seen->orders.erase(seen->orders.begin());
  seen->orders.push_back(std::move(order));
}

Status JudgePrimaries(const ReplicaStatus& status, const PrimaryFacts& facts, int64_t now_us,
                      PrimariesSeen* seen) {
  const std::vector<EpochEntry>& epochs = status.history.entries();
  if (epochs.empty()) return {};
  // At the first call, or without certificates, this only notes where judging will begin.
  if (seen->epoch == 0 || facts.institution.empty()) {
    // A new mirror has heard of the present epoch before it holds the earlier ones.
    seen->epoch = std::max({seen->epoch, status.epoch, status.hard.seen_epoch});
    seen->primary.clear();
    return {};
  }
  auto next = std::ranges::upper_bound(epochs, seen->epoch, {}, &EpochEntry::epoch);
  for (; next != epochs.end() && next->first_index <= status.durable_index; ++next) {
    ASSIGN_OR_RETURN(ControlState control, facts.control_at(next->first_index));
    if (seen->primary.empty() && next != epochs.begin()) {
      ASSIGN_OR_RETURN(const ControlState before, facts.control_at((next - 1)->first_index));
      seen->primary = before.primary;
    }
    // The node that sends the records is the primary, whatever its record says.
    if (next->epoch == status.epoch && !status.primary.empty()) control.primary = status.primary;
    const bool changed = !seen->primary.empty() && control.primary != seen->primary;
    if (changed && seen->unordered.size() < kUnorderedChangesMax &&
        !IsOrderedChange(next->epoch, control, facts, *seen)) {
      seen->unordered.push_back({next->epoch, control.primary, now_us});
    }
    seen->epoch = next->epoch;
    seen->primary = control.primary;
  }
  std::erase_if(seen->orders,
                [seen](const PrimaryOrder& order) { return order.epoch <= seen->epoch; });
  return {};
}

std::vector<Alarm> PrimaryAlarms(const PrimariesSeen& seen) {
  std::vector<Alarm> alarms;
  alarms.reserve(seen.unordered.size());
  for (const PrimaryChange& change : seen.unordered) {
    alarms.push_back({.condition = Condition::kPrimaryChanged,
                      .values = {change.primary, EpochText(change.epoch)},
                      .since_us = change.found_us,
                      .key = KeyOfChange(change)});
  }
  return alarms;
}

bool AcknowledgePrimary(const std::string& key, PrimariesSeen* seen) {
  const auto has_key = [&key](const PrimaryChange& change) { return KeyOfChange(change) == key; };
  return std::erase_if(seen->unordered, has_key) > 0;
}

}  // namespace kembar
