// SPDX-License-Identifier: Apache-2.0
// identity.h — the name of a machine or a person, as certificates and records write it.
//
// Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "replicator/base/status.h"

namespace kembar {

inline constexpr std::string_view kIdentityScheme = "spiffe://";
inline constexpr size_t kIdentityPartBytesMax = 200;  // limits `institution` and `name`

struct Identity {
  enum class Kind : uint8_t { kNode, kAgent, kPerson };

  std::string institution;  // "tebo.go.id"
  Kind kind = Kind::kPerson;
  std::string name;  // a node has the same name as in its configuration

  std::string ToString() const;  // returns the identity as a URI
  bool operator==(const Identity&) const = default;
};

// "spiffe://INSTITUTION/node|agent|person/NAME".
Result<Identity> ParseIdentity(std::string_view uri);

}  // namespace kembar
