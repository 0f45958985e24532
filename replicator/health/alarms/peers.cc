// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/alarms/peers.h"

#include <algorithm>
#include <utility>

#include "replicator/schema/protocols.h"

namespace kembar {
namespace {

constexpr int64_t kClocksApartMs = 2'000;
constexpr int64_t kClocksFarApartMs = 60'000;

std::vector<std::string> LogsOfPeers(const NodeFacts& facts,
                                     const std::vector<std::string>& peers) {
  std::vector<std::string> logs;
  for (const auto& log : facts.logs) {
    const auto is_site = [&log](const std::string& peer) { return IsSiteOfLog(peer, log.second); };
    if (std::ranges::any_of(peers, is_site)) logs.push_back(log.first);
  }
  return logs;
}

std::vector<std::string> PeersOfInstitution(const NodeFacts& facts,
                                            const std::string& institution) {
  std::vector<std::string> peers;
  for (const auto& [peer, its] : facts.foreign_peers) {
    if (its == institution) peers.push_back(peer);
  }
  return peers;
}

}  // namespace

bool IsSiteOfLog(const std::string& site, const ReplicaStatus& log) {
  return log.primary == site || log.control.config.Find(site) != nullptr;
}

std::vector<Alarm> PeerAlarms(const NodeFacts& facts) {
  std::vector<Alarm> alarms;
  const auto raise = [&](const std::string& peer, Alarm alarm) {
    alarm.peers = {peer};
    alarm.only_logs = LogsOfPeers(facts, alarm.peers);
    alarms.push_back(std::move(alarm));
  };
  for (const auto& [peer, why] : facts.refused_links) {
    raise(peer, facts.versions_differ.contains(peer)
                    ? Alarm{Condition::kVersionsDiffer, {VersionsNamedIn(why)}}
                    : Alarm{Condition::kLinkRefused, {peer, why}});
  }
  for (const auto& [peer, ms] : facts.clocks_apart_ms) {
    if (ms <= kClocksApartMs) continue;
    raise(peer, {ms > kClocksFarApartMs ? Condition::kClocksFarApart : Condition::kClocksApart,
                 {peer, std::to_string(ms / 1000)}});
  }
  return alarms;
}

std::vector<Alarm> RenewalAlarmsOfNode(const NodeFacts& facts) {
  std::vector<Alarm> alarms = RenewalAlarms(facts.ends, facts.wall_us);
  for (Alarm& alarm : alarms) {
    const Condition is = alarm.condition;
    if (is != Condition::kCaExpires && is != Condition::kCaExpiresSoon) continue;
    alarm.peers = PeersOfInstitution(facts, alarm.Get(Field::kName));
    alarm.only_logs = LogsOfPeers(facts, alarm.peers);
  }
  return alarms;
}

void HideOtherPeers(const std::set<std::string>& own, NodeFacts* facts) {
  const auto is_other = [&](const std::string& peer) {
    return !own.contains(peer) && LogsOfPeers(*facts, {peer}).empty();
  };
  std::erase_if(facts->ends.ca_certificates, [&](const auto& ca) {
    const std::vector<std::string> peers = PeersOfInstitution(*facts, ca.first);
    return !peers.empty() && std::ranges::all_of(peers, is_other);
  });
  const auto is_of_other = [&is_other](const auto& entry) { return is_other(entry.first); };
  std::erase_if(facts->refused_links, is_of_other);
  std::erase_if(facts->unreached, is_of_other);
  std::erase_if(facts->versions_differ, is_other);
  std::erase_if(facts->clocks_apart_ms, is_of_other);
  std::erase_if(facts->foreign_peers, is_of_other);
}

void HideErrorsOfHub(NodeFacts* facts) {
  if (std::ranges::none_of(facts->logs, [](const auto& log) { return log.second.hub; })) return;
  std::vector<std::string*> errors = {&facts->store_error,        &facts->unreadable,
                                      &facts->access_unreadable,  &facts->access_mistake,
                                      &facts->revocation_mistake, &facts->config_mistake,
                                      &facts->undelivered,        &facts->disk_health.files};
  if (facts->bucket)
    errors.insert(errors.end(), {&facts->bucket->fault, &facts->bucket->not_erased});
  for (std::string* error : errors) {
    if (!error->empty()) *error = "…";
  }
}

}  // namespace kembar
