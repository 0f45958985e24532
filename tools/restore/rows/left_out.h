// SPDX-License-Identifier: Apache-2.0
// left_out.h — kembar-left-out.sql: the SQL of what a server has refused, to be run after the
// causes are fixed.
//
// The log stays data in this file, too. What the guard of schema_objects.h has stopped is only a
// comment. All other SQL stands in quotes whose mark no log can know. So psql hands it to the
// server unread, and finds none of its own commands or variables in it.
//
// Thread-safety: none.
#pragma once

#include <string>

#include "node/service/fd.h"
#include "tools/restore/rows/schema_objects.h"

namespace kembar::restore {

inline constexpr char kLeftOutFile[] = "kembar-left-out.sql";

struct LeftOutRules {
  // The file runs only under a plain role, and what needs more rights is only a comment.
  bool plain_role = true;
  bool continues = false;  // otherwise the first part replaces the file
};

// The beginning of the file, and the text of one part. `mark` is a random word. Pure.
std::string LeftOutHead(const LeftOutRules& rules);
std::string LeftOutText(const RefusedPart& part, const LeftOutRules& rules,
                        const std::string& mark);

// Whether a file that begins like this was written for that purpose, by any release.
bool IsLeftOutFile(std::string_view start);

class LeftOutFile {
 public:
  // Nothing is written before the first part comes. Only its owner can read the file. The path may
  // also be a device, a pipe, or a link of root or of this user. Any other link is replaced.
  LeftOutFile(std::string path, LeftOutRules rules) : path_(std::move(path)), rules_(rules) {}

  // A failure is kept for Finish, because it must not stop a restore.
  void Add(const RefusedPart& part);
  // Returns when all parts are on the disk.
  Status Finish() const;
  const std::string& path() const { return path_; }

 private:
  Status Begin();
  Status Write(const std::string& text) const;

  const std::string path_;
  const LeftOutRules rules_;
  std::string mark_;
  Fd file_;

  Status failed_;
};

}  // namespace kembar::restore
