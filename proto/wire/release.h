// SPDX-License-Identifier: Apache-2.0
// release.h — what programs say about their versions (replicator/schema/protocols.h), in messages.
//
// Thread-safety: pure functions.
#pragma once

#include "kembar/v1/admin.pb.h"
#include "kembar/v1/replication.pb.h"
#include "replicator/schema/protocols.h"

namespace kembar {

void ToProto(const Release& in, v1::Release* out);
Release FromProto(const v1::Release& in);

void ToProto(const Release& in, v1::LinkHello* out);
Release ReleaseOf(const v1::LinkHello& hello);
Release ReleaseOf(const v1::StatusResponse& status);

}  // namespace kembar
