// SPDX-License-Identifier: Apache-2.0
#include "node/store/small_file.h"

#include <algorithm>

#include "node/service/files.h"
#include "replicator/base/digest.h"

namespace kembar {
namespace {

std::string SealOf(std::string_view text) { return ToHex(Sha256({text})) + "\n"; }

}  // namespace

Status SaveSmallFile(const std::string& path, const std::string& text) {
  return WriteFile(path, text + SealOf(text));
}

Result<std::string> LoadSmallFile(const std::string& path) {
  const Result<std::string> read = ReadFile(path);
  if (read.status().code() == Code::kNotFound)
    return Status(Code::kNotFound, Msg("{} is missing", {path}));
  // A file that cannot be read counts as damaged.
  if (!read.ok())
    return Status(Code::kCorrupt, Msg("{} is damaged", {path}) + ": " + read.status().what());
  const std::string& sealed = *read;
  const size_t seal_bytes = SealOf({}).size();
  std::string text = sealed.substr(0, sealed.size() - std::min(sealed.size(), seal_bytes));
  if (sealed != text + SealOf(text)) return Status(Code::kCorrupt, Msg("{} is damaged", {path}));
  return text;
}

}  // namespace kembar
