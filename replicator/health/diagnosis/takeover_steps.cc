// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/diagnosis/takeover_steps.h"

#include <algorithm>

#include "replicator/health/conditions/condition_table.h"
#include "replicator/health/conditions/gaps.h"

namespace kembar {
namespace condition_table {
namespace {

constexpr FixedList<StepRow, 7> kAskForLostFiles = {
    Do(MsgPattern("ask again for the files that were lost in the takeover. This lists the packages "
                  "that lack files"),
       At::kSite, "kembarctl package list --state incomplete{log}"),
    EndIf(MsgPattern("nothing can bring it back, and the committee knows"))};

constexpr FixedList<StepRow, 7> kLeaveOldServer = {
    StepRow{kAlways, MsgPattern("stop SPSE in {}, and switch off its agent"), At::kSite,
            "kembarctl source leave"}
        .If(Only::kSiteKnown),
    StepRow{
        kAlways,
        MsgPattern("see that SPSE is stopped on that old server, and switch its agent off there"),
        At::kAny, "kembarctl source leave"}
        .If(Only::kSiteUnknown)};

bool WereLostInTakeover(const TakeoverRecord& takeover, const Alarm& incomplete) {
  const RecoveryAccount account = takeover.Account();
  const std::vector<std::string> packages = SubjectNames(incomplete.subjects);
  const auto lost_files = [&account](const std::string& one) {
    return account.missing.contains(one);
  };
  return !packages.empty() && std::ranges::all_of(packages, lost_files) &&
         std::ranges::none_of(incomplete.subjects, IsLackedHere);
}

// Such a takeover has waited for the last row and file of the old server, and SPSE had stopped.
bool WasPlanned(const TakeoverRecord& takeover) {
  return !takeover.until_us && !takeover.from.empty();
}

}  // namespace
}  // namespace condition_table

const FixedList<StepRow, 7>* StepsAfterTakeover(const SituationFacts& facts, const Alarm& alarm) {
  namespace table = condition_table;
  if (!facts.takeover) return nullptr;
  if (alarm.condition == Condition::kPackagesIncomplete &&
      table::WereLostInTakeover(*facts.takeover, alarm))
    return &table::kAskForLostFiles;
  if (alarm.condition == Condition::kWriterReplaced && table::WasPlanned(*facts.takeover))
    return &table::kLeaveOldServer;
  return nullptr;
}

}  // namespace kembar
