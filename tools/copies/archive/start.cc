// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/archive/start.h"

#include <algorithm>

#include "tools/copies/archive/histories.h"

namespace kembar::archive {
namespace {

// The steps of an archive form a tree, and an "end" is the last step of one history in it. The log
// continues an end if it has the same Merkle root at that number of records.
Result<EndFit> FitOfEnd(ArchiveSource* source, const ArchiveSource::Reach& reach,
                        const HistoryEnd& end) {
  if (end.records() > reach.at_most) return EndFit::kOther;
  if (end.records() > reach.committed) return EndFit::kAhead;
  if (end.records() == 0) return EndFit::kContinued;
  ASSIGN_OR_RETURN(const Digest root, source->RootAt(end.records()));
  return root == end.head.after.Root() ? EndFit::kContinued : EndFit::kOther;
}

// The newest of these steps that the log continues. It halves the chain until it has found it.
Result<std::optional<HistoryEnd>> LastContinued(const ArchiveReader& archive_reader,
                                                ArchiveSource* source,
                                                const ArchiveSource::Reach& reach,
                                                std::span<const StepName> steps) {
  std::optional<HistoryEnd> found;
  while (!steps.empty()) {
    const size_t middle = steps.size() / 2;
    Result<HistoryEnd> end = ReadEnd(archive_reader, steps[middle]);
    EndFit fit = EndFit::kOther;
    if (end.status().code() != Code::kCorrupt) {
      RETURN_IF_ERROR(end.status());
      ASSIGN_OR_RETURN(fit, FitOfEnd(source, reach, *end));
    }
    if (fit == EndFit::kContinued && end->first_incomplete == 0) {
      found = *std::move(end);
      steps = steps.subspan(middle + 1);
    } else {
      steps = steps.first(middle);
    }
  }
  return found;
}

Status OtherHistory(const HistoryEnd& other) {
  return {Code::kDiverged,
          Msg("the log does not continue the {} {record|records} that the archive holds",
              {other.records()}),
          Msg("if a failover with loss explains this: kembarctl archive run --new-history --reason "
              "TEXT; if not, somebody has changed the log or the archive")};
}

}  // namespace

Result<FoundStart> FindStart(const ArchiveReader& archive_reader, ArchiveSource* source,
                             const StartOrders& orders) {
  ASSIGN_OR_RETURN(const HistoryEnds ends, ReadEnds(archive_reader, /*past_left=*/true));
  ASSIGN_OR_RETURN(const ArchiveSource::Reach reach, source->Now());
  FoundStart found;
  std::vector<FittedEnd> fitted;
  for (const HistoryEnd& end : ends.readable) {
    ASSIGN_OR_RETURN(const EndFit fit, FitOfEnd(source, reach, end));
    fitted.push_back({end, fit});
    if (end.first_incomplete == 0) found.most_records = std::max(found.most_records, end.records());
  }
  ASSIGN_OR_RETURN(found.start, PlanStart(fitted));
  ArchiveRunStart& start = found.start;
  if (!start.others.empty() && !orders.new_history) return OtherHistory(start.others.front());
  // An archive is append-only. So an unwanted history is not deleted: the next step lists its end
  // as left, and continues from the newest step with which the log agrees.
  const auto leave = [&found](const StepName& step) {
    found.start.left.push_back(step.id);
    found.leaves = true;
  };
  std::ranges::for_each(ends.unreadable, leave);
  for (const HistoryEnd& other : start.others) {
    leave(other.name);
    const StepChain chain = archive_reader.tree().ChainTo(other.name);
    ASSIGN_OR_RETURN(std::optional<HistoryEnd> common,
                     LastContinued(archive_reader, source, reach, chain.steps));
    if (common && (!start.end || common->records() > start.end->records())) {
      start.end = std::move(common);
    }
  }
  if (orders.from_step != 0 && start.end && start.end->name.number >= orders.from_step) {
    leave(start.end->name);
    const StepChain chain = archive_reader.tree().ChainTo(start.end->name);
    const auto before = std::span(chain.steps).first(orders.from_step - 1);
    ASSIGN_OR_RETURN(start.end, LastContinued(archive_reader, source, reach, before));
  }
  return found;
}

}  // namespace kembar::archive
