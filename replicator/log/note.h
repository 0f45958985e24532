// SPDX-License-Identifier: Apache-2.0
// note.h — signed notes and their keys, as c2sp.org/signed-note defines them, with the two kinds of
// signature that Kembar uses: Ed25519, and the cosignature of c2sp.org/tlog-cosignature.
//
// Each value has exactly one text, and the parsers accept no other. So no altered byte passes.
//
// Pure functions and values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/ed25519.h"
#include "replicator/base/status.h"

namespace kembar {

inline constexpr size_t kNoteSignaturesMax = 100;

// The numbers are those of the specification.
enum class NoteKeyType : uint8_t {
  kSigning = 1,    // signs the text
  kCosigning = 4,  // signs the text together with a time
};

// A public key.
struct NoteKey {
  std::string name;  // see SiteKeyName
  NoteKeyType type = NoteKeyType::kSigning;
  std::string public_key;

  uint32_t Id() const;
  // Both follow from the name. A node without a certificate has no institution.
  std::string Site() const;
  std::string Institution() const;
  bool operator==(const NoteKey&) const = default;
};
// "tebo.go.id/tebo", or "tebo" if `institution` is empty. Unusual characters are percent-encoded.
std::string SiteKeyName(std::string_view institution, std::string_view site);

// "NAME+ID+KEY", without a newline.
std::string FormatNoteKey(const NoteKey& key);
Result<NoteKey> ParseNoteKey(std::string_view line);
// Reads one key from each line. Skips empty lines, lines that begin with '#', and repeated keys.
// kInvalid names the line.
Result<std::vector<NoteKey>> ParseNoteKeys(std::string_view text);

struct NoteSignature {
  std::string name;
  uint32_t key_id = 0;
  std::string bytes;  // what follows the key's id
  bool IsOf(const NoteKey& key) const { return name == key.name && key_id == key.Id(); }
  bool operator==(const NoteSignature&) const = default;
};

struct SignedNote {
  std::string text;  // it ends with a newline
  std::vector<NoteSignature> signatures;
  bool operator==(const SignedNote&) const = default;
};
std::string FormatNote(const SignedNote& note);
// Checks the form, but no signature. kInvalid says what is wrong.
Result<SignedNote> ParseNote(std::string_view text);

// A private key.
class NoteSigner {
 public:
  // `seed` has kEd25519KeyBytes random bytes.
  NoteSigner(std::string name, NoteKeyType type, std::string_view seed);
  const NoteKey& key() const { return key_; }
  // Only a cosignature contains `time_s`, the seconds since 1970 UTC.
  NoteSignature Sign(std::string_view text, int64_t time_s = 0) const;

 private:
  Ed25519Key secret_;
  NoteKey key_;
};

// A signature that holds.
struct GoodSignature {
  NoteKey key;
  int64_t time_s = 0;  // only a cosignature has a time
};
// Returns the signatures of these keys, in the order of the note. Those of other keys are ignored.
// kCorrupt: the signature of one of these keys is wrong. kDenied: none of them has signed.
Result<std::vector<GoodSignature>> VerifyNote(const SignedNote& note,
                                              std::span<const NoteKey> keys);

}  // namespace kembar
