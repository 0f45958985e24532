// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/stream/history_gap.h"

#include "replicator/schema/writer.h"
#include "tools/agent/base/incident_watcher.h"
#include "tools/agent/base/log_client.h"

namespace kembar::agent {
namespace {

std::string HistoryGapItem(const std::string& source) {
  return WriterItemPrefix(source) + "history-gap";
}

}  // namespace

// A damaged record must not stop the capture, and must not hide a gap.
Result<bool> ReadHistoryGap(LogClient* log, const std::string& source) {
  const Result<std::optional<std::string>> item = log->Get(kNoPackage, HistoryGapItem(source));
  if (item.status().code() == Code::kCorrupt) return true;
  RETURN_IF_ERROR(item.status());
  return item->has_value();
}

Status SetHistoryGap(SessionContext* context, bool warns) {
  if (context->stats.history_gap == warns) return {};
  const common::AgentConfig& config = context->config;
  const std::string source = config.postgres->Source(), item = HistoryGapItem(source);
  LogClient log(config, IncidentsWriter(config, source + "/start"), client::Millis(3'000));
  RETURN_IF_ERROR(log.Connect());
  RETURN_IF_ERROR(log.Append({warns ? PutDraft(item, "") : DeleteDraft(item)}));
  context->stats.history_gap = warns;
  return {};
}

}  // namespace kembar::agent
