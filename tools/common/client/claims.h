// SPDX-License-Identifier: Apache-2.0
// claims.h — lets an uploader give up chunks for which it will append no record (Blob.Abandon).
//
// The uploader names itself in each call about chunks. When a half-sent file is gone, it says which
// chunks it still needs. The sites delete the others, unless somebody else needs them.
//
// Thread-safety: none; used by one thread.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <stop_token>
#include <string>

#include "kembar/v1/blob.pb.h"
#include "tools/common/client/follower.h"

namespace kembar::client {

class ChunkClaims {
 public:
  // Begins a new run of the uploader with this name. Only one program at a time may use a name.
  // What is sent before the first run cannot be given up.
  void BeginRun(const std::string& uploader);

  // For the calls Missing, Put and Ensure.
  const v1::UploadClaim& current() const { return request_.claim(); }
  // Gives up all chunks that this uploader has sent, also those of its earlier runs. `kept`
  // has the digests that it still needs: those of the files on their way, and those of each record
  // that is not acknowledged. A chunk that it asks for again later is safe again.
  void GiveUpAllBut(const std::set<std::string>& kept);
  // Call this often. It tells the primary what was given up, and repeats that now and then.
  Status Send(PrimaryFollower* follower, const std::stop_token& stop);

 private:
  v1::AbandonRequest request_;
  std::optional<Deadline> send_at_;  // nothing: no chunk was given up
};

// How many bytes of new contents fit at each member of the log, by the last Refresh of `cluster`.
// Nothing: no member has reported its free space.
std::optional<uint64_t> SpaceForContents(const Cluster& cluster, const std::string& log);

}  // namespace kembar::client
