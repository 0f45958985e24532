// SPDX-License-Identifier: Apache-2.0
#include "replicator/schema/identity.h"

#include <array>

#include "replicator/base/utf8.h"

namespace kembar {
namespace {

constexpr std::array<std::string_view, 3> kIdentityKinds = {"node", "agent", "person"};

}  // namespace

std::string Identity::ToString() const {
  return std::string(kIdentityScheme) + institution + "/" +
         std::string(kIdentityKinds.at(static_cast<size_t>(kind))) + "/" + name;
}

Result<Identity> ParseIdentity(std::string_view uri) {
  const Status wrong(Code::kInvalid, Msg("it is not of the form spiffe://INSTITUTION/KIND/NAME"),
                     Msg("kinds are node, agent and person"));
  if (!uri.starts_with(kIdentityScheme)) return wrong;
  uri.remove_prefix(kIdentityScheme.size());
  const std::string institution(uri.substr(0, uri.find('/')));
  uri.remove_prefix(institution.size());
  for (size_t i = 0; i < kIdentityKinds.size(); ++i) {
    const std::string kind = "/" + std::string(kIdentityKinds.at(i)) + "/";
    if (!uri.starts_with(kind) || !IsPlainName(institution, kIdentityPartBytesMax)) continue;
    const std::string name(uri.substr(kind.size()));
    if (!IsPlainName(name, kIdentityPartBytesMax)) break;
    return Identity{institution, static_cast<Identity::Kind>(i), name};
  }
  return wrong;
}

}  // namespace kembar
