// SPDX-License-Identifier: Apache-2.0
// place_recorder.h — records the owners, modes and empty directories (places.h) of a captured tree,
// and the description of the source (tools/common/mapping/office.h).
//
// A "place" is the record of one path. Only the root, an empty directory, and a path whose owner
// (or mode, for a directory) differs from its parent's have one. All others inherit.
//
// Thread-safety: none; used by the thread of its recorder.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tools/agent/documents/recorder.h"
#include "tools/common/files/places.h"

namespace kembar::documents {

class PlaceRecorder {
 public:
  using SkipFn = std::function<bool(const std::string& path)>;
  // A directory counts as empty when nothing has arrived in it for `settle_ns`.
  PlaceRecorder(Recorder* recorder, std::string source, int64_t settle_ns, SkipFn skips)
      : recorder_(recorder),
        source_(std::move(source)),
        settle_ns_(settle_ns),
        skips_(std::move(skips)) {}

  // Call it when the recorder was loaded again, because records may have been lost.
  void Forget() { loaded_ = false; }
  // Reads what the log has, unless that is known. The recorder must be loaded.
  // `description` is the payload of the item "office/SOURCE"; empty: none.
  Status Load(const std::string& description);

  // Notes a file or a directory that may have changed.
  void Consider(const std::string& path);
  // Notes what a scan of `directory` has found.
  void Consider(const std::string& directory, const files::TreeScan& scan);
  // Records what has changed. Call it only if the tree is certainly the right one.
  Status Record(const files::Tree& tree);
  bool pending() const { return !noted_.empty(); }

 private:
  void Examine(const files::Tree& tree, const std::string& path, std::set<std::string>* todo);
  bool IsEmpty(const files::Tree& tree, const std::string& directory) const;
  std::vector<std::string> Children(const files::Tree& tree, const std::string& directory) const;
  const std::string& OwnerText(const files::FileFacts& facts);

  Recorder* const recorder_;
  const std::string source_;
  const int64_t settle_ns_;
  const SkipFn skips_;
  bool loaded_ = false;
  files::Places known_;  // what the log has, with `unsent_`
  std::vector<v1::Draft> unsent_;
  std::set<std::string> noted_;
  std::map<std::pair<uint32_t, uint32_t>, std::string> owner_texts_;
};

}  // namespace kembar::documents
