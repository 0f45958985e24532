// SPDX-License-Identifier: Apache-2.0
// left_out_report.h — collects what the server has refused during a restore, and writes its SQL to
// a file that can be run after the causes are fixed.
//
// Thread-safety: none.
#pragma once

#include <string>

#include "tools/kembarctl/base/commands.h"
#include "tools/restore/rows/left_out.h"

namespace kembar::ctl {

Layout ShowLeftOut();

// Refuses a value of --left-out that names a file of somebody else.
Status CheckLeftOutPath(const std::string& path);

class LeftOut {
 public:
  LeftOut(const std::string& path, bool trust_schema, bool strict);

  Status operator()(const restore::RefusedPart& refused);
  Answer AddTo(Answer answer) const;

 private:
  static constexpr size_t kListed = 1000;

  restore::LeftOutFile file_;
  const bool strict_;
  uint64_t count_ = 0;
  common::Json list_ = common::Json::array();
  common::Json not_valid_ = common::Json::array();
};

}  // namespace kembar::ctl
