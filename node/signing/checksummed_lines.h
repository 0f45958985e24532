// SPDX-License-Identifier: Apache-2.0
// checksummed_lines.h — append-only files of named values. Each value is one line with a checksum,
// so a torn write or a damaged sector costs only its own lines (docs/internals/formats.md).
//
// Thread-safety: the functions from any thread; a ChecksummedMap from one thread at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "node/service/fd.h"
#include "replicator/base/status.h"

namespace kembar {

// `name` has no space and no line break.
std::string ChecksummedLine(std::string_view name, std::string_view value);
// Visits the intact lines, and returns how many others there are. A missing file is empty.
Result<size_t> ReadChecksummedLines(
    const std::string& path,
    const std::function<void(std::string_view name, std::string value)>& each);
// Both return when the lines are durable. They make the file's folder if it is missing.
Status AppendChecksummedLines(const std::string& path, std::string_view lines);
Status ReplaceChecksummedLines(const std::string& path, std::string_view lines);

// A map in such a file: the last line of a name counts, and an empty value removes the name. One
// sync makes the changes of any number of names durable.
class ChecksummedMap {
 public:
  explicit ChecksummedMap(std::string path) : path_(std::move(path)) {}

  // Returns how many lines are damaged.
  Result<size_t> Load();
  const std::map<std::string, std::string>& values() const { return values_; }
  std::string Get(const std::string& name) const;  // empty: there is no such name
  void Set(const std::string& name, std::string value);
  // Does nothing if nothing has changed. After an error it may be called again.
  Status Sync();

 private:
  const std::string path_;
  std::map<std::string, std::string> values_;
  std::string unwritten_;
  // It is closed before the first write and after a failed one. Then the whole file is written.
  Fd file_;
  bool behind_ = false;  // the file lacks changes
  uint64_t file_bytes_ = 0, replace_at_bytes_ = 0;
};

}  // namespace kembar
