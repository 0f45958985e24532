// SPDX-License-Identifier: Apache-2.0
// log_reader.h — what restore, compare, audit and the sink ask of a log: items as of an index,
// packages, and the records as they come.
//
// Payloads come whole, also when the log holds them in parts (tools/capture/parts.h).
//
// An interface, so that the engine can be tested without a node. NodeLog asks one node.
//
// Thread-safety: NodeLog may be used from many threads.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "replicator/base/digest.h"
#include "replicator/base/status.h"
#include "tools/client/channel.h"
#include "tools/client/deadline.h"

namespace kembar::restore {

// A version of an item, in our own words.
struct Version {
  std::string package;
  std::string item;
  uint64_t index = 0;
  int64_t time_us = 0;
  bool deleted = false;
  Digest sha256{};          // of the payload; not in log order
  std::string payload;      // when asked for
  std::string source = {};  // who appended it; in log order only
};

// How much is done, in records or rows. `total` is about right; 0: it is not known yet.
using OnProgress = std::function<void(uint64_t done, uint64_t total)>;

struct ItemQuery {
  std::string package;        // exactly this; empty: all
  std::string item_prefix;    // empty: all
  v1::AsOf as_of;             // unset: now
  uint32_t versions_max = 1;  // of each item, the newest first
  bool with_payload = false;
  bool in_log_order = false;  // mostly, and always with payload: the fast way to read many
  bool deleted = false;       // items that are gone come, too
  OnProgress progress = {};   // in log order only: how many records have come
};
inline constexpr uint32_t kAllVersions = UINT32_MAX;

v1::AsOf AtIndex(uint64_t index);

class LogReader {
 public:
  // A failure ends the listing and is what List returns.
  using EachVersion = std::function<Status(Version)>;
  // Return false to stop.
  using EachRecord = std::function<bool(const v1::Record&)>;

  virtual ~LogReader() = default;
  virtual Status List(const ItemQuery& query, const EachVersion& each) = 0;
  // With payload. nullopt: never there, or deleted, as of then.
  virtual Result<std::optional<Version>> Get(const std::string& package, const std::string& item,
                                             const v1::AsOf& as_of) = 0;
  virtual Result<std::vector<v1::Package>> Packages(const v1::AsOf& as_of) = 0;
  // From index `from` on as they are committed, until `each` returns false or `deadline`
  // (kTimeout).
  virtual Status Watch(uint64_t from, const client::Deadline& deadline, const EachRecord& each) = 0;
};

class NodeLog : public LogReader {
 public:
  // `stop` ends a listing at the next item: it may take hours.
  NodeLog(std::shared_ptr<client::NodeStubs> node, std::string log, std::stop_token stop = {})
      : node_(std::move(node)), log_(std::move(log)), stop_(std::move(stop)) {}

  Status List(const ItemQuery& query, const EachVersion& each) override;
  Result<std::optional<Version>> Get(const std::string& package, const std::string& item,
                                     const v1::AsOf& as_of) override;
  Result<std::vector<v1::Package>> Packages(const v1::AsOf& as_of) override;
  Status Watch(uint64_t from, const client::Deadline& deadline, const EachRecord& each) override;

 private:
  // Puts the payload into the place of a reference to its parts.
  Status MakeWhole(uint64_t index, std::string* payload);

  const std::shared_ptr<client::NodeStubs> node_;
  const std::string log_;
  const std::stop_token stop_;
};

}  // namespace kembar::restore
