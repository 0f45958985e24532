// SPDX-License-Identifier: Apache-2.0
#include "tools/office/takeover/warm_files.h"

#include <unordered_set>
#include <utility>

#include "node/service/clock.h"
#include "replicator/base/escape.h"
#include "replicator/schema/items.h"
#include "replicator/schema/percent.h"
#include "replicator/text/file_names.h"
#include "tools/common/history/log_reader.h"
#include "tools/office/rebuild/directory_builder.h"

namespace kembar::office {
namespace {

// The paths whose restored version is not the newest one of the new agent's source. That agent
// records them again, so damage in such a file would reach the log, and it is never trusted.
Result<std::unordered_set<std::string>> PathsRecordedAgain(const std::string& log,
                                                           const restore::FilesCopy& files,
                                                           bool newest) {
  std::unordered_set<uint64_t> living;
  if (!newest) {
    const auto note = [&living](const files::PlacedDocument& one) { living.insert(one.index); };
    history::LogReader reader(files.found.node, log);
    RETURN_IF_ERROR(files::ForEachDocument(&reader, {}, {}, note, nullptr));
  }
  std::unordered_set<std::string> paths;
  for (const auto& placed : files.found.referenced.documents) paths.insert(placed.document.path);
  for (const files::DocumentTrouble& one : files.found.trusted) paths.insert(one.path);
  for (const auto& placed : files.found.documents) {
    const std::string& source = placed.document.source;
    const bool is_other = !source.empty() && source != files.sources.front();
    if (is_other || (!newest && !living.contains(placed.index))) paths.insert(placed.document.path);
  }
  return paths;
}

Status TroubleOfTrusted(const client::LogHandle& handle,
                        const Result<restore::TrustedFilesReport>& report, const std::string& dir) {
  if (report.ok() && report->damaged.empty()) return {};
  if (!report.ok()) {
    return report.status()
        .Prepend(Msg("all else is done, but not all files were read"))
        .WithHint(Msg("type the same command again: it continues"));
  }
  std::string command = "kembarctl restore documents --to " + ShellWord(dir) + " --overwrite";
  for (const files::DocumentTrouble& one : report->damaged)
    command += " --path " + ShellWord(kDocumentPrefix + EncodePath(one.path));
  if (!handle.options().log.empty()) command += " --log " + ShellWord(handle.log());
  const files::DocumentTrouble& first = report->damaged.front();
  return {
      Code::kCorrupt,
      Msg("all else is done, but {} damaged {file was|files were} not repaired, such as {} ({})",
          {CountMsg(report->damaged.size()), ShownPath(common::JsonPath(first.path)), first.why}),
      Msg("the log has the good version: {}", {command})};
}

}  // namespace

Result<std::unique_ptr<restore::FileTrust>> FindTrustedFiles(const client::LogHandle& handle,
                                                             const restore::FilesCopy& files,
                                                             const TakeoverJournal& journal) {
  using files::CheckedFiles;
  CheckedFiles notes;
  std::unordered_set<std::string> excepted;
  if (journal.warm_dir) {
    ASSIGN_OR_RETURN(const files::Tree tree, files::Tree::Open(journal.dir, /*create=*/true));
    notes = CheckedFiles::Load(tree, CheckedFiles::From::kAnybody);
    ASSIGN_OR_RETURN(excepted, PathsRecordedAgain(handle.log(), files, journal.IsAsLogged()));
  }
  return std::make_unique<restore::FileTrust>(journal.dir, std::move(notes), std::move(excepted),
                                              WallNs() / kSecondNs);
}

TakeoverResult ReadTrustedFiles(const client::LogHandle& handle, const restore::FilesCopy& files,
                                const std::string& dir,
                                const std::function<TakeoverResult(bool reads_files)>& last_lines) {
  const Result<files::Tree> tree = files::Tree::Open(dir);
  const bool reads_files = tree.ok() && files::CheckedFiles::Load(*tree).HasOwed();
  TakeoverResult answer = last_lines(reads_files);
  if (!tree.ok() && answer.trouble.ok())
    answer.trouble = TroubleOfTrusted(handle, tree.status(), dir);
  if (!reads_files) return answer;
  client::Audience* const audience = handle.audience();
  audience->Note(answer.text);
  if (!answer.trouble.ok()) audience->Warn(answer.trouble);
  audience->Note(
      Msg("SPSE may start now. Do these tasks in a second terminal. Meanwhile this command "
          "reads the warm files, and repairs damaged ones. If it is interrupted, type it again."));
  client::Fetcher fetcher(handle.log(), restore::NodesOf(handle, files.found));
  const Result<restore::TrustedFilesReport> report =
      restore::VerifyTrustedFiles(&fetcher, files.found.documents, *tree, ShowFilling(audience));
  const auto remark = [&answer](const Msg& text) {
    answer.json["remarks"].push_back(text);
    answer.text += Msg("Note: {}", {WithShownPaths(text)}) + "\n";
  };
  if (report.ok() && !report->repaired.empty()) {
    remark(
        Msg("{} damaged {file was|files were} repaired from the log, such as {}. Check the disk.",
            {CountMsg(report->repaired.size()), common::JsonPath(report->repaired.front())}));
  }
  if (report.ok() && report->changed > 0) {
    remark(Msg("{} warm {file was|files were} changed meanwhile, and so not compared with the log.",
               {CountMsg(report->changed)}));
  }
  const Status trouble = TroubleOfTrusted(handle, report, dir);
  if (trouble.ok()) audience->Note(Msg("The reading has ended. Here are the tasks once more."));
  if (!trouble.ok() && !answer.trouble.ok()) audience->Warn(trouble);
  if (answer.trouble.ok()) answer.trouble = trouble;
  return answer;
}

}  // namespace kembar::office
