// SPDX-License-Identifier: Apache-2.0
// The sentences and commands of shortfall.h, which a takeover and the outage report share.
#include <map>

#include "replicator/base/escape.h"
#include "replicator/health/recovery/recovery_text.h"
#include "replicator/log/record.h"
#include "replicator/plan/shortfall.h"
#include "replicator/schema/items.h"
#include "replicator/text/texts.h"

namespace kembar {

Msg Spoiled::What() const {
  const Msg where = package == kNoPackage ? Msg("the uploads") : Msg::Plain(package);
  const Msg count = CountMsg(files.size());
  if (kind == Kind::kDeleted) {
    return Msg(
        "In {}, {} {file was|files were} deleted. That may be a conversion whose result has not "
        "arrived, or a real deletion, such as a withdrawn bid. The committee decides what comes "
        "back.",
        {where, count});
  }
  if (kind == Kind::kLate) {
    return Msg(
        "In {}, a file was written before the chosen recovery point, and has arrived after it.",
        {where});
  }
  if (kind == Kind::kShrunk) {
    return Msg(
        "In {}, a row has lost a large value. It may have moved into a file that has not arrived, "
        "or it was really removed. The committee decides what comes back.",
        {where});
  }
  if (kind == Kind::kReplaced) {
    return Msg("In {}, {} {file was|files were} changed, and only a part of that has arrived.",
               {where, count});
  }
  if (kind == Kind::kUnfit) {
    return Msg(
        "In {}, {} {file was emptied, or differs from its row|files were emptied, or differ from "
        "their rows}. "
        "The log has an earlier version that fits. The committee decides what comes back.",
        {where, count});
  }
  if (by_other_rows) {
    return Msg(
        "In {}, new rows lead to {} {file that has|files that have} not arrived, and other rows "
        "were deleted or shortened. That may be a move of their contents, or new work. The "
        "committee decides what comes back.",
        {where, count});
  }
  return Msg("In {}, changed rows lead to {} {file that has|files that have} not arrived.",
             {where, count});
}

std::string Spoiled::Command() const {
  const std::string target_options = " --as-of " + std::to_string(as_of) + " --overwrite";
  if (IsOfRows()) {
    std::string command = "restore package " + ShellWord(package) + target_options;
    for (const std::string& item : keep) command += " --keep " + ShellWord(item);
    return command;
  }
  std::string command = "restore documents";
  for (const std::string& path : files) {
    // A path must not look like an option, and --path takes the name of an item too.
    const bool misleads = path.starts_with('-') || path.starts_with(kDocumentPrefix);
    command += " --path " + ShellWord(misleads ? kDocumentPrefix + path : path);
  }
  return command + target_options;
}

std::vector<Msg> ShortfallSentences(const Shortfall& found, const PackageLabels& labels) {
  std::vector<Msg> sentences;
  sentences.reserve(found.unfinished.size());
  for (const std::string& source : found.unfinished) {
    sentences.push_back(
        source.starts_with(kDatabaseSources)
            ? Msg("The initial sync of {} was not finished. The database is missing, or lacks rows "
                  "of any age.",
                  {source})
            : Msg("The initial sync of {} was not finished. Any package may lack files of any age.",
                  {source}));
  }
  std::map<std::string, uint64_t> orders;
  for (const ErasedFile& one : found.erased) ++orders[one.order];
  for (const auto& [order, files] : orders) {
    sentences.push_back(Msg("The sites have erased the contents of {} {file|files} (order {}).",
                            {CountMsg(files), order}));
  }
  std::vector<std::string> packages;
  for (const LackedFiles& one : found.incomplete) packages.push_back(one.package);
  if (!packages.empty()) {
    sentences.push_back(
        Msg("These packages need files that have not arrived, or that differ from their rows: {}.",
            {TendersMsg(packages, labels, kTendersListed)}));
  }
  if (!found.unknown.empty()) {
    sentences.push_back(Msg("It is not known which packages lack files: {}", {found.unknown}));
  }
  return sentences;
}

}  // namespace kembar
