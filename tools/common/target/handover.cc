// SPDX-License-Identifier: Apache-2.0
#include "tools/common/target/handover.h"

#include <algorithm>
#include <list>
#include <ranges>
#include <utility>

#include "node/service/clock.h"
#include "replicator/log/record.h"
#include "tools/common/client/writer_gate.h"
#include "tools/common/history/log_reader.h"

namespace kembar::common {
namespace {

// An agent looks for orders every second.
constexpr client::Millis kAgentAnswerWait{10'000};
constexpr client::Millis kAgentPollEvery{250};

Result<client::PrimaryFollower*> PresentPrimary(const client::LogHandle& handle) {
  ASSIGN_OR_RETURN(client::PrimaryFollower * follower, handle.Follower());
  follower->Failed();  // the same command may have changed the primary
  return follower;
}

Result<WriterItems> WriterItemsOf(const client::LogHandle& handle, const std::string& source) {
  ASSIGN_OR_RETURN(client::PrimaryFollower * follower, PresentPrimary(handle));
  return client::WriterItemsReader(follower, source).Read(handle.deadline());
}

Result<uint64_t> GiveOrder(const client::LogHandle& handle, const std::string& source,
                           WriterItem what, const WriterOrder& order) {
  ASSIGN_OR_RETURN(const v1::AppendResponse appended,
                   handle.Put(kNoPackage, WriterItemName(source, what), EncodeWriterOrder(order)));
  return appended.index();
}

// One agent that a person waits for.
struct AwaitedAgent {
  AwaitedSource result;
  client::WriterItemsReader reader;
  WriterItems items = {};
  bool waiting = false;
  uint64_t order = 0;
  uint64_t left = UINT64_MAX;
  int timeouts = 1;  // how many of them it may take without progress
  client::Deadline give_up = client::Deadline::Never();
};

Result<std::list<AwaitedAgent>> LivingAgents(const client::LogHandle& handle) {
  ASSIGN_OR_RETURN(client::PrimaryFollower * follower, PresentPrimary(handle));
  ASSIGN_OR_RETURN(const client::NodeView* primary,
                   handle.cluster()->WaitForPrimary(handle.log(), handle.deadline()));
  RETURN_IF_ERROR(handle.cluster()->AwaitIndex(*primary, handle.log(), handle.deadline()));
  std::list<AwaitedAgent> agents;
  for (const v1::SourceStatus& source : primary->Log(handle.log())->sources()) {
    if (source.retired()) continue;
    agents.push_back({.result = {source.source(), "", {}},
                      .reader = client::WriterItemsReader(follower, source.source())});
  }
  for (AwaitedAgent& agent : agents) {
    ASSIGN_OR_RETURN(agent.items, agent.reader.Read(handle.deadline()));
    if (agent.items.claim) {
      agent.result.host = agent.items.claim->instance.host;
    } else {
      agent.result.why_not = Msg("its agent is of an older version, and cannot be asked");
    }
  }
  return agents;
}

// Takes the newest reply of an agent to the order `what`. A reply acknowledges an order by its
// index. `give_up` is an idle timeout, which starts again whenever `left` reaches a new low.
void TakeReply(const client::LogHandle& handle, WriterItem what, AwaitedAgent* agent) {
  const WriterReply& reply = agent->items.reply;
  const bool flush = what == WriterItem::kFlush;
  const bool heard = (flush ? reply.flush : reply.stop) >= agent->order;
  if (flush ? HasFlushed(agent->items, agent->order) : heard) {
    agent->waiting = false;
  } else if (heard && reply.left < agent->left) {
    agent->left = reply.left;
    agent->give_up =
        client::Deadline::After(std::max(agent->timeouts * handle.timeout(), kAgentAnswerWait));
  } else if (agent->give_up.expired()) {
    agent->waiting = false;
    agent->result.why_not =
        heard ? Msg("its agent has not caught up") : Msg("its agent is not responding");
  }
}

Status AwaitReplies(const client::LogHandle& handle, WriterItem what,
                    std::list<AwaitedAgent>* agents) {
  while (std::ranges::any_of(*agents, &AwaitedAgent::waiting)) {
    client::Backoff(kAgentPollEvery, kAgentPollEvery).Wait(client::Deadline::Never());
    for (AwaitedAgent& agent : *agents) {
      if (!agent.waiting) continue;
      ASSIGN_OR_RETURN(agent.items, agent.reader.Read(handle.deadline()));
      TakeReply(handle, what, &agent);
    }
  }
  return {};
}

void ExpectReply(uint64_t order, AwaitedAgent* agent) {
  agent->order = order;
  agent->waiting = true;
  agent->give_up = client::Deadline::After(kAgentAnswerWait);
}

Status FlushAgents(const client::LogHandle& handle, std::list<AwaitedAgent>* agents) {
  for (AwaitedAgent& agent : *agents) {
    // An agent that has stopped records nothing more. It was waited for before that.
    if (!agent.result.why_not.empty()) continue;
    if (agent.items.IsStopped()) {
      if (!HasFlushed(agent.items, agent.items.flush_index)) {
        agent.result.why_not = Msg("its agent was stopped before it had caught up");
      }
      continue;
    }
    handle.audience()->Note(Msg("Waiting until the agent on {} has recorded the rest of {}.",
                                {agent.result.host, agent.result.source}));
    ASSIGN_OR_RETURN(const uint64_t order, OrderFlush(handle, agent.result.source, agent.items));
    ExpectReply(order, &agent);
  }
  return AwaitReplies(handle, WriterItem::kFlush, agents);
}

std::vector<AwaitedSource> ResultsOf(const std::list<AwaitedAgent>& agents) {
  return {std::from_range, std::views::transform(agents, &AwaitedAgent::result)};
}

Status WakeAgent(const client::LogHandle& handle, AwaitedAgent* agent) {
  constexpr int kTimeoutsOfStart = 10;  // a capture reports no progress while it reads the log
  agent->timeouts = kTimeoutsOfStart;
  agent->items.stop.reset();
  return ResumeSource(handle, agent->result.source);
}

// Drains, and then stops. Every agent gets the order to stop, also a lost or silent one, so that it
// records nothing when it comes back. Only those that have caught up are waited for.
Result<std::vector<AwaitedSource>> StopAgents(const client::LogHandle& handle,
                                              std::list<AwaitedAgent> agents,
                                              const std::set<std::string>& lost) {
  const auto is_lost = [&lost](const AwaitedAgent& one) {
    return lost.contains(one.result.source);
  };
  for (AwaitedAgent& agent : agents) {
    if (is_lost(agent)) agent.result.why_not = Msg("its agent is not responding");
  }
  RETURN_IF_ERROR(FlushAgents(handle, &agents));
  for (AwaitedAgent& agent : agents) {
    uint64_t order = agent.items.stop_index;
    if (!agent.items.IsStopped()) {
      ASSIGN_OR_RETURN(
          order, GiveOrder(handle, agent.result.source, WriterItem::kStop, {agent.items.id()}));
    }
    if (!agent.result.why_not.empty()) continue;
    // FlushAgents has set `order`, and has waited for the reply, unless the agent was stopped
    // before.
    const bool has_answered = agent.order != 0;
    ExpectReply(order, &agent);
    // It confirms only when its running jobs have ended.
    if (has_answered)
      agent.give_up = client::Deadline::After(std::max(handle.timeout(), kAgentAnswerWait));
  }
  agents.remove_if(is_lost);
  RETURN_IF_ERROR(AwaitReplies(handle, WriterItem::kStop, &agents));
  return ResultsOf(agents);
}

}  // namespace

Result<uint64_t> OrderFlush(const client::LogHandle& handle, const std::string& source,
                            const WriterItems& items) {
  return GiveOrder(handle, source, WriterItem::kFlush, {items.id()});
}

Result<std::vector<AwaitedSource>> AwaitSources(const client::LogHandle& handle) {
  ASSIGN_OR_RETURN(std::list<AwaitedAgent> agents, LivingAgents(handle));
  RETURN_IF_ERROR(FlushAgents(handle, &agents));
  return ResultsOf(agents);
}

Result<std::vector<AwaitedSource>> StopSources(const client::LogHandle& handle,
                                               const std::set<std::string>& lost) {
  ASSIGN_OR_RETURN(std::list<AwaitedAgent> agents, LivingAgents(handle));
  // An earlier stop proves nothing, because the application may have gone on.
  for (AwaitedAgent& agent : agents) {
    if (agent.items.IsStopped() && !agent.items.IsMoving(WallUs()) &&
        !lost.contains(agent.result.source))
      RETURN_IF_ERROR(WakeAgent(handle, &agent));
  }
  return StopAgents(handle, std::move(agents), lost);
}

Result<std::vector<AwaitedSource>> StopSourcesAgain(const client::LogHandle& handle,
                                                    const std::set<std::string>& sources) {
  ASSIGN_OR_RETURN(std::list<AwaitedAgent> agents, LivingAgents(handle));
  agents.remove_if([&sources](const auto& one) { return !sources.contains(one.result.source); });
  for (AwaitedAgent& agent : agents) RETURN_IF_ERROR(WakeAgent(handle, &agent));
  return StopAgents(handle, std::move(agents), {});
}

Status MoveSource(const client::LogHandle& handle, const std::string& source,
                  const std::string& host, bool initial_sync_lost) {
  return MoveSource(handle, source,
                    WriterOrder{.host = host, .initial_sync_lost = initial_sync_lost},
                    TakeoverNote());
}

Status MoveSource(const client::LogHandle& handle, const std::string& source, WriterOrder move,
                  const TakeoverNote& note) {
  ASSIGN_OR_RETURN(const WriterItems items, WriterItemsOf(handle, source));
  move.of = items.id();
  const std::string payload = WithTakeoverNote(EncodeWriterOrder(move), note);
  RETURN_IF_ERROR(
      handle.Put(kNoPackage, WriterItemName(source, WriterItem::kMove), payload).status());
  // SPSE leaves the folder of an earlier takeover. A later order must not open its fill again.
  FileFill fill = items.fill.value_or(FileFill{.ended = true});
  const bool leaves = move.mark.empty() ? note.site != fill.site : move.mark != fill.mark;
  if (fill.ended || note.site.empty() || !leaves) return {};
  fill.ended = true;
  return PutFill(handle, source, fill);
}

Status PutFill(const client::LogHandle& handle, const std::string& source, const FileFill& fill) {
  return handle.Put(kNoPackage, WriterItemName(source, WriterItem::kFill), EncodeFileFill(fill))
      .status();
}

Result<bool> WriterAnswers(const client::LogHandle& handle, const std::string& source) {
  const client::NodeView* const primary = handle.cluster()->Primary(handle.log());
  // No agent records into a log that takes nothing.
  if (primary == nullptr || primary->Log(handle.log())->state() == v1::LOG_STATE_STALLED)
    return false;
  const bool has_reported =
      std::ranges::any_of(primary->Log(handle.log())->sources(), [&source](const auto& one) {
        return one.source() == source && one.silent_ms() < kWriterLivesMs;
      });
  const Result<v1::AppendResponse> asked =
      handle.Put(kNoPackage, WriterItemName(source, WriterItem::kQuestion), client::HostName());
  if (asked.status().code() == Code::kDenied) return has_reported;  // this person may only read
  RETURN_IF_ERROR(asked.status());
  ASSIGN_OR_RETURN(client::PrimaryFollower* const follower, handle.Follower());
  client::WriterItemsReader reader(follower, source);
  const client::Deadline give_up = client::Deadline::After(kAgentAnswerWait);
  while (client::Backoff(kAgentPollEvery, kAgentPollEvery).Wait(give_up)) {
    ASSIGN_OR_RETURN(const WriterItems items, reader.Read(handle.deadline()));
    if (items.reply.question >= asked->index()) return true;
  }
  return false;
}

Status ResumeSource(const client::LogHandle& handle, const std::string& source) {
  for (const WriterItem what : {WriterItem::kMove, WriterItem::kStop}) {
    RETURN_IF_ERROR(handle
                        .Append(client::MakeDraft(v1::RECORD_KIND_DELETE, kNoPackage,
                                                  WriterItemName(source, what), {}))
                        .status());
  }
  return {};
}

Result<SourceWriter> WriterOf(const client::LogHandle& handle, const std::string& source) {
  ASSIGN_OR_RETURN(const WriterItems items, WriterItemsOf(handle, source));
  const WriterInstance instance = items.claim.value_or(WriterClaim()).instance;
  return SourceWriter{items.id(), instance.host, instance.place};
}

Status ForgetRefusals(const client::LogHandle& handle) {
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle));
  std::vector<std::string> refusals;
  RETURN_IF_ERROR(log->List({.package = kNoPackage, .item_prefix = kRefusedPrefix},
                            [&refusals](const history::Version& version) {
                              refusals.push_back(version.item);
                              return Status::Ok();
                            }));
  for (const std::string& item : refusals) {
    RETURN_IF_ERROR(
        handle.Append(client::MakeDraft(v1::RECORD_KIND_DELETE, kNoPackage, item, {})).status());
  }
  return {};
}

}  // namespace kembar::common
