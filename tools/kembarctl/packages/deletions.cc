// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/packages/deletions.h"

#include <algorithm>
#include <span>

#include "replicator/base/escape.h"
#include "replicator/health/conditions/gaps.h"
#include "replicator/log/record.h"
#include "tools/common/sql/sql.h"
#include "tools/kembarctl/packages/removed_documents.h"
#include "tools/kembarctl/terminal/layout.h"
#include "tools/restore/changes/shared_changes.h"
#include "tools/restore/plan/earlier_rows.h"
#include "tools/restore/repair/wanted_package.h"

namespace kembar::ctl {

namespace {

std::string NamesOfDeleted(const common::Json& deleted) {
  constexpr size_t kNamed = 3;
  const auto items = deleted["items"].get<std::vector<std::string>>();
  std::string names =
      sql::CommaList(std::span(items).first(std::min(kNamed, items.size())), restore::ShownItem);
  if (items.size() <= kNamed) return names;
  return Say("{} and {} {other|others}", {names, CountMsg(items.size() - kNamed)});
}

std::string SharedChangeLine(const common::Json& change) {
  return Line(
      "At {time:time}, one transaction deleted data of several packages. If that was a mistake, "
      "this command undoes it in all of them.")(change);
}

void WarnOfUnknownChanges(const Status& why) {
  Note(Msg("warning: it is not known whether one transaction has damaged several packages: {}",
           {why.what()}));
}

}  // namespace

common::Json SharedChangesJson(const Context& context, const std::string& package,
                               const std::set<uint64_t>& deletions) {
  const auto found = [&]() -> Result<std::vector<changes::SharedChange>> {
    ASSIGN_OR_RETURN(const auto log, history::OpenLog(context.handle));
    return changes::FindSharedChanges(log.get(), package, deletions);
  }();
  if (!found.ok()) WarnOfUnknownChanges(found.status());
  if (!found.ok()) return common::Json::array();
  return common::ListOf(*found, [&context](const changes::SharedChange& one) -> common::Json {
    return {{"index", one.end.index},
            {"time", JsonTime(one.end.time_us)},
            {"has_all", one.has_all},
            {"command", UndoCommand(context, {one.end.index})}};
  });
}

std::string SharedChangesText(const common::Json& shared) {
  std::string text;
  for (const common::Json& one : shared)
    text += SharedChangeLine(one) + "  " + Printable(one["command"].get<std::string>()) + "\n";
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
    const ReadRules rules{.left_ms = [deadline] { return deadline.remaining().count(); }};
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

common::Json DeletedJson(const Context& context, const std::string& package,
                         const v1::AsOf& as_of) {
  Result<common::Json> deleted = restore::DeletionJson(context.handle, package, as_of);
  if (!deleted.ok()) Note(Msg("warning: {}", {deleted.status().what()}));
  if (!deleted.ok() || deleted->is_null()) return {};
  common::Json json = *std::move(deleted);
  json["shared_changes"] = common::Json::array();
  if (as_of.at_case() != v1::AsOf::AT_NOT_SET) return json;
  const auto deletions = [&]() -> Result<std::set<uint64_t>> {
    ASSIGN_OR_RETURN(const auto log, history::OpenLog(context.handle));
    return changes::DeletionsOfRows(log.get(), package, json["items"].get<std::set<std::string>>());
  }();
  if (!deletions.ok()) WarnOfUnknownChanges(deletions.status());
  if (deletions.ok()) json["shared_changes"] = SharedChangesJson(context, package, *deletions);
  return json;
}

std::string DeletionText(const common::Json& deleted) {
  if (deleted.is_null()) return {};
  if (deleted["whole"] == true) return Line("This package was deleted at {time:time}.")(deleted);
  return Line("A part of this package was deleted at {time:time}: {names}.")(
      common::Json{{"time", deleted["time"]}, {"names", NamesOfDeleted(deleted)}});
}

std::string DeletionAdvice(const common::Json& deleted) {
  if (deleted.is_null()) return {};
  const std::string command = deleted["command"];
  const common::Json shared = deleted.value("shared_changes", common::Json::array());
  const bool standing = deleted["standing"] == true;
  const std::string doubt =
      standing
          ? ""
          : Say("If SPSE has newer rows in its place, it will have both after a restore.") + "\n";
  if (!shared.empty()) {
    const bool is_next = standing && shared[0]["has_all"] == true;
    return doubt +
           (is_next
                ? SharedChangeLine(shared[0]) + NextText(shared[0]["command"].get<std::string>())
                : SharedChangesText(shared)) +
           Say("To bring back only what this package has lost, type:") + "\n  " + command + "\n";
  }
  if (standing)
    return Say("If that was a mistake, this command brings it back.") + "\n" + NextText(command);
  return doubt +
         Say("The work on the package went on after that. To bring it back all the same, type:") +
         "\n  " + command + "\n";
}

std::string UnseenDeletionsText(const common::Json& deleted) {
  std::string text;
  if (deleted.is_null()) return text;
  for (const common::Json& one : deleted["unseen"]) {
    text += Line(
        "At {time:time}, the agent found that a part of this package was deleted: {names}. If "
        "that was a mistake, type:")(
        common::Json{{"time", one["time"]}, {"names", NamesOfDeleted(one)}});
    text += "  " + Printable(one["command"].get<std::string>()) + "\n";
  }
  return text;
}

bool NoteDeletions(const Context& context, const std::vector<std::string>& packages) {
  if (context.restore_target.IsGiven()) return false;
  bool has_noted = false;
  for (const std::string& package : packages) {
    if (package == kNoPackage) continue;
    const Result<common::Json> deleted = restore::DeletionJson(context.handle, package, {});
    has_noted = has_noted || !deleted.ok() || !deleted->is_null();
    NoteText(deleted.ok()
                 ? UnseenDeletionsText(*deleted) + DeletionText(*deleted) + DeletionAdvice(*deleted)
                 : Say("warning: {}", {deleted.status().what()}));
  }
  return has_noted;
}

common::Json EarlierJson(const Context& context, const std::string& package,
                         const v1::AsOf& as_of) {
  const auto found = restore::FindEarlierRows(context.handle, package, as_of);
  if (!found.ok()) Note(Msg("warning: {}", {found.status().what()}));
  if (!found.ok() || !found->has_value()) return {};
  const restore::EarlierRows& earlier = **found;
  return {{"time", JsonTime(earlier.time_us)},
          {"as_of", earlier.spoiled.as_of},
          {"files", earlier.spoiled.files},
          {"command", earlier.command}};
}

std::string EarlierAdvice(const common::Json& earlier) {
  if (earlier.is_null()) return {};
  return Line(
             "Changed rows lead to {files:size} {file that has|files that have} not arrived. The "
             "log has the package as it was before, at {time:time}. This command brings that back, "
             "and undoes all later changes of the package. Try it with --dry-run first.")(earlier) +
         NextText(earlier["command"].get<std::string>());
}

}  // namespace kembar::ctl
