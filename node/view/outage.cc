// SPDX-License-Identifier: Apache-2.0
#include "node/view/outage.h"

#include <algorithm>
#include <functional>
#include <set>
#include <span>
#include <utility>

#include "node/view/recovery_points.h"
#include "replicator/base/time.h"
#include "replicator/health/alarms/verdict.h"
#include "replicator/log/control.h"
#include "replicator/log/items.h"
#include "replicator/log/record_time.h"
#include "replicator/schema/audit_result.h"
#include "replicator/schema/incident.h"
#include "replicator/schema/items.h"
#include "replicator/schema/takeover_note.h"
#include "replicator/schema/writer.h"

namespace kembar {
namespace {

// A capture reports every 30 s, and that of version 0.1.0 at least every five minutes.
constexpr int64_t kOutageGapMs = 360'000;
constexpr size_t kFailoversReadMax = 16;
constexpr size_t kPastChecksMax = 400;

// The account of a failover has the recovery point that the operator was shown.
int64_t RecoveryPointInAccount(const std::string& account) {
  constexpr std::string_view kKey = "safe_until=";
  const size_t at = account.find(kKey);
  if (at == std::string::npos) return 0;
  const std::string_view rest = std::string_view(account).substr(at + kKey.size());
  const Result<int64_t> time = ParseTime(rest.substr(0, rest.find_first_of(" \n")));
  return time.ok() ? *time : 0;
}

// A *move* is a person's order that moves a source. That of a takeover also notes its site and its
// recovery point.
struct NotedMove : TakeoverNote {
  int64_t time_us = 0;
};

class OutageFinder {
 public:
  OutageFinder(const Store& store, const NodeFacts& node, const std::string& log, int64_t since_us)
      : store_(store), node_(node), log_(log), facts_(node.logs.at(log)), since_us_(since_us) {
    // A source counts as late after a third of `source_silence_ms`, as in the alarms. 0: no limit.
    const int64_t late_ms = node.source_silence_ms / 3;
    gap_us_ = (late_ms > 0 ? std::min(late_ms, kOutageGapMs) : kOutageGapMs) * 1'000;
  }

  Result<std::vector<Outage>> Run(std::vector<Outage> seen, RecordingHistory* recording) {
    RETURN_IF_ERROR(FindFailovers());
    // The log tells the outage around a failover, and does so alike at all sites.
    for (const Outage& failover : found_) {
      std::erase_if(seen, [time_us = failover.taken_over_us](const Outage& one) {
        return one.start_us <= time_us && time_us <= one.end_us && !one.lasts();
      });
    }
    RETURN_IF_ERROR(FindGaps(recording));
    RETURN_IF_ERROR(FindIncidents());
    for (Outage& one : seen) {
      one.as_of = std::min(one.as_of, facts_.local_index());  // records may have gone to quarantine
      if (one.cause == OutageCause::kPrimarySilent && one.lasts())
        one.left_at = facts_.commit_index;
      found_.push_back(std::move(one));
    }
    std::ranges::stable_sort(found_, std::greater<>(), &Outage::end_us);
    std::vector<Outage> outages;
    for (std::span<const Outage> rest = found_; !rest.empty() && rest[0].end_us >= since_us_;) {
      Outage& outage = outages.emplace_back(JoinWithOverlapping(rest));
      ASSIGN_OR_RETURN(outage.safe_until_us, RecoveryPointOf(outage));
      rest = rest.subspan(outage.parts.size());
    }
    return outages;
  }

  Result<std::optional<PastTakeover>> Takeover() {
    const std::optional<PastTakeover> none;
    // A move that is older than the present primary is not its own.
    uint64_t since = 0;
    for (const EpochEntry& epoch : facts_.history.entries()) {
      if (since == 0 && SamePrimary(epoch.epoch, facts_.history.LastEpoch()))
        since = epoch.first_index;
    }
    ASSIGN_OR_RETURN(const std::optional<NotedMove> move, MoveSince(since));
    if (!move) return none;
    RETURN_IF_ERROR(FindFailovers());
    PastTakeover takeover{facts_.control.primary, move->time_us};
    // `found_[0]` is the newest failover. It counts only if it has made the present primary.
    if (!found_.empty() && found_[0].left_at + 1 == since) {
      Outage& failover = takeover.failover.emplace(found_[0]);
      ASSIGN_OR_RETURN(const int64_t captured_us, CapturedUntil(store_, log_, failover.as_of));
      takeover.until_us = failover.safe_until_us =
          EarlierRecoveryPoint(failover.safe_until_us, captured_us);
    }
    if (!move->site.empty()) {
      if (!move->until_us) return none;  // nothing was lost
      takeover.until_us = *move->until_us;
      return std::optional(std::move(takeover));
    }
    // A takeover of 0.3.0 does not name its recovery point. It may have gone back before an
    // incident.
    if (!takeover.failover || facts_.control.config.HasMember(takeover.failover->site)) return none;
    RETURN_IF_ERROR(FindIncidents());
    for (const Outage& one : found_) {
      if (one.cause != OutageCause::kIncident || one.end_us < takeover.failover->start_us) continue;
      takeover.until_us = std::min(takeover.until_us, one.safe_until_us);
    }
    return std::optional(std::move(takeover));
  }

 private:
  // The newest record of a takeover. Older releases have signed their move, or only named a
  // machine.
  Result<std::optional<NotedMove>> MoveSince(uint64_t since) const {
    ASSIGN_OR_RETURN(const TakeoverHistory takeover_history,
                     ReadTakeovers(store_, log_, facts_.commit_index));
    if (takeover_history.takeovers.lower_bound(since) != takeover_history.takeovers.end()) {
      const TakeoverRecord& last = takeover_history.takeovers.rbegin()->second;
      return std::optional(NotedMove{{last.site, last.until_us}, last.time_us});
    }
    std::set<uint64_t> moves;
    const ItemRange range{.package = kNoPackage,
                          .item_prefix = kWriterPrefix,
                          .as_of = facts_.commit_index,
                          .brief = true};
    RETURN_IF_ERROR(store_.VisitItems(log_, range, [&](const ItemVersion& one) {
      if (!one.item.ends_with("/move") || one.index < since) return Visit::kNextItem;
      if (one.kind == RecordKind::kPut) moves.insert(one.index);
      return Visit::kNext;
    }));
    std::optional<NotedMove> found;
    for (const uint64_t index : moves) {
      ASSIGN_OR_RETURN(const Record record, ReadRecord(store_, log_, index));
      WriterItems items;
      items.Add(record.item, record.payload, index, RecordTime(record));
      const NotedMove move{TakeoverNoteIn(record.payload), RecordTime(record)};
      // The oldest move counts, unless a later one has the note of a takeover.
      if (items.move && !items.move->host.empty() && (!found || !move.site.empty())) found = move;
    }
    return found;
  }

  // Joins the first of these, which ends last, with all that overlap it. A capture is noticed only
  // by its reports, so a gap begins a little early. That neither moves the start, nor joins it
  // with an outage that a node has seen end.
  Outage JoinWithOverlapping(std::span<const Outage> sorted) const {
    const Outage *lead = &sorted[0], *first = lead, *start = lead;
    std::vector<Outage> parts;
    for (const Outage& one : sorted) {
      const bool seen = one.cause < OutageCause::kFailover && !one.site.empty();
      const bool early = seen && start->cause == OutageCause::kNotRecorded;
      if (!parts.empty() && one.end_us < start->start_us + (early ? kOutageMinUs : 0)) break;
      // Among equals, the one that a node has seen leads, because it has a recovery point.
      const bool earlier = one.start_us < lead->start_us + (one.safe_until_us != 0 ? 1 : 0);
      if (one.cause > lead->cause || (one.cause == lead->cause && earlier)) lead = &one;
      if (one.start_us < first->start_us) first = &one;
      const int64_t little_us = lead->cause < OutageCause::kFailover ? kOutageMinUs : gap_us_;
      start = first->start_us < lead->start_us - little_us ? first : lead;
      parts.push_back(one);
    }
    Outage outage = *lead;
    outage.start_us = start->start_us;
    outage.end_us = sorted[0].end_us;
    outage.as_of = start->as_of;
    if (outage.left_at == 0) outage.left_at = std::ranges::max(parts, {}, &Outage::left_at).left_at;
    outage.parts = std::move(parts);
    return outage;
  }

  Result<int64_t> RecoveryPointOf(const Outage& outage) const {
    if (outage.cause == OutageCause::kIncident) {
      // The primary may have seen the incident begin while it ran ahead.
      const bool alone = std::ranges::any_of(outage.parts, [](const Outage& part) {
        return part.lasts() && (part.cause == OutageCause::kMirrorSilent ||
                                part.cause == OutageCause::kMirrorBehind);
      });
      return std::min(outage.safe_until_us,
                      alone ? VerdictOf(node_, log_, {}).safe_until_us : INT64_MAX);
    }
    if (outage.cause != OutageCause::kFailover && outage.safe_until_us != 0)
      return outage.safe_until_us;
    ASSIGN_OR_RETURN(const int64_t captured_us, CapturedUntil(store_, log_, outage.as_of));
    if (outage.cause != OutageCause::kFailover) {
      // Records prove nothing that the other site does not hold.
      const int64_t now_safe_us = VerdictOf(node_, log_, {}).safe_until_us;
      return outage.lasts() ? now_safe_us : std::min(captured_us, now_safe_us);
    }
    ASSIGN_OR_RETURN(const TakeoverHistory history,
                     ReadTakeovers(store_, log_, facts_.commit_index));
    const auto next = history.takeovers.lower_bound(outage.left_at);
    if (next != history.takeovers.end() && next->second.until_us &&
        *next->second.until_us <= outage.taken_over_us)
      return *next->second.until_us;  // that of the takeover which has followed
    return EarlierRecoveryPoint(outage.safe_until_us, captured_us);
  }

  // A switchover is planned, and keeps the old primary as a member. It is no outage.
  Status FindFailovers() {
    const std::vector<EpochEntry>& epochs = facts_.history.entries();
    size_t read = 0;
    for (size_t i = epochs.size(); i > 1 && read < kFailoversReadMax; --i) {
      const EpochEntry &epoch = epochs[i - 1], &before = epochs[i - 2];
      if (SamePrimary(epoch.epoch, before.epoch) || epoch.first_index > facts_.commit_index) {
        continue;
      }
      ++read;
      ASSIGN_OR_RETURN(const Record first, ReadRecord(store_, log_, epoch.first_index));
      ASSIGN_OR_RETURN(const ControlState now, DecodeControl(first.payload));
      ASSIGN_OR_RETURN(const Record old_first, ReadRecord(store_, log_, before.first_index));
      ASSIGN_OR_RETURN(const ControlState old, DecodeControl(old_first.payload));
      if (now.primary == old.primary) continue;
      // `lossy` or `unproven`: the epoch began with an accepted loss, or on a person's assurance.
      if (now.config.HasMember(old.primary) && !epoch.lossy && !epoch.unproven) continue;
      ASSIGN_OR_RETURN(const Record last, ReadRecord(store_, log_, epoch.first_index - 1));
      found_.push_back({.cause = OutageCause::kFailover,
                        .start_us = RecordTime(last),
                        .end_us = RecordTime(first),
                        .as_of = last.index,
                        .safe_until_us = RecoveryPointInAccount(now.known),
                        .site = old.primary,
                        .successor = now.primary,
                        .taken_over_us = RecordTime(first),
                        .left_at = last.index});
    }
    return {};
  }

  // Adds the latest gap of each capture. Only the failovers have been found before.
  Status FindGaps(RecordingHistory* recording) {
    GapQuery query{.since_us = since_us_, .threshold_us = gap_us_};
    for (const Outage& failover : found_) query.failovers.push_back(failover.as_of);
    std::set<std::string> sources;
    for (const PartProof& capture : facts_.proof.captures) sources.insert(capture.name);
    for (const SourceSeen& source : facts_.sources) sources.insert(source.source);
    for (const std::string& source : sources) {
      query.source = source;
      ASSIGN_OR_RETURN(const auto gap, recording->LatestGap(store_, log_, facts_, query));
      if (!gap) continue;
      found_.push_back({.start_us = gap->start_us, .end_us = gap->end_us, .as_of = gap->as_of});
    }
    return {};
  }

  Status FindIncidents() {
    IncidentRegistry takeover_history;
    const ItemQuery query{
        .package = kNoPackage, .item_prefix = kIncidentItems, .as_of = facts_.local_index()};
    RETURN_IF_ERROR(ForEachRecord(store_, log_, query, [&takeover_history](const Record& record) {
      if (record.kind == RecordKind::kPut)
        takeover_history.Take(record.item, record.payload, record.index, RecordTime(record),
                              record.source);
      return true;
    }));
    for (const Incident& incident : takeover_history.All()) {
      if (!SpoilsNewest(incident)) continue;  // nobody knows when these rows have vanished
      found_.push_back({.cause = OutageCause::kIncident,
                        .start_us = incident.last_good_time_us,
                        .end_us = incident.end ? incident.end->time_us : kOutageLasts,
                        .as_of = incident.last_good_index,
                        .safe_until_us = incident.last_good_time_us});
    }
    return {};
  }

  const Store& store_;
  const NodeFacts& node_;
  const std::string& log_;
  const LogFacts& facts_;
  const int64_t since_us_;
  int64_t gap_us_ = 0;  // a longer gap in a capture's reports is an outage
  std::vector<Outage> found_;
};

}  // namespace

Result<std::vector<Outage>> FindOutages(const Store& store, const NodeFacts& node,
                                        const std::string& log, int64_t since_us,
                                        const std::vector<Outage>& seen,
                                        RecordingHistory* recording) {
  return OutageFinder(store, node, log, since_us).Run(seen, recording);
}

Result<TakeoverHistory> ReadTakeovers(const Store& store, const std::string& log, uint64_t as_of) {
  TakeoverHistory takeover_history;
  const ItemQuery query{.package = kNoPackage, .item_prefix = kTakeoverItems, .as_of = as_of};
  RETURN_IF_ERROR(ForEachRecord(store, log, query, [&takeover_history](const Record& record) {
    takeover_history.Take(record.item, record.payload, RecordTime(record), record.source);
    return true;
  }));
  return takeover_history;
}

Result<std::optional<PastTakeover>> FindTakeover(const Store& store, const NodeFacts& node,
                                                 const std::string& log) {
  return OutageFinder(store, node, log, /*since_us=*/0).Takeover();
}

Result<Outage> StatedOutage(const Store& store, const std::string& log, uint64_t commit_index,
                            int64_t start_us, int64_t end_us) {
  Outage outage{.cause = OutageCause::kStated, .start_us = start_us, .end_us = end_us};
  ASSIGN_OR_RETURN(outage.as_of, IndexAtTime(store, log, commit_index, start_us));
  ASSIGN_OR_RETURN(outage.safe_until_us, CapturedUntil(store, log, outage.as_of));
  return outage;
}

Result<std::vector<PastCheck>> ReadPastChecks(const Store& store, const std::string& log,
                                              uint64_t as_of, const std::string& prefix,
                                              int64_t since_us) {
  std::set<uint64_t> records;
  size_t count = 0;
  std::string item;
  const ItemRange range{
      .package = kNoPackage, .item_prefix = prefix, .as_of = as_of, .brief = true};
  RETURN_IF_ERROR(store.VisitItems(log, range, [&](const ItemVersion& version) {
    const bool newest = std::exchange(item, version.item) != version.item;
    if (!newest && (version.time_us < since_us || count >= kPastChecksMax)) return Visit::kNextItem;
    if (version.kind == RecordKind::kPut) records.insert(version.index);
    return ++count < 2 * kPastChecksMax ? Visit::kNext : Visit::kStop;
  }));
  std::vector<PastCheck> checks;
  for (const uint64_t index : records) {
    ASSIGN_OR_RETURN(const Record record, ReadRecord(store, log, index));
    PastCheck& check = checks.emplace_back(PastCheck{RecordTime(record)});
    if (prefix == kDrillPrefix) {
      const Drill drill = DecodeDrill(record.payload, check.time_us);
      check.passed = drill.result == DrillResult::kPassed;
      check.sample = drill.kind == DrillKind::kSample;
    } else {
      check.passed = DecodeAuditResult(ParseItem(record.item).key, record.payload).Passed();
    }
  }
  return checks;
}

}  // namespace kembar
