// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/packages/deletions.h"

#include <algorithm>
#include <span>

#include "replicator/base/escape.h"
#include "replicator/health/conditions/gaps.h"
#include "replicator/log/record.h"
#include "tools/common/sql/sql.h"
#include "tools/kembarctl/packages/removed_documents.h"
#include "tools/kembarctl/terminal/lines.h"
#include "tools/restore/repair/wanted_package.h"

namespace kembar::ctl {

std::string NamesOfItems(const std::vector<std::string>& items) {
  constexpr size_t kNamed = 3;
  std::string names =
      sql::CommaList(std::span(items).first(std::min(kNamed, items.size())), restore::ShownItem);
  if (items.size() <= kNamed) return names;
  return Say("{} and {} {other|others}", {names, CountMsg(items.size() - kNamed)});
}

namespace {

std::string SharedChangeLine(const SharedUndo& undo) {
  return SayLine(
      "At {time:time}, one transaction deleted data of several packages. If that was a mistake, "
      "this command undoes it in all of them.",
      undo.change.end.time_us);
}

void WarnOfUnknownChanges(const Status& why) {
  Note(Msg("warning: it is not known whether one transaction has damaged several packages: {}",
           {why.what()}));
}

}  // namespace

std::vector<SharedUndo> FindSharedUndos(const Context& context, const std::string& package,
                                        const std::set<uint64_t>& deletions) {
  const auto found = [&]() -> Result<std::vector<changes::SharedChange>> {
    ASSIGN_OR_RETURN(const auto log, history::OpenLog(context.handle));
    return changes::FindSharedChanges(log.get(), package, deletions);
  }();
  if (!found.ok()) WarnOfUnknownChanges(found.status());
  if (!found.ok()) return {};
  std::vector<SharedUndo> shared;
  for (const auto& one : *found) shared.push_back({one, UndoCommand(context, {one.end.index})});
  return shared;
}

common::Json SharedChangesJson(const std::vector<SharedUndo>& shared) {
  return common::ListOf(shared, [](const SharedUndo& one) -> common::Json {
    return {{"index", one.change.end.index},
            {"time", JsonTime(one.change.end.time_us)},
            {"has_all", one.change.has_all},
            {"command", one.command}};
  });
}

std::string SharedChangesText(const std::vector<SharedUndo>& shared) {
  std::string text;
  for (const SharedUndo& one : shared)
    text += SharedChangeLine(one) + "  " + Printable(one.command) + "\n";
  return text;
}

void AddSharedChange(const client::LogHandle& handle, common::LogView* view) {
  constexpr size_t kPackagesAsked = 20;
  std::vector<std::string> packages;
  for (const common::AlarmRow& row : view->alarms) {
    if (!row.alarm) continue;
    if (row.alarm->condition == Condition::kIndexBuilding) return;  // a reader would wait for it
    if (row.alarm->condition == Condition::kPackagesIncomplete &&
        std::ranges::none_of(row.alarm->subjects, IsLackedHere))
      packages = SubjectNames(row.alarm->subjects);
  }
  if (packages.size() < 2 || !view->primary_reachable) return;
  packages.resize(std::min(packages.size(), kPackagesAsked));
  const client::Deadline deadline = client::Deadline::After(client::Millis(3'000));
  const Status read = [&]() -> Status {
    const ReadRules rules = history::ReadUntil(deadline);
    ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle, rules));
    for (const std::string& package : packages) {
      ASSIGN_OR_RETURN(const auto found, changes::FindSharedChanges(log.get(), package, {}));
      if (found.empty()) continue;
      view->shared_change = found.front().end.index;
      break;
    }
    return {};
  }();
  // The usual steps lead to the same undo. A certificate for monitoring may read no records.
  if (!read.ok() && read.code() != Code::kTimeout && read.code() != Code::kDenied)
    WarnOfUnknownChanges(read);
}

std::optional<ShownDeletion> FindShownDeletion(const Context& context, const std::string& package,
                                               const v1::AsOf& as_of) {
  const auto found = restore::FindPackageDeletion(context.handle, package, as_of);
  if (!found.ok()) Note(Msg("warning: {}", {found.status().what()}));
  if (!found.ok() || !found->has_value()) return {};
  ShownDeletion shown{**found};
  if (as_of.at_case() != v1::AsOf::AT_NOT_SET) return shown;
  shown.shared = FindSharedUndos(context, package, shown.row_records);
  return shown;
}

common::Json ShownDeletion::Json() const {
  const auto describe = [](const restore::DeletedItems& one) -> common::Json {
    return {{"time", JsonTime(one.time_us)},
            {"as_of", one.as_of},
            {"items", one.items},
            {"command", one.command}};
  };
  return {{"time", JsonTime(time_us)},
          {"as_of", as_of},
          {"whole", whole},
          {"standing", standing},
          {"items", items},
          {"command", command},
          {"unseen", common::ListOf(unseen, describe)},
          {"shared_changes", SharedChangesJson(shared)}};
}

std::string ShownDeletion::Headline() const {
  if (whole) return SayLine("This package was deleted at {time:time}.", time_us);
  return SayLine("A part of this package was deleted at {time:time}: {names}.", time_us,
                 NamesOfItems(items));
}

std::string ShownDeletion::Advice() const {
  const std::string doubt =
      standing
          ? ""
          : Say("If SPSE has newer rows in its place, it will have both after a restore.") + "\n";
  if (!shared.empty()) {
    // The undo is the next step only if that transaction has made all of the deletions (`has_all`).
    const bool is_next = standing && shared[0].change.has_all;
    return doubt +
           (is_next ? SharedChangeLine(shared[0]) + NextText(shared[0].command)
                    : SharedChangesText(shared)) +
           Say("To bring back only what this package has lost, type:") + "\n  " + command + "\n";
  }
  if (standing)
    return Say("If that was a mistake, this command brings it back.") + "\n" + NextText(command);
  return doubt +
         Say("The work on the package went on after that. To bring it back all the same, type:") +
         "\n  " + command + "\n";
}

std::string ShownDeletion::UnseenText() const {
  std::string text;
  for (const restore::DeletedItems& one : unseen) {
    text += SayLine(
        "At {time:time}, the agent found that a part of this package was deleted: {names}. If "
        "that was a mistake, type:",
        one.time_us, NamesOfItems(one.items));
    text += "  " + Printable(one.command) + "\n";
  }
  return text;
}

bool NoteDeletions(const Context& context, const std::vector<std::string>& packages) {
  if (context.restore_target.IsGiven()) return false;
  bool has_noted = false;
  for (const std::string& package : packages) {
    if (package == kNoPackage) continue;
    const auto found = restore::FindPackageDeletion(context.handle, package, {});
    std::string text = found.ok() ? "" : Say("warning: {}", {found.status().what()});
    if (found.ok() && found->has_value()) {
      const ShownDeletion shown{**found};
      text = shown.UnseenText() + shown.Headline() + shown.Advice();
    }
    has_noted = has_noted || !text.empty();
    NoteText(text);
  }
  return has_noted;
}

std::optional<restore::EarlierRows> FindEarlierRowsOrWarn(const Context& context,
                                                          const std::string& package,
                                                          const v1::AsOf& as_of) {
  const auto found = restore::FindEarlierRows(context.handle, package, as_of);
  if (found.ok()) return *found;
  Note(Msg("warning: {}", {found.status().what()}));
  return {};
}

common::Json EarlierJson(const std::optional<restore::EarlierRows>& earlier) {
  if (!earlier) return {};
  return {{"time", JsonTime(earlier->time_us)},
          {"as_of", earlier->spoiled.as_of},
          {"files", earlier->spoiled.files},
          {"command", earlier->command}};
}

std::string EarlierAdvice(const std::optional<restore::EarlierRows>& earlier) {
  if (!earlier) return {};
  return SayLine(
             "Changed rows lead to {files:size} {file that has|files that have} not arrived. The "
             "log has the package as it was before, at {time:time}. This command brings that back, "
             "and undoes all later changes of the package. Try it with --dry-run first.",
             earlier->spoiled.files.size(), earlier->time_us) +
         NextText(earlier->command);
}

}  // namespace kembar::ctl
