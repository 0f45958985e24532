// SPDX-License-Identifier: Apache-2.0
#include "node/store/small_file.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <fstream>
#include <sstream>

#include "node/service/fd.h"
#include "node/store/rocks_database.h"
#include "replicator/base/digest.h"

namespace kembar {
namespace {

std::string SealOf(std::string_view text) { return ToHex(Sha256({text})) + "\n"; }

}  // namespace

Status SaveSmallFile(const std::string& path, const std::string& text) {
  const std::string sealed = text + SealOf(text);
  const std::string fresh = path + ".new";
  const Fd fd(::open(fresh.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  if (fd.ok()) errno = ENOSPC;  // a short write sets no errno
  if (!fd.ok() ||
      ::write(fd.get(), sealed.data(), sealed.size()) != static_cast<ssize_t>(sealed.size()) ||
      ::fsync(fd.get()) != 0 || std::rename(fresh.c_str(), path.c_str()) != 0) {
    return FileError("write " + path, {errno, std::generic_category()});
  }
  return SyncParentDirectory(path);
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
