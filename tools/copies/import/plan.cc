// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/import/plan.h"

#include <algorithm>
#include <array>
#include <optional>

#include "tools/copies/import/manual.h"

namespace kembar::import {
namespace {

// The largest n for which the first n elements of `rows` equal the last n elements of `versions`.
size_t Overlap(const std::vector<Digest>& versions, const std::vector<Digest>& rows) {
  for (size_t n = std::min(versions.size(), rows.size()); n > 0; --n) {
    if (std::equal(versions.end() - static_cast<std::ptrdiff_t>(n), versions.end(), rows.begin())) {
      return n;
    }
  }
  return 0;
}

// The rows of one item, without rows that are equal to the row before.
struct ItemRows {
  std::vector<Digest> digests;
  std::vector<const RowDraft*> drafts;

  void Add(const Digest& digest, const RowDraft* draft) {
    if (!digests.empty() && digests.back() == digest) return;
    digests.push_back(digest);
    drafts.push_back(draft);
  }
};
using RowsByItem = std::map<std::pair<std::string_view, std::string_view>, ItemRows>;

// In the order of RowDraft::of_tender.
constexpr std::array<std::string RowDraft::*, 3> kStated = {&RowDraft::title, &RowDraft::value,
                                                            &RowDraft::unit};

}  // namespace

Digest VersionDigest(ImportFormat format, std::string_view payload) {
  return format == ImportFormat::kManual ? Sha256({ContractEssence(payload)}) : Sha256({payload});
}

ImportPlan PlanImport(ImportFormat format, std::span<const ImportFile> files,
                      const KnownVersions& known) {
  RowsByItem all;
  for (const ImportFile& file : files) {
    RowsByItem of_file;
    for (const RowDraft& draft : file.drafts) {
      of_file[{draft.package, draft.item}].Add(VersionDigest(format, draft.payload), &draft);
    }
    // A later export may repeat the versions of an earlier one.
    for (const auto& [key, rows] : of_file) {
      ItemRows& before = all[key];
      for (size_t i = Overlap(before.digests, rows.digests); i < rows.drafts.size(); ++i) {
        before.Add(rows.digests[i], rows.drafts[i]);
      }
    }
  }
  ImportPlan plan;
  for (const auto& [key, rows] : all) {
    const auto versions = known.find({std::string(key.first), std::string(key.second)});
    const size_t held = versions == known.end() ? 0 : Overlap(versions->second, rows.digests);
    plan.insert(rows.drafts.begin() + static_cast<std::ptrdiff_t>(held), rows.drafts.end());
  }
  return plan;
}

Status CheckReplacedPlans(ImportFormat format, std::span<const ImportFile> files,
                          const KnownVersions& known, const ImportPlan& plan) {
  if (format != ImportFormat::kRup) return {};
  std::set<std::string_view> earlier;
  for (const ImportFile& file : files) {
    const bool lists_plans = std::ranges::any_of(file.drafts, &RowDraft::is_plan);
    for (const RowDraft& draft : file.drafts) {
      const bool repeats = !earlier.insert(draft.package).second;
      if (lists_plans || !plan.contains(&draft)) continue;
      if (!repeats && !known.contains({draft.package, draft.item})) continue;
      return {Code::kInvalid,
              Msg("{} is no list of plans, and its row {} would replace the plan {}",
                  {file.path, draft.row, draft.package}),
              Msg("a list of plans has the columns nama_paket and pagu, and none about purchases")};
    }
  }
  return {};
}

uint32_t VersionsNeeded(std::span<const ImportFile> files) {
  std::map<std::pair<std::string_view, std::string_view>, uint32_t> counts;
  uint32_t most = 1;
  for (const ImportFile& file : files) {
    for (const RowDraft& draft : file.drafts) {
      most = std::max(most, ++counts[{draft.package, draft.item}]);
    }
  }
  return most;
}

std::string CommonPackagePrefix(std::span<const ImportFile> files) {
  std::optional<std::string_view> prefix;
  for (const ImportFile& file : files) {
    for (const RowDraft& draft : file.drafts) {
      if (!prefix) prefix = draft.package;
      while (!draft.package.starts_with(*prefix)) prefix->remove_suffix(1);
    }
  }
  // A request may not hold half a character.
  const std::string_view text = prefix.value_or("");
  return {text.begin(), std::ranges::find_if(text, [](char c) { return (c & 0x80) != 0; })};
}

// Last writer wins, for each field separately: a value of the tender itself beats a fallback, and
// then the later date wins. Releases that the log has already are merged first. Each one that is to
// be appended then states the merged values so far.
void MergeReleases(std::span<const RowDraft> held, std::span<RowDraft* const> releases,
                   const ImportPlan& plan) {
  RowDraft merged;
  std::array<std::pair<bool, int64_t>, 3> ranks;
  ranks.fill({false, INT64_MIN});
  const auto take = [&](const RowDraft& release) {
    for (size_t i = 0; i < kStated.size(); ++i) {
      const std::pair rank(release.of_tender[i], release.date_us);
      const std::string& text = release.*kStated[i];
      if (text.empty() || rank < ranks[i]) continue;
      ranks[i] = rank;
      merged.*kStated[i] = text;
    }
  };
  std::set<std::string_view> imported;
  for (const RowDraft* release : releases) imported.insert(release->item);
  for (const RowDraft& release : held) {
    if (!imported.contains(release.item)) take(release);
  }
  for (const RowDraft* release : releases) {
    if (!plan.contains(release)) take(*release);
  }
  for (RowDraft* release : releases) {
    if (!plan.contains(release)) continue;
    take(*release);
    for (const auto field : kStated) release->*field = merged.*field;
  }
}

}  // namespace kembar::import
