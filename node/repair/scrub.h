// SPDX-License-Identifier: Apache-2.0
// scrub.h — reads all data of the node again and again, so that damage is found while another site
// still has a good copy. What it finds goes to Repairs.
//
// A pass reads the files of the three databases from the disk, then all records with their tree
// nodes, and then all packs. It begins when a third of `node.scrub_every_s` has passed since the
// last one began, and is paced to take another third. The file DATA/scrub says how far it has come.
// A node that has taken packs over begins a pass at once, because it has never read them.
//
// Thread-safety: every method from any thread; Start and Stop by one.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "node/repair/repairs.h"

namespace kembar {

struct ScrubOptions {
  std::string dir;                   // the data directory
  std::function<int64_t()> every_s;  // how old a reading may get
};

// How many bytes a second the scrub reads of a directory with `bytes`, whose oldest reading has
// this age.
uint64_t ScrubRate(uint64_t bytes, int64_t every_s, int64_t age_s);

class Scrub {
 public:
  // The stores, `engine` and `repairs` must outlive this object.
  Scrub(ScrubOptions options, Engine* engine, RocksStore* store, BlobStore* blobs, Repairs* repairs)
      : options_(std::move(options)),
        engine_(engine),
        store_(store),
        blobs_(blobs),
        repairs_(repairs) {}
  ~Scrub() { Stop(); }

  void Start();
  void Stop();

  // All data was read from the disk, or written to it, since this time.
  int64_t scrubbed_us() const { return scrubbed_us_; }

 private:
  enum Part : uint8_t { kLogFiles, kIndexFiles, kChunkFiles, kRecords, kChunks, kParts };

  // These run on the thread of `thread_`.
  void BeginPass();
  void Turn();
  Status Step();
  Status StepInRecords();
  bool Wait(size_t bytes);
  void Save();

  const ScrubOptions options_;
  Engine* const engine_;
  RocksStore* const store_;
  BlobStore* const blobs_;
  Repairs* const repairs_;
  std::atomic<int64_t> scrubbed_us_ = 0;

  // Only the thread of `thread_` uses these, until it is stopped.
  int64_t begun_us_ = 0;  // when this pass began; 0: none is under way
  unsigned part_ = kLogFiles;
  std::string
      place_;  // the last file, the log, or a place among the chunks; empty: the part has not begun
  uint64_t index_ = 0;         // the last record of that log that was read
  uint64_t last_ = 0;          // where that log ended when its turn came; 0: not known yet
  uint64_t bytes_ = 0;         // the size of the directory; 0: not measured in this pass
  int64_t read_until_us_ = 0;  // what was read so far is paid for at this time
  int64_t save_at_ms_ = 0;
  std::string failed_;  // the error that was logged last

  Mutex mutex_;
  CondVar wake_;
  bool stopping_ GUARDED_BY(mutex_) = false;
  EventLoop thread_{"kembar-scrub"};
};

}  // namespace kembar
