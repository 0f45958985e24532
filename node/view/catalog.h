// SPDX-License-Identifier: Apache-2.0
// catalog.h — the lists of packages that pages and statements show.
//
// The current list comes from the stored summaries. Each caller reads it itself, and nothing is
// kept. A list as of an earlier record takes a pass over the whole index. So a thread of its own
// reads it, and each caller says how long it can wait. If it was slow to read, it is used again for
// ten times as long. Memory: the earlier lists that were asked for last, with up to 200,000
// packages together.
//
// Thread-safety: any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/content/ledgers.h"
#include "node/engine/engine.h"
#include "node/service/mutex.h"
#include "node/service/workers.h"
#include "node/view/tender_list.h"

namespace kembar {

using SharedTenders = std::shared_ptr<const std::vector<TenderInfo>>;

class PackageCatalog {
 public:
  // The engine, the ledgers and the summaries must outlive this object. For the last two arguments,
  // see LogReadContext.
  PackageCatalog(std::string node, Engine* engine, const DocumentLedgers* ledgers, bool certified,
                 SummaryStore* summaries)
      : node_(std::move(node)),
        engine_(engine),
        ledgers_(ledgers),
        certified_(certified),
        summaries_(summaries) {}
  ~PackageCatalog() { Stop(); }

  // The log with all records that are committed here.
  Result<LogReadContext> ReadContext(const std::string& log) const;
  LogReadContext ReadContext(const std::string& log, const ReplicaStatus& status) const;
  std::vector<std::string> Logs() const { return engine_->Logs(); }
  // Unlike ReadContext, this waits for no write to the disk. Nothing: there is no such account.
  Result<std::optional<Account>> AccountOf(const std::string& log, const std::string& name) const;

  // Both leave out the packages that the mapping has regrouped.
  // The list of exactly this context. kTimeout: the summaries are being built.
  Result<SharedTenders> Current(const LogReadContext& context, const PageSettings& settings,
                                int64_t wait_ms) const;
  // The list up to this record. kTimeout: there is none yet, but it is being read.
  Result<SharedTenders> Earlier(const std::string& log, uint64_t as_of, int64_t wait_ms);
  // Ends every wait. It may be called again.
  void Stop();

 private:
  using Key = std::pair<std::string, uint64_t>;  // the log, and as_of
  // Callers share readings (request coalescing): ended <= begun <= asked <= begun + 1, so at most
  // one reading of a key waits for the thread.
  struct Entry {
    SharedTenders list;
    Status failure;                 // of the last reading
    uint64_t asked = 0;             // how many readings were asked for
    uint64_t begun = 0, ended = 0;  // and how many of them have begun and ended
    int64_t ended_ms = 0, took_ms = 0, used_ms = 0;
  };
  void Read(const Key& key, const std::shared_ptr<Entry>& entry);
  Result<SharedTenders> ReadList(const Key& key) const;
  void EvictLists() REQUIRES(mutex_);

  const std::string node_;
  Engine* const engine_;
  const DocumentLedgers* const ledgers_;
  const bool certified_;
  SummaryStore* const summaries_;
  std::atomic<bool> stopping_{false};
  Mutex mutex_;  // also guards the entries themselves
  CondVar ended_;
  std::map<Key, std::shared_ptr<Entry>> entries_ GUARDED_BY(mutex_);
  EventLoop thread_{"kembar-catalog"};
};

}  // namespace kembar
