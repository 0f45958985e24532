// SPDX-License-Identifier: Apache-2.0
// logged_rows.h — the rows of a log, as a comparison with a database needs them. The log lists its
// rows by package, and the database in any order. So one side must be looked up.
//
// A row takes 32 bytes, because its name and its content are kept as parts of their SHA-256. Beyond
// half a million rows, they are in a temporary file, and one byte of each is in memory.
//
// Thread-safety: none.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "replicator/base/digest.h"
#include "tools/common/sql/spill_file.h"

namespace kembar::agent {

class LoggedRows {
 public:
  // What the log says of a row, apart from its package.
  struct Content {
    static Content Of(const Digest& payload_sha256, const std::vector<std::string>& documents);
    uint64_t payload = 0;
    uint32_t documents = 0;
  };
  struct Row {
    std::string package;
    Content content;
  };

  // It needs about twice `memory_bytes`.
  explicit LoggedRows(uint64_t memory_bytes = uint64_t{16} << 20)
      : piles_(kPiles, memory_bytes), sorted_(memory_bytes) {}

  // First add all rows, and call Sort.
  void Add(const std::string& item, const std::string& package, const Content& content);
  Status Sort();
  // Why rows are in memory that should be in the file; OK: none is.
  const Status& trouble() const {
    return piles_.trouble().ok() ? sorted_.trouble() : piles_.trouble();
  }

  // Returns a row that was not taken yet. If several packages have it, `package` is preferred.
  Result<std::optional<Row>> Take(const std::string& item, const std::string& package);
  // Whether the item of the last Take had been taken already, from any package.
  bool was_taken_before() const { return was_taken_before_; }
  // kTaken also: the row was never added. kTwin: it was taken from another package.
  enum class Left : uint8_t { kTaken, kTwin, kAlone };
  Result<Left> IsLeft(const std::string& item, const std::string& package);

 private:
  static constexpr size_t kPiles = 256;
  static constexpr size_t kBlockRows = 64;
  using Name = std::array<uint32_t, 4>;
  struct Entry {
    Name name;
    uint64_t payload;
    uint32_t documents;
    uint32_t package;  // its place in packages_
  };
  struct Found {
    Entry entry;
    size_t place;  // in the sorted order
  };

  static Name NameOf(const std::string& item);
  void AddBlock(std::span<const Entry> entries);
  // Sets found_ to the entries of this item.
  Status Find(const std::string& item);

  sql::SpillPiles piles_;
  sql::SpillFile sorted_;         // blocks of kBlockRows entries; the last may have fewer
  std::vector<uint64_t> firsts_;  // how the first name of each block begins
  std::vector<bool> taken_;
  std::vector<std::string> packages_;
  std::unordered_map<std::string, uint32_t> package_numbers_;
  std::vector<Found> found_;
  bool was_taken_before_ = false;
};

}  // namespace kembar::agent
