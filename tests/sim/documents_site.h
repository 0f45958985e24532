// SPDX-License-Identifier: Apache-2.0
// documents_site.h — one site in the simulation of documents: its copies of the logs, its store of
// chunks, and what a crash takes away.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "replicator/content/exchange.h"
#include "replicator/content/ledger.h"
#include "tests/memory_store.h"
#include "tests/sim/documents.h"

namespace kembar::sim {

struct LogEntry {
  std::string frame;
  uint64_t epoch = 0;
  std::vector<Digest> chunks;  // of the document that it records
  Record record;               // without its payload
};
using SharedEntry = std::shared_ptr<const LogEntry>;
using LogEntries = std::vector<SharedEntry>;

// A site's copy of one log, kept in its Store.
class LogCopy {
 public:
  LogCopy(MemoryStore* store, std::string log) : store_(store), log_(std::move(log)) {}

  void Append(SharedEntry entry);
  void Cut(uint64_t after);
  const LogEntries& entries() const { return entries_; }
  uint64_t size() const { return entries_.size(); }
  uint64_t CommonWith(const LogCopy& other) const;  // so many records are the same

  uint64_t commit = 0;

 private:
  void Write(LogWrite write);

  MemoryStore* const store_;
  const std::string log_;
  LogEntries entries_;
  merkle::Frontier frontier_;
};

// What a site heard from another one, and what that was about.
struct Heard {
  int64_t made_us = 0;
  LogEntries entries;        // the other site's log at that time
  std::set<uint64_t> whole;  // the records whose chunks the other site held at that time
};

struct Site {
  explicit Site(std::string name_in);

  // ---- The disk ----
  struct Saved {
    LedgerPosition position;
    std::set<std::pair<Digest, uint64_t>> references;
  };
  void Save(const std::string& log, const LedgerStep& step, DocumentsMutant mutant);
  std::vector<Digest> Missing(const std::string& log, const std::vector<Digest>& digests,
                              DocumentsMutant mutant) const;
  bool HoldsAll(const std::string& log, const std::vector<Digest>& digests) const;
  void Put(const blob::ChunkId& id);                               // and reports it to the ledger
  void SetAside(const blob::ChunkId& id, DocumentsMutant mutant);  // likewise

  // ---- Life ----
  void Crash(bool lose_chunks, int64_t now_us);
  void Restart(DocumentsMutant mutant);

  const std::string name;
  MemoryStore store{"uuid"};
  std::map<std::string, LogCopy> logs;
  std::map<blob::ChunkId, bool> chunks;  // held; false: damaged, and nobody has noticed
  std::map<std::string, Saved> saved;
  bool disk_full = false;
  int64_t lost_us = 0;   // when it last lost a chunk
  int64_t wiped_us = 0;  // when it last lost all of them

  // What a crash takes away.
  struct Memory {
    blob::Exchange exchange;
    std::map<std::string, Ledger> ledgers;
    std::set<std::string> following;      // logs with a step under way
    std::map<std::string, Holding> sent;  // by log
    std::map<std::string, std::set<std::string>> sent_to;
    std::map<std::pair<std::string, std::string>, Heard> heard;  // by log and site
  };
  std::unique_ptr<Memory> memory;  // null: the site is down
  uint64_t life = 0;               // counts starts
};

}  // namespace kembar::sim
