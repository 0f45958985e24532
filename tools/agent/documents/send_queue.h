// SPDX-License-Identifier: Apache-2.0
// send_queue.h — the order in which the files that are ready are sent to the sites.
//
// Among new uploads, the file with the fewest remaining bytes goes first, because that protects the
// most bids soonest. Behind a bulk copy, such as the initial sync, a file waits only for as many
// bytes as it has itself. The file that has waited longest gets a small share of the link, so that
// none waits for ever.
//
// Pure. Thread-safety: none.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "tools/common/files/copy_order.h"

namespace kembar::documents {

struct ReadyFile {
  std::string path;
  uint64_t bytes = 0;  // how much of it must still travel
  // It may be a bid, because neither it nor the files that came with it and go before it are large.
  bool urgent = false;
};

class SendQueue {
 public:
  struct File : ReadyFile {
    bool is_new = false;  // it was written in the last hour, and is no part of a bulk copy
    bool paused = false;
    uint64_t arrival = 0;  // counts the files in the order in which they were added
  };
  using Place = std::list<File>::iterator;  // valid until Erase

  // Adds files that became ready together, and returns their places in the order of `paths`.
  std::vector<Place> Add(std::vector<std::string> paths,
                         const std::vector<files::FileToCopy>& files, int64_t wall_ns);
  void Erase(Place file);

  // A part of the file was sent, and `bytes` remain.
  void NoteRest(Place file, uint64_t bytes);
  // Its last part was sent. It keeps its place until the sites have confirmed it.
  void NoteSent(Place file);
  // A paused file keeps its place, but is not offered. It starts again with all its `bytes`.
  void Pause(Place file, uint64_t bytes);
  void Resume(Place file);

  // The files to send next, at most `most`.
  std::vector<ReadyFile> Next(size_t most) const;
  const std::list<File>& files() const { return order_; }

 private:
  // Moves each of `files` from `added` into the queue. They keep their order among themselves.
  void Insert(std::span<const Place> files, std::list<File>* added);
  void CountSent(Place file, uint64_t bytes);

  std::list<File> order_;
  std::map<uint64_t, Place> unsent_;  // by arrival; without the paused files
  uint64_t arrivals_ = 0;
  // How many bytes the first of `unsent_` has sent in its last turn, and the other files since.
  uint64_t sent_by_oldest_ = 0, sent_by_others_ = 0;
};

}  // namespace kembar::documents
