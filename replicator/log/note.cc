// SPDX-License-Identifier: Apache-2.0
#include "replicator/log/note.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "replicator/base/base64.h"
#include "replicator/base/bytes.h"
#include "replicator/base/digest.h"
#include "replicator/base/utf8.h"
#include "replicator/schema/percent.h"

namespace kembar {
namespace {

constexpr std::string_view kSignatureMark = "\xe2\x80\x94 ";  // an em dash and a space
constexpr std::string_view kPlainInKeyNames = ".-_";
constexpr size_t kKeyIdBytes = 4;
constexpr size_t kCosignatureTimeBytes = 8;

bool IsUnicodeSpace(char32_t code) {
  return code == ' ' || code == 0xa0 || code == 0x1680 || (code >= 0x2000 && code <= 0x200a) ||
         code == 0x2028 || code == 0x2029 || code == 0x202f || code == 0x205f || code == 0x3000;
}

bool IsNoteKeyName(std::string_view name) {
  if (name.empty()) return false;
  while (!name.empty()) {
    const Utf8Character first = FirstCharacter(name);
    if (!first.valid || first.code == '+' || IsControlCharacter(first.code) ||
        IsUnicodeSpace(first.code)) {
      return false;
    }
    name.remove_prefix(first.bytes);
  }
  return true;
}

uint32_t ReadKeyId(std::string_view bytes) {
  uint32_t id = 0;
  for (const char byte : bytes.substr(0, kKeyIdBytes)) id = id << 8U | static_cast<uint8_t>(byte);
  return id;
}

std::string KeyIdBytes(uint32_t id) {
  std::string bytes;
  AppendBigEndian32(&bytes, id);
  return bytes;
}

std::string TypedKeyBytes(const NoteKey& key) {
  return std::string(1, static_cast<char>(key.type)).append(key.public_key);
}

std::string CosignedMessage(std::string_view text, uint64_t time_s) {
  return "cosignature/v1\ntime " + std::to_string(time_s) + "\n" + std::string(text);
}

Result<NoteSignature> ParseSignatureLine(std::string_view line) {
  const Status malformed(Code::kInvalid, Msg("a line of its signatures is malformed"));
  if (!line.starts_with(kSignatureMark)) return malformed;
  line.remove_prefix(kSignatureMark.size());
  const size_t space = line.find(' ');
  if (space == std::string_view::npos || !IsNoteKeyName(line.substr(0, space))) return malformed;
  const std::optional<std::string> bytes = FromBase64(line.substr(space + 1));
  if (!bytes || bytes->size() <= kKeyIdBytes) return malformed;
  return NoteSignature{std::string(line.substr(0, space)), ReadKeyId(*bytes),
                       bytes->substr(kKeyIdBytes)};
}

std::optional<GoodSignature> CheckNoteSignature(std::string_view text, std::string_view signature,
                                                const NoteKey& key) {
  if (key.type == NoteKeyType::kSigning) {
    if (!Ed25519Verifies(key.public_key, text, signature)) return std::nullopt;
    return GoodSignature{key, 0};
  }
  if (signature.size() < kCosignatureTimeBytes) return std::nullopt;
  const uint64_t time_s = ReadBigEndian64(signature);
  if (time_s > uint64_t{INT64_MAX} ||
      !Ed25519Verifies(key.public_key, CosignedMessage(text, time_s),
                       signature.substr(kCosignatureTimeBytes))) {
    return std::nullopt;
  }
  return GoodSignature{key, static_cast<int64_t>(time_s)};
}

}  // namespace

uint32_t NoteKey::Id() const {
  return ReadKeyId(AsBytes(Sha256({name, "\n", TypedKeyBytes(*this)})));
}

std::string NoteKey::Site() const { return PercentToBytes(name.substr(name.rfind('/') + 1)); }

std::string NoteKey::Institution() const {
  const size_t slash = name.rfind('/');
  return slash == std::string::npos ? std::string() : PercentToBytes(name.substr(0, slash));
}

std::string SiteKeyName(std::string_view institution, std::string_view site) {
  const std::string prefix =
      institution.empty() ? std::string() : PercentEncode(institution, kPlainInKeyNames) + "/";
  return prefix + PercentEncode(site, kPlainInKeyNames);
}

std::string FormatNoteKey(const NoteKey& key) {
  return key.name + "+" + ToHex(KeyIdBytes(key.Id())) + "+" + ToBase64(TypedKeyBytes(key));
}

Result<NoteKey> ParseNoteKey(std::string_view line) {
  const size_t name_end = line.find('+');
  const size_t id_end = line.find('+', name_end + 1);
  if (id_end == std::string_view::npos || !IsNoteKeyName(line.substr(0, name_end))) {
    return Status(Code::kInvalid, Msg("a public key has the form NAME+ID+KEY"));
  }
  const std::optional<std::string> bytes = FromBase64(line.substr(id_end + 1));
  if (!bytes || bytes->size() != 1 + kEd25519KeyBytes) {
    return Status(Code::kInvalid, Msg("the public key is not an Ed25519 key in Base 64"));
  }
  NoteKey key{std::string(line.substr(0, name_end)),
              static_cast<NoteKeyType>(static_cast<uint8_t>(bytes->front())), bytes->substr(1)};
  if (key.type != NoteKeyType::kSigning && key.type != NoteKeyType::kCosigning) {
    return Status(Code::kInvalid, Msg("the public key has an unknown type"));
  }
  if (FormatNoteKey(key) != line) {
    return Status(Code::kInvalid,
                  Msg("the id of the public key does not fit its name and its bytes"));
  }
  return key;
}

Result<std::vector<NoteKey>> ParseNoteKeys(std::string_view text) {
  std::vector<NoteKey> keys;
  for (size_t number = 1; !text.empty(); ++number) {
    std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (line.empty() || line.starts_with('#')) continue;
    ASSIGN_OR_RETURN(NoteKey key, ParseNoteKey(line).Prepend(Msg("line {}", {number})));
    if (std::ranges::find(keys, key) == keys.end()) keys.push_back(std::move(key));
  }
  return keys;
}

std::string FormatNote(const SignedNote& note) {
  std::string text = note.text + "\n";
  for (const NoteSignature& signature : note.signatures) {
    text.append(kSignatureMark).append(signature.name).append(" ");
    text.append(ToBase64(KeyIdBytes(signature.key_id) + signature.bytes)).append("\n");
  }
  return text;
}

Result<SignedNote> ParseNote(std::string_view text) {
  const auto refuse = [](const Msg& why) {
    return Status(Code::kInvalid, Msg("not a signed note: {}", {why}));
  };
  const auto is_control = [](char c) { return c != '\n' && static_cast<uint8_t>(c) < 0x20; };
  if (!IsUtf8(text) || std::ranges::any_of(text, is_control)) {
    return refuse(Msg("it has a control character, or is not UTF-8"));
  }
  const size_t blank = text.rfind("\n\n");
  if (blank == std::string_view::npos || blank + 2 == text.size() || !text.ends_with('\n')) {
    return refuse(Msg("it does not end with an empty line and lines of signatures"));
  }
  SignedNote note{std::string(text.substr(0, blank + 1)), {}};
  for (text.remove_prefix(blank + 2); !text.empty();) {
    if (note.signatures.size() == kNoteSignaturesMax)
      return refuse(Msg("it has more than {} signatures", {kNoteSignaturesMax}));
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(line.size() + 1);
    Result<NoteSignature> signature = ParseSignatureLine(line);
    if (!signature.ok()) return refuse(signature.status().what());
    note.signatures.push_back(*std::move(signature));
  }
  return note;
}

NoteSigner::NoteSigner(std::string name, NoteKeyType type, std::string_view seed)
    : secret_(seed), key_{std::move(name), type, secret_.PublicKey()} {}

NoteSignature NoteSigner::Sign(std::string_view text, int64_t time_s) const {
  NoteSignature signature{key_.name, key_.Id(), {}};
  if (key_.type == NoteKeyType::kSigning) {
    signature.bytes = secret_.Sign(text);
    return signature;
  }
  const auto time = static_cast<uint64_t>(std::max<int64_t>(time_s, 0));
  AppendBigEndian64(&signature.bytes, time);
  signature.bytes += secret_.Sign(CosignedMessage(text, time));
  return signature;
}

Result<std::vector<GoodSignature>> VerifyNote(const SignedNote& note,
                                              std::span<const NoteKey> keys) {
  std::vector<GoodSignature> good;
  for (const NoteSignature& signature : note.signatures) {
    bool known = false;
    std::optional<GoodSignature> checked;
    // An id is short, so two keys of one name may share it.
    for (const NoteKey& key : keys) {
      if (checked || !signature.IsOf(key)) continue;
      known = true;
      checked = CheckNoteSignature(note.text, signature.bytes, key);
    }
    if (checked) good.push_back(*checked);
    if (known && !checked) {
      return Status(Code::kCorrupt, Msg("the signature of {} is wrong", {signature.name}));
    }
  }
  if (good.empty()) return Status(Code::kDenied, Msg("none of the known keys has signed the note"));
  return good;
}

}  // namespace kembar
