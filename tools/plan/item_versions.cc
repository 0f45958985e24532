// SPDX-License-Identifier: Apache-2.0
#include "tools/plan/item_versions.h"

#include <algorithm>
#include <utility>

#include "replicator/base/check.h"

namespace kembar::admin {

Result<std::map<std::string, ItemVersions>> ListVersions(restore::LogReader* log,
                                                         const std::string& package,
                                                         const std::string& prefix,
                                                         const v1::AsOf& as_of, bool with_payload) {
  std::map<std::string, ItemVersions> items;
  const restore::ListQuery query{.package = package,
                                 .item_prefix = prefix,
                                 .as_of = as_of,
                                 .versions_max = restore::kAllVersions,
                                 .with_payload = with_payload,
                                 .deleted = true};
  RETURN_IF_ERROR(log->List(query, [&items](restore::Version version) {
    ItemVersions& versions = items[version.item];
    versions.push_back(std::move(version));
    return Status::Ok();
  }));
  for (auto& [item, versions] : items) {
    std::ranges::sort(versions, std::greater{}, &restore::Version::index);
  }
  return items;
}

bool IsAtOrBefore(const restore::Version& version, const v1::AsOf& as_of) {
  CHECK(!as_of.has_time_us());  // ChooseMoment gives an index
  return !as_of.has_index() || version.index <= as_of.index();
}

const restore::Version* NewestPut(const ItemVersions& versions, const v1::AsOf& as_of) {
  const auto found = std::ranges::find_if(versions, [&as_of](const restore::Version& one) {
    return !one.deleted && IsAtOrBefore(one, as_of);
  });
  return found == versions.end() ? nullptr : &*found;
}

uint64_t LastOwnVersion(const ItemVersions& versions, uint64_t held) {
  const restore::Version* own = nullptr;
  bool lives = false;
  for (size_t left = versions.size(); left > 0; --left) {
    const restore::Version& version = versions[left - 1];
    lives = !version.deleted &&
            (lives || own == nullptr || version.index <= held || version.sha256 == own->sha256);
    if (lives) own = &version;
  }
  return own == nullptr ? 0 : own->index;
}

std::optional<ChosenDocument> ChooseDocument(const ItemVersions& versions,
                                             const std::vector<StatedFile>& stated,
                                             const v1::AsOf& as_of, const HeldUntil& held) {
  const uint64_t last = LastOwnVersion(versions, held.index);
  std::optional<ChosenDocument> best;
  std::pair<bool, bool> best_rank;
  std::optional<Digest> newest;  // after `held`
  for (const restore::Version& version : versions) {
    if (version.deleted) continue;
    Result<Document> document = DecodeDocument(version.payload);
    if (!document.ok()) continue;  // any client can append such a record
    const bool fits = std::ranges::none_of(stated, [&document](const StatedFile& one) {
      return IsLack(CompareWithStated(*document, one));
    });
    const bool proven = fits && std::ranges::any_of(stated, [](const StatedFile& one) {
                          return one != StatedFile();
                        });
    if (!newest && version.index > held.index) newest = document->sha256;
    const bool own = version.index <= held.index ||
                     (version.index <= last && document->mtime_ns / 1'000 <= held.time_us);
    const std::pair rank(fits, own && IsAtOrBefore(version, as_of));
    if (best && (rank < best_rank || (rank == best_rank && rank.second))) continue;
    const bool followed = newest && *newest != document->sha256;
    best = ChosenDocument{{version.package, version.index, *std::move(document), version.time_us},
                          !own && !proven,
                          followed};
    best_rank = rank;
  }
  return best;
}

}  // namespace kembar::admin
