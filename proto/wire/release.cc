// SPDX-License-Identifier: Apache-2.0
#include "proto/wire/release.h"

#include <algorithm>

namespace kembar {

void ToProto(const Release& in, v1::Release* out) {
  out->set_version(in.version);
  out->set_oldest_protocol(in.oldest_protocol);
  out->set_newest_protocol(in.newest_protocol);
}

Release FromProto(const v1::Release& in) {
  return {in.version(), in.oldest_protocol(), in.newest_protocol()};
}

void ToProto(const Release& in, v1::LinkHello* out) {
  out->set_program_version(in.version);
  out->set_protocol(in.oldest_protocol);
  out->set_newest_protocol(in.newest_protocol);
}

Release ReleaseOf(const v1::LinkHello& hello) {
  return {hello.program_version(), hello.protocol(),
          std::max(hello.protocol(), hello.newest_protocol())};
}

// Only version 0.1.0 states no range.
Release ReleaseOf(const v1::StatusResponse& status) {
  return status.has_release() ? FromProto(status.release()) : Release{status.version(), 1, 1};
}

}  // namespace kembar
