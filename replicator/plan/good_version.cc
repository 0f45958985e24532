// SPDX-License-Identifier: Apache-2.0
#include "replicator/plan/good_version.h"

#include <algorithm>

#include "replicator/schema/file_fit.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

const PastContent* ContentLivingAt(const PastContents& contents,
                                   const std::vector<PastVersion>& versions, uint64_t index) {
  const auto found = std::ranges::find_if(
      contents, [&](const PastContent& one) { return LivesAt(one, versions, index); });
  return found == contents.end() ? nullptr : &*found;
}

// A size proves nothing, because encryption can keep it.
bool IsProvenByHash(const PastContent& content, const std::vector<StatedFile>& stated) {
  return MismatchOf(content, stated) == Flaw::kNone &&
         std::ranges::any_of(stated, [&content](const StatedFile& row) {
           return row.algorithm != HashKind::kNone && !row.hash.empty() &&
                  FitToRow(MarksOf(content.document), false, MarksOf(row)) == Flaw::kNone;
         });
}

// The upload as it first reached the log whole. If it never did, the newest part of it that fits.
const PastContent* FirstWholeContent(const PastContents& contents, uint64_t after,
                                     const std::vector<StatedFile>& stated) {
  const PastContent* first = nullptr;
  for (const PastContent& one : contents) {
    if (one.index <= after || MismatchOf(one, stated) != Flaw::kNone) continue;
    if (first == nullptr || (!one.document.open && one.document.size > 0)) first = &one;
  }
  return first;
}

}  // namespace

std::optional<GoodVersion> ChooseGoodVersion(std::vector<PastVersion> versions,
                                             const std::vector<StatedFile>& stated,
                                             const GoodFilesRule& rule) {
  std::erase_if(versions, [&rule](const PastVersion& one) { return one.index > rule.as_of; });
  const PastContents contents = ContentsOf(versions);
  const auto is_later = [&rule](const auto& one) { return one.index > rule.last_good; };
  if (contents.empty() || std::ranges::none_of(versions, is_later)) return std::nullopt;
  const std::string& source = contents.front().document.source;
  if (!source.empty() && !source.starts_with(kDocumentsSources)) return std::nullopt;

  const PastContent* const before = ContentLivingAt(contents, versions, rule.last_good);
  const PastContent* const logged = ContentLivingAt(contents, versions, rule.as_of);
  const auto proven = std::ranges::find_if(
      contents, [&stated](const PastContent& one) { return IsProvenByHash(one, stated); });
  const bool was_whole = before != nullptr && !before->document.open &&
                         (before->document.size > 0 || MismatchOf(*before, stated) == Flaw::kNone);
  GoodVersion good;
  const PastContent* chosen = proven != contents.end() ? &*proven : before;
  const bool is_wanted = before != nullptr || !stated.empty() || !rule.rows_name_files;
  if (proven == contents.end() && !was_whole && is_wanted) {
    const PastContent* const upload = FirstWholeContent(contents, rule.last_good, stated);
    good.unproven = upload != nullptr;
    if (upload != nullptr) chosen = upload;
  }
  if (chosen != nullptr && logged != nullptr && chosen->document.sha256 == logged->document.sha256)
    chosen = logged;
  if (chosen != nullptr) good.content = *chosen;
  if (logged != nullptr) good.logged = *logged;
  return good;
}

}  // namespace kembar
