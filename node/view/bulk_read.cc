// SPDX-License-Identifier: Apache-2.0
#include "node/view/bulk_read.h"

#include <atomic>
#include <chrono>
#include <future>
#include <span>
#include <utility>

#include "replicator/schema/items.h"

namespace kembar {

Status ReadMany(const Store& store, const std::string& log, ItemQuery query,
                const ManyVisitor& each, IndexRanges* unreadable) {
  constexpr uint64_t kWorthReading = 10'000;
  std::atomic<uint64_t> all{0};
  std::atomic<bool> going{true};
  const auto read = [&](IndexSet records) -> Status {
    for (auto some = records.TakeSome(); going && !some.empty(); some = records.TakeSome()) {
      for (std::span<const uint64_t> left(some); going && !left.empty();) {
        Status picked = store.Pick(log, left, [&](uint64_t, std::string_view frame) {
          left = left.subspan(1);
          going = each(frame, all);
          return going.load();
        });
        if (picked.ok()) break;
        if (picked.code() != Code::kCorrupt || unreadable == nullptr) return picked;
        unreadable->Add(left.front(), left.front());
        left = left.subspan(1);
      }
    }
    return {};
  };
  std::future<Status> reading;  // the read of the previous part
  Status status;
  IndexSet part;
  uint64_t found = 0;
  query.brief = true;
  // These are found quickly. Neighbours in the log have very different names, so each part would
  // read the same blocks again.
  const bool in_one_part =
      query.item_prefix == kAttachmentPrefix || query.item_prefix == kDocumentPrefix;
  const Status searched = ForEachVersion(store, log, query, [&](const ItemVersion& version) {
    part.Add(version.index);
    if (++found % kWorthReading != 0 || in_one_part) return true;
    if (reading.valid()) {
      if (reading.wait_for(std::chrono::seconds(0)) != std::future_status::ready) return true;
      status = reading.get();
    }
    if (!status.ok() || !going) return false;
    reading = std::async(std::launch::async, read, std::exchange(part, {}));
    return true;
  });
  all = found;
  if (reading.valid()) status = reading.get();
  RETURN_IF_ERROR(status);
  RETURN_IF_ERROR(searched);
  return going ? read(std::move(part)) : Status();
}

}  // namespace kembar
