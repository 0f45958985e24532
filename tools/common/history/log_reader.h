// SPDX-License-Identifier: Apache-2.0
// log_reader.h — reads a log by calls to one node, of any release. It is the remote LogHistory
// (replicator/plan/log_history.h), and adds what only tools need: a point in time instead of a
// record, payloads that the log holds in parts (replicator/schema/row.h), packages, and waiting.
//
// The deadline of the ReadRules holds for all methods but Watch. Without one, a reading takes as
// long as it needs, but fails if the node falls silent (NodeStubs::silence).
//
// What List, Get and NeedsOf read becomes the result of a command. So the command decides what a
// damaged record means to them (LogHandle::PastDamage), and not the ReadRules.
//
// Thread-safety: may be used from many threads.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/plan/log_history.h"
#include "tools/common/client/channel.h"
#include "tools/common/client/deadline.h"
#include "tools/common/client/log_handle.h"
#include "tools/common/client/needs.h"

namespace kembar::history {

using Version = LoggedVersion;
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
  // As in_log_order, but without sources, and with payloads as they are logged. If the node has
  // lost records and does not know their items, that one fails, and this one lists all others.
  bool any_order = false;
  std::vector<std::string> names = {};  // instead of `item_prefix`; see HistoryQuery::names
};
inline constexpr uint32_t kAllVersions = UINT32_MAX;

v1::AsOf AtIndex(uint64_t index);

// Rules by which each reading ends at `deadline`.
inline ReadRules ReadUntil(const client::Deadline& deadline) {
  return {.left_ms = [deadline] { return deadline.remaining().count(); }};
}

class LogReader : public LogHistory {
 public:
  // `stop` ends a listing at the next item. A listing may otherwise take hours.
  LogReader(std::shared_ptr<client::NodeStubs> node, std::string log, std::stop_token stop = {})
      : node_(std::move(node)), log_(std::move(log)), stop_(std::move(stop)) {}
  LogReader(std::shared_ptr<client::NodeStubs> node, std::string log, ReadRules rules)
      : node_(std::move(node)), log_(std::move(log)), rules_(std::move(rules)) {}

  const std::string& name() const { return log_; }
  client::NodeStubs* node() const { return node_.get(); }
  // For Packages and Documents, contents that only another site holds are not missing.
  void CountOnOtherSites() { counts_on_others_ = true; }

  Status Versions(const HistoryQuery& query, const Each& each) override;
  Status Records(uint64_t after, uint64_t to, const Each& each) override;
  Result<std::vector<NeededDocument>> Documents(const std::string& package,
                                                uint64_t as_of) override;
  Result<uint64_t> IndexAt(int64_t time_us, uint64_t last) override;

  // Returns a reader for a LogHistory's question whose answer is a command's result. To its
  // Versions and Documents, kNewestRecord stands for `as_of`. Its Versions treats damage as List
  // does.
  LogReader AsOf(const v1::AsOf& as_of) const;
  // Returns a reader for which a damaged record is kCorrupt, and is not noted as a loss.
  std::unique_ptr<LogReader> Strict() const;

  // An error from `each` ends the listing, and is returned.
  using EachVersion = std::function<Status(Version&&)>;
  virtual Status List(const ListQuery& query, const EachVersion& each);
  // Reads one item with its payload. nullopt: it did not exist at `as_of`, or was deleted.
  Result<std::optional<Version>> Get(const std::string& package, const std::string& item,
                                     const v1::AsOf& as_of);
  // Whether a reading so far has left this item out, or has taken an older version, for damage.
  bool IsLost(const std::string& package, const std::string& item) const;
  // It may list more than `search` asks for.
  Result<std::vector<v1::Package>> Packages(const v1::AsOf& as_of,
                                            const v1::ListPackagesRequest& search = {});
  // The records of the versions of files that count as not yet recorded (Blob.NeverArrived).
  Result<std::set<uint64_t>> NeverArrived() const;
  // Asks client::FindNeeds.
  virtual Result<client::Needs> NeedsOf(const v1::AsOf& as_of,
                                        const std::vector<std::string>& packages);

  // Passes the records from index `from` on to `each` as they are committed, up to `until`, or
  // until `each` returns false or an error. Control records, records that do not count, and other
  // data (replicator/schema/other_data.h) are passed without an item. Damage is kCorrupt.
  Status Watch(uint64_t from, const client::Deadline& until,
               const std::function<Result<bool>(const Version&)>& each);
  // The same for the records `from` to `to`. It waits for those that this node has not committed.
  Status ReadRange(uint64_t from, uint64_t to, const std::function<Status(const Version&)>& each);
  // It does not wait, so it may end before `to`.
  Status Read(uint64_t from, uint64_t to, const std::function<Result<bool>(const Version&)>& each);
  // The same for records as the node sends them.
  virtual Status ReadAsSent(uint64_t from, uint64_t to, const client::Each<v1::Record>& each);

 private:
  using Take = std::function<Result<bool>(Version&&)>;  // false stops the listing

  client::Deadline deadline() const;
  // Gives gRPC's error at the deadline the same text that a local reading has.
  Status Explained(const Status& status) const;
  // Where the command notes damage; null: damage is an error.
  client::DamageLosses* losses() const;
  v1::AsOf Resolved(uint64_t index) const;
  // The one listing. If the request goes past damage, that goes to `noted`, or else to the rules.
  Status ListVersions(const ListQuery& query, v1::ListItemsRequest request,
                      client::DamageLosses* noted, const Take& take) const;
  Result<bool> Pass(const v1::Record& record,
                    const std::function<Result<bool>(const Version&)>& each);
  // If the payload is a reference to parts, replaces it by the complete payload.
  Status MakeWhole(Version* version);

  const std::shared_ptr<client::NodeStubs> node_;
  const std::string log_;
  const std::stop_token stop_;
  ReadRules rules_;
  bool strict_ = false, counts_on_others_ = false;
  std::optional<v1::AsOf> result_as_of_;  // set by AsOf
};

// Opens the log at the node from which `handle` reads.
Result<std::unique_ptr<LogReader>> OpenLog(const client::LogHandle& handle, ReadRules rules = {});

}  // namespace kembar::history
