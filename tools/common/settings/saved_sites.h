// SPDX-License-Identifier: Apache-2.0
// saved_sites.h — kembarctl.toml: the nodes and certificates that `init` has saved for this
// machine.
//
// Thread-safety: any thread.
#pragma once

#include <string>

#include "replicator/base/status.h"

namespace kembar::common {

inline constexpr char kConfigDir[] = "/etc/kembar";
inline constexpr char kSavedSitesFile[] = "kembarctl.toml";

// Empty: the file does not name it.
struct SavedSites {
  std::string nodes = {};  // HOST:PORT[,HOST:PORT…]
  std::string here = {};   // the node of this server
  std::string certificate = {}, drill_certificate = {}, authorities = {};

  // For work that records its result without a person. The primary may belong to another
  // institution, where a person of this one may record nothing.
  const std::string& UnattendedCertificate() const;
};

// A folder without this file has saved nothing.
Result<SavedSites> ReadSavedSites(const std::string& dir);
Status WriteSavedSites(const std::string& dir, const SavedSites& saved);

}  // namespace kembar::common
