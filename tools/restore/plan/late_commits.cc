// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/plan/late_commits.h"

#include <optional>
#include <utility>

#include "node/service/clock.h"
#include "replicator/schema/items.h"
#include "replicator/text/texts.h"
#include "tools/common/history/captured.h"
#include "tools/common/settings/agent_config.h"

namespace kembar::restore {
namespace {

using history::TransactionBoundary;

// The newest boundary after `known` whose transaction was committed by `time_us`, or else `known`.
// Commits reach the log in the order of their times.
Result<TransactionBoundary> LastCommitUpTo(history::LogReader* log, int64_t time_us,
                                           TransactionBoundary known) {
  ASSIGN_OR_RETURN(const TransactionBoundary newest, history::FindBoundary(log, {}, known.source));
  for (uint64_t low = known.index, high = newest.index + 1; low + 1 < high;) {
    const uint64_t middle = low + (high - low) / 2;
    ASSIGN_OR_RETURN(TransactionBoundary found,
                     history::FindBoundary(log, history::AtIndex(middle), known.source));
    if (found.time_us > time_us) {
      high = found.index;
      continue;
    }
    low = middle;
    // A boundary may only repeat the last marker, and then it is no new commit.
    if (found.marker.lsn > known.marker.lsn) known = std::move(found);
  }
  return known;
}

// Whether the records `from` to `to` change more in the database than the agent's canary.
Result<bool> HasApplicationData(history::LogReader* log, uint64_t from, uint64_t to) {
  bool found = false;
  RETURN_IF_ERROR(log->Read(from, to, [&found](const history::Version& record) -> Result<bool> {
    const ItemName name = ParseItem(record.item);
    const bool of_table = name.kind == ItemKind::kRow || name.kind == ItemKind::kTable;
    found = of_table ? name.table != common::kCanaryTable : name.kind == ItemKind::kLargeObject;
    return !found;
  }));
  return found;
}

}  // namespace

Status CheckNoLateCommits(history::LogReader* log, int64_t time_us, uint64_t index) {
  if (index == 0) return {};
  const Result<TransactionBoundary> arrived =
      history::FindBoundary(log, history::AtIndex(index), "");
  // The log has no database, or this reader may see only some packages.
  const Code code = arrived.status().code();
  if (code == Code::kNotFound || code == Code::kDenied) return {};
  const Result<TransactionBoundary> last =
      arrived.ok() ? LastCommitUpTo(log, time_us, *arrived) : arrived;
  if (last.ok() && last->index == arrived->index) return {};
  const Result<bool> late =
      last.ok() ? HasApplicationData(log, arrived->index + 1, last->index) : last.status();
  if (!late.ok()) return late.status().Prepend(Msg("it is not known whether commits arrived late"));
  if (!*late) return {};
  return {Code::kPrecondition,
          Msg("commits from before that time reached the log only after it, and are left out. The "
              "last of them is from {}",
              {TimestampMsg(last->time_us, WallUs())}),
          Msg("to include them: --as-of {}", {last->index})};
}

}  // namespace kembar::restore
