// SPDX-License-Identifier: Apache-2.0
// delay_history.cc — see delay_history.h.
#include "node/view/delay_history.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <cstdio>
#include <fstream>
#include <iomanip>

namespace kembar {
namespace {

int64_t NumberAt(const DelaySpan& span, int64_t wall_us) {
  return wall_us / 1'000'000 / span.slot_s;
}

}  // namespace

// If the file cannot be read, the history starts empty.
DelayHistory::DelayHistory(const std::string& dir) : file_(dir + "/delays") {
  std::ifstream in(file_);
  std::string log;
  Slot slot;
  Delays delays;
  const MutexLock lock(&mutex_);
  while (in >> std::quoted(log) >> slot.first >> slot.second >> delays.other_site_ms >>
         delays.source_ms) {
    logs_[log][slot] = delays;
  }
}

DelayHistory::~DelayHistory() {
  const MutexLock lock(&mutex_);
  Write();
}

void DelayHistory::Note(int64_t wall_us, const std::map<std::string, Delays>& now) {
  const MutexLock lock(&mutex_);
  std::erase_if(logs_, [&now](const auto& log) { return !now.contains(log.first); });
  bool begins = false;
  for (const auto& [log, delays] : now) {
    std::map<Slot, Delays>& slots = logs_[log];
    for (const DelaySpan& span : {kOneDay, kOneMonth}) {
      const int64_t number = NumberAt(span, wall_us);
      const auto [slot, is_new] = slots.try_emplace({span.slot_s, number});
      Delays& longest = slot->second;
      longest.other_site_ms = std::max(longest.other_site_ms, delays.other_site_ms);
      longest.source_ms = std::max(longest.source_ms, delays.source_ms);
      if (!is_new) continue;
      begins = true;
      slots.erase(slots.lower_bound({span.slot_s, INT64_MIN}),
                  slots.upper_bound({span.slot_s, number - span.slots}));
    }
  }
  if (begins) Write();
}

std::vector<Delays> DelayHistory::Of(const std::string& log, const DelaySpan& span,
                                     int64_t wall_us) const {
  std::vector<Delays> delays(static_cast<size_t>(span.slots));
  const int64_t first = NumberAt(span, wall_us) - span.slots + 1;
  const MutexLock lock(&mutex_);
  const auto known = logs_.find(log);
  if (known == logs_.end()) return delays;
  for (int64_t i = 0; i < span.slots; ++i) {
    const auto slot = known->second.find({span.slot_s, first + i});
    if (slot != known->second.end()) delays[static_cast<size_t>(i)] = slot->second;
  }
  return delays;
}

// The file serves the plots only, so it is not synced.
void DelayHistory::Write() const {
  std::ofstream out(file_ + ".new", std::ios::trunc);
  for (const auto& [log, slots] : logs_) {
    for (const auto& [slot, delays] : slots) {
      out << std::quoted(log) << ' ' << slot.first << ' ' << slot.second << ' '
          << delays.other_site_ms << ' ' << delays.source_ms << '\n';
    }
  }
  out.close();
  if (!out || std::rename((file_ + ".new").c_str(), file_.c_str()) != 0) {
    spdlog::warn("delays_unwritten file=\"{}\"", file_);
  }
}

}  // namespace kembar
