// SPDX-License-Identifier: Apache-2.0
// replaced_files.h — shows how to restore the earlier versions of a package's files.
//
// Thread-safety: none.
#pragma once

#include <functional>
#include <string>

#include "tools/kembarctl/base/context.h"

namespace kembar::ctl {

// A list of {path, as_of, time, bytes, sha256, command}, the newest first. Each command writes into
// `dir`. After a warning it is null, because no restore must fail for it.
common::Json ReplacedFilesJson(const Context& context, const std::string& package,
                               const v1::AsOf& as_of, const std::string& dir,
                               const std::function<bool(const std::string& path)>& is_foreign);
std::string ReplacedFilesText(const common::Json& files);

// A list of {files, as_of, command}, for those files of a package that do not fit their rows while
// an earlier version does. After a warning it is null.
common::Json EarlierFilesJson(const Context& context, const v1::ShowPackageResponse& shown,
                              const v1::AsOf& as_of);
std::string EarlierFilesText(const common::Json& files);

}  // namespace kembar::ctl
