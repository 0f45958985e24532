// SPDX-License-Identifier: Apache-2.0
#include "node/service/refusals.h"

#include <array>
#include <set>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "node/service/mutex.h"

namespace kembar {
namespace {

constexpr std::array kNames = {"connection", "call",    "stream", "link",
                               "log",        "message", "http",   "grpc"};
constexpr int64_t kForgetMs = 60'000;
constexpr size_t kCallersMax = 200;
constexpr size_t kLinesMax = 20;  // for one caller
constexpr size_t kTextBytesMax = 400;

struct Kind {
  Mutex mutex;
  uint64_t count GUARDED_BY(mutex) = 0;
  int64_t forget_at_ms GUARDED_BY(mutex) = 0;
  std::map<std::string, std::set<std::string>> logged GUARDED_BY(mutex);  // by caller
};
std::array<Kind, kNames.size()> kinds;

}  // namespace

void ReportRefusal(RefusalKind what, std::string_view caller, std::string_view why) {
  const std::string who(caller.substr(0, kTextBytesMax));
  why = why.substr(0, kTextBytesMax);
  Kind& kind = kinds[static_cast<size_t>(what)];
  const MutexLock lock(&kind.mutex);
  ++kind.count;
  if (MonoMs() >= kind.forget_at_ms) {
    kind.forget_at_ms = MonoMs() + kForgetMs;
    kind.logged.clear();
  }
  if (kind.logged.size() >= kCallersMax && !kind.logged.contains(who)) return;
  std::set<std::string>& lines = kind.logged[who];
  if (lines.size() >= kLinesMax || !lines.emplace(why).second) return;
  LogWarning("{}_refused caller={} why=\"{}\"", kNames[static_cast<size_t>(what)], who, why);
}

std::map<std::string, uint64_t> CountRefusals() {
  std::map<std::string, uint64_t> counts;
  for (size_t i = 0; i < kinds.size(); ++i) {
    const MutexLock lock(&kinds[i].mutex);
    counts[kNames[i]] = kinds[i].count;
  }
  return counts;
}

}  // namespace kembar
