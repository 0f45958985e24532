// SPDX-License-Identifier: Apache-2.0
// left_out_report.h — collects what the server has refused during a restore, and writes its SQL to
// a file that can be run after the causes are fixed.
//
// Thread-safety: none.
#pragma once

#include <string>
#include <vector>

#include "tools/kembarctl/base/commands.h"
#include "tools/restore/rows/left_out.h"

namespace kembar::ctl {

// Refuses a value of --left-out that names a file of somebody else.
Status CheckLeftOutPath(const std::string& path);

struct LeftOutReport {
  struct Part {
    std::string type, name, reason;
  };
  uint64_t count = 0;
  std::vector<Part> listed;     // the first of these `count` parts
  std::vector<Part> not_valid;  // constraints that were created anyway; they are not counted
  std::string path;
  Status written;  // of the file at `path`

  // The keys "left_out", "left_out_file" and "not_valid".
  common::Json Json() const;
  std::string Text() const;
  Status Error() const;
};

class LeftOut {
 public:
  LeftOut(const std::string& path, bool trust_schema, bool strict);

  Status operator()(const restore::RefusedPart& refused);
  LeftOutReport Finish();

 private:
  static constexpr size_t kListed = 1000;

  restore::LeftOutFile file_;
  const bool strict_;
  LeftOutReport report_;
};

}  // namespace kembar::ctl
