// SPDX-License-Identifier: Apache-2.0
// foreign_files.h — preserves files that a repair would replace in a folder whose owner is not
// known.
//
// Thread-safety: none.
#pragma once

#include <string>
#include <vector>

#include "tools/common/client/audience.h"
#include "tools/common/files/fetch.h"
#include "tools/common/target/signs.h"

namespace kembar::common {

// Does nothing in a folder of this office. Elsewhere, each file that has another content than its
// document gets a second name below `dir`/.kembar-aside…, and the audience is told where.
Status KeepForeignFiles(const TargetInspection& inspection, const std::string& dir,
                        const std::vector<files::PlacedDocument>& documents,
                        client::Audience* audience);

}  // namespace kembar::common
