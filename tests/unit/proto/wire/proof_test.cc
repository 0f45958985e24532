// SPDX-License-Identifier: Apache-2.0
// The fields of a backlog, as released programs read them.
#include "proto/wire/proof.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "replicator/base/cause.h"
#include "replicator/health/evidence/reports.h"

namespace kembar {
namespace {

// Released programs take `left_bytes` for the initial sync.
TEST(BacklogFields, LeftBytesAreSetOnlyWithoutARecoveryPoint) {
  const UploadBacklog backlog{9, 7, true, Cause::kBacklog};
  for (const int64_t recovery_point_us : {0, 1'000'000}) {
    const uint64_t left_bytes = recovery_point_us == 0 ? backlog.bytes : 0;
    v1::LogProof sent;
    ToProto(LogProof{.captures = {{.time_us = recovery_point_us, .backlog = backlog}}}, &sent);
    EXPECT_EQ(sent.captures(0).left_bytes(), left_bytes);
    EXPECT_EQ(FromProto(sent).captures.at(0).backlog, backlog);

    const std::string report =
        EncodeCaptureReport({.until_us = recovery_point_us, .backlog = backlog});
    EXPECT_EQ(nlohmann::json::parse(report).value("left_bytes", uint64_t{0}), left_bytes);
    EXPECT_EQ(DecodeCaptureReport(report).value_or(CaptureReport{}).backlog, backlog);
  }
}

}  // namespace
}  // namespace kembar
