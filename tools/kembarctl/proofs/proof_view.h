// SPDX-License-Identifier: Apache-2.0
// proof_view.h — what `verify-proof` shows of a proof that holds (docs/auditor/proof.md).
//
// Thread-safety: as in format.h.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "replicator/base/digest.h"
#include "replicator/proof/story.h"
#include "replicator/proof/verify.h"
#include "tools/common/json/json.h"

namespace kembar::ctl {

// The file that --file names, and the versions in the proof that have its content.
struct CheckedFile {
  std::string name;
  Digest sha256{};
  std::vector<proof::ContentMatch> matches;

  bool Belonged() const;
};

struct ProofView {
  explicit ProofView(proof::Verified holding);

  proof::Verified verified;
  std::vector<proof::FileStory> documents;
  std::vector<proof::ItemStory> items;  // they point into verified.file
  std::string title;
  std::set<std::string> signers;
  bool institutions = true;  // the key of each signer names an institution
  std::optional<CheckedFile> file;

  common::Json Json() const;
  std::string Text() const;
  Status Error() const;
};

}  // namespace kembar::ctl
