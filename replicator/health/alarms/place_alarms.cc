// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/alarms/place_alarms.h"

#include <algorithm>

#include "replicator/base/time.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

constexpr int64_t kSilentDays = 3;

bool CapturesRows(const PartProof& capture) { return capture.name.starts_with(kDatabaseSources); }

Msg ReasonOfDoubt(const SourceDoubt& doubt, const PartProof& doubted) {
  if (!CapturesRows(doubted)) return Msg("new rows name files that do not arrive in this folder");
  if (!doubt.whole_bids_again)
    return Msg("files of new bids keep arriving, but this database lacks their rows");
  if (!IsUnmatchedCountExact(doubt.unmatched)) {
    return Msg(
        "whole bids arrive again, but this database still has no rows for at least {} files; "
        "kembarctl doctor names the first of them",
        {doubt.unmatched});
  }
  return Msg(
      "whole bids arrive again, but this database still has no rows for {} {file|files}, "
      "which kembarctl doctor names",
      {doubt.unmatched});
}

// The `witness` is the capture that has recorded one half of new bids, their rows or their files.
// The `doubted` one, of the other kind, should have recorded the other half (cross_check.h).
Alarm DoubtAlarm(const PartProof& witness, const PartProof& doubted) {
  Alarm alarm{.condition = Condition::kFilesWithoutRows,
              .source = doubted.name,
              .since_us = witness.doubt.since_us};
  if (witness.doubt.level == SourceDoubt::Level::kNote) return alarm;
  alarm.condition = Condition::kSourceInDoubt;
  alarm.values = {ReasonOfDoubt(witness.doubt, doubted).English()};
  return alarm;
}

// All work writes rows, but only some writes files, and other programs write files too. So the
// database decides if there is one. Silence counts only as far as the capture has looked.
std::vector<Alarm> SilenceNote(const std::vector<PartProof>& captures) {
  const bool has_database = std::ranges::any_of(captures, CapturesRows);
  const PartProof* latest = nullptr;
  int64_t days = INT64_MAX;
  for (const PartProof& capture : captures) {
    if (has_database && !CapturesRows(capture)) continue;
    if (capture.wrote.time_us == 0) return {};
    const int64_t its_days = (capture.time_us - capture.wrote.time_us) / kDayUs;
    if (its_days < days) latest = &capture;
    days = std::min(days, its_days);
  }
  if (latest == nullptr || days < kSilentDays) return {};
  return {{Condition::kSpseSilent, {latest->name, std::to_string(days)}}};
}

}  // namespace

std::vector<Alarm> PlaceAlarms(const std::vector<PartProof>& captures) {
  std::vector<Alarm> alarms = SilenceNote(captures);
  for (const PartProof& doubted : captures) {
    const PartProof* worst = nullptr;
    for (const PartProof& witness : captures) {
      const SourceDoubt::Level above =
          worst == nullptr ? SourceDoubt::Level::kNone : worst->doubt.level;
      if (CapturesRows(witness) != CapturesRows(doubted) && witness.doubt.level > above)
        worst = &witness;
    }
    if (worst != nullptr) alarms.push_back(DoubtAlarm(*worst, doubted));
  }
  return alarms;
}

Msg LastWriteMsg(const LastWrite& wrote, int64_t now_us) {
  if (wrote.time_us == 0) return {};
  const Msg time = TimestampMsg(wrote.time_us, now_us);
  return wrote.seen ? Msg("last write {}", {time}) : Msg("no write since {}", {time});
}

Msg LastWriteLine(const PartProof& capture, int64_t now_us) {
  const Msg write = LastWriteMsg(capture.wrote, now_us);
  if (write.empty()) return {};
  return CapturesRows(capture) ? Msg("SPSE's database: {}.", {write})
                               : Msg("SPSE's uploads: {}.", {write});
}

}  // namespace kembar
