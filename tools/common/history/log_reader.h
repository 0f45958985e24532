// SPDX-License-Identifier: Apache-2.0
// log_reader.h — reads a log at one node: items as of an index or time, packages, and new records.
//
// Payloads are always complete, also when the log holds them in parts (replicator/schema/row.h).
//
// Thread-safety: may be used from many threads.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "replicator/base/digest.h"
#include "replicator/base/status.h"
#include "tools/common/client/channel.h"
#include "tools/common/client/deadline.h"
#include "tools/common/client/log_handle.h"
#include "tools/common/client/needs.h"

namespace kembar::history {

// One version of an item.
struct Version {
  std::string package;
  std::string item;
  uint64_t index = 0;
  int64_t time_us = 0;
  bool deleted = false;
  Digest sha256{};          // the payload's hash; unset by Watch and in_log_order
  std::string payload;      // empty, unless it was asked for
  std::string source = {};  // who appended it; set only by Watch, or with in_log_order
  uint64_t epoch = 0;       // set only by Watch
  std::vector<std::string> documents = {};  // those that it names; unset as `sha256` is

  // Names this version in messages.
  Msg Which() const { return Msg("record {}, {}", {index, item}); }
};
using ItemVersions = std::vector<Version>;  // of one item, the newest first

// Reports progress in records or rows. `total` is an estimate; 0: it is not known yet.
using OnProgress = std::function<void(uint64_t done, uint64_t total)>;

struct ListQuery {
  std::string package;        // only this package; empty: all packages
  std::string item_prefix;    // empty: all items
  v1::AsOf as_of;             // unset: now
  uint32_t versions_max = 1;  // how many versions of each item, the newest first
  bool with_payload = false;
  bool in_log_order = false;  // fastest for many items; roughly in log order, always with payloads
  bool deleted = false;       // also list deleted items
  OnProgress progress = {};   // counts the records read; only with in_log_order
};
inline constexpr uint32_t kAllVersions = UINT32_MAX;

v1::AsOf AtIndex(uint64_t index);

class LogReader {
 public:
  // `stop` ends a listing at the next item. A listing may otherwise take hours.
  LogReader(std::shared_ptr<client::NodeStubs> node, std::string log, std::stop_token stop = {})
      : node_(std::move(node)), log_(std::move(log)), stop_(std::move(stop)) {}
  virtual ~LogReader() = default;

  const std::string& name() const { return log_; }
  client::NodeStubs* node() const { return node_.get(); }

  // An error from `each` ends the listing, and is returned. Tests replace this method.
  using EachVersion = std::function<Status(Version)>;
  virtual Status List(const ListQuery& query, const EachVersion& each);
  // Reads one item with its payload. nullopt: it did not exist at `as_of`, or was deleted.
  Result<std::optional<Version>> Get(const std::string& package, const std::string& item,
                                     const v1::AsOf& as_of);
  // Returns a reader for which a damaged record is kCorrupt, and is not noted as a loss.
  std::unique_ptr<LogReader> Strict() const;
  // Whether a reading so far has left this item out, or has taken an older version, for damage.
  bool IsLost(const std::string& package, const std::string& item) const;
  // It may list more than `search` asks for, as an older node always does.
  Result<std::vector<v1::Package>> Packages(const v1::AsOf& as_of,
                                            const v1::ListPackagesRequest& search = {});
  // Asks client::FindNeeds. Tests replace this method.
  virtual Result<client::Needs> NeedsOf(const v1::AsOf& as_of,
                                        const std::vector<std::string>& packages) {
    return client::FindNeeds(node_.get(), log_, as_of, packages);
  }
  // Passes the records from index `from` on to `each` as they are committed, until `deadline`, or
  // until `each` returns false or an error. Control records, records that do not count, and other
  // data (replicator/schema/other_data.h) are passed without an item.
  Status Watch(uint64_t from, const client::Deadline& deadline,
               const std::function<Result<bool>(const Version&)>& each);
  // The same for the records `from` to `to`. It waits for those that this node has not committed.
  Status ReadRange(uint64_t from, uint64_t to, const std::function<Status(const Version&)>& each);
  // It does not wait, so it may end before `to`.
  Status Read(uint64_t from, uint64_t to, const std::function<Result<bool>(const Version&)>& each);

 private:
  Result<bool> Pass(const v1::Record& record,
                    const std::function<Result<bool>(const Version&)>& each);
  // If the payload is a reference to parts, replaces it by the complete payload.
  Status MakeWhole(Version* version);

  const std::shared_ptr<client::NodeStubs> node_;
  const std::string log_;
  const std::stop_token stop_;
};

// Opens the log at the node from which `handle` reads.
Result<std::unique_ptr<LogReader>> OpenLog(const client::LogHandle& handle);

}  // namespace kembar::history
