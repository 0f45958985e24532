// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/send_queue.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "tools/common/files/known_files.h"

namespace kembar::documents {
namespace {

constexpr size_t kUploadsAtOnceMax = 256;  // more files than these are a bulk copy
// The oldest file gets a turn when the others have sent so many times as much as it did last, and
// at least so many bytes.
constexpr uint64_t kOthersPerOldest = 8, kOthersBytesLeast = uint64_t{16} << 20;

}  // namespace

std::vector<SendQueue::Place> SendQueue::Add(std::vector<std::string> paths,
                                             const std::vector<files::FileToCopy>& files,
                                             int64_t wall_ns) {
  std::list<File> added;
  std::vector<Place> places(files.size()), bulk, uploads;
  uint64_t together = 0;
  for (const size_t number : files::CopyOrder(files, wall_ns)) {
    const files::FileToCopy& file = files[number];
    together += file.bytes + files::kOpenBytes;
    const auto place = added.insert(
        added.end(), File{{std::move(paths[number]), file.bytes, together <= files::kUrgentBytes}});
    place->is_new =
        files.size() <= kUploadsAtOnceMax && file.mtime_ns > wall_ns - files::kNewFileNs;
    place->arrival = arrivals_++;
    places[number] = unsent_[place->arrival] = place;
    (place->is_new ? uploads : bulk).push_back(place);
  }
  // The smallest files keep the order of their paths, as in CopyOrder.
  std::ranges::stable_sort(
      uploads, {}, [](Place file) { return files::SizeClass(file->bytes) == 0 ? 0 : file->bytes; });
  Insert(bulk, &added);
  Insert(uploads, &added);
  return places;
}

// A file goes behind the uploads that are not larger, and behind at most as many bytes of other
// files as it has itself. Beyond kUploadsAtOnceMax, the uploads ahead count as such other files.
void SendQueue::Insert(std::span<const Place> files, std::list<File>* added) {
  auto place = order_.begin();
  size_t uploads_ahead = 0;
  uint64_t bulk_ahead = 0, together = 0;
  for (const auto file : files) {
    together += file->bytes;
    // Beside an upload, a bulk copy counts as one file.
    const uint64_t weight = file->is_new ? file->bytes : together;
    for (; place != order_.end(); ++place) {
      if (place->is_new && uploads_ahead < kUploadsAtOnceMax) {
        if (place->bytes > weight) break;
        ++uploads_ahead;
      } else {
        if (bulk_ahead + place->bytes + files::kOpenBytes > file->bytes) break;
        bulk_ahead += place->bytes + files::kOpenBytes;
      }
    }
    order_.splice(place, *added, file);
  }
}

void SendQueue::Erase(Place file) {
  unsent_.erase(file->arrival);
  order_.erase(file);
  if (order_.empty()) sent_by_oldest_ = sent_by_others_ = 0;
}

void SendQueue::CountSent(Place file, uint64_t bytes) {
  const bool is_oldest = !unsent_.empty() && unsent_.begin()->second == file;
  if (is_oldest) sent_by_oldest_ = bytes;
  sent_by_others_ = is_oldest ? 0 : sent_by_others_ + bytes + files::kOpenBytes;
}

void SendQueue::NoteRest(Place file, uint64_t bytes) {
  bytes = std::min(bytes, file->bytes);
  CountSent(file, file->bytes - bytes);
  file->bytes = bytes;
  if (!file->is_new) return;
  auto place = file;
  while (place != order_.begin() && std::prev(place)->bytes > bytes) --place;
  order_.splice(place, order_, file);
}

void SendQueue::NoteSent(Place file) {
  CountSent(file, file->bytes);
  unsent_.erase(file->arrival);
}

void SendQueue::Pause(Place file, uint64_t bytes) {
  file->paused = true;
  file->bytes = bytes;
  unsent_.erase(file->arrival);
}

void SendQueue::Resume(Place file) {
  file->paused = false;
  unsent_[file->arrival] = file;
}

std::vector<ReadyFile> SendQueue::Next(size_t most) const {
  const bool is_overdue =
      sent_by_others_ >= std::max(kOthersPerOldest * sent_by_oldest_, kOthersBytesLeast);
  const File* const oldest = is_overdue && !unsent_.empty() ? &*unsent_.begin()->second : nullptr;
  std::vector<ReadyFile> next;
  const auto offer = [&next](const ReadyFile& file) { next.push_back(file); };
  if (oldest != nullptr) offer(*oldest);
  for (auto file = order_.begin(); file != order_.end() && next.size() < most; ++file) {
    if (!file->paused && &*file != oldest) offer(*file);
  }
  return next;
}

}  // namespace kembar::documents
