// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/plan/earlier_rows.h"

#include <algorithm>
#include <utility>

#include "replicator/base/escape.h"
#include "tools/common/history/captured.h"
#include "tools/common/settings/application.h"

namespace kembar::restore {

Result<std::optional<EarlierRows>> FindEarlierRows(const client::LogHandle& handle,
                                                   const std::string& package,
                                                   const v1::AsOf& as_of) {
  ASSIGN_OR_RETURN(const auto node, handle.Reader());
  history::LogReader log(node, handle.log(), SkippingDamage());
  const Result<history::TransactionBoundary> now = history::FindBoundary(&log, as_of, "");
  if (now.status().code() == Code::kNotFound) return std::optional<EarlierRows>();
  RETURN_IF_ERROR(now.status());
  ASSIGN_OR_RETURN(const client::NodeView* const site,
                   handle.at().empty() ? handle.BestNode() : handle.Site(handle.at()));
  const v1::LogStatus* const held = site->Log(handle.log());
  const uint64_t last = std::max(now->index, held == nullptr ? 0 : client::ReadableIndex(*held));
  ASSIGN_OR_RETURN(const std::optional<Spoiled> spoiled,
                   FindSpoiledRows(&log, package, {.as_of = now->index, .last = last}));
  if (!spoiled) return std::optional<EarlierRows>();
  ASSIGN_OR_RETURN(const history::TransactionBoundary then,
                   history::FindBoundary(&log, history::AtIndex(spoiled->as_of), ""));
  std::string command = common::ApplicationCommand(spoiled->Command());
  if (!handle.options().log.empty()) command += " --log " + ShellWord(handle.log());
  return std::optional(EarlierRows{*spoiled, then.time_us, std::move(command)});
}

}  // namespace kembar::restore
