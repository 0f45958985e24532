// SPDX-License-Identifier: Apache-2.0
// damage.h — damages the files with the contents of a chunk store, also while the store is open.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "node/chunks/blob_store.h"
#include "tests/unit/node/store/rocks_test_util.h"

namespace kembar {

// The files below `dir` with this extension, sorted.
inline std::vector<std::filesystem::path> FilesBelow(const std::string& dir,
                                                     const std::string& extension) {
  std::vector<std::filesystem::path> files;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(dir)) {
    if (entry.path().extension() == extension) files.push_back(entry.path());
  }
  std::sort(files.begin(), files.end());
  return files;
}

inline void RemovePacks(const std::string& dir) {
  for (const auto& file : FilesBelow(dir, ".pack")) std::filesystem::remove(file);
}

// The file is changed in place, so that an open store reads the damage.
inline void FlipByteAt(const std::filesystem::path& path, size_t at) {
  const char old = BytesOfFile(path).at(at);
  std::fstream file(path, std::ios::binary | std::ios::in | std::ios::out);
  file.seekp(static_cast<std::streamoff>(at));
  file.put(static_cast<char>(old ^ 1));
}

// Flips a bit of `chunk`, this many bytes after its beginning, in a pack or else in a blob file.
inline void FlipInChunk(const std::string& dir, const std::string& chunk, size_t behind) {
  for (const char* extension : {".pack", ".blob"}) {
    for (const auto& file : FilesBelow(dir, extension)) {
      const size_t at = BytesOfFile(file).find(chunk);
      if (at != std::string::npos) return FlipByteAt(file, at + behind);
    }
  }
  FAIL() << "no file holds it";
}

}  // namespace kembar
