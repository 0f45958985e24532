// SPDX-License-Identifier: Apache-2.0
// catalog.h — the lists of packages that pages and statements show.
//
// Reading all packages of a large log takes seconds. So a thread of its own reads them when they
// are asked for, and each caller says how long it can wait. A list that was slow to read is used
// again for ten times as long. Memory: the lists that were asked for last, with up to 200,000
// packages together.
//
// Thread-safety: any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "node/content/ledgers.h"
#include "node/engine/engine.h"
#include "node/service/mutex.h"
#include "node/service/workers.h"
#include "node/view/tenders.h"

namespace kembar {

struct TenderList {
  int64_t read_us = 0;  // when the reading began
  std::vector<TenderInfo> tenders;
};
using SharedTenders = std::shared_ptr<const TenderList>;

struct TenderWish {
  uint64_t as_of = 0;   // up to this record; 0: all that are committed
  int64_t wait_ms = 0;  // after this time an older list is taken, if there is one
  int64_t age_ms = 0;   // a list of this age is good enough
};

class Catalog {
 public:
  // The engine and the ledgers must outlive this object. `certified`: see LogSight.
  Catalog(std::string node, Engine* engine, const Ledgers* ledgers, bool certified)
      : node_(std::move(node)), engine_(engine), ledgers_(ledgers), certified_(certified) {}
  ~Catalog() { Stop(); }

  // The log with all records that are committed here.
  Result<LogSight> Sight(const std::string& log) const;
  LogSight Sight(const std::string& log, const ReplicaStatus& status) const;
  std::vector<std::string> Logs() const { return engine_->Logs(); }

  // kTimeout: there is no list yet, but it is being read.
  Result<SharedTenders> Tenders(const std::string& log, const TenderWish& wish);
  // Ends every wait. It may be called again.
  void Stop();

 private:
  using Key = std::pair<std::string, uint64_t>;  // the log, and as_of
  struct Entry {
    SharedTenders list;
    Status failure;                 // of the last reading
    uint64_t asked = 0;             // how many readings were asked for
    uint64_t begun = 0, ended = 0;  // and how many of them have begun and ended
    int64_t ended_ms = 0, took_ms = 0, used_ms = 0;
  };
  void Read(const Key& key, const std::shared_ptr<Entry>& entry);
  Result<SharedTenders> ReadList(const Key& key) const;
  void MakeRoom() REQUIRES(mutex_);

  const std::string node_;
  Engine* const engine_;
  const Ledgers* const ledgers_;
  const bool certified_;
  std::atomic<bool> stopping_{false};
  Mutex mutex_;  // also guards the entries themselves
  CondVar ended_;
  std::map<Key, std::shared_ptr<Entry>> entries_ GUARDED_BY(mutex_);
  EventLoop thread_{"kembar-catalog"};
};

}  // namespace kembar
