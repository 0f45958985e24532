// SPDX-License-Identifier: Apache-2.0
// occupant.h — who uses a restore's target. A command learns that from the target itself, before
// its first change. A name, a path or a host name proves nothing. Each kind of target has one
// inspection, and all give one of these answers.
//
// Thread-safety: values.
#pragma once

#include <cstdint>

namespace kembar::common {

enum class Occupant : uint8_t {
  kNone,     // nothing, or an earlier result of this command: it goes on
  kInUse,    // somebody works with it: only a repair of that user's own data may write there
  kEarlier,  // a copy of this office: it is replaced or set aside, if that was ordered
  kForeign,  // anything else: the command refuses, or sets it aside and says where
};

}  // namespace kembar::common
