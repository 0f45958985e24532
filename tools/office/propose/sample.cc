// SPDX-License-Identifier: Apache-2.0
#include "tools/office/propose/sample.h"

#include <algorithm>
#include <functional>
#include <string_view>

#include "replicator/base/decimal.h"

namespace kembar::propose {
namespace {

using SampleEntry = std::map<std::string, SampledFile>::value_type;

// Files that are taken together, or not at all.
struct SampleGroup {
  int64_t number = 0, changed_ns = INT64_MIN;
  std::vector<const SampleEntry*> files = {};
};

// Even an empty file takes disk space.
uint64_t SpaceOfSampled(const SampleEntry& file) { return file.second.bytes + 4'096; }

std::set<std::string> TakeGroups(const std::vector<SampleGroup>& groups, uint64_t enough,
                                 uint64_t most) {
  std::set<std::string> taken;
  uint64_t used = 0;
  for (const SampleGroup& group : groups) {
    uint64_t more = 0;
    for (const SampleEntry* file : group.files)
      more += taken.contains(file->first) ? 0 : SpaceOfSampled(*file);
    if (more > most) continue;
    if (used >= enough || used + more > most) break;
    used += more;
    for (const SampleEntry* file : group.files) taken.insert(file->first);
  }
  return taken;
}

std::vector<SampleGroup> NewestPackagesFirst(const std::vector<PreviewPackage>& packages,
                                             const std::map<std::string, SampledFile>& files) {
  std::vector<SampleGroup> groups;
  bool numbered = true;
  for (const PreviewPackage& package : packages) {
    SampleGroup& group = groups.emplace_back();
    const std::string_view name = package.package;
    const size_t key = name.rfind('/') + 1;
    numbered = numbered && packages[0].package.starts_with(name.substr(0, key)) &&
               ReadNumber(name.substr(key), &group.number);
    for (const auto& named : package.files) {
      const auto file = files.find(named.first);
      if (file == files.end()) continue;
      group.files.push_back(&*file);
      group.changed_ns = std::max(group.changed_ns, file->second.changed_ns);
    }
  }
  std::ranges::stable_sort(groups, std::greater{},
                           numbered ? &SampleGroup::number : &SampleGroup::changed_ns);
  return groups;
}

}  // namespace

std::set<std::string> ChooseSample(const std::vector<PreviewPackage>& packages,
                                   const std::map<std::string, SampledFile>& files, uint64_t enough,
                                   uint64_t most) {
  std::vector<SampleGroup> singles;
  singles.reserve(files.size());
  uint64_t all = 0;
  for (const SampleEntry& file : files) {
    singles.push_back({.changed_ns = file.second.changed_ns, .files = {&file}});
    all += SpaceOfSampled(file);
  }
  if (all > std::min(enough, most)) {
    std::set<std::string> taken = TakeGroups(NewestPackagesFirst(packages, files), enough, most);
    if (!taken.empty()) return taken;
  }
  std::ranges::stable_sort(singles, std::greater{}, &SampleGroup::changed_ns);
  return TakeGroups(singles, enough, most);
}

}  // namespace kembar::propose
