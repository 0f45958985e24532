// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/base/writer_watch.h"

#include <unistd.h>

#include <thread>
#include <utility>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "node/service/random.h"
#include "replicator/base/escape.h"
#include "replicator/log/record.h"
#include "tools/common/settings/writer_instance.h"

namespace kembar::agent {
namespace {

constexpr client::Millis kWriterPollEvery{1'000};
constexpr client::Millis kWriterCallWait{3'000};
// A writer that lives answers within two seconds. The rest is for a slow link.
constexpr client::Millis kClaimantWait{10'000};
constexpr int64_t kFlushReplyEveryMs = 2'000;

v1::Draft WriterDraft(const std::string& item, std::string payload) {
  return client::MakeDraft(v1::RECORD_KIND_PUT, kNoPackage, item, std::move(payload));
}

}  // namespace

WriterWatch::WriterWatch(const common::AgentConfig& config, std::string source, bool accept)
    : source_(std::move(source)),
      appends_as_("agent/" + config.name + "/" + source_),
      cluster_(config.nodes, Sight::kLocal),
      follower_(&cluster_, config.log),
      reader_(&follower_, source_),
      self_{.instance = common::InstanceOfThisProcess()},
      accept_(accept) {}

Component WriterWatch::Around(const std::shared_ptr<WriterWatch>& watch, Component capture,
                              std::function<void()> wake) {
  const auto poll_loop = [watch, wake = std::move(wake)](const std::stop_token& ends) {
    while (client::WaitUnlessStopped(ends, std::chrono::steady_clock::now() + kWriterPollEvery)) {
      const Status polled = watch->Poll(wake);
      if (!polled.ok()) LogDebug("source={} {}", watch->source_, polled.ToString());
    }
  };
  capture.run = [watch, poll_loop, run = std::move(capture.run)](const std::stop_token& stop) {
    std::jthread thread(poll_loop);
    Status ended = run(stop);
    thread = {};  // this joins it
    watch->Leave(/*failed=*/!ended.ok());
    return ended;
  };
  capture.report = [watch, report = std::move(capture.report)](MetricsPage* page) {
    ComponentReport amended = report(page);
    watch->Amend(&amended);
    return amended;
  };
  return capture;
}

// ---- The gate ----------------------------------------------------------------------------------

// Admission has two phases. This one decides and drafts the claim; `holds` becomes true only in
// Claimed, when the capture has appended it. A claim keeps its id across restarts, and gets a new
// one when the source is taken, by which the former writer learns that it was replaced.
Result<WriterWatch::Admission> WriterWatch::Admit(const Reading& reading,
                                                  const std::stop_token& stop) {
  const MutexLock log_lock(&log_mutex_);
  self_.instance.place = reading.place;
  self_.instance.object = reading.object;
  self_.trace = reading.trace;
  self_.mark = reading.mark;
  self_.bare = reading.bare;
  self_.confirmed = reading.confirmed || accept_;
  follower_.Failed();  // the node that was asked last may be a primary that was replaced
  ASSIGN_OR_RETURN(const WriterDecision ruling, Decide(stop));
  if (ruling != WriterDecision::kGoOn && ruling != WriterDecision::kTake) return Refuse(ruling);

  Admission admission{.taken = ruling == WriterDecision::kTake};
  const WriterClaim before = items_.claim.value_or(WriterClaim());
  WriterClaim claim{before.id, self_.instance, before.former};
  if (admission.taken || claim.id.empty()) claim.id = RandomUuid();
  if (admission.taken) claim.former = before.instance;
  if (admission.taken && !self_.confirmed && items_.move && items_.move->plain) {
    // Notes that nobody has compared this target with the log, or accepted what it lacks.
    claim.plain_move_us = items_.move->time_us;
  }
  // Astray: nothing shows that this is the recorded source, so it may be a bare mount point. That
  // sticks while the claim is for the same directory or server.
  claim.astray =
      !admission.taken && (self_.trace == SourceTrace::kNone ||
                           (before.astray && before.instance.object == self_.instance.object));
  // Two agents that read the same directory are one writer. They do not claim it in turns.
  const bool claimed = self_.held == claim.id && ReadSameObject(before.instance, self_.instance);
  if (!claimed) {
    admission.claim = {
        WriterDraft(WriterItemName(source_, WriterItem::kClaim), EncodeWriterClaim(claim))};
  }
  admitted_id_ = claim.id;
  const MutexLock lock(&mutex_);
  shared_.refusal.reset();
  shared_.may_report = true;
  return admission;
}

Result<WriterDecision> WriterWatch::Decide(const std::stop_token& stop) {
  RETURN_IF_ERROR(ReadItems());
  const WriterClaim claim = items_.claim.value_or(WriterClaim());
  // An agent that has once met the living writer is a second one, even when the writer goes down.
  self_.claimant = has_rival_                                         ? Liveness::kAlive
                   : common::HasEnded(claim.instance, self_.instance) ? Liveness::kGone
                                                                      : Liveness::kUnknown;
  const WriterDecision ruling = JudgeApplicant(items_, self_, WallUs());
  if (ruling != WriterDecision::kAsk) return ruling;
  LogInfo("source={} asking whether the agent on {} still records it", source_,
          claim.instance.host);
  ASSIGN_OR_RETURN(self_.claimant, AskClaimant(stop));
  has_rival_ = self_.claimant == Liveness::kAlive;
  if (has_rival_ || items_.claim.value_or(WriterClaim()).instance.run == claim.instance.run) {
    return JudgeApplicant(items_, self_, WallUs());
  }
  return Status(Code::kUnavailable, Msg("another agent has just begun to record {}", {source_}));
}

// A failure detector that works through the log, because agents have no connection to each other:
// append a question, and wait for the writer's reply. Silence counts as gone.
Result<Liveness> WriterWatch::AskClaimant(const std::stop_token& stop) {
  const Result<uint64_t> asked =
      Append(WriterDraft(WriterItemName(source_, WriterItem::kQuestion), self_.instance.host));
  // Agents that may append only under the name of their source can neither ask nor answer.
  if (asked.status().code() == Code::kDenied) return Liveness::kGone;
  RETURN_IF_ERROR(asked.status());
  const client::Deadline deadline = client::Deadline::After(kClaimantWait);
  while (!deadline.expired()) {
    if (!client::WaitUnlessStopped(stop, deadline.Within(kWriterPollEvery / 2).when())) {
      return Status(Code::kCancelled, Msg("stopping"));
    }
    RETURN_IF_ERROR(ReadItems());
    if (items_.reply.question >= *asked) return Liveness::kAlive;
  }
  return Liveness::kGone;
}

Status WriterWatch::Refuse(WriterDecision ruling) {
  const WriterInstance& instance = self_.instance;
  const WriterInstance writer = items_.claim.value_or(WriterClaim()).instance;
  const Msg other = Msg("the agent on {} ({})", {writer.host, writer.place});
  Condition condition = Condition::kWriterRefused;
  Msg why = Msg("{} belongs to {}", {source_, other});
  Msg hint =
      Msg("if this is a copy, stop this agent; to bring the application here with all safe data: "
          "kembarctl takeover");
  if (ruling == WriterDecision::kStopped) {
    self_.held = items_.id();
    condition = Condition::kWriterStopped;
    why = Msg("this agent was told to stop for a takeover");
    hint = Msg("to give the takeover up: kembarctl source resume {}", {ShellWord(source_)});
  } else if (ruling == WriterDecision::kReplaced) {
    condition = Condition::kWriterReplaced;
    why = Msg("{} has moved to {}", {source_, other});
    hint = Msg(
        "stop this agent; to bring the application back with all safe data: kembarctl takeover");
  } else if (self_.trace == SourceTrace::kOlder) {
    why = Msg("{}, and the log has a newer canary or newer files than {}", {why, instance.place});
  }
  const MutexLock lock(&mutex_);
  shared_.holds = shared_.may_report = false;
  shared_.refusal = Alarm{condition, {instance.host, instance.place}};
  shared_.refused_item = common::RefusedItem(source_, instance);
  return {Code::kPrecondition, Msg("nothing is recorded: {}", {why}), hint};
}

void WriterWatch::Claimed() {
  const MutexLock log_lock(&log_mutex_);
  self_.held = admitted_id_;
  self_.confirmed = accept_ = has_rival_ = false;
  const MutexLock lock(&mutex_);
  shared_.holds = true;
}

WriterWatch::Shared WriterWatch::shared() const {
  const MutexLock lock(&mutex_);
  return shared_;
}

bool WriterWatch::holds() const {
  const MutexLock lock(&mutex_);
  return shared_.holds;
}

int64_t WriterWatch::flush_us() const {
  const MutexLock lock(&mutex_);
  return shared_.left > 0 ? shared_.flush_us : 0;
}

void WriterWatch::Flushed(int64_t flush_us, uint64_t left) {
  const MutexLock lock(&mutex_);
  if (flush_us == shared_.flush_us) shared_.left = left;
}

std::optional<Condition> WriterWatch::refusal() const {
  const MutexLock lock(&mutex_);
  return shared_.refusal ? std::optional(shared_.refusal->condition) : std::nullopt;
}

// The reports of any other agent would overwrite those of the writer.
void WriterWatch::Amend(ComponentReport* report) const {
  const MutexLock lock(&mutex_);
  if (!shared_.may_report) report->source.clear();
  report->undecided = !shared_.may_report && !shared_.polled;
  if (shared_.refusal) report->alarms.insert(report->alarms.begin(), *shared_.refusal);
}

// ---- The watch ---------------------------------------------------------------------------------

Status WriterWatch::ReadItems() {
  if (!log_found_) {
    RETURN_IF_ERROR(follower_.FindLog());
    cluster_.LimitToLog(follower_.log());
    log_found_ = true;
  }
  ASSIGN_OR_RETURN(items_, reader_.Read(client::Deadline::After(kWriterCallWait)));
  return {};
}

// The writer and the other agents append under two names, because their clocks may differ.
Result<uint64_t> WriterWatch::Append(v1::Draft draft) {
  const bool as_writer = draft.item() == WriterItemName(source_, WriterItem::kReply);
  uint64_t position = 0;
  ASSIGN_OR_RETURN(const v1::AppendResponse appended,
                   client::AppendNext(&follower_, appends_as_ + (as_writer ? "" : "/other"),
                                      {std::move(draft)}, &position, kWriterCallWait));
  return appended.index();
}

// The watch can only withdraw `holds`, when the claim is another's or a stop is ordered. It also
// passes an order to flush on to the capture.
Status WriterWatch::Poll(const std::function<void()>& wake) {
  const MutexLock log_lock(&log_mutex_);
  RETURN_IF_ERROR(ReadItems());
  const WriterInstance claimant = items_.claim.value_or(WriterClaim()).instance;
  const bool ours = self_.held == items_.id() && (claimant.run == self_.instance.run ||
                                                  ReadSameObject(claimant, self_.instance));
  const bool flush_open = items_.flush_index > items_.reply.flush ||
                          (items_.flush_index == items_.reply.flush && items_.reply.left > 0);
  MutexLock lock(&mutex_);
  shared_.polled = true;
  bool changed = shared_.holds && (!ours || items_.IsStopped());
  if (changed) shared_.holds = shared_.may_report = false;
  // An agent that cannot reach its source is never admitted. Its errors must be reported all the
  // same, unless the source is that of another machine.
  if (!self_.held && !shared_.refusal && !shared_.may_report) {
    // The claimant was on this machine, and is gone: the machine has booted, or its process ended.
    const bool near =
        claimant.machine == self_.instance.machine &&
        (claimant.system != self_.instance.system || common::HasEnded(claimant, self_.instance));
    shared_.may_report = !items_.claim || near;
  }
  if (ours && flush_open && items_.flush_index != shared_.flush_index) {
    shared_.flush_index = items_.flush_index;
    shared_.flush_us = WallUs();
    shared_.left = client::kLeftNotCounted;
    changed = true;
  }
  const Shared now = shared_;
  lock.Unlock();
  if (changed) wake();
  if (ours) RETURN_IF_ERROR(Reply(now));
  return Announce(now);
}

// A reply acknowledges each question and order by the index of its record. Answers leave at once,
// but mere progress of a flush is rate-limited.
Status WriterWatch::Reply(const Shared& now) {
  WriterReply reply = items_.reply;
  reply.question = items_.question_index;
  if (now.flush_index != 0) {
    reply.flush = now.flush_index;
    reply.left = now.left;
  }
  if (now.refusal && items_.IsStopped()) reply.stop = items_.stop_index;
  const bool works = now.holds && reply.left > 0 && reply.left != items_.reply.left;
  const bool news = reply.question != items_.reply.question || reply.stop != items_.reply.stop ||
                    reply.flush != items_.reply.flush || (reply.left == 0 && items_.reply.left > 0);
  if (!news && !(works && MonoMs() - replied_ms_ >= kFlushReplyEveryMs)) return {};
  replied_ms_ = MonoMs();
  return Append(WriterDraft(WriterItemName(source_, WriterItem::kReply), EncodeWriterReply(reply)))
      .status();
}

Status WriterWatch::Announce(const Shared& now) {
  const std::string payload = now.refusal ? EncodeTrouble({*now.refusal}) : "";
  const bool due = !payload.empty() && MonoMs() - announced_ms_ >= kRefusedEveryUs / 1'000;
  if (payload == announced_ && !due) return {};
  if (!payload.empty()) announced_item_ = now.refused_item;
  const v1::RecordKind kind = payload.empty() ? v1::RECORD_KIND_DELETE : v1::RECORD_KIND_PUT;
  RETURN_IF_ERROR(Append(client::MakeDraft(kind, kNoPackage, announced_item_, payload)).status());
  announced_ = payload;
  announced_ms_ = MonoMs();
  return {};
}

// The alarm ends with the agent. But an agent that ends because it is refused is started again by
// its service, so it leaves the alarm there. That is not needed where the writer was stopped on
// this very machine: whoever did that reads the error.
void WriterWatch::Leave(bool failed) {
  const MutexLock log_lock(&log_mutex_);
  const bool stays = failed && self_.claimant != Liveness::kGone;
  const Status announced = Announce(stays ? shared() : Shared());
  if (!announced.ok()) LogWarning("source={} {}", source_, announced.ToString());
}

}  // namespace kembar::agent
