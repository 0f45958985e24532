// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/ctime_filter.h"

#include <sys/stat.h>

#include <algorithm>
#include <map>
#include <sstream>
#include <utility>

#include "node/service/clock.h"
#include "tools/common/client/log_handle.h"
#include "tools/common/files/canary.h"
#include "tools/common/files/checked_files.h"
#include "tools/common/mapping/office.h"

namespace kembar::documents {
namespace {

using NewCtimes = std::map<std::string, int64_t>;

void ForgetWrittenFiles(const ChangeHints& hints, NewCtimes* files) {
  using Kind = FileEvent::Kind;
  if (hints.lost) files->clear();
  for (const FileEvent& event : hints.events) {
    if (event.kind != Kind::kOpened && event.kind != Kind::kRead) files->erase(event.path);
  }
  for (const std::string& directory : hints.directories) {
    auto at = files->lower_bound(directory + "/");
    while (at != files->end() && files::IsBelow(at->first, directory)) at = files->erase(at);
  }
}

// A write under another name, or through a mapping of memory, gives no event for this path.
bool EventsCoverAllWrites(const files::Tree& tree, const std::string& path) {
  struct stat facts {};
  return fstatat(tree.root(), path.c_str(), &facts, AT_SYMLINK_NOFOLLOW) == 0 &&
         facts.st_nlink == 1 && tree.WriterOf(path) != files::OpenForWriting::kSome;
}

}  // namespace

CtimeFilter::CtimeFilter(const Parts& parts) : parts_(parts) {
  parts_.rereader.on_equal = [this](const std::string& path, int64_t ctime_ns) {
    // It gets no record, but a program may have written the same content again.
    parts_.recorder.disk().Note(path);
    NoteEqual(path, ctime_ns);
  };
}

std::string CtimeFilter::Item() const {
  return mapping::OfficeItem(parts_.options.Source()) + "/checked";
}

// A ctime means nothing in another directory, and excluded files were not checked.
std::string CtimeFilter::Scope(const files::Tree& tree) const {
  std::string text =
      client::HostName() + "\n" + tree.real_path() + "\n" + std::to_string(tree.id().second);
  for (const std::string& pattern : parts_.options.exclude) text += "\n" + pattern;
  for (const std::string& mount : recalled_mounts_) text += "\n/" + mount;
  return ToHex(Sha256({text}));
}

Status CtimeFilter::Load() {
  if (loaded_) return {};
  ASSIGN_OR_RETURN(auto found, parts_.recorder.ReadFacts(Item()));
  std::istringstream line(found[Item()]);
  if (!(line >> saved_ns_ >> scope_) || saved_ns_ > WallNs()) saved_ns_ = 0;
  loaded_ = true;
  return {};
}

void CtimeFilter::Recall(const files::Tree& tree, const files::TreeScan& scan) {
  if (recalled_root_ == tree.id() && recalled_mounts_ == scan.mounts) return;
  recalled_root_ = tree.id();
  recalled_mounts_ = scan.mounts;
  if (std::exchange(scope_, Scope(tree)) != Scope(tree)) saved_ns_ = newest_ns_ = 0;
  const files::CheckedFiles notes = files::CheckedFiles::Load(tree);
  if (notes.empty() && saved_ns_ == 0) return;
  for (const auto& [path, facts] : scan.files) {
    const auto file = known_.find(path);
    if (file == known_.end() || !files::IsAsKnown(file->second, facts)) continue;
    if ((files::MayBeRewritten(file->second, facts) && facts.ctime_ns <= saved_ns_) ||
        notes.Find(files::MarkOfFile(path, file->second.sha256, facts)).time_s != 0) {
      parts_.recorder.SetCtime(path, facts.ctime_ns);
    }
  }
}

void CtimeFilter::NoteEqual(const std::string& path, int64_t ctime_ns) {
  parts_.recorder.SetCtime(path, ctime_ns);
  newest_ns_ = std::max(newest_ns_, ctime_ns);
}

std::set<std::string> CtimeFilter::Explain(const files::Tree& tree, const ChangeHints& hints,
                                           InotifyWatcher* watcher, ChangeHints* later) {
  NewCtimes files;
  for (const std::string& path : hints.files) {
    const auto file = known_.find(path);
    if (file == known_.end() || file->second.open || parts_.candidates.Has(path) ||
        parts_.rereader.Doubts(path)) {
      continue;
    }
    const Result<files::FileFacts> facts = tree.Stat(path);
    // A scan gives no inode to a file that it has skipped.
    if (facts.ok() && facts->inode == file->second.inode &&
        files::MayBeRewritten(file->second, *facts))
      files[path] = facts->ctime_ns;
  }
  ForgetWrittenFiles(hints, &files);
  std::erase_if(files, [&](const auto& file) { return !EventsCoverAllWrites(tree, file.first); });
  if (files.empty() || !parts_.unreadable.empty()) return {};
  // Each of them has its old mtime again. So a write before the check has its event by now.
  watcher->Wait(0, later);
  ForgetWrittenFiles(*later, &files);
  std::set<std::string> paths;
  for (const auto& [path, ctime_ns] : files) {
    NoteEqual(path, ctime_ns);
    parts_.auditor.NoteCtime(path, ctime_ns);
    paths.insert(path);
  }
  return paths;
}

Status CtimeFilter::Save(const files::Tree& tree, int64_t seen_us) {
  if (parts_.rereader.later() == 0)
    save_at_ns_ = std::min(save_at_ns_, MonoNs() + files::kCoarseNs);
  if (newest_ns_ <= saved_ns_ || MonoNs() < save_at_ns_ || !parts_.unreadable.empty()) return {};
  save_at_ns_ = MonoNs() + files::kCoarseNs;
  // The item is "CTIME SCOPE", and vouches for all files up to that ctime. So it must stay below
  // each change that may be unnoticed, not read yet, or still waiting for its record.
  int64_t until_ns =
      std::min({newest_ns_, seen_us * 1'000 - files::kCoarseNs, parts_.rereader.OldestDoubt() - 1});
  for (const WaitingFile& waiting : parts_.candidates.Waiting()) {
    const auto file = known_.find(waiting.path);
    if (file == known_.end() && !waiting.read) continue;
    // The record of a file that was read may come after this item.
    const Result<files::FileFacts> facts = tree.Stat(waiting.path);
    if (facts.ok() && (waiting.read || files::IsAsKnown(file->second, *facts)))
      until_ns = std::min(until_ns, facts->ctime_ns - 1);
    if (until_ns <= saved_ns_) break;
  }
  if (until_ns <= saved_ns_) return {};
  // A long reading makes one record in half a minute.
  if (parts_.rereader.later() > 0) save_at_ns_ = MonoNs() + 30 * kSecondNs;
  RETURN_IF_ERROR(parts_.recorder.RecordFact(Item(), std::to_string(until_ns) + " " + scope_));
  saved_ns_ = until_ns;
  return {};
}

}  // namespace kembar::documents
