// SPDX-License-Identifier: Apache-2.0
#include "tools/common/files/trace.h"

#include <algorithm>
#include <cstdlib>
#include <ranges>
#include <vector>

#include "node/service/clock.h"
#include "node/service/files.h"
#include "tools/common/files/canary.h"

namespace kembar::files {
namespace {

using KnownEntry = KnownFiles::value_type;

constexpr size_t kNewestChecked = 16;
constexpr ptrdiff_t kSamplesChecked = 200;

std::vector<const KnownEntry*> RecordedLast(const KnownFiles& known) {
  std::vector<const KnownEntry*> files;
  for (const KnownEntry& file : known) {
    if (!IsOwnFile(file.first) && !file.second.pending) files.push_back(&file);
  }
  const auto end = files.begin() + static_cast<ptrdiff_t>(std::min(files.size(), kNewestChecked));
  std::partial_sort(files.begin(), end, files.end(), [](const KnownEntry* a, const KnownEntry* b) {
    return a->second.until_ns > b->second.until_ns;
  });
  files.erase(end, files.end());
  return files;
}

// To delete a file changes its directory. So if the directory is older than the missing file, the
// file was never there.
bool WasNeverThere(const Tree& tree, const KnownEntry& file) {
  const int64_t made_ns = std::min(file.second.mtime_ns, file.second.until_ns);
  for (std::string path = ParentOf(file.first);; path = ParentOf(path)) {
    const Result<FileFacts> directory = tree.StatDirectory(path);
    if (directory.ok()) return directory->mtime_ns + kCoarseNs < made_ns;
    if (path.empty()) return false;
  }
}

}  // namespace

bool HoldsKnownFiles(const Tree& tree, const KnownFiles& known) {
  auto expected = known | std::views::filter([](const auto& file) { return !file.second.pending; });
  const auto step = std::ranges::distance(expected) / kSamplesChecked + 1;
  return std::ranges::any_of(expected | std::views::stride(step),
                             [&](const KnownEntry& file) { return tree.Stat(file.first).ok(); });
}

SourceTrace TraceOfDirectory(const Tree& tree, const KnownFiles& known,
                             const std::set<std::string>& mounts) {
  // The canary is a file that the agent rewrites regularly, so it dates the directory. If it does
  // not decide, most of the newest files must be there, and none may be missing from a
  // directory that is older than the file.
  if (known.empty()) return SourceTrace::kContinues;
  const CanaryState canary = CompareCanary(tree, known);
  if (canary == CanaryState::kOlder) return SourceTrace::kOlder;
  if (canary == CanaryState::kSame) return SourceTrace::kContinues;
  if (!HoldsKnownFiles(tree, known)) return SourceTrace::kNone;
  const std::vector<const KnownEntry*> newest = RecordedLast(known);
  size_t same = 0;
  for (const KnownEntry* file : newest) {
    const Result<FileFacts> there = tree.Stat(file->first);
    if (there.ok()) {
      const int64_t apart_s = there->mtime_ns / kSecondNs - file->second.mtime_ns / kSecondNs;
      if (there->size == file->second.size && std::abs(apart_s) <= kCoarseNs / kSecondNs) ++same;
      continue;
    }
    const auto holds = [file](const std::string& mount) { return IsBelow(file->first, mount); };
    const bool missing = there.status().code() == Code::kNotFound;
    if (missing && std::ranges::none_of(mounts, holds) && WasNeverThere(tree, *file)) {
      return SourceTrace::kOlder;
    }
  }
  return 2 * same > newest.size() ? SourceTrace::kContinues : SourceTrace::kNone;
}

std::string ReadTakeoverMark(const Tree& tree) {
  constexpr size_t kMarkBytesMax = 512;
  const Result<Fd> file = tree.OpenFile(kTakeoverMark);
  const Result<std::string> text =
      file.ok() ? ReadToEnd(file->get(), kTakeoverMark, kMarkBytesMax) : file.status();
  return text.ok() ? text->substr(0, text->find('\n')) : "";
}

}  // namespace kembar::files
