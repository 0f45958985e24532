// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/left_out.h"

#include <cerrno>
#include <cstdio>

#include "node/service/files.h"
#include "replicator/base/escape.h"

namespace kembar::restore {

Status LeftOutFile::Begin() {
  if (!is_named_) {
    ASSIGN_OR_RETURN(const std::string before, continues_ ? ReadFileIfAny(path_) : std::string());
    RETURN_IF_ERROR(WriteFile(path_, before, kPrivateFile));
  }
  const int how = is_named_ ? O_CREAT | (continues_ ? 0 : O_TRUNC) : O_NOFOLLOW;
  file_ = Fd(::open(path_.c_str(), O_WRONLY | O_APPEND | O_CLOEXEC | how, 0666));
  return file_.ok() ? Status() : SystemError(Msg("open {}", {path_}));
}

void LeftOutFile::Add(const RefusedPart& part) {
  if (failed_.ok() && !file_.ok()) failed_ = Begin();
  if (!failed_.ok()) return;
  const std::string sql =
      SqlComment(part.What()) + "\n" + SqlComment(part.reason) + "\n" + part.object.sql + "\n";
  if (::dprintf(file_.get(), "%s", sql.c_str()) < 0)
    failed_ = SystemError(Msg("write {}", {path_}));
}

Status LeftOutFile::Finish() const {
  RETURN_IF_ERROR(failed_);
  // A pipe or a terminal cannot be synced.
  const bool synced = !file_.ok() || ::fsync(file_.get()) == 0 || errno == EINVAL;
  return synced ? Status() : SystemError(Msg("sync {}", {path_}));
}

}  // namespace kembar::restore
