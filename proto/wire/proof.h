// SPDX-License-Identifier: Apache-2.0
// proof.h — the facts of the verdict (replicator/health/evidence/proof.h), as a status carries
// them.
//
// Pure functions.
#pragma once

#include "kembar/v1/admin.pb.h"
#include "replicator/health/evidence/proof.h"

namespace kembar {

void ToProto(const LogProof& in, v1::LogProof* out);
LogProof FromProto(const v1::LogProof& in);

}  // namespace kembar
