// SPDX-License-Identifier: Apache-2.0
// protocols.h — which versions of Kembar work together. Each program speaks a range of protocols.
// Two programs work together if their ranges overlap. A release works with the one before it.
//
// Thread-safety: pure functions and values.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "replicator/base/status.h"

namespace kembar {

// What a program says about itself.
struct Release {
  std::string version;
  uint32_t oldest_protocol = 0;
  uint32_t newest_protocol = 0;
  bool operator==(const Release&) const = default;
};

inline constexpr uint32_t kOldestProtocol = 6;
inline constexpr uint32_t kNewestProtocol = 7;
Release ThisRelease();

// kPrecondition and Cause::kVersionsDiffer if the two share no protocol. The message names both
// programs and their versions.
Status CheckTogether(const Msg& name, const Release& release, const Msg& other_name,
                     const Release& other);
// Of a text with that message, the part that names the programs. It is for people.
std::string VersionsNamedIn(std::string_view text);

// The `storage` of a table that was recorded in log format 1. No table of a server has this one.
inline constexpr char kConvertedStorage[] = "format 1";

}  // namespace kembar
