// SPDX-License-Identifier: Apache-2.0
#include "replicator/schema/protocols.h"

#include <algorithm>

#include "replicator/base/cause.h"
#include "replicator/schema/released_phrases.h"

namespace kembar {
namespace {

constexpr size_t kVersionBytesMax = 64;

constexpr Feature kFeatures[] = {
    // A primary keeps the keys of a control record that it does not know. Later features store
    // their settings in such keys, and a primary of protocol 1 would drop them.
    {"kept-keys", 2},
    // A link waits for a record as long as its bytes arrive. Protocol 1 waits for 5 seconds.
    {"slow-records", 2},
    // Nodes tell each other of damage and repair it. A mirror can leave a gap for lost records.
    {"repairs", 2},
    // A link sends small pieces by priority, compresses new records, and goes on after a cut.
    {"packets", kPacketsProtocol},
    // A primary sends signed checkpoints, and its mirrors cosign them.
    {"checkpoints", 3},
    kErasureFeature,
    kJointReportsFeature,
    kSampleDrillsFeature,
};

Msg NameWithVersion(const Msg& name, const Release& release) {
  std::string version = release.version.substr(0, kVersionBytesMax);
  std::ranges::replace_if(
      version, [](char c) { return c < ' ' || c > '~'; }, '?');
  const std::string oldest = std::to_string(release.oldest_protocol);
  const std::string newest = std::to_string(release.newest_protocol);
  Msg detail =
      oldest == newest ? Msg("protocol {}", {oldest}) : Msg("protocols {} to {}", {oldest, newest});
  if (release.newest_protocol == 0) detail = Msg("log format 1");
  return Msg("{} has version {} ({})", {name, version, detail});
}

}  // namespace

Release ThisRelease() { return {KEMBAR_VERSION, kOldestProtocol, kNewestProtocol}; }

Release ReleaseOfFormat1(const std::string& version) { return {version, 0, 0}; }

Status CheckTogether(const Msg& name, const Release& release, const Msg& other_name,
                     const Release& other) {
  if (std::max(release.oldest_protocol, other.oldest_protocol) <=
      std::min(release.newest_protocol, other.newest_protocol)) {
    return {};
  }
  const bool other_is_older = other.newest_protocol < release.newest_protocol;
  const bool converts = std::min(release.newest_protocol, other.newest_protocol) == 0;
  return Status(Code::kPrecondition,
                Msg(kNoCommonProtocol,
                    {NameWithVersion(name, release), NameWithVersion(other_name, other)}),
                Msg("upgrade {}{}",
                    {other_is_older ? other_name : name,
                     converts ? Msg(", and convert its data: kembard --config FILE --migrate")
                              : Msg()}))
      .Because(Cause::kVersionsDiffer);
}

std::span<const Feature> Features() { return kFeatures; }

std::vector<std::string> MembersWithout(const Feature& feature, const Releases& members) {
  std::vector<std::string> names;
  for (const auto& [name, release] : members) {
    if (!release || release->newest_protocol < feature.protocol) names.push_back(name);
  }
  return names;
}

}  // namespace kembar
