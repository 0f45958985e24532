// SPDX-License-Identifier: Apache-2.0
#include "node/store/small_file.h"

#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <sstream>

#include "node/service/files.h"
#include "replicator/base/digest.h"

namespace kembar {
namespace {

std::string SealOf(std::string_view text) { return ToHex(Sha256({text})) + "\n"; }

}  // namespace

Status SaveSmallFile(const std::string& path, const std::string& text) {
  return WriteSynced(path, text + SealOf(text), 0600);
}

Result<std::string> LoadSmallFile(const std::string& path) {
  if (::access(path.c_str(), F_OK) != 0) return Status(Code::kNotFound, path + " is missing");
  std::ostringstream content;
  content << std::ifstream(path, std::ios::binary).rdbuf();
  const std::string sealed = content.str();
  const size_t seal_bytes = SealOf({}).size();
  std::string text = sealed.substr(0, sealed.size() - std::min(sealed.size(), seal_bytes));
  if (sealed != text + SealOf(text)) return Status(Code::kCorrupt, path + " is damaged");
  return text;
}

}  // namespace kembar
