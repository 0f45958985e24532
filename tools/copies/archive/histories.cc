// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/archive/histories.h"

#include <algorithm>
#include <map>

namespace kembar::archive {
namespace {

// Whether the records of one end begin with those of the other. An end that lacks objects, and
// cannot be compared for that reason, is damage and no history of its own.
Result<bool> IsSameHistory(const ArchiveReader& archive_reader, const HistoryEnd& better,
                           const HistoryEnd& worse) {
  const bool grows = worse.records() > better.records();
  const HistoryEnd& shorter = grows ? better : worse;
  const HistoryEnd& longer = grows ? worse : better;
  if (shorter.records() == 0) return true;
  const Result<Digest> root =
      archive_reader.RootAt(archive_reader.tree().ChainTo(longer.name), shorter.records());
  if (root.status().code() == Code::kCorrupt) return worse.first_incomplete != 0;
  RETURN_IF_ERROR(root.status());
  return *root == shorter.head.after.Root();
}

}  // namespace

Result<HistoryEnd> ReadEnd(const ArchiveReader& archive_reader, const StepName& name) {
  ASSIGN_OR_RETURN(StepHead head, archive_reader.ReadHead(name));
  return HistoryEnd{name, std::move(head),
                    archive_reader.FirstIncomplete(archive_reader.tree().ChainTo(name))};
}

Result<HistoryEnds> ReadEnds(const ArchiveReader& archive_reader, bool past_left) {
  HistoryEnds ends;
  std::map<std::string, Status> refused;  // by the id of the end
  for (const StepName& last : archive_reader.tree().Ends()) {
    for (const StepName* step = &last; step != nullptr;
         step = archive_reader.tree().ParentOf(*step)) {
      Result<HistoryEnd> end = ReadEnd(archive_reader, *step);
      if (end.ok()) {
        ends.readable.push_back(*std::move(end));
        break;
      }
      if (end.status().code() != Code::kCorrupt) {
        refused[last.id] = AtStep(step->number, end.status());
        break;
      }
      if (step == &last) ends.unreadable.push_back(last);
    }
  }
  for (const HistoryEnd& end : ends.readable) {
    for (const std::string& id : end.head.left) {
      std::erase_if(ends.unreadable, [&id](const StepName& step) { return step.id == id; });
      if (past_left) refused.erase(id);
    }
  }
  if (!refused.empty()) {
    return WithNextHint(refused.begin()->second,
                        Msg("if the server has lost this object, add --past-damage"));
  }
  SortBestFirst(&ends.readable);
  return ends;
}

Result<ArchiveHistories> FindHistories(const ArchiveReader& archive_reader) {
  ASSIGN_OR_RETURN(HistoryEnds ends, ReadEnds(archive_reader));
  ArchiveHistories found;
  if (!ends.unreadable.empty()) {
    found.doubt = archive_reader.ReadHead(ends.unreadable.front()).status();
  }
  for (const HistoryEnd& end : ends.readable) {
    bool known = false;
    for (size_t i = 0; i < found.best.size() && !known; ++i) {
      ASSIGN_OR_RETURN(known, IsSameHistory(archive_reader, found.best[i], end));
      // The best come first. So a longer end of the same history has lost objects or records.
      if (!known || end.records() <= found.best[i].records()) continue;
      found.doubt = {
          Code::kCorrupt,
          Msg("the archive has steps up to record {}, but something before them is missing",
              {end.records()})};
    }
    if (!known) found.best.push_back(end);
  }
  found.ends = std::move(ends.readable);
  return found;
}

Result<HistoryEnd> FindEnd(const ArchiveReader& archive_reader, const std::string& id) {
  const StepName* found = nullptr;
  size_t count = 0;
  for (const auto& entry : archive_reader.tree().by_id()) {
    if (!entry.first.starts_with(id)) continue;
    found = &entry.second;
    ++count;
  }
  if (count == 1) return ReadEnd(archive_reader, *found);
  return Status(Code::kNotFound, Msg("no single step of the archive has the id {}", {id}),
                Msg("kembarctl archive verify lists the histories"));
}

}  // namespace kembar::archive
