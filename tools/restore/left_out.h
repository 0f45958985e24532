// SPDX-License-Identifier: Apache-2.0
// left_out.h — kembar-left-out.sql: the SQL of what a server has refused, to be run after the
// causes are mended.
//
// Thread-safety: none.
#pragma once

#include <string>

#include "node/service/fd.h"
#include "tools/restore/objects.h"

namespace kembar::restore {

inline constexpr char kLeftOutFile[] = "kembar-left-out.sql";

class LeftOutFile {
 public:
  // Nothing is written before the first part comes. Unless it `continues`, that part replaces the
  // file.
  // `is_named`: a person has named the path, which may also be a device or a link. Otherwise only
  // the owner can read the file.
  LeftOutFile(std::string path, bool continues, bool is_named)
      : path_(std::move(path)), continues_(continues), is_named_(is_named) {}

  // A failure is kept for Finish, because it must not stop a restore.
  void Add(const RefusedPart& part);
  // Returns when all parts are on the disk.
  Status Finish() const;
  const std::string& path() const { return path_; }

 private:
  Status Begin();

  const std::string path_;
  const bool continues_, is_named_;
  Fd file_;

  Status failed_;
};

}  // namespace kembar::restore
