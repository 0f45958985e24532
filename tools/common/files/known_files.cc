// SPDX-License-Identifier: Apache-2.0
#include "tools/common/files/known_files.h"

#include <algorithm>
#include <bit>

#include "node/service/clock.h"
#include "replicator/schema/percent.h"

namespace kembar::files {

KnownVersion KnownFrom(const std::string& package, const Document& document, int64_t until_ns) {
  return {package,
          document.size,
          document.mode,
          document.mtime_ns,
          document.sha256,
          document.open,
          document.ctime_ns != 0 ? document.ctime_ns : until_ns,
          document.received_us,
          !document.md5.empty(),
          !document.sha1.empty(),
          /*listed_at=*/0,
          document.ctime_ns};
}

bool IsAsKnown(const KnownVersion& known, const FileFacts& facts) {
  return known.size == facts.size && known.mode == facts.mode && HasTime(facts, known.mtime_ns);
}

bool MayBeRewritten(const KnownVersion& known, const FileFacts& facts) {
  return known.until_ns != 0 && facts.ctime_ns > known.until_ns && IsAsKnown(known, facts);
}

bool WentBack(const KnownVersion& known, const FileFacts& facts) {
  return known.ctime_ns != 0 && facts.ctime_ns < known.ctime_ns;
}

bool IsUntouched(const KnownVersion& known, const FileFacts& facts) {
  return known.until_ns != 0 && facts.ctime_ns <= known.until_ns && !known.open &&
         !WentBack(known, facts) && IsAsKnown(known, facts);
}

int64_t PauseNs(uint64_t bytes, uint64_t bytes_per_s) {
  return bytes_per_s > 0 ? static_cast<int64_t>(bytes * uint64_t{kSecondNs} / bytes_per_s) : 0;
}

// Aims at slices that take kAimMs, and grows at most fourfold in one step; the numbers are
// heuristics. The time includes the wait behind the slice before it. A slice that was less than
// half full and did not take long says nothing about the link.
uint64_t NextSliceBytes(uint64_t capacity, uint64_t sent, int64_t took_ns) {
  constexpr uint64_t kLeast = uint64_t{128} << 10, kMost = uint64_t{256} << 20;
  constexpr uint64_t kAimMs = 4'000;
  const auto took_ms = static_cast<uint64_t>(std::max<int64_t>(took_ns / kMsNs, 1));
  if (sent == 0 || (2 * sent < capacity && took_ms <= kAimMs)) return capacity;
  return std::clamp(sent * kAimMs / took_ms, kLeast, std::clamp(4 * capacity, kLeast, kMost));
}

int SizeClass(uint64_t bytes) { return static_cast<int>(std::bit_width(bytes >> 16)); }

bool HasVanished(const std::string& path, const TreeScan& scan) {
  const auto hides = [&path](const std::string& unreadable) { return IsBelow(path, unreadable); };
  return !scan.files.contains(path) && std::ranges::none_of(scan.unreadable, hides);
}

std::vector<std::string> Vanished(const KnownFiles& known, const std::string& directory,
                                  const TreeScan& scan) {
  std::vector<std::string> vanished;
  for (auto at = known.lower_bound(directory); at != known.end(); ++at) {
    const std::string& path = at->first;
    // Names such as "a-b" are sorted between "a" and "a/b".
    if (!path.starts_with(directory)) break;
    if (!at->second.pending && IsBelow(path, directory) && HasVanished(path, scan))
      vanished.push_back(path);
  }
  return vanished;
}

std::set<std::string> Unmounted(std::set<std::string> mounts, const KnownFiles& known,
                                const TreeScan& scan) {
  std::erase_if(mounts, [&](const std::string& mount) {
    return scan.mounts.contains(mount) ||
           std::none_of(known.lower_bound(mount), known.end(), [&](const auto& file) {
             return IsBelow(file.first, mount) && !file.second.pending &&
                    !scan.files.contains(file.first);
           });
  });
  return mounts;
}

uint64_t CountMoved(const KnownFiles& known, const std::vector<std::string>& vanished) {
  const std::set<std::string> gone(vanished.begin(), vanished.end());
  std::multiset<Digest> contents;
  for (const std::string& path : gone) contents.insert(known.at(path).sha256);
  for (const auto& [path, file] : known) {
    const auto same = gone.contains(path) ? contents.end() : contents.find(file.sha256);
    if (same != contents.end()) contents.erase(same);
  }
  return gone.size() - contents.size();
}

const Document* StillHeld(const std::vector<Document>& versions, std::set<std::string> others) {
  for (const Document& version : versions) {
    if (version.path.empty()) break;
    // Only a directory's own record says that it has the file. A record with `left_by` was written
    // by that source instead of a deletion, so its older records count no more.
    if (version.left_by.empty() && others.contains(version.source)) return &version;
    others.erase(version.left_by);
  }
  return nullptr;
}

std::vector<std::string> FirstPaths(const std::vector<const std::set<std::string>*>& sets) {
  std::vector<std::string> paths;
  for (const std::set<std::string>* set : sets) {
    const size_t most = paths.size() + 50;
    for (auto path = set->begin(); path != set->end() && paths.size() < most; ++path) {
      paths.push_back(path->empty() ? "." : EncodePath(*path));
    }
  }
  return paths;
}

}  // namespace kembar::files
