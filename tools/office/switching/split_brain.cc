// SPDX-License-Identifier: Apache-2.0
#include "tools/office/switching/split_brain.h"

#include <algorithm>

#include "replicator/text/texts.h"

namespace kembar::office {
namespace {

bool HasDivergedLog(const client::NodeView& node, const std::string& log) {
  const v1::LogStatus* const held = node.Log(log);
  return held != nullptr && !held->hard().alarm().empty();
}

// An empty one if the primary does not know that site.
const v1::PeerStatus& PeerOfPrimary(const v1::LogStatus& log, const std::string& site) {
  const auto peer = std::ranges::find(log.peers(), site, &v1::PeerStatus::name);
  return peer == log.peers().end() ? v1::PeerStatus::default_instance() : *peer;
}

Status RecordsStillRefused(const client::NodeView& primary, const v1::LogStatus& log) {
  Msg what = Msg("{} does not accept records yet", {SiteName(primary.name)});
  if (!primary.reachable) what = primary.error.what();
  for (const v1::PeerStatus& peer : log.peers()) {
    if (peer.trouble().empty()) continue;
    what += "; " + Msg("{}: {}", {SiteName(peer.name()), Msg::Finished(peer.trouble())});
  }
  return {Code::kTimeout, what, Msg::Plain("kembarctl status")};
}

}  // namespace

std::string DivergedSite(const client::LogHandle& handle, const std::string& except) {
  for (const client::NodeView& node : handle.cluster()->nodes()) {
    if (node.name != except && HasDivergedLog(node, handle.log())) return node.name;
  }
  return {};
}

bool AcceptsRecords(const v1::LogStatus& log) {
  return log.role() == v1::ROLE_PRIMARY && log.state() != v1::LOG_STATE_STALLED;
}

bool FollowsAgain(const v1::LogStatus& log, const RepairedSite& site) {
  // The primary's own log may end before `from_index`. Then its end is all that the site can reach.
  return PeerOfPrimary(log, site.name).durable_index() >=
         std::min(site.from_index, log.durable_index());
}

Status AwaitRecordsAccepted(const client::LogHandle& handle, const std::string& primary,
                            const RepairedSite& repaired) {
  const client::Cluster* const cluster = handle.cluster();
  client::Deadline patience = handle.deadline();
  uint64_t reached = 0;
  for (client::Backoff backoff;;) {
    const client::NodeView node = cluster->Ask(primary);
    const v1::LogStatus* const held = node.Log(handle.log());
    const v1::LogStatus& log = held != nullptr ? *held : v1::LogStatus::default_instance();
    if (AcceptsRecords(log) && FollowsAgain(log, repaired)) return {};
    if (HasDivergedLog(cluster->Ask(repaired.name), handle.log())) {
      return {Code::kDiverged,
              Msg("the sites of log {} still contradict each other", {handle.log()}),
              Msg::Plain("kembarctl status")};
    }
    // A primary that needs this mirror goes on only when that has caught up.
    if (const uint64_t now = PeerOfPrimary(log, repaired.name).durable_index(); now > reached) {
      reached = now;
      patience = handle.deadline();
    }
    // A site that cannot follow, such as one with a full disk, need not stop the primary.
    if (!backoff.Wait(patience))
      return AcceptsRecords(log) ? Status() : RecordsStillRefused(node, log);
  }
}

}  // namespace kembar::office
