// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/rollback.h"

#include <algorithm>

#include "node/service/clock.h"

namespace kembar::documents {

void RollbackWatch::Add(Kind kind, const std::string& path, const files::FileFacts& facts) {
  constexpr size_t kWitnessesMax = 4;
  Witnesses& witnesses = newest_[{facts.device, kind}];
  witnesses.emplace(facts.ctime_ns, path);
  if (witnesses.size() <= kWitnessesMax) return;
  // A time in the future is from before the clock was set back.
  const auto last = std::prev(witnesses.end());
  witnesses.erase(last->first > WallNs() ? last : witnesses.begin());
}

void RollbackWatch::NoteScan(const files::TreeScan& scan) {
  newest_.clear();
  for (const auto& [path, facts] : scan.files) Add(Kind::kFile, path, facts);
  for (const auto& [path, facts] : scan.directories) Add(Kind::kDirectory, path, facts);
}

void RollbackWatch::NoteRecorded(const files::Tree& tree, const std::string& path) {
  if (const Result<files::FileFacts> file = tree.Stat(path); file.ok())
    return Add(Kind::kFile, path, *file);
  for (std::string above = path; !above.empty();) {
    above = files::ParentOf(above);
    if (const Result<files::FileFacts> facts = tree.StatDirectory(above); facts.ok())
      return Add(Kind::kAbsent, path, *facts);
  }
}

void RollbackWatch::Probe(const files::Tree& tree) {
  for (const auto& [key, witnesses] : newest_) {
    for (const auto& [ctime_ns, path] : witnesses) {
      const Result<files::FileFacts> now =
          key.second == Kind::kDirectory ? tree.StatDirectory(path) : tree.Stat(path);
      const bool is_older = now.ok() ? now->ctime_ns < ctime_ns : now.status().code() != Code::kIo;
      if (key.second == Kind::kAbsent ? now.ok() : is_older) undone_.insert(path);
    }
  }
}

bool RollbackWatch::WentBack(const ChangeHints& hints) {
  const auto is_named = [&hints](const std::string& path) {
    return hints.files.contains(path) ||
           std::ranges::any_of(hints.directories,
                               [&path](const auto& one) { return files::IsBelow(path, one); });
  };
  for (auto& [key, witnesses] : newest_) {
    std::erase_if(witnesses, [&](const auto& one) { return is_named(one.second); });
  }
  const std::set<std::string> undone = std::exchange(undone_, {});
  return !std::ranges::all_of(undone, is_named);
}

}  // namespace kembar::documents
