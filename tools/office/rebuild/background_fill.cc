// SPDX-License-Identifier: Apache-2.0
#include "tools/office/rebuild/background_fill.h"

#include <utility>

namespace kembar::office {

BackgroundFill::BackgroundFill(const client::LogHandle& handle, const restore::FilesCopy& copy,
                               files::OwnershipPlan arrangement, std::string dir,
                               restore::FileTrust* trust)
    : fetcher_(handle.log(), restore::NodesOf(handle, copy.found), client::Fetcher::kSilence,
               stop_.get_token()) {
  auto fill = [this, &copy, owners = std::move(arrangement), to = std::move(dir), trust] {
    const auto note = [this](uint64_t done, uint64_t total) {
      total_ = total;
      done_ = done;
    };
    return FillDirectory(&fetcher_, copy, owners, to, /*sync=*/true, note, trust);
  };
  result_ = std::async(std::launch::async, std::move(fill));
}

Result<std::vector<files::DocumentTrouble>> BackgroundFill::Finish(client::Audience* audience) {
  const restore::OnBytes show = ShowFilling(audience);
  while (result_.wait_for(client::Millis(200)) != std::future_status::ready) show(done_, total_);
  return result_.get();
}

}  // namespace kembar::office
