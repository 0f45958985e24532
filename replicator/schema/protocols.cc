// SPDX-License-Identifier: Apache-2.0
#include "replicator/schema/protocols.h"

#include <algorithm>

#include "replicator/base/cause.h"

namespace kembar {
namespace {

constexpr size_t kVersionBytesMax = 64;

constexpr MsgPattern kNoCommonProtocol =
    MsgPattern("the versions cannot work together: {}, and {}");

Msg NameWithVersion(const Msg& name, const Release& release) {
  std::string version = release.version.substr(0, kVersionBytesMax);
  std::ranges::replace_if(
      version, [](char c) { return c < ' ' || c > '~'; }, '?');
  const std::string oldest = std::to_string(release.oldest_protocol);
  const std::string newest = std::to_string(release.newest_protocol);
  const Msg detail =
      oldest == newest ? Msg("protocol {}", {oldest}) : Msg("protocols {} to {}", {oldest, newest});
  return Msg("{} has version {} ({})", {name, version, detail});
}

}  // namespace

Release ThisRelease() { return {KEMBAR_VERSION, kOldestProtocol, kNewestProtocol}; }

Status CheckTogether(const Msg& name, const Release& release, const Msg& other_name,
                     const Release& other) {
  if (std::max(release.oldest_protocol, other.oldest_protocol) <=
      std::min(release.newest_protocol, other.newest_protocol)) {
    return {};
  }
  const bool other_is_older = other.newest_protocol < release.newest_protocol;
  return Status(Code::kPrecondition,
                Msg(kNoCommonProtocol,
                    {NameWithVersion(name, release), NameWithVersion(other_name, other)}),
                Msg("upgrade {}", {other_is_older ? other_name : name}))
      .Because(Cause::kVersionsDiffer);
}

std::string VersionsNamedIn(std::string_view text) {
  const std::string_view words =
      kNoCommonProtocol.english.substr(0, kNoCommonProtocol.english.find('{'));
  const size_t at = text.find(words);
  return std::string(at == text.npos ? text : text.substr(at + words.size()));
}

}  // namespace kembar
