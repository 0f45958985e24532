// SPDX-License-Identifier: Apache-2.0
// keys.h — the keys of notify.toml, for its reader and for docs/reference/files.md.
//
// Several keys take values of more than one type, so these are no ConfigKeys.
//
// Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace kembar::notify {

enum class NotifierSection : uint8_t { kTop, kMail, kWebhook };

struct NotifierKey {
  NotifierSection section;
  std::string_view name, by_default, range, help;
};
std::span<const NotifierKey> NotifierKeys();

}  // namespace kembar::notify
