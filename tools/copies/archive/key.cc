// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/archive/key.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <climits>
#include <memory>
#include <utility>
#include <vector>

#include "replicator/base/bytes.h"
#include "replicator/base/check.h"
#include "replicator/base/utf8.h"

namespace kembar::archive {
namespace {

// Crockford's base 32 has no I, L and O, which people take for digits.
constexpr std::string_view kPaperAlphabet = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";
constexpr std::string_view kPaperHeading = "KEMBAR-ARCHIVE-KEY-1";
constexpr size_t kPaperLines = 4;
constexpr size_t kLineSecretBytes = ArchiveKey::kBytes / kPaperLines;
constexpr size_t kLineSigns = 16;

// CRC-16/CCITT-FALSE over the line's number and its bytes. It finds every mistake in up to three
// neighbouring signs, and lines that have changed places.
std::string LineCheck(size_t line, std::string_view bytes) {
  unsigned crc = 0xffff;
  for (const char c : static_cast<char>(line) + std::string(bytes)) {
    crc ^= unsigned{static_cast<uint8_t>(c)} << 8;
    for (int bit = 0; bit < 8; ++bit)
      crc = (crc << 1 ^ ((crc & 0x8000) != 0 ? 0x1021U : 0U)) & 0xffff;
  }
  return {static_cast<char>(crc >> 8), static_cast<char>(crc)};
}

// Cuts values of `from` bits into values of `to` bits, the highest bits first.
std::string Regroup(std::string_view values, unsigned from, unsigned to) {
  std::string out;
  unsigned held = 0, bits = 0;
  for (const char value : values) {
    held = held << from | static_cast<uint8_t>(value);
    for (bits += from; bits >= to; bits -= to) {
      out += static_cast<char>(held >> (bits - to) & ((1U << to) - 1));
    }
  }
  return out;
}

// Keeps the signs that count, and spells them as the alphabet does.
std::string PlainSigns(std::string_view typed) {
  std::string signs;
  for (char c : typed) {
    if (c >= 'a' && c <= 'z') c = static_cast<char>(c - 'a' + 'A');
    if (c == ' ' || c == '\t' || c == '\r' || c == '-') continue;
    signs += c == 'O' ? '0' : c == 'I' || c == 'L' ? '1' : c;
  }
  return signs;
}

// The lines with signs of the key. The whole key may also be typed on one line.
std::vector<std::string> TypedLines(std::string_view text) {
  const std::string heading = PlainSigns(kPaperHeading);
  std::vector<std::string> lines;
  std::string all;
  while (!text.empty()) {
    const std::string_view typed = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), typed.size() + 1));
    std::string line = PlainSigns(typed.substr(0, typed.find('#')));
    if (line.starts_with(heading)) line.erase(0, heading.size());
    all += line;
    if (!line.empty()) lines.push_back(std::move(line));
  }
  if (all.size() != kPaperLines * kLineSigns) return lines;
  lines.clear();
  for (size_t at = 0; at < all.size(); at += kLineSigns)
    lines.push_back(all.substr(at, kLineSigns));
  return lines;
}

using CipherContext = std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)>;

// Encrypts or decrypts `in` into `out`, which has room for as many bytes. The tag is left to do.
CipherContext RunCipher(const Digest& key, uint64_t part, bool encrypt, std::string_view in,
                        char* out) {
  std::string nonce(4, '\0');
  AppendBigEndian64(&nonce, part);
  CipherContext context(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
  CHECK(context != nullptr && in.size() <= INT_MAX);
  CHECK(EVP_CipherInit_ex(context.get(), EVP_aes_256_gcm(), nullptr, key.data(),
                          reinterpret_cast<const uint8_t*>(nonce.data()), encrypt ? 1 : 0) == 1);
  int size = 0;
  CHECK(in.empty() || EVP_CipherUpdate(context.get(), reinterpret_cast<uint8_t*>(out), &size,
                                       reinterpret_cast<const uint8_t*>(in.data()),
                                       static_cast<int>(in.size())) == 1);
  return context;
}

bool EndCipher(const CipherContext& context) {
  uint8_t unused = 0;  // GCM keeps no bytes back
  int size = 0;
  return EVP_CipherFinal_ex(context.get(), &unused, &size) == 1;
}

}  // namespace

ArchiveKey::ArchiveKey(std::string secret) : secret_(std::move(secret)) {
  CHECK(secret_.size() == kBytes);
}

Result<ArchiveKey> ArchiveKey::FromPaper(std::string_view text) {
  ASSIGN_OR_RETURN(text, TextOfFile(text));
  const std::vector<std::string> lines = TypedLines(text);
  if (lines.size() != kPaperLines) {
    return Status(Code::kInvalid, Msg("this is not the key of an archive"),
                  Msg("a key has four lines of sixteen letters and digits"));
  }
  std::string secret;
  for (size_t line = 1; line <= kPaperLines; ++line) {
    std::string values;
    for (const char sign : lines[line - 1]) values += static_cast<char>(kPaperAlphabet.find(sign));
    const std::string bytes = Regroup(values, 5, 8);
    const std::string own = bytes.substr(0, kLineSecretBytes);
    if (values.size() != kLineSigns || values.find('\xff') != values.npos ||
        bytes != own + LineCheck(line, own)) {
      return Status(Code::kInvalid, Msg("line {} of the key's four lines has a mistake", {line}),
                    Msg("compare it with the paper"));
    }
    secret += own;
  }
  return ArchiveKey(std::move(secret));
}

std::string ArchiveKey::Paper() const {
  std::string text = std::string(kPaperHeading) + "\n";
  for (size_t line = 1; line <= kPaperLines; ++line) {
    const std::string own = secret_.substr((line - 1) * kLineSecretBytes, kLineSecretBytes);
    size_t signs = 0;
    for (const char value : Regroup(own + LineCheck(line, own), 8, 5)) {
      text += kPaperAlphabet[static_cast<uint8_t>(value)];
      if (++signs % 4 == 0) text += signs == kLineSigns ? '\n' : ' ';
    }
  }
  return text;
}

std::string ArchiveKey::Fingerprint() const { return ToHex(Mac("fingerprint", "")).substr(0, 6); }

Digest ArchiveKey::Mac(std::string_view purpose, std::string_view data) const {
  const std::string text = std::string(purpose).append(1, '\0').append(data);
  Digest mac{};
  CHECK(HMAC(EVP_sha256(), secret_.data(), static_cast<int>(secret_.size()),
             reinterpret_cast<const uint8_t*>(text.data()), text.size(), mac.data(),
             nullptr) != nullptr);
  return mac;
}

ObjectCipher::ObjectCipher(const ArchiveKey& key, std::string_view header, std::string_view name)
    : key_(key.Mac("object", std::string(header).append(name))) {}

void ObjectCipher::Seal(uint64_t part, std::string_view plain, std::string* out) const {
  const size_t at = out->size();
  out->resize(at + plain.size() + kTagBytes);
  const CipherContext context = RunCipher(key_, part, /*encrypt=*/true, plain, out->data() + at);
  CHECK(EndCipher(context));
  CHECK(EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_GCM_GET_TAG, kTagBytes,
                            out->data() + at + plain.size()) == 1);
}

bool ObjectCipher::Open(uint64_t part, std::string_view sealed, std::string* plain) const {
  plain->clear();
  if (sealed.size() < kTagBytes) return false;
  plain->resize(sealed.size() - kTagBytes);
  std::string tag(sealed.substr(plain->size()));
  const CipherContext context =
      RunCipher(key_, part, /*encrypt=*/false, sealed.substr(0, plain->size()), plain->data());
  CHECK(EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_GCM_SET_TAG, kTagBytes, tag.data()) == 1);
  if (EndCipher(context)) return true;
  plain->clear();
  return false;
}

}  // namespace kembar::archive
