// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/archive/completeness.h"

#include <algorithm>

#include "node/service/clock.h"
#include "tools/copies/archive/histories.h"
#include "tools/copies/archive/locks.h"
#include "tools/copies/archive/round.h"

namespace kembar::archive {
namespace {

// The end of another history that says that this one was left; null: none does.
const HistoryEnd* WhoHasLeft(const std::vector<HistoryEnd>& ends, const HistoryEnd& end) {
  const auto found = std::ranges::find_if(ends, [&end](const HistoryEnd& other) {
    return std::ranges::count(other.head.left, end.name.id) != 0;
  });
  return found == ends.end() ? nullptr : &*found;
}

std::vector<ListedHistory> ListHistories(const ArchiveReader& archive_reader,
                                         const std::vector<HistoryEnd>& ends) {
  std::vector<ListedHistory> listed;
  for (const HistoryEnd& end : ends) {
    listed.push_back({end, archive_reader.StoredUs(end.name)});
    if (const HistoryEnd* later = WhoHasLeft(ends, end))
      listed.back().left_why = later->head.left_why;
  }
  return listed;
}

// Why the steps that were read are not the whole log, although none is damaged; OK: they are.
Status LackOfReading(const HistoryEnd& end, const ArchiveReadResult& read) {
  if (read.gaps != 0 || read.records != end.records()) {
    return {Code::kCorrupt, Msg("the archive lacks records that the site had lost")};
  }
  if (read.missing_chunks == 0) return {};
  return {Code::kNotFound,
          Msg("the last run had not sent {} {part|parts} of documents", {read.missing_chunks}),
          Msg("sudo kembarctl archive run")};
}

// Why a restored copy is not the whole log; OK: it is.
Status LackOfRestore(const HistoryEnd& end, const ArchiveReadResult& read) {
  if (!read.damage.ok()) {
    if (read.intact_to.empty()) return read.damage;
    return read.damage.WithHint(
        Msg("for a copy that ends before the damage, use an empty directory and --history {}",
            {read.intact_to.substr(0, end.ShortId().size())}));
  }
  if (read.gaps != 0 || read.records != end.records()) {
    return {Code::kCorrupt, Msg("the copy lacks records"),
            Msg("to import what is left: kembarctl import export DIR --incomplete")};
  }
  return LackOfReading(end, read).WithHint(
      Msg("everything else is restored, and kembard --restore takes it"));
}

}  // namespace

Result<LogFaults> VerifyLog(const ArchiveReader& archive_reader, int64_t lock_us,
                            const NewProgress& progress, std::vector<VerifiedHistory>* verified) {
  ASSIGN_OR_RETURN(const ArchiveHistories found, FindHistories(archive_reader));
  LogFaults faults{found.doubt};
  size_t current = 0;
  for (const HistoryEnd& end : found.best) {
    if (WhoHasLeft(found.best, end) != nullptr) continue;
    ASSIGN_OR_RETURN(const ArchiveReadResult read, VerifyHistory(archive_reader, end, progress()));
    Status checked = WithRewriteHint(read.damage, read.damaged_step);
    uint64_t step = read.damaged_step;
    if (checked.ok() && lock_us != 0) {
      // Locks must last as long as the head says, but at least until now. A promise beyond the
      // configured lock time is not held against the store.
      const int64_t until_us = std::clamp(end.head.locked_until_us, WallUs(), WallUs() + lock_us);
      checked = CheckLocks(archive_reader, archive_reader.tree().ChainTo(end.name).steps, until_us,
                           &step);
      if (checked.code() != Code::kCorrupt) RETURN_IF_ERROR(checked);
    }
    if (faults.lack.ok()) faults.lack = LackOfReading(end, read);
    const bool intact = checked.ok() && found.doubt.ok();
    verified->push_back({archive_reader.log(), end, read, intact, intact && faults.lack.ok(),
                         checked.ok() ? end.head.locked_until_us : 0});
    if (current++ == 0 && found.best.size() > 1)
      verified->back().histories = ListHistories(archive_reader, found.best);
    if (checked.ok()) continue;
    faults.damage = checked;
    faults.damaged_step = step;
  }
  if (current > 1) {
    faults.damage = {
        Code::kDiverged, Msg("the archive holds histories that contradict each other"),
        Msg("somebody else has the archive's key, or two logs have this name; see archive.md")};
  }
  return faults;
}

Result<RestoredLog> RestoreLog(const ArchiveReader& archive_reader, const std::string& history,
                               const std::string& dir, const NewProgress& progress) {
  ArchiveHistories found;
  if (history.empty()) {
    ASSIGN_OR_RETURN(found, FindHistories(archive_reader));
    if (found.best.empty()) return found.doubt;
  } else {
    ASSIGN_OR_RETURN(found.best.emplace_back(), FindEnd(archive_reader, history));
  }
  if (found.best.size() > 1) {
    return RestoredLog{
        .histories = ListHistories(archive_reader, found.best),
        .lack = {
            Code::kDiverged,
            Msg("nothing was restored: the archive holds histories that contradict each other"),
            Msg("the newer one may be forged; choose one with --history ID")}};
  }
  const HistoryEnd& end = found.best.front();
  RestoredLog restored{end};
  ASSIGN_OR_RETURN(restored.read, RestoreHistory(archive_reader, end, dir, progress()));
  restored.lack = LackOfRestore(end, restored.read);
  if (restored.lack.ok()) restored.lack = found.doubt;
  if (!restored.lack.ok() && found.ends.size() > 1) {
    restored.lack =
        WithNextHint(restored.lack,
                     Msg("try the other histories, each with --history ID and an empty directory"));
    restored.histories = ListHistories(archive_reader, found.ends);
  }
  return restored;
}

}  // namespace kembar::archive
