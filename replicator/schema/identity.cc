// SPDX-License-Identifier: Apache-2.0
// identity.cc — see identity.h.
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
  const Status wrong(Code::kInvalid, "it is not of the form spiffe://INSTITUTION/KIND/NAME",
                     "kinds are node, agent and person");
  if (!uri.starts_with(kIdentityScheme)) return wrong;
  uri.remove_prefix(kIdentityScheme.size());
  const size_t kind_at = uri.find('/');
  if (kind_at == std::string_view::npos) return wrong;
  const size_t name_at = uri.find('/', kind_at + 1);
  if (name_at == std::string_view::npos) return wrong;
  Identity identity{.institution = std::string(uri.substr(0, kind_at)),
                    .name = std::string(uri.substr(name_at + 1))};
  if (!IsPlainName(identity.institution, kIdentityPartBytesMax) ||
      !IsPlainName(identity.name, kIdentityPartBytesMax)) {
    return wrong;
  }
  const std::string_view kind = uri.substr(kind_at + 1, name_at - kind_at - 1);
  for (size_t i = 0; i < kIdentityKinds.size(); ++i) {
    if (kIdentityKinds.at(i) != kind) continue;
    identity.kind = static_cast<Identity::Kind>(i);
    return identity;
  }
  return wrong;
}

}  // namespace kembar
