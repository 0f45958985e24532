// SPDX-License-Identifier: Apache-2.0
// package_text.h — the answer of `package show` as people read it.
//
// Thread-safety: as in tools/kembarctl/terminal/format.h.
#pragma once

#include <string>

#include "replicator/health/evidence/upload_backlog.h"
#include "replicator/text/package_verdict.h"
#include "tools/kembarctl/terminal/layout.h"

namespace kembar::ctl {

// What the state of the log says about files that it does not have.
struct UploadsState {
  UploadBacklog backlog = {};
  // With either of these, such a file may be in SPSE all the same.
  bool unrecorded = false, stopped = false;
};

// What the JSON of the answer does not say.
struct ShownPackage {
  PackageStanding standing;
  std::string caveat = {}, flaws = {};  // in the reader's language (package_needs.h)
  UploadsState uploads = {};
};

Layout PackageLayout(ShownPackage package);

}  // namespace kembar::ctl
