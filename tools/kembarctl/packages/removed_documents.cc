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
#include "tools/kembarctl/terminal/lines.h"

namespace kembar::ctl {
namespace {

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

FormerFiles FindFormerFiles(const Context& context, const std::string& package,
                            const v1::AsOf& as_of, const std::string& dir,
                            const restore::PackageDeletion* deletion) {
  const auto former = AskForFormerDocuments(context.handle, package, as_of);
  if (!former.ok()) {
    Note(
        Msg("warning: it is not known which documents were removed: {}", {former.status().what()}));
    return {};
  }
  FormerFiles found{std::vector<RemovedFile>(), {}};
  for (const auto& item : former->rewritten) found.rewritten.insert(files::PathOfItem(item));
  for (const changes::RemovedDocument& one : former->removed) {
    std::vector<std::string> commands;
    // Undoing `changes` attaches the document again. The file needs a command of its own if there
    // is no such undo, or if the undo would not bring it back.
    if (one.needs_file || one.changes.empty())
      commands.push_back(RestoreFilesCommand(context, {one.item}, one.put, dir));
    if (!one.changes.empty()) commands.push_back(UndoCommand(context, one.changes));
    const bool with_deletion = deletion != nullptr && changes::IsPartOfDeletion(one, *deletion);
    if (with_deletion) commands = {deletion->command};
    const std::string path = files::PathOfItem(one.item);
    found.removed->push_back(
        {.document = one,
         .path = common::JsonPath(path),
         .name = OwnFileName(one.name.empty() ? path.substr(path.rfind('/') + 1) : one.name),
         .file_only = !with_deletion && !one.rows.empty() && one.changes.empty(),
         .commands = std::move(commands)});
  }
  return found;
}

common::Json RemovedDocumentsJson(const RemovedFiles& removed) {
  if (!removed) return {};
  return common::ListOf(*removed, [](const RemovedFile& one) -> common::Json {
    return {{"path", one.path},
            {"name", one.name},
            {"time", JsonTime(one.document.time_us)},
            {"replaced", one.document.replaced},
            {"as_of", one.document.put},
            {"file_only", one.file_only},
            {"commands", one.commands}};
  });
}

std::string RemovedDocumentsText(const RemovedFiles& removed,
                                 const restore::PackageDeletion* deletion) {
  constexpr size_t kShown = 10;
  if (!removed || removed->empty()) return {};
  std::string text = "\n" +
                     Say("The log has documents that this package no longer has. Ask the committee "
                         "before you bring one back: it may be a withdrawn bid.") +
                     "\n";
  const size_t shown = std::min(removed->size(), kShown);
  for (size_t i = 0; i < shown; ++i) {
    const RemovedFile& one = (*removed)[i];
    const std::string path = PercentToBytes(one.path);
    const std::string name = path.ends_with(one.name) ? path : one.name + " (" + path + ")";
    const int64_t time_us = one.document.time_us;
    text += one.document.replaced ? SayLine("{name} was replaced at {time:time}.", name, time_us)
                                  : SayLine("{name} was removed at {time:time}.", name, time_us);
    if (i + 1 < shown && (*removed)[i + 1].commands == one.commands) continue;
    if (deletion != nullptr && one.commands[0] == deletion->command) {
      text += "  " + Say("See the command for the deletion below.") + "\n";
      continue;
    }
    for (const std::string& command : one.commands) text += "  " + Printable(command) + "\n";
    if (one.file_only)
      text += "  " + Say("This restores only the file. Then upload it again in SPSE.") + "\n";
  }
  if (removed->size() == shown) return text;
  return text +
         Say("… and {} more. --output json lists all.", {CountMsg(removed->size() - shown)}) + "\n";
}

}  // namespace kembar::ctl
