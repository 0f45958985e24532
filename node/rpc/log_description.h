// SPDX-License-Identifier: Apache-2.0
// log_description.h — what a node says about a log beside the status of its replica, in the answer
// to Admin.Status.
//
// Thread-safety: any thread.
#pragma once

#include "kembar/v1/admin.pb.h"
#include "replicator/health/alarms/alarms.h"

namespace kembar {

void DescribeLog(const LogFacts& in, v1::LogStatus* out);

}  // namespace kembar
