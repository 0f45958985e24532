// SPDX-License-Identifier: Apache-2.0
// file_names.h — the names of files as people know them. The log, JSON and commands keep the
// encoded paths of replicator/schema/percent.h.
//
// Pure.
#pragma once

#include <string>
#include <string_view>

#include "replicator/base/msg.h"

namespace kembar {

// "Penawaran%20CV.pdf" as "Penawaran CV.pdf". Control characters and bytes that are not UTF-8 stay
// encoded, so the result has none.
std::string ShownPath(std::string_view encoded);
// The same for all values of a sentence, which must be about encoded paths.
Msg WithShownPaths(const Msg& sentence);

}  // namespace kembar
