// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/deletions.h"

#include <algorithm>
#include <span>

#include "replicator/log/record.h"
#include "tools/common/sql/sql.h"
#include "tools/kembarctl/terminal/layout.h"
#include "tools/restore/plan/remote_log_history.h"
#include "tools/restore/repair/wanted_package.h"

namespace kembar::ctl {

std::string DeletionText(const common::Json& deleted) {
  constexpr size_t kNamed = 3;
  if (deleted.is_null()) return {};
  if (deleted["whole"] == true) return Line("This package was deleted at {time:time}.")(deleted);
  const auto items = deleted["items"].get<std::vector<std::string>>();
  std::string names =
      sql::CommaList(std::span(items).first(std::min(kNamed, items.size())), restore::ShownItem);
  if (items.size() > kNamed) {
    names = Say("{} and {} {other|others}", {names, CountMsg(items.size() - kNamed)});
  }
  return Line("A part of this package was deleted at {time:time}: {names}.")(
      common::Json{{"time", deleted["time"]}, {"names", names}});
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

void NoteDeletions(const Context& context, const std::vector<std::string>& packages) {
  if (context.restore_target.IsGiven()) return;
  for (const std::string& package : packages) {
    if (package == kNoPackage) continue;
    const Result<common::Json> deleted = restore::DeletionJson(context.handle, package, {});
    NoteText(deleted.ok() ? DeletionText(*deleted) + DeletionAdvice(*deleted)
                          : Say("warning: {}", {deleted.status().what()}));
  }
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
