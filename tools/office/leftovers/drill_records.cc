// SPDX-License-Identifier: Apache-2.0
#include "tools/office/leftovers/drill_records.h"

#include <algorithm>
#include <cmath>

#include "node/service/language.h"

namespace kembar::office {

Result<DrillRecords> ReadDrillRecords(const client::LogHandle& handle) {
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle));
  return history::ReadDrills(log.get());
}

bool HasFailedDrill(const DrillRecords& drill_records) {
  DrillSelector history;
  for (const auto& [index, drill] : drill_records) history.Take(drill);
  return history.has_failure();
}

TakeoverTime ExpectTakeoverTime(const DrillRecords& drill_records, const TakeoverFacts& facts) {
  // One that has not passed may have ended early.
  const auto last =
      std::find_if(drill_records.rbegin(), drill_records.rend(), [&facts](const auto& one) {
        const Drill& drill = one.second;
        return drill.site == facts.site && drill.kind == DrillKind::kWhole &&
               drill.result == DrillResult::kPassed;
      });
  if (last == drill_records.rend()) {
    return {std::nullopt, Msg("It is not known how long the takeover will take, because no whole "
                              "drill has passed at this site.")};
  }
  const Drill& drill = last->second;
  const double seconds = std::clamp(drill.seconds, 0.001, 1e9);  // the log may state any number
  const Msg time = DurationMsg(static_cast<int64_t>(std::ceil(seconds)) * 1'000);
  const Msg when = TimestampMsg(drill.time_us);
  const bool warm = (facts.database && !facts.database->standby.empty()) ||
                    (facts.directory && facts.directory->warm);
  Msg text = warm ? Msg("Without its warm standbys, the takeover would take about {}, like the "
                        "drill of {}. With them, it is faster.",
                        {time, when})
                  : Msg("The takeover will take about {}, like the drill of {}.", {time, when});
  const uint64_t files = facts.directory ? facts.directory->files : 0;
  // They have grown by more than a quarter, which is only a heuristic.
  if (files - files / 5 > drill.files) {
    text += " " + Msg("Expect more time, because the number of files has grown from {} to {}.",
                      {CountMsg(drill.files), CountMsg(files)});
  }
  return {seconds, text};
}

std::vector<Msg> WarningsOfDrills(const DrillRecords& drill_records, const std::string& site) {
  std::vector<Msg> warnings;
  for (const bool of_rehearsal : {false, true}) {
    // A drill that could not run has found nothing.
    const auto last =
        std::find_if(drill_records.rbegin(), drill_records.rend(), [&](const auto& one) {
          const Drill& drill = one.second;
          return drill.site == site && (drill.kind == DrillKind::kRehearsal) == of_rehearsal &&
                 drill.result != DrillResult::kImpossible;
        });
    if (last == drill_records.rend() || last->second.result == DrillResult::kPassed) continue;
    const Msg when = TimestampMsg(last->second.time_us);
    Msg text =
        of_rehearsal
            ? Msg("The rehearsal of {} has failed. Remove the cause, and rehearse again.", {when})
            : Msg("The drill of {} has failed. A takeover may meet the same.", {when});
    for (const std::string& trouble : last->second.troubles)
      text += "\n- " + Msg::Finished(trouble);
    warnings.push_back(std::move(text));
  }
  return warnings;
}

}  // namespace kembar::office
