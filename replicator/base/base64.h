// SPDX-License-Identifier: Apache-2.0
// base64.h — the standard Base 64 encoding with padding (RFC 4648, section 4), by OpenSSL.
//
// Pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace kembar {

std::string ToBase64(std::string_view bytes);
// Accepts only text that ToBase64 can write, so that no other text means the same bytes.
std::optional<std::string> FromBase64(std::string_view text);

}  // namespace kembar
