// SPDX-License-Identifier: Apache-2.0
// site_draft.h — the folder in which `init` prepares a site. No service reads it, so nothing in it
// counts before it is installed. An `init` that was interrupted goes on with the keys in it.
//
// Thread-safety: none.
#pragma once

#include <string>
#include <utility>

#include "node/service/fd.h"
#include "replicator/base/status.h"
#include "tools/office/site/site_files.h"

namespace kembar::office {

inline constexpr char kDraftFolder[] = "/unfinished-init";  // in the folder of the configuration

class SiteDraft {
 public:
  // Writes nothing. kExists: another `init` works in `dir`.
  static Result<SiteDraft> Lock(const std::string& dir);

  // Makes the folder. A link in it stands for each file of `dir` that the new site may take over.
  Status Open(const NewSite& site);
  // Moves the files into `dir`, and kembard.toml last. Another file of the same name is set aside.
  Status Install(const NewSite& site, client::Audience* audience) const;
  // For keys that no other site trusts. The draft of an earlier `init` stays.
  Status Discard() const;

  std::string path() const { return dir_ + kDraftFolder; }

 private:
  SiteDraft(std::string dir, Fd lock) : dir_(std::move(dir)), lock_(std::move(lock)) {}

  std::string dir_;
  Fd lock_;
  bool is_new_ = false;
};

}  // namespace kembar::office
