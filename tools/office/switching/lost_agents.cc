// SPDX-License-Identifier: Apache-2.0
#include "tools/office/switching/lost_agents.h"

#include <algorithm>
#include <memory>

#include "replicator/failover/plan.h"
#include "replicator/log/record.h"
#include "replicator/schema/items.h"
#include "replicator/schema/writer.h"
#include "tools/common/history/log_reader.h"

namespace kembar::office {
namespace {

// Reads what one node holds about the agents.
class AgentTraces {
 public:
  AgentTraces(const client::LogHandle& handle, const client::NodeView& node)
      : handle_(handle),
        log_status_(*node.Log(handle.log())),
        node_(handle.cluster()->Stubs(node.address)) {}

  // `leads`: the site that takes over is the primary one already.
  Result<bool> IsLost(const v1::SourceStatus& source, bool leads) {
    // It has reported since the last change of the primary or the members, so it has survived that.
    if (source.last_index() >= log_status_.control_index()) return false;
    ASSIGN_OR_RETURN(const uint64_t last_sign, LastSignOf(source));
    ASSIGN_OR_RETURN(const std::vector<ControlState> epochs, EpochsSince(last_sign));
    if (leads && WasSiteLeftOutSince(epochs)) return true;
    // After another takeover, SPSE may work at a server whose agent has not started yet. That is
    // ruled out if the agent has given a sign after the last order to move its source.
    ASSIGN_OR_RETURN(const uint64_t moved,
                     IndexOf(WriterItemName(source.source(), WriterItem::kMove)));
    return (leads || moved < last_sign) && WasLostWithItsSite(epochs);
  }

 private:
  Result<uint64_t> IndexOf(const std::string& item) {
    ASSIGN_OR_RETURN(const auto version,
                     history::LogReader(node_, handle_.log()).Get(kNoPackage, item, {}));
    return version ? version->index : 0;
  }

  // An agent that makes no progress may still append data, alarms or replies.
  Result<uint64_t> LastSignOf(const v1::SourceStatus& source) {
    auto request = client::RequestFor<v1::SourcePositionRequest>(handle_.log());
    request.set_source(source.source());
    ASSIGN_OR_RETURN(const v1::SourcePositionResponse appended,
                     client::Call(node_->log.get(), &v1::Log::Stub::SourcePosition, request,
                                  handle_.timeout(), Msg::Plain(node_->address)));
    ASSIGN_OR_RETURN(const uint64_t trouble, IndexOf(kTroublePrefix + source.source()));
    ASSIGN_OR_RETURN(const uint64_t reply,
                     IndexOf(WriterItemName(source.source(), WriterItem::kReply)));
    return std::max({source.last_index(), appended.index(), trouble, reply});
  }

  Result<ControlState> ControlAt(uint64_t index) {
    auto request = client::RequestFor<v1::ReadRequest>(handle_.log());
    request.set_from(index);
    request.set_to(index);
    std::string payload;
    RETURN_IF_ERROR(client::ReadRecords(node_.get(), request, handle_.deadline(),
                                        [&payload](const v1::Record& record) {
                                          payload = record.payload();
                                          return true;
                                        }));
    return DecodeControl(payload);
  }

  // A fence without an epoch asks for no promise.
  Result<std::vector<ControlState>> EpochsSince(uint64_t index) {
    ASSIGN_OR_RETURN(const v1::FenceResponse held,
                     client::Call(node_->admin.get(), &v1::Admin::Stub::Fence,
                                  client::RequestFor<v1::FenceRequest>(handle_.log()),
                                  handle_.timeout(), Msg::Plain(node_->address)));
    std::vector<ControlState> epochs;
    for (int i = 0; i < held.history_size(); ++i) {
      const uint64_t first = held.history(i).first_index();
      const bool earlier =
          i + 1 < held.history_size() && held.history(i + 1).first_index() <= index;
      if (earlier || first > held.commit_index()) continue;
      ASSIGN_OR_RETURN(epochs.emplace_back(), ControlAt(first));
    }
    return epochs;
  }

  const client::LogHandle& handle_;
  const v1::LogStatus& log_status_;
  const std::shared_ptr<client::NodeStubs> node_;
};

}  // namespace

bool WasLostWithItsSite(const std::vector<ControlState>& epochs) {
  if (epochs.empty()) return false;
  const std::string& former_primary = epochs.front().primary;
  const auto deposed = std::ranges::find_if(
      epochs, [&former_primary](const ControlState& one) { return one.primary != former_primary; });
  if (deposed == epochs.end()) return false;
  // `deposed` is the first epoch with another primary. If the former one stayed a member, it was
  // lost only if the account of that failover calls it silent or empty.
  const bool stayed = deposed->config.HasMember(former_primary);
  if (stayed && !failover::AccountMisses(deposed->known, former_primary))
    return false;  // it has handed over
  // `directory` identifies a data directory, and so tells the old disk from a new one. If the site
  // stayed a member, the epochs after the failover may still name its old disk, so only the newest
  // epoch is asked.
  const Member* const then = epochs.front().config.Find(former_primary);
  const auto counts_with_that_disk = [&](const ControlState& one) {
    const Member* const member = FindNode(one.config.members, former_primary);
    return member != nullptr && then != nullptr && member->directory == then->directory;
  };
  return std::none_of(stayed ? epochs.end() - 1 : deposed, epochs.end(), counts_with_that_disk);
}

bool WasSiteLeftOutSince(const std::vector<ControlState>& epochs) {
  return std::ranges::any_of(epochs, [&epochs](const ControlState& one) {
    return std::ranges::any_of(epochs.back().config.left_out, [&one](const Member& site) {
      return one.config.HasMember(site.name);
    });
  });
}

std::set<std::string> FindLostAgents(const client::LogHandle& handle, const std::string& site) {
  std::set<std::string> agents;
  const client::NodeView* const node = handle.cluster()->BestReader(handle.log());
  if (node == nullptr) return agents;
  const v1::LogStatus& log = *node->Log(handle.log());
  AgentTraces traces(handle, *node);
  for (const v1::SourceStatus& source : log.sources()) {
    if (source.retired()) continue;
    const Result<bool> lost = traces.IsLost(source, client::IsSame(log.control().primary(), site));
    if (!lost.ok()) {
      handle.audience()->Note(Msg("Note: it is not known whether the agent of {} was lost: {}",
                                  {source.source(), lost.status().what()}));
    }
    if (lost.ok() && *lost) agents.insert(source.source());
  }
  return agents;
}

}  // namespace kembar::office
