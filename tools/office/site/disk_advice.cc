// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/disk_advice.h"

#include <algorithm>

#include "node/config/config.h"
#include "replicator/base/escape.h"
#include "replicator/base/time.h"
#include "replicator/text/texts.h"

namespace kembar::office {
namespace {

constexpr uint64_t kAssumedLineBytesPerS = 625'000;
constexpr int kMinutesOfLineDay = 24 * 60;
constexpr int64_t kLineDayMs = kDayUs / 1'000;
constexpr char kImportAtAnySite[] = "kembarctl import contents DIR --at SITE";

Msg LineDaysMsg(double days) {
  return DurationMsg(static_cast<int64_t>(std::min(days, 36'500.0) * kLineDayMs));
}

Msg WithTheDiskWay(const Msg& how_long, const std::string& command) {
  return how_long + "\n" +
         Msg("A disk is faster. Bring a copy of the uploads or an export to the other site, and "
             "type there:") +
         "\n" + Msg::Plain("  " + command);
}

// The advice is an estimate, so it does without a file that cannot be read.
std::vector<LinkLimit> LinkLimitsIn(const std::string& config_dir) {
  const Result<NodeConfig> node = LoadConfig(config_dir + "/kembard.toml");
  return node.ok() ? node->link_limits : std::vector<LinkLimit>();
}

}  // namespace

std::optional<Msg> DiskAdviceForSize(uint64_t bytes, const std::vector<LinkLimit>& limits,
                                     const std::string& command) {
  uint64_t in_a_day = 0;
  bool limited = false;
  for (int minute = 0; minute < kMinutesOfLineDay; ++minute) {
    const uint64_t allowed = BlobLimitAt(limits, minute);
    const bool is_less = allowed != 0 && allowed < kAssumedLineBytesPerS;
    in_a_day += 60 * (is_less ? allowed : kAssumedLineBytesPerS);
    limited = limited || is_less;
  }
  if (bytes <= in_a_day) return std::nullopt;
  const Msg time = LineDaysMsg(static_cast<double>(bytes) / static_cast<double>(in_a_day));
  return WithTheDiskWay(
      Msg(limited ? MsgPattern("With link_limit, on a link of 5 Mbit/s, {} of files need about {}.")
                  : MsgPattern("On a link of 5 Mbit/s, {} of files need about {}."),
          {BytesMsg(bytes), time}),
      command);
}

std::optional<Msg> DiskAdviceForPace(double share_done, double share_left, int64_t elapsed_ms) {
  constexpr int64_t kMeasuredMs = 30'000;
  if (elapsed_ms < kMeasuredMs || share_done <= 0) return std::nullopt;
  const double days = static_cast<double>(elapsed_ms) / kLineDayMs * share_left / share_done;
  if (days <= 1) return std::nullopt;
  return WithTheDiskWay(Msg("At the present pace, the files need about {}.", {LineDaysMsg(days)}),
                        kImportAtAnySite);
}

std::optional<Msg> DiskAdviceForInitialSync(uint64_t bytes, const std::string& config_dir) {
  return DiskAdviceForSize(bytes, LinkLimitsIn(config_dir), kImportAtAnySite);
}

std::optional<Msg> DiskAdviceForInvite(const v1::LogStatus& log, const std::string& config_dir,
                                       const std::string& site) {
  return DiskAdviceForSize(
      log.chunk_bytes(), LinkLimitsIn(config_dir),
      "kembarctl import contents DIR --at " + ShellWord(site) + " --log " + ShellWord(log.log()));
}

}  // namespace kembar::office
