// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/reconcile/table_audit.h"

#include <utility>

namespace kembar::agent {

TableAudit::TableAudit(const common::AgentConfig& config, Task task, Wakeup* wakeup)
    : lsn_(task.lsn) {
  result_ =
      std::async(std::launch::async, [this, &config, wakeup, own = std::move(task)]() mutable {
        Differences differences = Run(config, std::move(own));
        done_ = true;
        wakeup->Wake();
        return differences;
      });
}

TableAudit::Differences TableAudit::Run(const common::AgentConfig& config, Task task) const {
  const mapping::Mapping& mapping = config.postgres->mapping;
  LogClient log(config, config.postgres->Source());
  RETURN_IF_ERROR(log.Connect());
  log.ReadAsOf(task.index);
  CapturedState state(&mapping);
  state.attachments = std::move(task.attachments);
  const std::set<TableName> none;
  const auto tick = [this] {
    return stop_.stop_requested() ? Status(Code::kCancelled, Msg("stopping")) : Status();
  };
  return CompareTables({.snapshot = task.snapshot.get(),
                        .lsn = task.lsn,
                        .inventory = &task.inventory,
                        .touches = &task.touches,
                        .log = &log,
                        .batches = nullptr,
                        .state = &state,
                        .mapping = &mapping,
                        .before = nullptr,
                        .rewrite_packages = false,
                        .unrepaired = &none,
                        .tick = tick},
                       task.tables);
}

}  // namespace kembar::agent
