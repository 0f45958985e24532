// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/left_out.h"

#include "node/service/files.h"
#include "replicator/base/escape.h"

namespace kembar::restore {

Status LeftOutFile::Begin() {
  ASSIGN_OR_RETURN(const std::string before, continues_ ? ReadFileIfAny(path_) : std::string());
  RETURN_IF_ERROR(WriteFile(path_, before, kPrivateFile));
  bytes_ = before.size();
  file_ = Fd(::open(path_.c_str(), O_WRONLY | O_NOFOLLOW | O_CLOEXEC));
  return file_.ok() ? Status() : SystemError(Msg("open {}", {path_}));
}

void LeftOutFile::Add(const RefusedPart& part) {
  if (failed_.ok() && !file_.ok()) failed_ = Begin();
  if (!failed_.ok()) return;
  const std::string sql =
      SqlComment(part.What()) + "\n" + SqlComment(part.reason) + "\n" + part.object.sql + "\n";
  failed_ = WriteAt(file_.get(), path_, bytes_, sql);
  bytes_ += sql.size();
}

Status LeftOutFile::Finish() const {
  RETURN_IF_ERROR(failed_);
  return !file_.ok() || ::fsync(file_.get()) == 0 ? Status() : SystemError(Msg("sync {}", {path_}));
}

}  // namespace kembar::restore
