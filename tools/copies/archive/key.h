// SPDX-License-Identifier: Apache-2.0
// key.h — the key of an archive, its form on paper, and the cipher of one object
// (docs/internals/formats.md).
//
// Pure. Thread-safety: const methods may be called from any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "replicator/base/digest.h"
#include "replicator/base/status.h"

namespace kembar::archive {

class ArchiveKey {
 public:
  static constexpr size_t kBytes = 32;

  // `secret` has kBytes random bytes (CHECKed).
  explicit ArchiveKey(std::string secret);
  // Reads the result of Paper as a person has typed it: case, blanks and dashes do not matter.
  // kInvalid: the message names the line that has a mistake.
  static Result<ArchiveKey> FromPaper(std::string_view text);

  // A heading, and four lines of sixteen letters and digits. Each line has a check of its own.
  std::string Paper() const;
  // Six hexadecimal digits by which people tell keys apart. They are no secret.
  std::string Fingerprint() const;
  // HMAC-SHA-256 of the purpose, a zero byte, and the data.
  Digest Mac(std::string_view purpose, std::string_view data) const;

 private:
  std::string secret_;
};

// AES-256-GCM for the parts of one object. Each object has a key of its own, which is made of the
// archive's key, the object's header with its random salt, and the object's name. The nonce is the
// number of the part. So no nonce is used twice, and no part can be moved to another place.
class ObjectCipher {
 public:
  static constexpr size_t kTagBytes = 16;

  ObjectCipher(const ArchiveKey& key, std::string_view header, std::string_view name);

  // Appends the encrypted part and its tag to `out`. Each part may be sealed only once.
  void Seal(uint64_t part, std::string_view plain, std::string* out) const;
  // False: this is not what Seal has made of this part, and `plain` is empty.
  bool Open(uint64_t part, std::string_view sealed, std::string* plain) const;

 private:
  Digest key_;
};

}  // namespace kembar::archive
