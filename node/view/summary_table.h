// SPDX-License-Identifier: Apache-2.0
// summary_table.h — the stored summaries of one log: one for each package, and a header that says
// up to which record they are right. docs/internals/formats.md has the format.
//
// SummaryUpdater writes them. They are never trusted as they are: the header names the log's Merkle
// root, and holds a checksum over all summaries. A table that fails the checksum is discarded, and
// the updater then rebuilds it.
//
// Thread-safety: an object belongs to one thread. Several may use the same log, but only one of
// them may write.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "node/view/tender_summary.h"
#include "replicator/log/fold.h"
#include "replicator/log/summary_store.h"

namespace kembar {

// The rows and documents that belong to no package.
struct LooseCounts {
  uint64_t rows = 0, documents = 0;
  uint64_t numbered_rows = 0;  // rows of tables of files, which belong to packages by numbers
  int64_t took_us = 0;         // to count them
  bool outdated = true;
  bool operator==(const LooseCounts&) const = default;
};

struct SummaryHeader {
  Applied applied;
  NameId basis = 0;       // see BasisOfSummaries
  uint64_t packages = 0;  // how many summaries there are
  uint64_t checksum = 0;  // the sum of their checksums
  bool damaged = false;   // some of them were made while the log had unreadable records
  LooseCounts loose = {};
  bool operator==(const SummaryHeader&) const = default;

  // Whether the log still has the records from which the summaries were made.
  Result<bool> Matches(const LogStore& store, const std::string& log) const;
};

// The checksum of a summary, without its row keys.
uint64_t ChecksumOf(const TenderSummary& summary);
uint64_t ChecksumOfRowKeys(const TenderSummary& summary);

class SummaryTable {
 public:
  // `store` must outlive the object.
  SummaryTable(SummaryStore* store, std::string log) : store_(store), log_(std::move(log)) {}

  // Nothing: there is none, it has another format, or the table is discarded.
  Result<std::optional<SummaryHeader>> Header() const;

  // Visits the summaries of one snapshot in the order of their names, without their row keys.
  // Returns false if there is no header, if `accept` refuses it, or if the checksum fails. Then the
  // caller must forget what it has visited. `row_keys` gets the ChecksumOfRowKeys of each package,
  // from the same snapshot.
  using Accept = std::function<Result<bool>(const SummaryHeader&)>;
  using Visitor = std::function<Status(TenderSummary summary, uint64_t checksum)>;
  using RowKeysVisitor = std::function<void(std::string_view package, uint64_t checksum)>;
  Result<bool> Read(const Accept& accept, const Visitor& each, const RowKeysVisitor& row_keys = {});

  // One summary with its row keys. Nothing: the table has none with this checksum.
  Result<std::optional<TenderSummary>> Get(const std::string& package, uint64_t checksum) const;

  // Visits the packages that have no row with this HashOfRowKey, each with its `last_index`.
  Status VisitWithoutRowKey(uint32_t hash,
                            const std::function<void(std::string_view, uint64_t)>& each) const;

  // Readers see either all summaries that were put before a Commit, or no table at all.
  // `checksum` is that of the stored summary, and becomes that of this one. If they are equal,
  // nothing is written.
  Status Put(const TenderSummary& summary, uint64_t* checksum = nullptr);
  Status Commit(const SummaryHeader& header);

  // Makes the table unusable until it is dropped. A reader may call this too.
  Status Discard();
  // Deletes the table, and what was put since the last Commit.
  Status Drop();

 private:
  Status WriteWithHeader(std::string header);

  SummaryStore* const store_;
  const std::string log_;
  SummaryStore::Entries waiting_;
  size_t waiting_bytes_ = 0;
};

}  // namespace kembar
