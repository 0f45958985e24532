// SPDX-License-Identifier: Apache-2.0
// frames.h — reads the records of a log as they are stored, for a copy outside the nodes.
//
// Thread-safety: may be called from many threads.
#pragma once

#include <algorithm>
#include <functional>
#include <string>

#include "tools/common/client/reader.h"

namespace kembar::history {

struct FrameRange {
  uint64_t from = 0, to = 0;  // `to` 0: up to the last committed record
  bool past_damage = false;   // records that the node cannot read are a gap, and no error
};

// Gives each record with its frame, and each gap, in the order of the log. Ends when one of the two
// returns false. `each` may take the frame away.
inline Status ReadFrames(client::NodeStubs* node, const std::string& log, const FrameRange& range,
                         const std::function<bool(v1::Record&)>& each,
                         const std::function<bool(const v1::LostRecords&)>& gap) {
  auto request = client::RequestFor<v1::ReadRequest>(log);
  request.set_from(range.from);
  request.set_to(range.to);
  request.set_with_frames(true);
  request.set_past_damage(range.past_damage);
  return client::ReadStream(
      node->log, &v1::Log::Stub::Read, request, [&](v1::ReadResponse& answer) {
        return (!range.past_damage || std::ranges::all_of(answer.lost(), gap)) &&
               std::ranges::all_of(*answer.mutable_records(), each);
      });
}

}  // namespace kembar::history
