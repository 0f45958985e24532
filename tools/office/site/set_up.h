// SPDX-License-Identifier: Apache-2.0
// set_up.h — the work of `init` on a new server.
//
// Thread-safety: none.
#pragma once

#include <string>

#include "tools/common/client/log_handle.h"
#include "tools/office/site/site_files.h"

namespace kembar::office {

struct SiteSetup : NewSite {
  std::string join;  // where the other site waits; empty: this one waits
  std::string code;
  std::string allowed;    // another site may bring a second CA of this institution
  bool replaces = false;  // the other site has said that this server takes the place of an old one
  bool alone = false;     // no other site and no log: both were lost, and the log comes from a copy
};

// Prepares the keys apart, meets the `other` site, installs the files when both have agreed, and
// starts the node. It completes `site` by what the other has said. Returns whether this site leads
// the log, and so has SPSE. Then the log is created, and this program has the new certificate of
// its person.
Result<bool> SetUpSite(const client::LogHandle& handle, SiteSetup* site, v1::Site* other);

}  // namespace kembar::office
