// SPDX-License-Identifier: Apache-2.0
// erasure.h — the steps with which people order, sign and cancel an erasure of contents
// (docs/more/release.md). The nodes check each step, and decide by themselves.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "kembar/v1/release.pb.h"
#include "tools/common/client/log_handle.h"

namespace kembar::copies {

struct ErasureRequest {
  std::string path;  // below the uploads folder
  int64_t older_than_s = 0;
  std::string reason;
};
// Asks `site` what an order would erase. It changes nothing.
Result<v1::PlanReleaseResponse> PreviewErasure(const client::LogHandle& handle,
                                               const client::NodeView& site,
                                               const ErasureRequest& wish);
// Appends an order, a signature or a cancellation under the name of this person.
Status AppendErasureRecord(const client::LogHandle& handle, const v1::ReleaseRecord& record);

// What the order concerns, as `site` finds it in its own records. The answer has one erasure.
Result<v1::ListReleasesResponse> FetchErasureDetails(const client::LogHandle& handle,
                                                     const client::NodeView& site,
                                                     const std::string& id);
// Signs exactly the order that the person has seen.
Status SignErasureOrder(const client::LogHandle& handle, const client::NodeView& site,
                        const v1::ReleaseInfo& seen);

struct CancelledErasure {
  std::vector<std::string> sites;  // these will never carry the order out
  Status error;                    // why another site may, or has done so already
};
// Tells every site, because a primary could hide the record. It fails if none has taken it.
Result<CancelledErasure> CancelErasureOrder(const client::LogHandle& handle, const std::string& id,
                                            const std::string& reason);

// The answers of the site of handle.at(), or else of all sites. It warns of those that give none.
Result<std::vector<v1::ListReleasesResponse>> AskForErasures(const client::LogHandle& handle);

// One order, as all sites that have answered tell it.
struct ErasureAtSites {
  v1::ReleaseInfo all;  // it is done only if it is done at each of them
  std::vector<std::pair<std::string, v1::ReleaseInfo>> sites;
};
// The oldest comes first. Pure.
std::vector<ErasureAtSites> JoinErasures(const std::vector<v1::ListReleasesResponse>& answers);

}  // namespace kembar::copies
