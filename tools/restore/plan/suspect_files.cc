// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/plan/suspect_files.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "replicator/base/escape.h"
#include "replicator/base/time.h"
#include "replicator/plan/good_version.h"
#include "replicator/schema/items.h"
#include "replicator/schema/percent.h"
#include "replicator/text/texts.h"

namespace kembar::admin {
namespace {

// The last good record may be a control record, which is not listed. Then the next one counts.
Result<SuspectPeriod> FindSuspectPeriod(LogPast* past, uint64_t last_good, uint64_t last) {
  constexpr uint64_t kRecordsTried = 100;
  SuspectPeriod period{.last_good = last_good};
  const auto take = [&period](const PastVersion& one) {
    period.since_us = one.time_us - kDayUs;
    return false;
  };
  RETURN_IF_ERROR(past->Records(last_good - 1, std::min(last, last_good + kRecordsTried), take));
  return period;
}

// The documents of which a version was superseded in the period. No payload is read.
Result<std::set<std::string>> ItemsSupersededIn(LogPast* past, const SuspectPeriod& period) {
  std::set<std::string> items;
  PastVersion newer;
  const PastQuery query{"", kDocumentPrefix, period.last_good, /*older=*/true};
  RETURN_IF_ERROR(past->Versions(query, [&](const PastVersion& one) {
    if (one.item == newer.item && newer.time_us >= period.since_us &&
        !documents::IsOwnFile(documents::PathOfItem(one.item)))
      items.insert(one.item);
    newer = one;
    return true;
  }));
  return items;
}

// --path also takes the name of the item, which cannot be mistaken for an option or a list.
std::string PathOption(const std::string& path) {
  const bool is_plain = absl::ascii_isalnum(static_cast<unsigned char>(path.front()));
  return " --path " + ShellWord(is_plain ? path : DocumentItem(EncodePath(path)));
}

}  // namespace

Result<std::vector<SuspectFile>> FindSuspectFiles(PlanPast* past, const PlanRequest& request,
                                                  const DocumentsOfMoment& found) {
  std::vector<SuspectFile> suspects;
  const uint64_t last_good = request.is_last_good ? request.as_of.index() : request.good_files;
  if (last_good == 0 || !request.scope.files) return suspects;
  ASSIGN_OR_RETURN(const SuspectPeriod period, FindSuspectPeriod(past, last_good, request.last));
  ASSIGN_OR_RETURN(std::set<std::string> items, ItemsSupersededIn(past, period));
  std::map<std::string, uint64_t> restored;  // their records, by item
  for (const documents::PlacedDocument& one : found.documents) {
    std::string item = DocumentItem(EncodePath(one.document.path));
    if (items.contains(item)) restored[std::move(item)] = one.index;
  }
  for (const ReleasedDocument& one : found.released)
    items.erase(DocumentItem(EncodePath(one.placed.document.path)));
  if (request.scope.IsPart())
    std::erase_if(items, [&restored](const std::string& item) { return !restored.contains(item); });
  if (items.empty()) return suspects;
  ASSIGN_OR_RETURN(client::Needs needs, NeedsOfRestoredRows(past, client::AllRows(), found));
  // A file that was deleted together with its row was deleted by the application. If no row names
  // any file, nothing tells such a deletion from the ransomware's renaming.
  const bool rows_name_files = !needs.documents.empty();
  std::erase_if(items, [&](const std::string& item) {
    return rows_name_files && !restored.contains(item) && !needs.documents.contains(item);
  });
  ASSIGN_OR_RETURN(const VersionsByItem histories, VersionsOfFiles(past, items));
  for (const auto& [item, versions] : histories) {
    const auto earlier =
        VersionBeforeSuspectChange(versions, restored[item], needs.documents[item].stated, period);
    if (earlier) suspects.push_back({earlier->document.path, earlier->index, earlier->until});
  }
  return suspects;
}

Loss LossOfSuspectFiles(std::vector<SuspectFile> files, const std::string& restore_command) {
  constexpr size_t kPathsInCommand = 50;
  Loss loss{LossKind::kSuspectFiles, {}};
  // In this order, as many files as possible share one --as-of.
  std::ranges::stable_sort(files, {}, &SuspectFile::until);
  std::map<uint64_t, std::vector<std::string>> paths;  // by --as-of
  uint64_t as_of = 0;
  for (const SuspectFile& file : files) {
    if (file.index > as_of) as_of = file.until;
    paths[as_of].push_back(file.path);
    loss.subjects.insert(JsonPath(file.path));
  }
  for (const auto& [index, group] : paths) {
    for (size_t at = 0; at < group.size(); ++at) {
      if (at % kPathsInCommand == 0)
        loss.commands.push_back(restore_command + " --overwrite --as-of " + std::to_string(index));
      loss.commands.back() += PathOption(group[at]);
    }
  }
  std::ranges::reverse(loss.commands);  // the changes nearest to the incident come first
  loss.what = Msg(
      "the start of the incident is an estimate. {} {file was|files were} overwritten or deleted "
      "in the 24 hours before it, and may be damaged too: {}",
      {CountMsg(files.size()), FirstNames(loss.subjects)});
  loss.hint = Msg(
      "open these files after the restore. Leave out the --path of each one that was changed on "
      "purpose, and restore the earlier versions of the others:");
  return loss;
}

}  // namespace kembar::admin
