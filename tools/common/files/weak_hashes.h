// SPDX-License-Identifier: Apache-2.0
// weak_hashes.h — computes the MD5 and the SHA-1 of a file, by OpenSSL. They serve only to compare
// a file with the hash that the application has stored. Kembar itself relies on SHA-256.
//
// Thread-safety: none.
#pragma once

#include <memory>
#include <string_view>

#include "replicator/base/digest.h"
#include "replicator/base/status.h"
#include "replicator/schema/document.h"

namespace kembar::files {

class WeakHashes {
 public:
  // Computes only those that are asked for.
  WeakHashes(bool md5, bool sha1);

  void Update(std::string_view part);
  // Sets the hashes in `document`. kUnimplemented: this system's OpenSSL refuses one of them.
  Status Finish(Document* document);

 private:
  using Context = std::unique_ptr<evp_md_ctx_st, void (*)(evp_md_ctx_st*)>;
  Context md5_, sha1_;  // null: not asked for
  bool works_;
};

}  // namespace kembar::files
