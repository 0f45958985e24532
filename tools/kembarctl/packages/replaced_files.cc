// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/packages/replaced_files.h"

#include <algorithm>
#include <span>

#include "replicator/base/bytes.h"
#include "replicator/base/escape.h"
#include "replicator/plan/fitting_files.h"
#include "replicator/schema/percent.h"
#include "tools/common/client/erased_contents.h"
#include "tools/common/client/needs.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/settings/application.h"
#include "tools/kembarctl/terminal/lines.h"

namespace kembar::ctl {
namespace {

// `files` names paths, and the record at which they had the wanted content.
std::string CommandForFiles(const Context& context, const Spoiled& files, const std::string& dir) {
  std::string command =
      common::ApplicationCommand("").starts_with("sudo") ? "sudo kembarctl " : "kembarctl ";
  command += files.Command() + " --to " + (dir.empty() ? "DIR" : ShellWord(dir));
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

ReplacedVersions FindReplacedVersions(
    const Context& context, const std::string& package, const v1::AsOf& as_of,
    const std::string& dir, const std::function<bool(const std::string& path)>& is_foreign) {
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
  std::vector<ReplacedVersion> versions;
  for (const restore::ReplacedFile& one : files) {
    const Spoiled replaced{
        Spoiled::Kind::kReplaced, package, {EncodePath(one.document.path)}, one.index};
    versions.push_back({one, CommandForFiles(context, replaced, dir)});
  }
  return versions;
}

common::Json ReplacedFilesJson(const ReplacedVersions& versions) {
  if (!versions) return {};
  return common::ListOf(*versions, [](const ReplacedVersion& one) -> common::Json {
    return {{"path", EncodePath(one.file.document.path)}, {"as_of", one.file.index},
            {"time", JsonTime(one.file.received_us)},     {"bytes", one.file.document.size},
            {"sha256", ToHex(one.file.document.sha256)},  {"command", one.command}};
  });
}

std::string ReplacedFilesText(const ReplacedVersions& versions) {
  constexpr size_t kShown = 10;
  if (!versions || versions->empty()) return {};
  std::string text = "\n" +
                     Say("Files of this package were replaced, and the log has their earlier "
                         "versions. Each command below overwrites the present file. To look first, "
                         "name another folder after --to.") +
                     "\n";
  for (const auto& [file, command] :
       std::span(*versions).first(std::min(versions->size(), kShown))) {
    text += SayLine("{path:file}, received at {time:time}, {bytes:bytes}:",
                    EncodePath(file.document.path), file.received_us, file.document.size);
    text += "  " + Printable(command) + "\n";
  }
  if (versions->size() <= kShown) return text;
  return text +
         Say("With --output json, this command lists all {} versions.",
             {CountMsg(versions->size())}) +
         "\n";
}

FittingVersions FindFittingVersions(const Context& context, const v1::ShowPackageResponse& shown,
                                    const v1::AsOf& as_of, const std::string& dir) {
  std::vector<FittingVersion> versions;
  // The file may have got a good content since an earlier recovery point.
  if (as_of.at_case() != v1::AsOf::AT_NOT_SET) return versions;
  const auto found = AskForEarlierFits(context.handle, shown);
  if (!found.ok()) {
    Note(Msg("warning: {}", {found.status().what()}));
    return {};
  }
  for (const Spoiled& one : *found) versions.push_back({one, CommandForFiles(context, one, dir)});
  return versions;
}

common::Json EarlierFilesJson(const FittingVersions& versions) {
  if (!versions) return {};
  return common::ListOf(*versions, [](const FittingVersion& one) -> common::Json {
    return {{"files", one.earlier.files}, {"as_of", one.earlier.as_of}, {"command", one.command}};
  });
}

std::string EarlierFilesText(const FittingVersions& versions) {
  if (!versions || versions->empty()) return {};
  std::string text =
      "\n" +
      Say("The log has earlier versions that fit the rows. If the committee wants them back, "
          "type this on SPSE's server. It overwrites the present files.") +
      "\n";
  for (const FittingVersion& one : *versions) text += "  " + Printable(one.command) + "\n";
  return text;
}

}  // namespace kembar::ctl
