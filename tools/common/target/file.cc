// SPDX-License-Identifier: Apache-2.0
#include "tools/common/target/file.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>

#include "node/service/fd.h"
#include "node/service/files.h"

namespace kembar::common {

Status CheckFileIsFree(const std::string& path, const IsOwnResult& is_own) {
  constexpr off_t kStartBytes = 256;
  struct stat facts {};
  if (::stat(path.c_str(), &facts) != 0 || !S_ISREG(facts.st_mode) || facts.st_size == 0) return {};
  const Fd file(::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  if (!file.ok()) return SystemError(Msg("open {}", {path}));
  std::string start;
  const auto size = static_cast<size_t>(std::min(facts.st_size, kStartBytes));
  ASSIGN_OR_RETURN(const bool whole, ReadAt(file.get(), path, 0, size, &start));
  if (whole && is_own(start)) return {};
  return {Code::kExists,
          Msg("{} exists, and is no earlier result of this command; nothing was changed", {path}),
          Msg("name another file")};
}

}  // namespace kembar::common
