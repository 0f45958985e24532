// SPDX-License-Identifier: Apache-2.0
#include "replicator/schema/percent.h"

#include <algorithm>

#include "replicator/base/bytes.h"
#include "replicator/base/check.h"
#include "replicator/base/utf8.h"
#include "replicator/schema/limits.h"

namespace kembar {
namespace {

constexpr std::string_view kPlainInPaths = "./";

bool IsPlain(char c, std::string_view also_plain) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
         c == '-' || also_plain.find(c) != std::string_view::npos;
}

// How many characters at the beginning are written as they are.
size_t PlainPart(std::string_view text, std::string_view also_plain) {
  const auto end =
      std::find_if_not(text.begin(), text.end(), [&](char c) { return IsPlain(c, also_plain); });
  return static_cast<size_t>(end - text.begin());
}

}  // namespace

std::string PercentEncode(std::string_view text, std::string_view also_plain) {
  std::string out;
  while (true) {
    const size_t plain = PlainPart(text, also_plain);
    out.append(text.substr(0, plain));
    text.remove_prefix(plain);
    if (text.empty()) return out;
    const Utf8Character character = FirstCharacter(text);
    const std::string_view bytes = text.substr(0, character.bytes);
    if (bytes.size() > 1 && !IsControlCharacter(character.code)) {
      out.append(bytes);
    } else {
      for (const char c : bytes) AppendPercent(c, &out);
    }
    text.remove_prefix(bytes.size());
  }
}

std::optional<std::string> PercentDecode(std::string_view text, std::string_view also_plain) {
  if (PlainPart(text, also_plain) == text.size()) return std::string(text);
  std::string out = PercentToBytes(text);
  if (PercentEncode(out, also_plain) != text) return std::nullopt;
  return out;
}

bool IsPlainPath(std::string_view path) {
  if (path.size() > kPathBytesMax || path.find('\0') != std::string_view::npos) return false;
  while (true) {
    const std::string_view part = path.substr(0, path.find('/'));
    if (part.empty() || part == "." || part == "..") return false;
    if (part.size() == path.size()) return true;
    path.remove_prefix(part.size() + 1);
  }
}

std::string EncodePath(std::string_view path) {
  CHECK(IsPlainPath(path));
  return PercentEncode(path, kPlainInPaths);
}

std::optional<std::string> DecodePath(std::string_view encoded) {
  std::optional<std::string> path = PercentDecode(encoded, kPlainInPaths);
  return path && IsPlainPath(*path) ? path : std::nullopt;
}

}  // namespace kembar
