// SPDX-License-Identifier: Apache-2.0
// json_text.h — how payloads write a JSON text. Only what JSON requires to be escaped is escaped,
// so that equal values have equal bytes.
//
// Pure functions.
#pragma once

#include <string>
#include <string_view>

namespace kembar {

// Appends `text` in quotes. Bytes above 127 are not changed.
void AppendJsonText(std::string_view text, std::string* out);

// How many characters at the beginning of `text` JSON does not require to be escaped.
size_t PlainJsonBytes(std::string_view text);

}  // namespace kembar
