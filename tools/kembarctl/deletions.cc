// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/deletions.h"

#include <algorithm>
#include <span>

#include "replicator/base/escape.h"
#include "replicator/log/record.h"
#include "tools/common/sql/sql.h"
#include "tools/kembarctl/terminal/layout.h"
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

}  // namespace

std::string DeletionText(const common::Json& deleted) {
  if (deleted.is_null()) return {};
  if (deleted["whole"] == true) return Line("This package was deleted at {time:time}.")(deleted);
  return Line("A part of this package was deleted at {time:time}: {names}.")(
      common::Json{{"time", deleted["time"]}, {"names", NamesOfDeleted(deleted)}});
}

std::string DeletionAdvice(const common::Json& deleted) {
  if (deleted.is_null()) return {};
  const std::string command = deleted["command"];
  if (deleted["standing"] == true) {
    return Say("If that was a mistake, this command brings it back.") + "\n" + NextText(command);
  }
  return Say("If SPSE has newer rows in its place, it will have both after a restore.") + "\n" +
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
