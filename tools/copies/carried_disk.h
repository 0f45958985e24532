// SPDX-License-Identifier: Apache-2.0
// carried_disk.h — reads the chunks of a folder that holds a plain copy of the uploads, or exports.
//
// Each chunk is named by the hash of the bytes that were read. Names of files only say how to cut
// them, and what to leave out.
//
// Thread-safety: none; used by one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tools/common/files/tree.h"
#include "tools/common/mapping/path_pattern.h"

namespace kembar::copies {

class CarriedDisk {
 public:
  struct File {
    std::string path;
    uint64_t bytes = 0;
    bool is_export = false;  // it is the file LOG.chunks of an export
  };

  // If the disk has exports of several logs, only those of `log` are read.
  static Result<CarriedDisk> Open(const std::string& dir, const std::string& log,
                                  const std::vector<std::string>& exclude);

  const std::vector<File>& files() const { return files_; }  // the newest first
  // The folders that could not be listed, and the symbolic links, which are not followed.
  const std::vector<std::string>& unread() const { return unread_; }

  // The first error of `each` ends the reading.
  using EachChunk = std::function<Status(const Digest& digest, std::string_view bytes)>;
  Status Read(const File& file, const EachChunk& each) const;

 private:
  CarriedDisk(files::Tree tree, mapping::Exclusion exclude, bool excludes)
      : tree_(std::move(tree)), exclude_(std::move(exclude)), excludes_(excludes) {}

  void List(const std::string& log);
  Result<std::set<Digest>> ChunksNotExcluded(const std::string& records) const;
  Status ReadExport(const std::string& path, const EachChunk& each) const;

  files::Tree tree_;
  mapping::Exclusion exclude_;
  bool excludes_;  // there is a pattern
  std::vector<File> files_;
  std::vector<std::string> unread_;
};

}  // namespace kembar::copies
