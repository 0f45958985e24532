// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/packages/replaced_files.h"

#include <algorithm>

#include "replicator/base/bytes.h"
#include "replicator/base/escape.h"
#include "replicator/plan/fitting_files.h"
#include "replicator/schema/percent.h"
#include "tools/common/client/erased_contents.h"
#include "tools/common/client/needs.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/settings/application.h"
#include "tools/kembarctl/terminal/layout.h"
#include "tools/restore/repair/package_history.h"

namespace kembar::ctl {
namespace {

std::string CommandForFiles(const Context& context, const Spoiled& way, const std::string& dir) {
  std::string command =
      common::ApplicationCommand("").starts_with("sudo") ? "sudo kembarctl " : "kembarctl ";
  command += way.Command() + " --to " + (dir.empty() ? "DIR" : ShellWord(dir));
  if (!context.handle.options().log.empty()) command += " --log " + ShellWord(context.handle.log());
  return command;
}

Result<std::vector<Spoiled>> AskForEarlierFits(const client::LogHandle& handle,
                                               const v1::ShowPackageResponse& shown) {
  ASSIGN_OR_RETURN(const auto node, handle.Reader());
  history::LogReader history(node, handle.log(), SkippingDamage());
  std::vector<NeededDocument> needed;
  for (const auto& one : shown.documents()) needed.push_back(client::NeededFrom(one));
  return FindEarlierFits(&history, shown.package().package(), needed, kNewestRecord);
}

}  // namespace

common::Json ReplacedFilesJson(const Context& context, const std::string& package,
                               const v1::AsOf& as_of, const std::string& dir,
                               const std::function<bool(const std::string& path)>& is_foreign) {
  const auto history = restore::ReadPackageHistory(context.handle, package, as_of);
  if (!history.ok()) {
    Note(Msg("warning: {}", {history.status().what()}));
    return {};
  }
  std::vector<restore::ReplacedFile> files = restore::ReplacedFiles(*history);
  std::erase_if(files,
                [&](const restore::ReplacedFile& one) { return is_foreign(one.document.path); });
  if (const auto node = context.handle.Reader(); node.ok() && !files.empty()) {
    const auto erased = client::ErasedRecords(context.handle, *node);
    std::erase_if(
        files, [&erased](const restore::ReplacedFile& one) { return erased.contains(one.index); });
  }
  return common::ListOf(files, [&](const restore::ReplacedFile& one) -> common::Json {
    const std::string path = EncodePath(one.document.path);
    const Spoiled way{Spoiled::Kind::kReplaced, package, {path}, one.index};
    return {{"path", path},
            {"as_of", one.index},
            {"time", JsonTime(one.received_us)},
            {"bytes", one.document.size},
            {"sha256", ToHex(one.document.sha256)},
            {"command", CommandForFiles(context, way, dir)}};
  });
}

std::string ReplacedFilesText(const common::Json& files) {
  constexpr size_t kShown = 10;
  if (files.empty()) return {};
  std::string text = "\n" +
                     Say("Files of this package were replaced, and the log has their earlier "
                         "versions. Each command below overwrites the present file. To look first, "
                         "name another folder after --to.") +
                     "\n";
  for (size_t i = 0; i < std::min(files.size(), kShown); ++i) {
    text += Line("{path:file}, received at {time:time}, {bytes:bytes}:")(files[i]);
    text += "  " + Printable(files[i]["command"].get<std::string>()) + "\n";
  }
  if (files.size() <= kShown) return text;
  return text +
         Say("With --output json, this command lists all {} versions.", {CountMsg(files.size())}) +
         "\n";
}

common::Json EarlierFilesJson(const Context& context, const v1::ShowPackageResponse& shown,
                              const v1::AsOf& as_of) {
  // The file may have got a good content since an earlier recovery point.
  if (as_of.at_case() != v1::AsOf::AT_NOT_SET) return common::Json::array();
  const auto found = AskForEarlierFits(context.handle, shown);
  if (!found.ok()) {
    Note(Msg("warning: {}", {found.status().what()}));
    return {};
  }
  return common::ListOf(*found, [&context](const Spoiled& one) -> common::Json {
    // A reader may lack the right to read agent.toml. Then the command says DIR.
    const Result<common::Application> here = common::CompleteApplication({});
    const std::string dir = here.ok() ? here->dir : "";
    return {{"files", one.files},
            {"as_of", one.as_of},
            {"command", CommandForFiles(context, one, dir)}};
  });
}

std::string EarlierFilesText(const common::Json& files) {
  if (files.empty()) return {};
  std::string text =
      "\n" +
      Say("The log has earlier versions that fit the rows. If the committee wants them back, "
          "type this on SPSE's server. It overwrites the present files.") +
      "\n";
  for (const common::Json& one : files)
    text += "  " + Printable(one["command"].get<std::string>()) + "\n";
  return text;
}

}  // namespace kembar::ctl
