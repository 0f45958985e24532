// SPDX-License-Identifier: Apache-2.0
// space_calls.h — reports a node's disk space: in Admin.Status, and as the answer to Tender.Space.
// The caller has checked the rights.
//
// Thread-safety: may be called from any thread.
#pragma once

#include <functional>
#include <string>

#include "kembar/v1/admin.pb.h"
#include "kembar/v1/tender.pb.h"
#include "node/rpc/services.h"

namespace kembar {

// `response` has its logs already.
void DescribeSpace(const NodeState& facts, v1::StatusResponse* response);

// `write` returns false when the caller has gone.
Status AnswerSpace(const ServiceParts& parts, const std::string& log,
                   const v1::SpaceRequest& request,
                   const std::function<bool(const v1::SpaceResponse&)>& write);

}  // namespace kembar
