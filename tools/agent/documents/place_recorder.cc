// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/place_recorder.h"

#include <algorithm>
#include <cstdlib>
#include <unordered_set>

#include "node/service/clock.h"
#include "replicator/log/record.h"
#include "replicator/schema/percent.h"
#include "tools/common/mapping/office.h"

namespace kembar::documents {
namespace {

constexpr size_t kPlacesInBatch = 128;

}  // namespace

Status PlaceRecorder::Load(const std::string& description) {
  if (loaded_) return {};
  known_.clear();
  unsent_.clear();
  ASSIGN_OR_RETURN(const auto places, recorder_->ReadFacts(files::PlacesPrefix(source_)));
  for (const auto& [item, payload] : places) {
    if (auto decoded = files::DecodePlace(payload)) known_.insert(*std::move(decoded));
  }
  const std::string item = mapping::OfficeItem(source_);
  ASSIGN_OR_RETURN(auto described, recorder_->ReadFacts(item));
  loaded_ = true;
  if (description.empty() || described[item] == description) return {};
  unsent_.push_back(client::MakeDraft(v1::RECORD_KIND_PUT, kNoPackage, item, description));
  return {};
}

void PlaceRecorder::Consider(const std::string& path) {
  if (files::IsOwnFile(path) || !IsPlainPath(path)) return;
  noted_.insert(path);
  noted_.insert(files::ParentOf(path));
}

void PlaceRecorder::Consider(const std::string& directory, const files::TreeScan& scan) {
  if (directory.empty()) owner_texts_.clear();  // an account may have got another name
  Consider(directory);
  std::unordered_set<std::string> filled;
  const auto check = [&](const std::string& path, const files::FileFacts& facts,
                         bool is_directory) {
    const auto parent = scan.directories.find(files::ParentOf(path));
    if (path == directory || files::IsOwnFile(path) || parent == scan.directories.end()) return;
    filled.insert(parent->first);
    const files::FileFacts& above = parent->second;
    const bool inherits = facts.user == above.user && facts.group == above.group &&
                          (!is_directory || facts.mode == above.mode);
    if (!inherits) noted_.insert(path);
  };
  for (const auto& [path, facts] : scan.files) check(path, facts, false);
  for (const auto& [path, facts] : scan.directories) check(path, facts, true);
  for (const auto& [path, facts] : scan.directories) {
    if (!filled.contains(path)) noted_.insert(path);
  }
  for (auto at = known_.lower_bound(directory);
       at != known_.end() && at->first.starts_with(directory); ++at) {
    noted_.insert(at->first);
  }
}

Status PlaceRecorder::Record(const files::Tree& tree) {
  std::set<std::string> todo = std::exchange(noted_, {});
  todo.insert("");  // no event tells of a change of the root
  // In this order, a directory comes before what is in it.
  while (!todo.empty()) {
    Examine(tree, todo.extract(todo.begin()).value(), &todo);
    const bool is_due = unsent_.size() >= kPlacesInBatch || (todo.empty() && !unsent_.empty());
    if (!is_due) continue;
    recorder_->disk().SyncNoted(tree);
    RETURN_IF_ERROR(recorder_->RecordFacts(std::exchange(unsent_, {})));
  }
  return {};
}

void PlaceRecorder::Examine(const files::Tree& tree, const std::string& path,
                            std::set<std::string>* todo) {
  Result<files::FileFacts> facts = tree.StatDirectory(path);
  const bool directory = facts.ok();
  if (facts.status().code() == Code::kNotFound) facts = tree.Stat(path);
  if (facts.status().code() == Code::kIo) return;  // it may be as before
  std::optional<files::Place> wanted;
  if (facts.ok()) {
    const files::Place now{directory, directory ? facts->mode : 0, OwnerText(*facts)};
    if (directory && now != files::PlaceOf(known_, path, true)) {
      for (std::string& child : Children(tree, path)) todo->insert(std::move(child));
    }
    const files::Place above = files::PlaceOf(known_, files::ParentOf(path), true);
    if (path.empty() || now.owner != above.owner || (directory && now.mode != above.mode)) {
      wanted = now;
    } else if (directory && IsEmpty(tree, path)) {
      // An application makes the directory for an upload just before the file.
      const bool is_young = std::abs(WallNs() - facts->ctime_ns) < settle_ns_;
      if (is_young) noted_.insert(path);
      if (!is_young || known_.contains(path)) wanted = now;
    }
  }
  const auto known = known_.find(path);
  if (wanted == (known == known_.end() ? std::nullopt : std::optional(known->second))) return;
  const auto file = recorder_->known().find(path);
  if (!facts.ok() && file != recorder_->known().end() && file->second.pending) return;
  // A file that is new or has changed may still grow. It is synced with its content.
  const bool waits = facts.ok() && !directory &&
                     (file == recorder_->known().end() || !files::IsAsKnown(file->second, *facts));
  recorder_->disk().Note(waits ? files::ParentOf(path) : path);
  unsent_.push_back(client::MakeDraft(wanted ? v1::RECORD_KIND_PUT : v1::RECORD_KIND_DELETE,
                                      kNoPackage, files::PlaceItem(source_, path),
                                      wanted ? files::EncodePlace(path, *wanted) : ""));
  if (wanted) {
    known_[path] = *wanted;
  } else {
    known_.erase(known);
  }
}

bool PlaceRecorder::IsEmpty(const files::Tree& tree, const std::string& directory) const {
  // A directory with a recorded file may be very large, so it is not read.
  const files::KnownFiles& files = recorder_->known();
  const auto first = files.lower_bound(directory + "/");
  if (first != files.end() && files::IsBelow(first->first, directory)) return false;
  return std::ranges::none_of(Children(tree, directory), [&tree](const std::string& child) {
    return tree.Stat(child).ok() || tree.StatDirectory(child).ok();
  });
}

std::vector<std::string> PlaceRecorder::Children(const files::Tree& tree,
                                                 const std::string& directory) const {
  std::vector<std::string> names, children;
  // The source reports a directory that cannot be read.
  if (const Result<Fd> fd = tree.OpenDirectory(directory); fd.ok())
    files::ListNames(fd->get(), &names);
  for (const std::string& name : names) {
    std::string path = directory.empty() ? name : directory + "/" + name;
    if (IsPlainPath(path) && !files::IsOwnFile(path) && !skips_(path))
      children.push_back(std::move(path));
  }
  return children;
}

const std::string& PlaceRecorder::OwnerText(const files::FileFacts& facts) {
  std::string& text = owner_texts_[{facts.user, facts.group}];
  if (text.empty()) text = files::Owner{facts.user, facts.group}.Text();
  return text;
}

}  // namespace kembar::documents
