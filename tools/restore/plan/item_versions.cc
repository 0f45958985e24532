// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/plan/item_versions.h"

#include <algorithm>
#include <utility>

#include "replicator/base/check.h"

namespace kembar::restore {
namespace {

ItemVersions::const_iterator FirstAtOrBefore(const ItemVersions& versions, uint64_t index) {
  return std::ranges::lower_bound(versions, index, std::greater{}, &history::Version::index);
}

}  // namespace

Result<std::map<std::string, ItemVersions>> ListVersions(history::LogReader* log,
                                                         const std::string& package,
                                                         const PrefixOrNames& which,
                                                         const v1::AsOf& as_of, bool with_payload) {
  std::map<std::string, ItemVersions> items;
  history::ListQuery query{.package = package,
                           .as_of = as_of,
                           .versions_max = history::kAllVersions,
                           .with_payload = with_payload,
                           .deleted = true};
  if (const auto* const prefix = std::get_if<std::string>(&which)) {
    query.item_prefix = *prefix;
  } else {
    query.names = std::get<std::vector<std::string>>(which);
    if (query.names.empty()) return items;
  }
  RETURN_IF_ERROR(log->List(query, [&items](history::Version version) {
    ItemVersions& versions = items[version.item];
    versions.push_back(std::move(version));
    return Status::Ok();
  }));
  for (auto& [item, versions] : items) {
    std::ranges::sort(versions, std::greater{}, &history::Version::index);
    const auto twice = std::ranges::unique(versions, {}, &history::Version::index);  // by two names
    versions.erase(twice.begin(), twice.end());
  }
  return items;
}

bool IsAtOrBefore(const history::Version& version, const v1::AsOf& as_of) {
  CHECK(!as_of.has_time_us());  // ResolveRestoreTarget gives an index
  return !as_of.has_index() || version.index <= as_of.index();
}

const history::Version* NewestPut(const ItemVersions& versions, const v1::AsOf& as_of) {
  const auto found = std::ranges::find_if(versions, [&as_of](const history::Version& one) {
    return !one.deleted && IsAtOrBefore(one, as_of);
  });
  return found == versions.end() ? nullptr : &*found;
}

const history::Version* VersionAt(const ItemVersions& versions, uint64_t index) {
  const auto at = FirstAtOrBefore(versions, index);
  return at == versions.end() ? nullptr : &*at;
}

const history::Version* VersionAfter(const ItemVersions& versions, uint64_t index) {
  const auto at = FirstAtOrBefore(versions, index);
  return at == versions.begin() ? nullptr : &*std::prev(at);
}

uint64_t LastOwnVersion(const ItemVersions& versions, uint64_t held) {
  const history::Version* own = nullptr;
  bool lives = false;
  for (size_t left = versions.size(); left > 0; --left) {
    const history::Version& version = versions[left - 1];
    lives = !version.deleted &&
            (lives || own == nullptr || version.index <= held || version.sha256 == own->sha256);
    if (lives) own = &version;
  }
  return own == nullptr ? 0 : own->index;
}

std::optional<ChosenDocument> ChooseDocument(const ItemVersions& versions,
                                             const std::vector<StatedFile>& stated, Transit transit,
                                             const HeldUntil& held) {
  ItemVersions in_time = versions;
  transit.DropExcluded(&in_time);
  const LoggedContents contents = ContentsOf(std::move(in_time));
  const uint64_t last = LastOwnVersion(versions, held.index);
  // A file may be recorded after `held` although it was written before. It is still the package's
  // own if its mtime says so, and the path was not given to another file in between.
  const auto is_own = [&](const LoggedContent& one) {
    return one.index <= held.index ||
           (one.index <= last && one.document.mtime_ns / 1'000 <= held.time_us);
  };
  const auto own = std::ranges::find_if(contents, [&](const LoggedContent& one) {
    return is_own(one) && one.index <= transit.as_of;
  });
  // ChooseVersion starts at `as_of`, so move it to the package's newest own content; 0: none.
  transit.as_of = own == contents.end() ? 0 : own->index;
  const LoggedContent* const chosen = ChooseVersion(contents, stated, transit);
  if (chosen == nullptr) return std::nullopt;
  const Flaw mismatch = MismatchOf(*chosen, stated);
  // A row that states neither size nor hash fits any content, and so proves nothing.
  const bool proven =
      mismatch == Flaw::kNone && std::ranges::count(stated, StatedFile()) < std::ssize(stated);
  const LoggedContent newest = ContentsOf(versions).front();
  return ChosenDocument{
      PlacedOf(*chosen), !is_own(*chosen) && !proven,
      newest.index > held.index && newest.document.sha256 != chosen->document.sha256,
      IsSetBack(*chosen, contents, transit), mismatch};
}

}  // namespace kembar::restore
