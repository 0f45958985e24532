// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/archive/names.h"

#include <algorithm>
#include <charconv>
#include <functional>
#include <set>

namespace kembar::archive {
namespace {

constexpr size_t kStepNumberDigits = 10;
constexpr size_t kFolderDigits = 16;

std::string ShortMac(const ArchiveKey& key, std::string_view purpose, std::string_view data) {
  return ToHex(key.Mac(purpose, data)).substr(0, kIdDigits);
}

std::string StepNumberText(uint64_t number) {
  const std::string digits = std::to_string(number);
  return std::string(kStepNumberDigits - std::min(digits.size(), kStepNumberDigits), '0') + digits;
}

// Names have no dash: a listing of SeaweedFS drops "x-1" if a thief puts a folder "x/" beside it.
std::string HeadObjectWithoutId(const StepName& step) {
  return HeadsFolder(step.folder) + StepNumberText(step.number) + "_" + step.parent + "_" +
         step.content + "_";
}

}  // namespace

std::string TopFolder(uint8_t format) { return format == 1 ? "kembar/" : "kembar_"; }

std::string LogFolder(const ArchiveKey& key, const std::string& log, uint8_t format) {
  const std::string top = TopFolder(format);
  return top + ShortMac(key, "log", log).substr(0, kFolderDigits) + top.back();
}

std::string HeadsFolder(const std::string& folder) { return folder + "heads" + folder.back(); }
std::string PacksFolder(const std::string& folder) { return folder + "packs" + folder.back(); }

StepName NameStep(const ArchiveKey& key, const std::string& folder, const StepName* parent,
                  std::string_view head) {
  StepName step{.folder = folder,
                .number = parent == nullptr ? 1 : parent->number + 1,
                .parent = parent == nullptr ? std::string(kIdDigits, '0') : parent->id,
                .content = ShortMac(key, "head", head),
                .id = {}};
  step.id = ShortMac(key, "step", HeadObjectWithoutId(step));
  return step;
}

bool IsHeadOf(const ArchiveKey& key, const StepName& step, std::string_view head) {
  return ShortMac(key, "head", head) == step.content;
}

std::string HeadObject(const StepName& step) { return HeadObjectWithoutId(step) + step.id; }

std::string PackObject(const ArchiveKey& key, const StepName& step) {
  return PacksFolder(step.folder) + StepNumberText(step.number) + "_" +
         ShortMac(key, "pack", step.id);
}

std::optional<StepName> ParseHeadObject(const ArchiveKey& key, std::string_view object) {
  constexpr size_t kFolderBytes = std::string_view("kembar_").size() + kFolderDigits + 1;
  constexpr size_t kNumberAt = kFolderBytes + std::string_view("heads_").size();
  constexpr size_t kIdsAt = kNumberAt + kStepNumberDigits + 1;
  if (object.size() != kIdsAt + 3 * kIdDigits + 2) return std::nullopt;
  const auto digits = [object](size_t place) {
    return std::string(object.substr(kIdsAt + place * (kIdDigits + 1), kIdDigits));
  };
  StepName step{.folder = std::string(object.substr(0, kFolderBytes)),
                .parent = digits(0),
                .content = digits(1),
                .id = digits(2)};
  const char* const number = object.data() + kNumberAt;
  const bool counted =
      std::from_chars(number, number + kStepNumberDigits, step.number).ec == std::errc();
  if (!counted || step.number == 0 || HeadObject(step) != object ||
      step.id != ShortMac(key, "step", HeadObjectWithoutId(step))) {
    return std::nullopt;
  }
  return step;
}

const StepName* StepTree::ParentOf(const StepName& step) const {
  const auto parent = steps_.find(step.parent);
  const bool found = parent != steps_.end() && parent->second.number + 1 == step.number;
  return found ? &parent->second : nullptr;
}

std::vector<StepName> StepTree::Ends() const {
  std::set<const StepName*> continued;
  for (const auto& entry : steps_) continued.insert(ParentOf(entry.second));
  std::vector<StepName> ends;
  for (const auto& entry : steps_) {
    if (!continued.contains(&entry.second)) ends.push_back(entry.second);
  }
  std::ranges::stable_sort(ends, std::greater<>(), &StepName::number);
  return ends;
}

StepChain StepTree::ChainTo(const StepName& end) const {
  StepChain chain;
  std::vector<StepName> ends;
  for (const StepName* step = &end; step != nullptr;) {
    chain.steps.push_back(*step);
    const uint64_t number = step->number;
    step = ParentOf(*step);
    if (step != nullptr || number == 1) continue;
    if (ends.empty()) ends = Ends();
    const auto older =
        std::ranges::find_if(ends, [number](const StepName& one) { return one.number < number; });
    step = older == ends.end() ? nullptr : &*older;
    // The step after the older end is missing. If that end has the parent's number, it is of
    // another branch, and the parent itself is missing.
    chain.first_missing = step == nullptr ? 1 : std::min(step->number + 1, number - 1);
  }
  std::ranges::reverse(chain.steps);
  return chain;
}

}  // namespace kembar::archive
