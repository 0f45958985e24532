// SPDX-License-Identifier: Apache-2.0
#include "replicator/plan/good_version.h"

#include <algorithm>

#include "replicator/schema/file_fit.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

const LoggedContent* ContentLivingAt(const LoggedContents& contents,
                                     const std::vector<LoggedVersion>& versions, uint64_t index) {
  const auto found = std::ranges::find_if(
      contents, [&](const LoggedContent& one) { return LivesAt(one, versions, index); });
  return found == contents.end() ? nullptr : &*found;
}

// A size proves nothing, because encryption can keep it.
bool IsProvenByHash(const LoggedContent& content, const std::vector<StatedFile>& stated) {
  return MismatchOf(content, stated) == Flaw::kNone &&
         std::ranges::any_of(stated, [&content](const StatedFile& row) {
           return row.algorithm != HashKind::kNone && !row.hash.empty() &&
                  FitToRow(MarksOf(content.document), false, MarksOf(row)) == Flaw::kNone;
         });
}

bool IsCompleteUpload(const LoggedContent& content) {
  return !content.document.open && content.document.size > 0;
}

// When the next version of its path was recorded.
int64_t SupersededUs(const LoggedContent& content, const std::vector<LoggedVersion>& versions) {
  const auto next = std::ranges::find(versions, content.until + 1, &LoggedVersion::index);
  return next == versions.end() ? INT64_MAX : next->time_us;
}

// The upload as it first reached the log whole. If it never did, the newest part of it that fits.
const LoggedContent* FirstWholeContent(const LoggedContents& contents, uint64_t after,
                                       const std::vector<StatedFile>& stated) {
  const LoggedContent* first = nullptr;
  for (const LoggedContent& one : contents) {
    if (one.index <= after || MismatchOf(one, stated) != Flaw::kNone) continue;
    if (first == nullptr || IsCompleteUpload(one)) first = &one;
  }
  return first;
}

}  // namespace

// The first of these that exists is chosen:
// 1. The newest content that a row's hash proves, even if it came after the last good record.
// 2. The content at the last good record, if it was whole then.
// 3. The first whole upload after that record, or else its newest part. It is `unproven`. If this
//    office's rows name files, a new file that no row names gets none.
// 4. Whatever the path had at the last good record, which may be nothing.
std::optional<GoodVersion> ChooseGoodVersion(std::vector<LoggedVersion> versions,
                                             const std::vector<StatedFile>& stated,
                                             const GoodFilesRule& rule) {
  std::erase_if(versions, [&rule](const LoggedVersion& one) { return one.index > rule.as_of; });
  const LoggedContents contents = ContentsOf(versions);
  const auto is_later = [&rule](const auto& one) { return one.index > rule.last_good; };
  if (contents.empty() || std::ranges::none_of(versions, is_later)) return std::nullopt;
  if (!contents.front().document.IsFromDirectory()) return std::nullopt;

  const LoggedContent* const before = ContentLivingAt(contents, versions, rule.last_good);
  const LoggedContent* const logged = ContentLivingAt(contents, versions, rule.as_of);
  const auto proven = std::ranges::find_if(
      contents, [&stated](const LoggedContent& one) { return IsProvenByHash(one, stated); });
  const bool was_whole = before != nullptr && !before->document.open &&
                         (before->document.size > 0 || MismatchOf(*before, stated) == Flaw::kNone);
  GoodVersion good;
  const LoggedContent* chosen = proven != contents.end() ? &*proven : before;
  const bool is_wanted = before != nullptr || !stated.empty() || !rule.rows_name_files;
  if (proven == contents.end() && !was_whole && is_wanted) {
    const LoggedContent* const upload = FirstWholeContent(contents, rule.last_good, stated);
    good.unproven = upload != nullptr;
    if (upload != nullptr) chosen = upload;
  }
  // The same bytes in a newer version need not be set back.
  if (chosen != nullptr && logged != nullptr && chosen->document.sha256 == logged->document.sha256)
    chosen = logged;
  if (chosen != nullptr) good.content = *chosen;
  if (logged != nullptr) good.logged = *logged;
  return good;
}

std::optional<LoggedContent> VersionBeforeSuspectChange(const std::vector<LoggedVersion>& versions,
                                                        uint64_t restored,
                                                        const std::vector<StatedFile>& stated,
                                                        const SuspectPeriod& period) {
  const LoggedContents contents = ContentsOf(versions);
  const auto taken = std::ranges::find(contents, restored, &LoggedContent::index);
  const bool is_deleted = taken == contents.end();
  if (!is_deleted && IsProvenByHash(*taken, stated)) return std::nullopt;
  LoggedContents lost;
  for (const LoggedContent& one : contents) {
    if (!IsCompleteUpload(one) || !one.document.IsFromDirectory()) continue;
    if (!is_deleted && one.document.sha256 == taken->document.sha256) {
      // The file has got an earlier content back, so somebody has repaired it.
      if (!lost.empty() && MismatchOf(one, stated) == Flaw::kNone) return std::nullopt;
    } else if (one.until < period.last_good && SupersededUs(one, versions) >= period.since_us) {
      lost.push_back(one);
    }
  }
  if (lost.empty()) return std::nullopt;
  // Ransomware renames a file right after it has encrypted it.
  constexpr int64_t kRenamedWithinUs = 60'000'000;
  if (is_deleted && SupersededUs(lost[0], versions) - lost[0].time_us < kRenamedWithinUs)
    std::rotate(lost.begin(), lost.begin() + 1, lost.end());
  const auto fitting = std::ranges::find_if(
      lost, [&stated](const LoggedContent& one) { return MismatchOf(one, stated) == Flaw::kNone; });
  // If the restored version fits its row, the row says nothing about the earlier ones.
  const bool row_decides = is_deleted || MismatchOf(*taken, stated) != Flaw::kNone;
  return row_decides && fitting != lost.end() ? *fitting : lost.front();
}

}  // namespace kembar
