// SPDX-License-Identifier: Apache-2.0
#include "node/rpc/verify_calls.h"

#include "node/service/clock.h"
#include "node/view/tender_list.h"

namespace kembar {
namespace {

constexpr int64_t kVerifyReportEveryMs = 1'000;

}  // namespace

void VerifyLogAndSummaries(const ServiceParts& parts, const std::string& log,
                           const ReplicaStatus& status, const VerifyReport& report) {
  const auto documents = [&] {
    return parts.ledgers == nullptr ? DocumentsHere() : parts.ledgers->Documents(log);
  };
  const auto is_released = [&documents](uint64_t put) {
    const auto erased = documents().erased;
    return erased != nullptr && erased->contains(put);
  };
  const VerifyRange range{.log = log,
                          .last_index = status.durable_index,
                          .commit_index = status.commit_index,
                          .blobs = parts.blobs,
                          .is_erased = is_released};
  bool sound = true;
  VerifyLog(parts.engine->store(), range, [&](VerifyProgress progress) {
    sound = sound && progress.errors.empty();
    // Damaged records explain a difference, and their repair rebuilds the summaries.
    if (!progress.done || !sound) return report(progress);
    const LogReadContext context{.store = parts.engine->store(),
                                 .scope = {.log = log, .documents = documents()},
                                 .certified = parts.gate->knows_callers(),
                                 .summaries = parts.summaries};
    int64_t next_ms = MonoMs() + kVerifyReportEveryMs;
    const Status same = VerifySummaries(context, [&] {
      if (MonoMs() < next_ms) return true;
      next_ms = MonoMs() + kVerifyReportEveryMs;
      return report({.records = progress.records, .chunks = progress.chunks});
    });
    if (!same.ok()) progress.errors.push_back(same.ToString());
    return report(progress);
  });
}

}  // namespace kembar
