// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/plan/suspect_files.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <functional>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "replicator/base/escape.h"
#include "replicator/base/time.h"
#include "replicator/health/conditions/gaps.h"
#include "replicator/plan/good_version.h"
#include "replicator/schema/items.h"
#include "replicator/schema/percent.h"
#include "replicator/text/texts.h"

namespace kembar::restore {
namespace {

// The last good record may be a control record, which is not listed. Then the next one counts.
Result<SuspectPeriod> FindSuspectPeriod(LogHistory* history, uint64_t last_good, uint64_t last) {
  constexpr uint64_t kRecordsTried = 100;
  SuspectPeriod period{.last_good = last_good};
  const auto take = [&period](const LoggedVersion& one) {
    period.since_us = one.time_us - kDayUs;
    return false;
  };
  RETURN_IF_ERROR(history->Records(last_good - 1, std::min(last, last_good + kRecordsTried), take));
  return period;
}

// The folder of a path or an item, with its last slash.
std::string_view FolderOfSuspect(std::string_view path) {
  return path.substr(0, path.rfind('/') + 1);
}

// The names that a file had if ransomware has appended a suffix: "a.pdf" and "a" for
// "a.pdf.locked".
std::vector<std::string> ItemsWithoutSuffix(const std::string& item) {
  std::vector<std::string> items;
  for (size_t at = FolderOfSuspect(item).size() + 1; at < item.size(); ++at) {
    if (item[at] == '.') items.push_back(item.substr(0, at));
  }
  return items;
}

class SuspectFinder {
 public:
  SuspectFinder(history::LogReader* history, const RestoreScope& scope, const SuspectPeriod& period,
                FilesCopy* files)
      : history_(history), scope_(scope), period_(period), files_(files) {}

  Status Run() {
    ListRecentFiles();
    RETURN_IF_ERROR(ScanVersions());
    if (superseded_.empty() && recent_.empty()) return {};
    ASSIGN_OR_RETURN(needs_, NeedsOfRestoredRows(history_, client::AllRows(), files_->found));
    RETURN_IF_ERROR(FindChangedFiles());
    return FindCopies();
  }

 private:
  // The initial sync also records old files, so the ctime counts too.
  void ListRecentFiles() {
    for (const files::PlacedDocument& one : files_->found.documents) {
      const Document& file = one.document;
      if (one.time_us < period_.since_us || files::IsOwnFile(file.path) ||
          (file.ctime_ns != 0 && file.ctime_ns / 1000 < period_.since_us) ||
          (!file.source.empty() && !file.source.starts_with(kDocumentsSources)))
        continue;
      std::string item = DocumentItem(EncodePath(file.path));
      for (std::string& original : ItemsWithoutSuffix(item))
        is_in_log_.emplace(std::move(original), false);
      recent_.insert(std::move(item));
    }
  }

  // The versions of each item come newest first, so `newer` is the one that has superseded `one`.
  // No payload is read.
  Status ScanVersions() {
    LoggedVersion newer;
    const HistoryQuery query{"", kDocumentPrefix, period_.last_good, /*older=*/true};
    return history_->Versions(query, [&](const LoggedVersion& one) {
      if (one.item == newer.item && newer.time_us >= period_.since_us &&
          !files::IsOwnFile(files::PathOfItem(one.item)))
        superseded_.insert(one.item);
      if (const auto original = is_in_log_.find(one.item); original != is_in_log_.end())
        original->second = true;
      if (one.time_us < period_.since_us) recent_.erase(one.item);
      newer = one;
      return true;
    });
  }

  // Whether the restore would write this file if it had not been deleted.
  bool IsDeletedInScope(const std::vector<LoggedVersion>& versions) const {
    if (!scope_.IsPart()) return true;
    if (scope_.pick) return false;
    const LoggedContents contents = ContentsOf(versions);
    const auto last = std::ranges::find_if(
        contents, [this](const LoggedContent& one) { return one.index <= period_.last_good; });
    return last != contents.end() && !LivesAt(*last, versions, period_.last_good) &&
           std::ranges::count(scope_.packages, last->package) > 0;
  }

  Status FindChangedFiles() {
    std::map<std::string, uint64_t> restored;  // their records, by item
    for (const files::PlacedDocument& one : files_->found.documents) {
      std::string item = DocumentItem(EncodePath(one.document.path));
      if (superseded_.contains(item)) restored[std::move(item)] = one.index;
    }
    for (const ErasedDocument& one : files_->found.erased)
      superseded_.erase(DocumentItem(EncodePath(one.placed.document.path)));
    ASSIGN_OR_RETURN(const VersionsByItem histories, VersionsOfFiles(history_, superseded_));
    std::optional<client::Needs> ever;  // it is read only if a file is deleted and not needed
    for (const auto& [item, versions] : histories) {
      const bool is_deleted = !restored.contains(item), is_needed = needs_.documents.contains(item);
      if (is_deleted && !IsDeletedInScope(versions)) continue;
      const auto earlier =
          VersionBeforeSuspectChange(versions, restored[item], StatedOf(item), period_);
      if (!earlier) continue;
      if (is_deleted && !is_needed) {
        if (!ever) {
          ASSIGN_OR_RETURN(ever, client::FindNeedsOfAllVersions(history_, period_.last_good));
        }
        // A row has named it, and no longer does. So the application has removed it.
        if (ever->documents.contains(item)) continue;
      }
      if (is_deleted) folders_with_deletions_.emplace(FolderOfSuspect(item));
      files_->suspects.push_back({earlier->document.path, earlier->index, earlier->until});
    }
    return {};
  }

  // A row that names a folder names a copy in it too, but states nothing about it.
  bool IsNamedLikeACopy(const std::string& item) const {
    return std::ranges::all_of(StatedOf(item),
                               [](const StatedFile& row) { return row == StatedFile(); }) &&
           std::ranges::any_of(ItemsWithoutSuffix(item),
                               [this](const std::string& one) { return is_in_log_.at(one); });
  }

  // If no row names any file, a missing row says nothing about a file.
  bool LacksItsRow(const std::string& item) const {
    return needs_.documents.empty() ? folders_with_deletions_.contains(FolderOfSuspect(item))
                                    : !needs_.documents.contains(item);
  }

  Status FindCopies() {
    std::erase_if(recent_, [this](const std::string& item) {
      return !IsNamedLikeACopy(item) && !LacksItsRow(item);
    });
    ASSIGN_OR_RETURN(const VersionsByItem histories, VersionsOfFiles(history_, recent_));
    std::vector<std::string> items;
    for (const auto& [item, versions] : histories) {
      // TakeGoodFiles judges the files that are newer.
      if (std::ranges::min(versions, {}, &LoggedVersion::index).index <= period_.last_good)
        items.push_back(item);
    }
    std::stable_partition(items.begin(), items.end(),
                          [this](const std::string& item) { return IsNamedLikeACopy(item); });
    for (const std::string& item : items) files_->suspect_copies.push_back(files::PathOfItem(item));
    return {};
  }

  std::vector<StatedFile> StatedOf(const std::string& item) const {
    const auto need = needs_.documents.find(item);
    return need == needs_.documents.end() ? std::vector<StatedFile>() : need->second.stated;
  }

  history::LogReader* const history_;
  const RestoreScope& scope_;
  const SuspectPeriod period_;
  FilesCopy* const files_;
  client::Needs needs_;
  std::set<std::string> superseded_;  // the items of which a version was superseded in the period
  std::set<std::string> recent_;      // the restored items that had no version before the period
  std::map<std::string, bool> is_in_log_;  // for ItemsWithoutSuffix of each recent item
  std::set<std::string, std::less<>> folders_with_deletions_;  // of suspect files
};

// --path also takes the name of the item, which cannot be mistaken for an option or a list.
std::string PathOption(const std::string& path) {
  const bool is_plain = absl::ascii_isalnum(static_cast<unsigned char>(path.front()));
  return " --path " + ShellWord(is_plain ? path : DocumentItem(EncodePath(path)));
}

}  // namespace

Status FindSuspectFiles(history::LogReader* history, const PlanRequest& request, FilesCopy* files) {
  const uint64_t last_good = request.is_last_good ? request.as_of.index() : request.good_files;
  if (last_good == 0 || !request.scope.files) return {};
  ASSIGN_OR_RETURN(const SuspectPeriod period, FindSuspectPeriod(history, last_good, request.last));
  return SuspectFinder(history, request.scope, period, files).Run();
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
    loss.subjects.insert(common::JsonPath(file.path));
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
      {CountMsg(files.size()), AbbreviatedList(loss.subjects)});
  loss.hint = Msg(
      "open these files after the restore. Leave out the --path of each one that was changed on "
      "purpose, and restore the earlier versions of the others:");
  return loss;
}

Loss LossOfSuspectCopies(const std::vector<std::string>& paths) {
  constexpr size_t kCopiesNamed = 20;
  std::vector<std::string> names;
  std::ranges::transform(paths, std::back_inserter(names),
                         [](const std::string& path) { return common::JsonPath(path); });
  Loss loss{
      LossKind::kSuspectCopies,
      Msg("{} restored {file was|files were} created in the 24 hours before the incident, and "
          "may come from ransomware: {}",
          {CountMsg(names.size()), SubjectsMsg(names, kCopiesNamed)}),
      {names.begin(), names.end()}};
  loss.hint = Msg(
      "open these files after the restore, and delete the encrypted copies and ransom notes among "
      "them. --output json lists all of them");
  return loss;
}

}  // namespace kembar::restore
