// SPDX-License-Identifier: Apache-2.0
#include "tools/common/target/start_plan.h"

#include <algorithm>

namespace kembar::common {
namespace {

// Whether the server has a canary that follows all changes in the log.
bool HasLastCanary(const StartFacts& facts) {
  return facts.canary >= StartFacts::Canary::kIdleSince && facts.writes_canary;
}

// Says why the database may be older than the log. LSNs count only within one server.
std::optional<IncidentKind> SuspicionOf(const StartFacts& facts) {
  const bool other = facts.server == StartFacts::Server::kOther;
  const bool bare = !facts.has_publication && facts.slot == StartFacts::Slot::kMissing;
  if (other && !IsSuccessor(facts)) return IncidentKind::kRecreated;
  if (facts.marker.lsn != 0 && (facts.emptied || bare)) return IncidentKind::kRecreated;
  // What such a server has lost are only canaries, and their WAL.
  if (facts.canary == StartFacts::Canary::kIdleSince) return std::nullopt;
  // An unfinished transaction's LSN does not count, and an unfinished copy's only if the stream
  // was unbroken.
  const bool reached = facts.marker.last || facts.marker.stream == capture::Continuity::kUnbroken;
  const bool behind = !other && reached && facts.flushed < facts.marker.lsn;
  if (behind || facts.diverged || facts.canary == StartFacts::Canary::kOlder)
    return IncidentKind::kSetBack;
  return std::nullopt;
}

// Whether something has happened to the server that can lose commits.
bool IsShaken(const StartFacts& facts) {
  return facts.server != StartFacts::Server::kSame || facts.slot == StartFacts::Slot::kWalGone ||
         facts.canary == StartFacts::Canary::kIdleSince ||
         (facts.reloaded && facts.slot != StartFacts::Slot::kUsable);
}

// An old copy of the server that ran briefly opens an incident, too. The slot of the real server
// has every change since the log's last marker.
bool SlotContinuesLog(const StartFacts& facts) {
  const capture::Marker& marker = facts.marker;
  if (IsShaken(facts) || facts.slot != StartFacts::Slot::kUsable || facts.confirmed > marker.lsn)
    return false;
  if (marker.xid != 0) return true;  // the stream shows whether the server has this transaction
  // A restart of the server may have set the slot back.
  return marker.last && (facts.confirmed == marker.lsn || HasLastCanary(facts));
}

// Decides whether the capture may go on. It leaves the choice between stream and copy open.
StartPlan AdmitDatabase(const StartFacts& facts) {
  using enum StartPlan::Way;
  using enum StartPlan::Verdict;
  if (facts.server == StartFacts::Server::kOldTimeline && !facts.accepts) return {.way = kWait};
  const std::optional<IncidentKind> suspicion = SuspicionOf(facts);
  if (facts.accepts || (facts.accepted && !facts.open)) {
    return {.verdict = facts.has_state ? kAccept : kNone,
            .discontinues = facts.accepted || facts.open || suspicion ||
                            facts.marker.stream == capture::Continuity::kDoubted,
            .expected = true};
  }
  // Such a database waits for a person even if it turns out to lack no row.
  const bool stranger = (facts.server == StartFacts::Server::kOther && !IsSuccessor(facts)) ||
                        (facts.emptied && facts.marker.lsn != 0);
  StartPlan plan{.way = stranger ? kWait : kStream, .discontinues = suspicion.has_value()};
  if (!facts.has_state || (!suspicion && !facts.open)) return plan;
  if (!suspicion && facts.open == IncidentKind::kSetBack && SlotContinuesLog(facts))
    return {.verdict = kEndByStream};
  const IncidentKind kind = suspicion.value_or(IncidentKind::kSetBack);
  if (!facts.lacking) return {.way = kCount, .kind = kind};
  // Rows that differ may be newer. The copy finds those that are not.
  const bool may_be_newer = !suspicion && HasLastCanary(facts) && IsShaken(facts);
  if (facts.lacking->missing > 0 || (facts.lacking->differing > 0 && !may_be_newer))
    return {.way = kWait, .verdict = kOpen, .kind = kind};
  plan.verdict = kEnd;
  plan.discontinues = true;
  return plan;
}

Msg WhyChangesAreLost(const StartFacts& facts, bool consistent, bool discontinues) {
  using enum StartFacts::Slot;
  if (facts.slot == kGivenUp)
    return Msg("the server has removed WAL that it needs ({})", {facts.limit});
  if (facts.slot == kWalGone) return Msg("its WAL was reset or deleted");
  if (facts.slot == kMissing && facts.marker.lsn != 0) return Msg("it is gone");
  if (discontinues) return Msg("the server does not match the end of the log");
  if (!consistent || facts.confirmed <= facts.marker.lsn) return {};
  return Msg("it is at {}, beyond the log's {}",
             {capture::FormatLsn(facts.confirmed), capture::FormatLsn(facts.marker.lsn)});
}

}  // namespace

bool IsSuccessor(const StartFacts& facts) {
  return facts.server == StartFacts::Server::kOther && facts.in_place && facts.has_publication &&
         HasLastCanary(facts);
}

StartPlan DecideStart(const StartFacts& facts) {
  using enum capture::Continuity;
  StartPlan plan = AdmitDatabase(facts);
  if (plan.way != StartPlan::Way::kStream) return plan;
  const capture::Marker& marker = facts.marker;
  // The log is at a point from which a stream can go on: after or inside a streamed transaction,
  // after a finished copy, or inside a copy that has not broken the stream.
  const bool consistent =
      marker.lsn != 0 && (marker.last || marker.xid != 0 || marker.stream == kUnbroken);
  plan.discontinues = plan.discontinues || IsShaken(facts);
  plan.lost = WhyChangesAreLost(facts, consistent, plan.discontinues);
  if (consistent && plan.lost.empty()) return plan;
  const bool equal = facts.lacking && facts.lacking->differing == 0;
  // A copy in doubt does not delete a package's row that the database lacks. There is no doubt if a
  // person has accepted the database, if its rows equal the log's, or if the log has none.
  const bool trusted = plan.expected || equal || !facts.has_state;
  plan.way = StartPlan::Way::kCopy;
  plan.stream = !trusted && (IsShaken(facts) || marker.stream == kDoubted) ? kDoubted : kBroken;
  plan.new_slot = facts.slot != StartFacts::Slot::kUsable || IsSuccessor(facts);
  plan.expected = plan.expected || IsSuccessor(facts);
  return plan;
}

}  // namespace kembar::common
