// SPDX-License-Identifier: Apache-2.0
#include "tools/office/takeover/old_files.h"

#include <algorithm>
#include <cmath>
#include <unordered_set>
#include <utility>

#include "node/service/clock.h"
#include "node/service/host.h"
#include "replicator/log/record.h"
#include "replicator/schema/percent.h"
#include "replicator/schema/protocols.h"
#include "replicator/text/texts.h"
#include "tools/office/leftovers/drill_records.h"
#include "tools/office/site/this_server.h"

namespace kembar::office {
namespace {

constexpr int64_t kCurrentWorkUs = 30 * kDayUs;
constexpr double kWorthSavingS = 600;
// For an estimate, as long as nothing was measured.
constexpr double kUsualLinkBytesPerS = 5e6 / 8, kUsualDiskBytesPerS = 100e6;

Result<std::set<std::string>> ScheduledPackages(history::LogReader* log, uint64_t index,
                                                int64_t since_us) {
  v1::ListPackagesRequest search;
  search.set_with_codes(true);
  search.set_deadlines_since_us(since_us);
  ASSIGN_OR_RETURN(const auto packages, log->Packages(history::AtIndex(index), search));
  std::set<std::string> names;
  for (const v1::Package& one : packages) {
    if (one.deadline_us() != 0) names.insert(one.package());
  }
  return names;
}

// Returns their records. A version that is not the log's newest cannot wait, because the agent must
// record it again. Nor can a file that is in the folder, where it may be wrong.
Result<std::unordered_set<uint64_t>> FindOldFiles(const client::LogHandle& handle,
                                                  const restore::RestorePlan& plan,
                                                  const std::string& dir) {
  std::unordered_set<uint64_t> newest, old;
  if (plan.files.sources.empty()) return old;
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle));
  const auto note = [&newest](const files::PlacedDocument& one) { newest.insert(one.index); };
  RETURN_IF_ERROR(
      files::ForEachDocument(log.get(), {}, {.source = plan.files.sources.front()}, note, nullptr));
  // Without a recovery point, the newest file says when the work has ended.
  int64_t until_us = plan.safe_until_us;
  for (const files::PlacedDocument& one : plan.files.found.documents) {
    if (plan.safe_until_us == 0) until_us = std::max(until_us, one.time_us);
  }
  const int64_t since_us = std::min(until_us, WallUs()) - kCurrentWorkUs;
  ASSIGN_OR_RETURN(auto scheduled, ScheduledPackages(log.get(), plan.index, since_us));
  const CurrentWork work(&plan.files.found, since_us, std::move(scheduled));
  const Result<files::Tree> tree = files::Tree::Open(dir);
  for (const files::PlacedDocument& one : plan.files.found.documents) {
    if (!newest.contains(one.index) || one.index > plan.index || work.Needs(one)) continue;
    if (!tree.ok() || tree->Stat(one.document.path).status().code() == Code::kNotFound)
      old.insert(one.index);
  }
  return old;
}

// The time that this server needs to write everything, and the link to bring what its node lacks.
struct RestoreEffort {
  double write_bytes = 0, write_seconds = 0, fetch_bytes = 0, fetch_seconds = 0;
  bool is_measured = true;

  double Seconds() const { return write_seconds + fetch_seconds; }
  double SecondsWithout(double later_bytes, double file_bytes) const {
    const double fetched = std::min(1.0, (file_bytes - later_bytes) / std::max(fetch_bytes, 1.0));
    return write_seconds * (1 - later_bytes / write_bytes) + fetch_seconds * fetched;
  }
};

RestoreEffort EffortOf(const TakeoverSetting& setting, const TakeoverFacts& facts) {
  RestoreEffort effort{.write_bytes =
                           static_cast<double>(facts.directory->lacking_bytes +
                                               (facts.database ? facts.database->bytes : 0))};
  const Result<DrillRecords> drills = ReadDrillRecords(setting.handle);
  const std::optional<double> drilled =
      drills.ok() ? ExpectTakeoverTime(*drills, facts).seconds : std::nullopt;
  effort.write_seconds = drilled.value_or(effort.write_bytes / kUsualDiskBytesPerS);
  effort.is_measured = drilled.has_value();
  const client::NodeView here = setting.handle.cluster()->Ask(facts.site);
  const v1::LogStatus* const held = here.Log(setting.handle.log());
  if (setting.holder.empty() || held == nullptr) return effort;
  const v1::DocumentsHeld& left = held->documents();
  effort.fetch_bytes = static_cast<double>(left.left_bytes());
  effort.is_measured = left.left_s() != 0;
  effort.fetch_seconds = effort.is_measured ? static_cast<double>(left.left_s())
                                            : effort.fetch_bytes / kUsualLinkBytesPerS;
  return effort;
}

Msg ReopeningText(const Reopening& reopening, const DirectoryFacts& folder, bool is_measured) {
  const auto duration = [](double seconds) {
    return DurationMsg(static_cast<int64_t>(std::ceil(std::clamp(seconds, 1.0, 1e9))) * 1'000);
  };
  const Msg text =
      Msg("With all files, SPSE can start in about {}. With --wait-for open it can start in about "
          "{}, because current work needs only {} of {}.",
          {duration(reopening.all_seconds), duration(reopening.open_seconds),
           BytesMsg(folder.lacking_bytes - reopening.later_bytes), BytesMsg(folder.lacking_bytes)});
  return is_measured
             ? text
             : text + " " + Msg("This assumes 5 Mbit/s on the link, and 100 MB/s on the disk.");
}

}  // namespace

CurrentWork::CurrentWork(const restore::DocumentSnapshot* found, int64_t since_us,
                         std::set<std::string> scheduled)
    : found_(found), since_us_(since_us), packages_(std::move(scheduled)) {
  for (const files::PlacedDocument& file : found->documents) {
    if (IsRecent(file)) packages_.insert_range(PackagesOf(file));
  }
  packages_.erase(kNoPackage);
}

bool CurrentWork::IsRecent(const files::PlacedDocument& file) const {
  return file.document.mtime_ns / 1'000 >= since_us_;
}

std::vector<std::string> CurrentWork::PackagesOf(const files::PlacedDocument& file) const {
  const auto& by_rows = found_->referenced.packages;
  const auto needed = by_rows.find(IdOfName(DocumentItem(EncodePath(file.document.path))));
  std::vector<std::string> packages = {file.package};
  if (needed != by_rows.end()) packages.append_range(needed->second);
  return packages;
}

bool CurrentWork::Needs(const files::PlacedDocument& file) const {
  return IsRecent(file) || files::IsOwnFile(file.document.path) ||
         std::ranges::any_of(PackagesOf(file),
                             [this](const std::string& one) { return packages_.contains(one); });
}

Result<std::optional<Reopening>> ForecastReopening(const TakeoverSetting& setting,
                                                   const Preflight& preflight) {
  const std::optional<Reopening> none;
  const std::optional<DirectoryFacts>& folder = preflight.facts.directory;
  if (!folder || folder->warm || folder->lacking_bytes == 0 || preflight.runs_here ||
      setting.options.due)
    return none;
  const RestoreEffort effort = EffortOf(setting, preflight.facts);
  if (!setting.WaitsForOpen() && effort.Seconds() <= kWorthSavingS) return none;
  ASSIGN_OR_RETURN(const auto old, FindOldFiles(setting.handle, preflight.plan, folder->dir));
  Reopening reopening{.later_files = old.size(), .all_seconds = effort.Seconds()};
  for (const files::PlacedDocument& one : preflight.plan.files.found.documents) {
    if (old.contains(one.index)) reopening.later_bytes += one.document.size;
  }
  reopening.open_seconds = effort.SecondsWithout(static_cast<double>(reopening.later_bytes),
                                                 static_cast<double>(folder->lacking_bytes));
  const bool is_worth = reopening.all_seconds - reopening.open_seconds > kWorthSavingS;
  if (old.empty() || (!is_worth && !setting.WaitsForOpen())) return none;
  reopening.text = ReopeningText(reopening, *folder, effort.is_measured);
  return std::optional(std::move(reopening));
}

Status LeaveOldFilesToFill(const TakeoverSetting& setting, const std::string& dir,
                           restore::RestorePlan* plan) {
  ASSIGN_OR_RETURN(const auto old, FindOldFiles(setting.handle, *plan, dir));
  restore::FilesCopy& copy = plan->files;
  std::vector<files::PlacedDocument> needed;
  for (files::PlacedDocument& one : copy.found.documents)
    (old.contains(one.index) ? copy.later : needed).push_back(std::move(one));
  copy.is_remote = !setting.holder.empty();
  // The node fetches the newest first, so the two meet in the middle.
  if (copy.is_remote)
    std::ranges::stable_sort(needed, {}, [](const auto& one) { return one.document.mtime_ns; });
  copy.found.documents = std::move(needed);
  return {};
}

Status CheckAgentKnowsFills() {
  const std::string agent = InstalledProgram("kembar-agent");
  if (!agent.starts_with('/')) return {};  // that is a lack of its own
  ASSIGN_OR_RETURN(const std::string said, OutputOf({.argv = {agent, "--version"}}));
  if (said.contains(ThisRelease().version)) return {};
  return {Code::kPrecondition,
          Msg("{} is of another release, and might record the old files as deleted", {agent}),
          Msg("upgrade it, or use --wait-for all")};
}

}  // namespace kembar::office
