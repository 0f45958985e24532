// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/churn.h"

#include <algorithm>
#include <functional>
#include <set>
#include <string_view>

#include "replicator/base/config_text.h"
#include "replicator/base/time.h"
#include "replicator/base/utf8.h"
#include "replicator/health/conditions/gaps.h"
#include "replicator/schema/percent.h"
#include "replicator/text/texts.h"

namespace kembar::agent {
namespace {

constexpr size_t kChangesOfChurn = 4, kChangesOfPackageChurn = 8;
constexpr int64_t kChurnPauseUs = 8 * kDayUs;  // a weekly dump still counts
constexpr uint64_t kChurnRecordBytes = 500;
constexpr uint64_t kChurnWasteBytes = uint64_t{2} << 20;
constexpr double kChurnBytesPerDay = 10e6;
constexpr size_t kChurnFilesNamed = 5;

// Adds the file's chunks to `stored`, and returns the size of those that were not there.
uint64_t StoreChunksOf(const Document& document, std::set<Digest>* stored) {
  uint64_t bytes = 0;
  for (size_t i = 0; i < document.chunks.size(); ++i) {
    if (stored->insert(document.chunks[i]).second) bytes += document.ChunkBytes(i);
  }
  return bytes;
}

}  // namespace

std::optional<Churn> JudgeChurn(std::vector<TimedDocument> versions, bool of_package) {
  const auto is_same = [](const TimedDocument& a, const TimedDocument& b) {
    return a.document.sha256 == b.document.sha256;
  };
  versions.erase(std::unique(versions.begin(), versions.end(), is_same), versions.end());
  // Only the versions since the last long pause count.
  for (size_t i = versions.size(); i-- > 1;) {
    if (versions[i].time_us - versions[i - 1].time_us <= kChurnPauseUs) continue;
    versions.erase(versions.begin(), versions.begin() + static_cast<ptrdiff_t>(i));
    break;
  }
  if (versions.size() <= (of_package ? kChangesOfPackageChurn : kChangesOfChurn)) return {};
  const size_t changes = versions.size() - 1;
  std::set<Digest> all, newest;
  const uint64_t first = StoreChunksOf(versions.front().document, &all);
  uint64_t added = 0;
  for (const TimedDocument& version : versions) added += StoreChunksOf(version.document, &all);
  // What only old versions have. An upload that pauses, and is recorded in parts, wastes little.
  const uint64_t waste = first + added - StoreChunksOf(versions.back().document, &newest);
  const bool wasteful = waste >= kChurnWasteBytes && 2 * waste >= added;
  const int64_t span_us =
      std::max<int64_t>(versions.back().time_us - versions.front().time_us, 1'000'000);
  const double a_day = static_cast<double>(added + changes * kChurnRecordBytes) * kDayUs /
                       static_cast<double>(span_us);
  // A file that only grows wastes little, so it needs more versions. All limits are heuristics.
  if (a_day < kChurnBytesPerDay || (!wasteful && versions.size() < kChurnVersions)) return {};
  // A log file rests at night, and a dump may miss a weekend.
  const int64_t rest_us = std::max(kDayUs, 4 * span_us / static_cast<int64_t>(changes));
  return Churn{versions.back().document.path, static_cast<uint64_t>(a_day),
               versions.back().time_us + rest_us};
}

std::string PatternForPath(const std::string& path) {
  std::string pattern;
  for (std::string_view rest = path; !rest.empty();) {
    const Utf8Character one = FirstCharacter(rest);
    const bool special = one.code == '*' || one.code == '{' || one.code == '}';
    if (one.valid && !special && !IsControlCharacter(one.code)) {
      pattern += rest.substr(0, one.bytes);
    } else if (!pattern.ends_with('*')) {
      pattern += '*';
    }
    rest.remove_prefix(one.bytes);
  }
  return pattern;
}

Alarm ChurnAlarm(std::vector<Churn> files, const std::vector<std::string>& exclude) {
  std::ranges::stable_sort(files, std::greater<>(), &Churn::bytes_per_day);
  files.resize(std::min(files.size(), kChurnFilesNamed));
  Alarm alarm{.condition = Condition::kFilesKeepChanging};
  std::string patterns;
  for (const std::string& old : exclude) patterns += Quoted(old) + ", ";
  uint64_t a_day = 0;
  for (const Churn& file : files) {
    patterns += Quoted(PatternForPath(file.path)) + (&file == &files.back() ? "" : ", ");
    a_day += file.bytes_per_day;
    alarm.subjects.push_back(EncodePath(file.path));
  }
  alarm.values = {SubjectsMsg(alarm.subjects, kChurnFilesNamed).English(),
                  BytesMsg(a_day).English(), "exclude = [" + patterns + "]"};
  return alarm;
}

}  // namespace kembar::agent
