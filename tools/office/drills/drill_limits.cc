// SPDX-License-Identifier: Apache-2.0
#include "tools/office/drills/drill_limits.h"

#include <algorithm>
#include <set>

#include "node/service/disk.h"
#include "node/service/language.h"

namespace kembar::office {
namespace {

constexpr uint64_t kDrillBlockBytes = 4'096;
// An empty server, its WAL, and a database that is too small for the log to know its size.
constexpr DrillSpace kDrillServer{.bytes = uint64_t{256} << 20, .files = 2'000};
// What a fast disk takes between the last check and the end of all writing.
constexpr uint64_t kDrillBrakingBytes = uint64_t{128} << 20;
constexpr uint64_t kDrillFilesReserve = 1'000;
constexpr client::Millis kDrillPollInterval{20};

// The sizes come from the log, so their sum may be anything.
uint64_t SumOrMost(uint64_t a, uint64_t b) { return a + std::min(b, UINT64_MAX - a); }

}  // namespace

Result<DrillSpace> MeasureDrillSpace(const std::string& directory) {
  ASSIGN_OR_RETURN(const FileSystemSpace disk, MeasureDisk(directory));
  return DrillSpace{disk.free_bytes, disk.free_inodes};
}

DrillSpace SpaceOfRestored(const restore::RestorePlan& copy) {
  DrillSpace space;
  if (copy.database) {
    space = kDrillServer;
    space.bytes = SumOrMost(space.bytes, copy.database->office.bytes);
  }
  std::set<std::string> directories = {""};
  const auto need = [&directories](std::string path) {
    while (directories.insert(path).second) path = files::ParentOf(path);
  };
  for (const auto& [path, place] : copy.files.places) {
    if (place.directory) need(path);
  }
  for (const files::PlacedDocument& placed : copy.files.found.documents) {
    need(files::ParentOf(placed.document.path));
    space.bytes = SumOrMost(space.bytes, placed.document.size);
  }
  const uint64_t files = copy.files.found.documents.size() + directories.size();
  return {SumOrMost(space.bytes, files * kDrillBlockBytes), space.files + files};
}

DrillSpace DrillReserve(uint64_t configured, uint64_t node_bytes) {
  constexpr uint64_t kOfOlderNode = uint64_t{4} << 30;  // as `init` has set it up
  const uint64_t of_node =
      SumOrMost(node_bytes != 0 ? node_bytes : kOfOlderNode, kDrillBrakingBytes);
  return {configured != 0 ? configured : of_node, kDrillFilesReserve};
}

Status CheckDrillSpace(const std::string& directory, const DrillSpace& free,
                       const DrillSpace& needed, const DrillSpace& reserve) {
  if (free.bytes < SumOrMost(needed.bytes, reserve.bytes)) {
    return {Code::kFull,
            Msg("{} has {} free, but the restored data needs {}, and {} must stay free",
                {directory, BytesMsg(free.bytes), BytesMsg(needed.bytes), BytesMsg(reserve.bytes)}),
            Msg("--dir names another directory")};
  }
  if (free.files >= SumOrMost(needed.files, reserve.files)) return {};
  return {Code::kFull,
          Msg("{} has too few free inodes: {} of {}",
              {directory, CountMsg(free.files), CountMsg(needed.files + reserve.files)}),
          Msg("--dir names another directory")};
}

// Two hours, and the time of a disk that writes 3 MiB or 20 files a second. The next night's drills
// must be able to begin.
int64_t DrillSeconds(int64_t configured, const DrillSpace& restored) {
  constexpr uint64_t kHourSeconds = 3'600, kBytesEachSecond = uint64_t{3} << 20,
                     kFilesEachSecond = 20;
  if (configured != 0) return configured;
  const uint64_t work = restored.bytes / kBytesEachSecond + restored.files / kFilesEachSecond;
  return static_cast<int64_t>(std::min(2 * kHourSeconds + work, 20 * kHourSeconds));
}

double AgeOfPlan(const restore::RestorePlan& plan, int64_t log_begun_us, int64_t now_us) {
  const int64_t age_ms =
      (now_us - (plan.safe_until_us != 0 ? plan.safe_until_us : log_begun_us)) / 1'000;
  return static_cast<double>(std::max<int64_t>(age_ms, 0)) / 1000;
}

DrillWatchdog::DrillWatchdog(Limits limits, std::function<void()> on_stop)
    : limits_(std::move(limits)),
      on_stop_(std::move(on_stop)),
      thread_([this](const std::stop_token& ended) { Run(ended); }) {}

Status DrillWatchdog::reason() const {
  const std::lock_guard lock(mutex_);
  return reason_;
}

Status DrillWatchdog::Probe() const {
  if (limits_.deadline.expired()) {
    return {Code::kTimeout,
            Msg("restoring took more than the {} s that are allowed, so it was stopped",
                {limits_.seconds}),
            Msg("drill.seconds_max sets this limit")};
  }
  ASSIGN_OR_RETURN(const DrillSpace free, MeasureDrillSpace(limits_.directory));
  if (free.bytes >= limits_.reserve.bytes && free.files >= limits_.reserve.files) return {};
  return {
      Code::kFull,
      Msg("it was stopped, because {} was down to its reserve of {} and {} inodes",
          {limits_.directory, BytesMsg(limits_.reserve.bytes), CountMsg(limits_.reserve.files)}),
      Msg("--dir names another directory")};
}

void DrillWatchdog::Run(const std::stop_token& ended) {
  Status found = Probe();
  while (found.ok()) {
    if (!client::WaitUnlessStopped(ended, client::Deadline::After(kDrillPollInterval).when()))
      return;
    found = Probe();
  }
  {
    const std::lock_guard lock(mutex_);
    reason_ = std::move(found);
  }
  stopped_.request_stop();
  on_stop_();
}

}  // namespace kembar::office
