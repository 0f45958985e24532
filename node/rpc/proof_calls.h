// SPDX-License-Identifier: Apache-2.0
// proof_calls.h — the answers to Prove and TreeProof of tender.proto. The caller has checked the
// right to read `log`.
//
// Thread-safety: may be called from any thread.
#pragma once

#include <string>

#include "kembar/v1/tender.pb.h"
#include "node/rpc/services.h"

namespace kembar {

// Returns the whole file.
Result<std::string> ProvePackage(const ServiceParts& parts, const std::string& log,
                                 const v1::ProveRequest& request);

Status ProveTree(const ServiceParts& parts, const std::string& log,
                 const v1::TreeProofRequest& request, v1::TreeProofResponse* response);

}  // namespace kembar
