// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/packages/removed_documents.h"

#include <algorithm>

#include "replicator/base/bytes.h"
#include "replicator/base/escape.h"
#include "tools/common/client/erased_contents.h"
#include "tools/common/files/fetch.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/settings/application.h"
#include "tools/kembarctl/base/next_step.h"
#include "tools/kembarctl/packages/replaced_files.h"
#include "tools/restore/changes/former_documents.h"

namespace kembar::ctl {
namespace {

bool IsPartOfDeletion(const changes::RemovedDocument& document, const common::Json& deleted) {
  if (deleted.is_null() || document.index <= deleted["as_of"].get<uint64_t>()) return false;
  // After later work, that command would also bring back all that was deleted since.
  if (deleted["standing"] == false && !document.changes.empty()) return false;
  const auto items = deleted["items"].get<std::set<std::string>>();
  if (document.rows.empty()) return items.contains(document.item);
  return std::ranges::any_of(document.rows, [&](const auto& row) { return items.contains(row); });
}

Result<changes::FormerDocuments> AskForFormerDocuments(const client::LogHandle& handle,
                                                       const std::string& package,
                                                       const v1::AsOf& as_of) {
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle));
  ASSIGN_OR_RETURN(auto former, changes::FindFormerDocuments(log.get(), package, as_of));
  if (former.removed.empty()) return former;
  ASSIGN_OR_RETURN(auto node, handle.Reader());
  const auto erased = client::ErasedRecords(handle, node);
  std::erase_if(former.removed, [&erased](const auto& one) { return erased.contains(one.put); });
  return former;
}

struct FormerDocumentsView {
  common::Json removed;
  std::set<std::string> rewritten;  // the paths of present files that have several versions
};

FormerDocumentsView ViewFormerDocuments(const Context& context, const std::string& package,
                                        const v1::AsOf& as_of, const std::string& dir,
                                        const common::Json& deleted) {
  const auto former = AskForFormerDocuments(context.handle, package, as_of);
  FormerDocumentsView view;
  if (!former.ok()) {
    Note(
        Msg("warning: it is not known which documents were removed: {}", {former.status().what()}));
    return view;
  }
  for (const auto& item : former->rewritten) view.rewritten.insert(files::PathOfItem(item));
  view.removed =
      common::ListOf(former->removed, [&](const changes::RemovedDocument& one) -> common::Json {
        std::vector<std::string> commands;
        if (one.needs_file || one.changes.empty())
          commands.push_back(RestoreFilesCommand(context, {one.item}, one.put, dir));
        if (!one.changes.empty()) commands.push_back(UndoCommand(context, one.changes));
        const bool with_deletion = IsPartOfDeletion(one, deleted);
        if (with_deletion) commands = {deleted["command"].get<std::string>()};
        const std::string path = files::PathOfItem(one.item);
        return {
            {"path", common::JsonPath(path)},
            {"name", OwnFileName(one.name.empty() ? path.substr(path.rfind('/') + 1) : one.name)},
            {"time", JsonTime(one.time_us)},
            {"replaced", one.replaced},
            {"as_of", one.put},
            {"file_only", !with_deletion && !one.rows.empty() && one.changes.empty()},
            {"commands", commands}};
      });
  return view;
}

}  // namespace

std::string UndoCommand(const Context& context, const std::set<uint64_t>& numbers) {
  std::string arguments = "change undo";
  for (const uint64_t number : numbers) arguments += " " + std::to_string(number);
  const std::string& log = context.handle.options().log;
  return common::ApplicationCommand(arguments) + (log.empty() ? "" : " --log " + ShellWord(log));
}

std::string RestoreFilesCommand(const Context& context, const std::set<std::string>& items,
                                uint64_t as_of, const std::string& dir) {
  std::string arguments = "restore documents";
  if (as_of != 0) arguments += " --as-of " + std::to_string(as_of);
  for (const std::string& item : items) {
    // A path must not look like an option, and --path takes the name of an item too.
    const std::string path = ParseItem(item).key;
    arguments += " --path " + ShellWord(path.starts_with('-') || IsDocument(path) ? item : path);
  }
  return "sudo " +
         CommandForLog(context, arguments + " --to " + (dir.empty() ? "DIR" : ShellWord(dir)));
}

common::Json RemovedDocumentsJson(const Context& context, const std::string& package,
                                  const v1::AsOf& as_of, const std::string& dir) {
  return ViewFormerDocuments(context, package, as_of, dir, {}).removed;
}

void AddFormerDocuments(const Context& context, const std::string& package, const v1::AsOf& as_of,
                        common::Json* shown) {
  // A reader may lack the right to read agent.toml. Then the commands say DIR.
  const Result<common::Application> here = common::CompleteApplication({});
  const std::string dir = here.ok() ? here->dir : "";
  const FormerDocumentsView view =
      ViewFormerDocuments(context, package, as_of, dir, shown->at("deleted"));
  (*shown)["removed_documents"] = view.removed;
  // Since an earlier point, another package may have taken a path that the command would overwrite.
  const bool lists = !view.rewritten.empty() && as_of.at_case() == v1::AsOf::AT_NOT_SET;
  const auto is_foreign = [&view](const std::string& path) {
    return !view.rewritten.contains(path);
  };
  (*shown)["replaced_files"] =
      lists ? ReplacedFilesJson(context, package, as_of, dir, is_foreign) : common::Json::array();
}

std::string FormerDocumentsText(const common::Json& shown) {
  const common::Json& fitting = shown["earlier_files"];
  std::set<std::string> damaged;  // for these, only the version that fits the row is offered
  for (const common::Json& one : fitting) damaged.merge(one["files"].get<std::set<std::string>>());
  common::Json replaced = common::Json::array();
  for (const common::Json& one : shown["replaced_files"]) {
    if (!damaged.contains(one["path"].get<std::string>())) replaced.push_back(one);
  }
  return EarlierFilesText(fitting) + ReplacedFilesText(replaced) +
         RemovedDocumentsText(shown["removed_documents"], shown["deleted"]);
}

std::string RemovedDocumentsText(const common::Json& removed, const common::Json& deleted) {
  constexpr size_t kShown = 10;
  if (removed.empty()) return {};
  std::string text = "\n" +
                     Say("The log has documents that this package no longer has. Ask the committee "
                         "before you bring one back: it may be a withdrawn bid.") +
                     "\n";
  const size_t shown = std::min(removed.size(), kShown);
  for (size_t i = 0; i < shown; ++i) {
    common::Json one = removed[i];
    const std::string path = PercentToBytes(one["path"].get<std::string>()), name = one["name"];
    one["name"] = Printable(path.ends_with(name) ? path : name + " (" + path + ")");
    text += (one["replaced"] == true ? Line("{name} was replaced at {time:time}.")
                                     : Line("{name} was removed at {time:time}."))(one);
    if (i + 1 < shown && removed[i + 1]["commands"] == one["commands"]) continue;
    if (!deleted.is_null() && one["commands"][0] == deleted["command"]) {
      text += "  " + Say("See the command for the deletion below.") + "\n";
      continue;
    }
    for (const common::Json& command : one["commands"])
      text += "  " + Printable(command.get<std::string>()) + "\n";
    if (one["file_only"] == true)
      text += "  " + Say("This restores only the file. Then upload it again in SPSE.") + "\n";
  }
  if (removed.size() == shown) return text;
  return text + Say("… and {} more. --output json lists all.", {CountMsg(removed.size() - shown)}) +
         "\n";
}

}  // namespace kembar::ctl
