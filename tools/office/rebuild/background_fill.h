// SPDX-License-Identifier: Apache-2.0
// background_fill.h — writes the files of an office while the caller restores its database.
//
// Thread-safety: it belongs to one thread, and has one of its own.
#pragma once

#include <atomic>
#include <cstdint>
#include <future>
#include <stop_token>
#include <string>
#include <vector>

#include "tools/office/rebuild/directory_builder.h"

namespace kembar::office {

class BackgroundFill {
 public:
  // Begins the work of FillDirectory, with syncs. `copy` must stay as it is until that has ended.
  BackgroundFill(const client::LogHandle& handle, const restore::FilesCopy& copy,
                 files::OwnershipPlan arrangement, std::string dir, restore::FileTrust* trust);
  // Stops the work, and waits for that.
  ~BackgroundFill() { stop_.request_stop(); }

  // Shows the progress until all is on the disk, and returns what is missing. Call it once.
  Result<std::vector<files::DocumentTrouble>> Finish(client::Audience* audience);

 private:
  std::stop_source stop_;
  client::Fetcher fetcher_;
  std::atomic<uint64_t> done_ = 0, total_ = 0;
  std::future<Result<std::vector<files::DocumentTrouble>>> result_;  // its thread uses all above
};

}  // namespace kembar::office
