// SPDX-License-Identifier: Apache-2.0
// node_views.h — the status answers of two healthy nodes of log "lpse": tebo is the primary, jambi
// is the mirror.
#pragma once

#include <string>
#include <vector>

#include "proto/wire/release.h"
#include "replicator/log/epoch_history.h"
#include "tools/common/client/cluster.h"

namespace kembar::common {

inline constexpr int64_t kNow = 1'700'000'000'000'000;

inline void SetControl(v1::LogStatus* log) {
  log->set_control_index(1);
  auto* config = log->mutable_control()->mutable_config();
  config->set_mode(v1::MODE_MAX_PROTECTION);
  config->set_sync_mirrors(1);
  for (const char* name : {"tebo", "jambi"}) {
    auto* member = config->add_members();
    member->set_name(name);
    member->set_address(std::string(name) + ":1");
  }
}

// Both sites hold everything up to this time.
inline void SetProof(v1::LogStatus* log, int64_t until_us) {
  v1::LogProof* proof = log->mutable_proof();
  proof->Clear();
  v1::LogProof::Part* capture = proof->add_captures();
  capture->set_name("postgres/epns");
  capture->set_time_us(until_us);
  capture->set_fresh(true);
  for (const char* name : {"tebo", "jambi"}) {
    v1::LogProof::Site* site = proof->add_sites();
    site->set_name(name);
    site->set_until_us(until_us);
    site->set_fresh(true);
  }
}

inline client::NodeView View(const std::string& name, v1::Role role) {
  client::NodeView view{.name = name, .address = name + ":1", .reachable = true};
  view.status.set_node(name);
  view.status.set_wall_us(kNow);
  ToProto(ThisRelease(), view.status.mutable_release());
  v1::LogStatus* log = view.status.add_logs();
  log->set_log("lpse");
  log->set_role(role);
  log->set_state(v1::LOG_STATE_PROTECTED);
  log->set_epoch(3 * kFirstEpoch + 1);
  log->set_primary("tebo");
  log->set_last_index(100);
  log->set_durable_index(100);
  log->set_commit_index(100);
  log->set_primary_last_index(100);
  log->set_primary_contact_ms_ago(role == v1::ROLE_PRIMARY ? 0 : 50);
  log->set_in_sync_ms_ago(role == v1::ROLE_PRIMARY ? 0 : 50);
  SetControl(log);
  SetProof(log, kNow - 3'000'000);
  if (role == v1::ROLE_PRIMARY) {
    auto* peer = log->add_peers();
    peer->set_name("jambi");
    peer->set_address("jambi:1");
    peer->set_member(true);
    peer->set_connected(true);
    peer->set_durable_index(100);
    peer->set_commit_index(100);
    peer->set_in_sync_ms_ago(50);
    peer->set_contact_ms_ago(50);
  }
  return view;
}

inline client::NodeView Silent(const std::string& name) {
  client::NodeView view{.name = name, .address = name + ":1"};
  view.error = Status(Code::kUnavailable, Msg("connection refused"));
  return view;
}

inline std::vector<client::NodeView> Both() {
  return {View("jambi", v1::ROLE_MIRROR), View("tebo", v1::ROLE_PRIMARY)};
}

inline v1::LogStatus* LogOf(client::NodeView* view) { return view->status.mutable_logs(0); }

}  // namespace kembar::common
