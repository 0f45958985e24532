// SPDX-License-Identifier: Apache-2.0
// protocols.h — which versions of Kembar work together. Each program speaks a range of protocols.
// Two programs work together if their ranges overlap. docs/reference/old-releases.md lists the
// protocols.
//
// A new protocol adds features. A feature is on in a log only if all its members speak that
// protocol. The oldest protocol is never raised, because every release must stay able to join.
//
// Thread-safety: pure functions and values.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"

namespace kembar {

// What a program says about itself.
struct Release {
  std::string version;
  uint32_t oldest_protocol = 0;
  uint32_t newest_protocol = 0;
  bool operator==(const Release&) const = default;
};

inline constexpr uint32_t kOldestProtocol = 1;
inline constexpr uint32_t kNewestProtocol = 6;
inline constexpr uint32_t kPacketsProtocol = 3;  // the first one whose links carry packets
Release ThisRelease();
// The programs that write log format 1 state no range. They work with no other release.
Release ReleaseOfFormat1(const std::string& version);

// kPrecondition and Cause::kVersionsDiffer if the two share no protocol. The message names both
// programs and their versions.
Status CheckTogether(const Msg& name, const Release& release, const Msg& other_name,
                     const Release& other);

// The `storage` of a table that was recorded in log format 1. No table of a server has this one.
inline constexpr char kConvertedStorage[] = "format 1";

struct Feature {
  std::string_view name;  // for programs, such as "kept-keys"
  uint32_t protocol;      // the first protocol that has it
};
// Nodes erase contents of documents. An older one would ask for them for ever.
inline constexpr Feature kErasureFeature{"release", 4};
// One record holds the reports of both captures. An older node would miss that of the database.
inline constexpr Feature kJointReportsFeature{"joint-reports", 4};
// A drill may restore a sample of the files. An older node would show it as a whole one.
inline constexpr Feature kSampleDrillsFeature{"sample-drills", 5};
std::span<const Feature> Features();
// The members that keep a feature off; none: it is on. A member without a release, whose version is
// not known, keeps it off.
using Releases = std::map<std::string, std::optional<Release>>;
std::vector<std::string> MembersWithout(const Feature& feature, const Releases& members);

}  // namespace kembar
