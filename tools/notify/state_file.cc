// SPDX-License-Identifier: Apache-2.0
#include "tools/notify/state_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

#include "node/service/fd.h"
#include "node/service/files.h"

namespace kembar::notify {
namespace {

// This needs no inode, and seldom a new block. A crash may tear the text, and then an alarm is told
// twice.
Status OverwriteInPlace(const std::string& path, std::string_view text) {
  const Fd file(::open(path.c_str(), O_WRONLY | O_NOFOLLOW | O_CLOEXEC));
  if (!file.ok()) return SystemError(Msg::Plain(path));
  RETURN_IF_ERROR(WriteAt(file.get(), path, 0, text));
  const bool is_done = ::ftruncate(file.get(), static_cast<off_t>(text.size())) == 0 &&
                       ::futimens(file.get(), nullptr) == 0 && ::fsync(file.get()) == 0;
  return is_done ? Status() : SystemError(Msg::Plain(path));
}

}  // namespace

// The spare file exists only while it is the newer one.
Result<std::string> StateFile::Read() const {
  if (spare.empty()) return ReadFileIfAny(path);
  const Result<std::string> newer = ReadFile(spare);
  return newer.ok() ? newer : ReadFileIfAny(path);
}

Status StateFile::Write(std::string_view text) const {
  Status written = WriteFile(path, text);
  if (!written.ok() && !spare.empty() && WriteFile(spare, text).ok()) return written;
  if (!written.ok()) OverwriteInPlace(path, text).IgnoreError();  // the first error tells why
  if (spare.empty() || ::unlink(spare.c_str()) == 0 || errno == ENOENT) return written;
  return SystemError(Msg::Plain(spare));
}

}  // namespace kembar::notify
