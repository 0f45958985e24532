// SPDX-License-Identifier: Apache-2.0
#include "tools/office/move/agent_wait.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "node/service/clock.h"
#include "tools/common/client/writer_gate.h"
#include "tools/common/target/evidence.h"
#include "tools/common/target/handover.h"
#include "tools/office/site/initial_sync.h"
#include "tools/office/site/protect.h"
#include "tools/office/site/this_server.h"

namespace kembar::office {
namespace {

constexpr client::Millis kOwnAgentWait{120'000}, kOwnAgentAbsence{10'000};

// Returns the first items that satisfy `done`.
Result<WriterItems> AwaitOwnWriter(const client::LogHandle& handle, const std::string& source,
                                   const std::function<bool(const WriterItems&)>& done,
                                   const Msg& failure) {
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle));
  const auto deadline = client::Deadline::After(std::max(kOwnAgentWait, handle.timeout()));
  auto gone = client::Deadline::After(kOwnAgentAbsence);
  for (client::Backoff backoff; backoff.Wait(deadline);) {
    ASSIGN_OR_RETURN(WriterItems items, common::ReadWriterItems(log.get(), source));
    if (DaemonRuns("kembar-agent", common::AgentFilePath())) {
      if (done(items)) return items;
      gone = client::Deadline::After(kOwnAgentAbsence);
    } else if (gone.expired()) {
      break;
    }
  }
  return Status(Code::kTimeout, failure, Msg("kembarctl doctor"));
}

// It grows while the agent copies tables or sends files. Nothing: the agent does not tell.
std::optional<uint64_t> AmountCaptured(const MovePlan& plan, const PlannedSource& source) {
  if (plan.file.http.empty()) return std::nullopt;
  const Result<InitialSyncStatus> state = FetchInitialSyncStatus(plan.file.http);
  if (!state.ok()) return std::nullopt;
  return source.is_database() ? state->rows : state->new_bytes;
}

}  // namespace

Status AwaitNewClaim(const client::LogHandle& handle, const PlannedSource& source) {
  const std::string earlier = source.items.claim.value_or(WriterClaim()).instance.run;
  const auto is_claimed = [&earlier](const WriterItems& now) {
    const WriterInstance writer = now.claim.value_or(WriterClaim()).instance;
    return writer.run != earlier && writer.host == client::HostName();
  };
  ASSIGN_OR_RETURN(const WriterItems items,
                   AwaitOwnWriter(handle, source.source, is_claimed,
                                  Msg("the agent has not taken {}", {source.source})));
  // An agent that continues the log does not use the move. No copy may use it later.
  return items.IsMoving(WallUs()) ? common::ResumeSource(handle, source.source) : Status();
}

Status AwaitCapturing(const MovePlan& plan, const PlannedSource& source) {
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(plan.handle));
  ASSIGN_OR_RETURN(const WriterItems items, common::ReadWriterItems(log.get(), source.source));
  ASSIGN_OR_RETURN(const uint64_t order, common::OrderFlush(plan.handle, source.source, items));
  plan.handle.audience()->Note(Msg("Checking that the agent records {}.", {source.source}));
  std::optional<uint64_t> amount;
  uint64_t left = 0;
  // `order` is the record that asks for the flush. `reply.flush` is the order that the agent
  // answers, and `reply.left` how much it has still to do. Any sign of progress suffices.
  const auto captures = [&](const WriterItems& now) {
    const auto before = std::exchange(amount, AmountCaptured(plan, source));
    if (common::HasFlushed(now, order) || (before && amount > before)) return true;
    if (now.reply.flush < order || now.reply.left == client::kLeftNotCounted) return false;
    // A single unreadable file keeps a folder from catching up, and has an alarm of its own.
    if (!source.is_database()) return true;
    // At 1, the stream has caught up, and only readings such as that of large objects are left.
    return now.reply.left == 1 || now.reply.left < std::exchange(left, now.reply.left);
  };
  return AwaitOwnWriter(plan.handle, source.source, captures,
                        Msg("the agent is not recording {}", {source.source}))
      .status();
}

}  // namespace kembar::office
