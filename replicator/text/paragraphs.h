// SPDX-License-Identifier: Apache-2.0
// paragraphs.h — puts the parts of a long answer together. Lines are broken only when they are
// printed (node/service/wrap_text.h).
//
// Pure.
#pragma once

#include <string_view>
#include <vector>

#include "replicator/base/msg.h"

namespace kembar {

// The parts that are not empty, with a blank line between them, and a line break at the end.
Msg Paragraphs(const std::vector<Msg>& parts);
Msg IndentedAfterFirstLine(const Msg& message, size_t indent);
// `marker`, the item, and a line break. Further lines of the item stand below its first word.
Msg ListItem(std::string_view marker, const Msg& item);
Msg NumberedList(const std::vector<Msg>& items);

}  // namespace kembar
