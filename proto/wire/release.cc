// SPDX-License-Identifier: Apache-2.0
#include "proto/wire/release.h"

#include <google/protobuf/unknown_field_set.h>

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

// A node of protocol 1 accepts only a hello whose `protocol` is 1. So that field has the oldest.
void ToProto(const Release& in, v1::LinkHello* out) {
  out->set_program_version(in.version);
  out->set_protocol(in.oldest_protocol);
  out->set_newest_protocol(in.newest_protocol);
}

// A node of log format 1 also says "protocol 1", but it sends no `run`.
Release ReleaseOf(const v1::LinkHello& hello) {
  if (hello.program_version() == "0.1.0" && hello.protocol() == 1 && hello.run().empty()) {
    return ReleaseOfFormat1(hello.program_version());
  }
  return {hello.program_version(), hello.protocol(),
          std::max(hello.protocol(), hello.newest_protocol())};
}

// A node of log format 1 tells its free disk space, or that there is none, as a number in field 9
// or 10. Protocol 1 has no such numbers.
Release ReleaseOf(const v1::StatusResponse& status) {
  if (status.has_release()) return FromProto(status.release());
  const google::protobuf::UnknownFieldSet& unknown =
      v1::StatusResponse::GetReflection()->GetUnknownFields(status);
  for (int i = 0; i < unknown.field_count(); ++i) {
    const int number = unknown.field(i).number();
    if (number == 9 || number == 10) return ReleaseOfFormat1(status.version());
  }
  return {status.version(), 1, 1};
}

}  // namespace kembar
