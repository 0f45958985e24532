// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/status/status_recovery.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "node/service/clock.h"
#include "tools/common/client/package_labels.h"
#include "tools/common/status/next_steps.h"
#include "tools/office/switching/late_data.h"
#include "tools/restore/plan/remote_account.h"

namespace kembar::ctl {
namespace {

// With the wait for a silent site, `status` ends within 15 s.
constexpr client::Millis kStatusDetailsWait{4'000}, kStatusLabelsWait{5'000};

bool ViewHasAlarm(const common::LogView& view, Condition condition) {
  return std::ranges::any_of(view.alarms, [condition](const common::AlarmRow& row) {
    return row.alarm && row.alarm->condition == condition;
  });
}

// The account (RecoveryAccount) has the recovery point, and the files that rows need but lack.
// Reading it would wait for an index that is being built, and a log without captures has no such
// rows.
bool CanHaveAccount(const common::LogView& view) {
  return !ViewHasAlarm(view, Condition::kIndexBuilding) && !view.captures.empty();
}

// Whether the loss of the old server may still show after a takeover: fewer than two sites are
// members (`counts`), or packages are incomplete.
bool MayMissOldServer(const common::LogView& view) {
  const bool alone = std::ranges::count(view.nodes, true, &common::NodeRow::counts) < 2;
  return alone || ViewHasAlarm(view, Condition::kPackagesIncomplete);
}

}  // namespace

void AddLastTakeover(const client::LogHandle& handle, common::LogView* view) {
  if (!view->primary_reachable || !CanHaveAccount(*view)) return;
  if (!MayMissOldServer(*view) && !ViewHasAlarm(*view, Condition::kWriterReplaced)) return;
  const client::Deadline deadline = client::Deadline::After(kStatusDetailsWait);
  const Result<TakeoverHistory> history = office::ReadTakeoverHistory(
      handle, {.left_ms = [deadline] { return deadline.remaining().count(); }});
  if (history.status().code() == Code::kTimeout) {
    return handle.audience()->Note(
        Msg("It is not known yet whether a takeover explains this state. To find out: {}",
            {ReportCommand(*view, view->primary)}));
  }
  // A certificate for monitoring may read the status, but no records.
  if (!history.ok() && history.status().code() != Code::kDenied)
    handle.audience()->Warn(history.status());
  if (!history.ok() || history->takeovers.empty()) return;
  const TakeoverRecord& last = history->takeovers.rbegin()->second;
  if (last.site == view->primary && last.time_us >= WallUs() - kTakeoverIsNewsUs)
    view->takeover = last;
}

std::optional<StatusRecovery> ReadStatusRecovery(const client::LogHandle& handle,
                                                 const common::LogView& view) {
  if (!CanHaveAccount(view)) return std::nullopt;
  const auto is_disaster = [](const Situation& one) {
    return one.kind == Situation::Kind::kPrimaryAway ||
           one.kind == Situation::Kind::kPrimaryLostData;
  };
  if (std::ranges::any_of(common::SituationsIn(view), is_disaster)) {
    const common::NodeRow* const mirror = common::BestMirror(view);
    if (mirror == nullptr) return std::nullopt;
    AccountInTime found =
        restore::AccountAtSite(handle.At(mirror->name), mirror->data_to_us.value_or(0),
                               client::Deadline::After(kStatusDetailsWait));
    StatusRecovery recovery{std::move(found.account), mirror->name};
    if (found.late) recovery.command = ReportCommand(view, mirror->name);
    return recovery;
  }
  const std::optional<TakeoverRecord>& last = view.takeover;
  if (!last || !last->until_us || !MayMissOldServer(view)) return std::nullopt;
  return StatusRecovery{last->Account(), last->site, last->time_us};
}

LabelSource::Source LabelsInTime(const client::LogHandle& handle) {
  return [handle, deadline = client::Deadline::After(kStatusLabelsWait),
          known = std::map<std::vector<std::string>, PackageLabels>()](
             const std::vector<std::string>& packages) mutable {
    if (!known.contains(packages))
      known[packages] = client::LabelsOrKeys(handle, packages, deadline.remaining());
    return known.at(packages);
  };
}

}  // namespace kembar::ctl
