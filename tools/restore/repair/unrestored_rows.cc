// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/repair/unrestored_rows.h"

#include <algorithm>
#include <utility>

#include "replicator/log/record.h"
#include "replicator/schema/other_data.h"
#include "replicator/schema/row.h"
#include "tools/common/client/ignored.h"
#include "tools/common/client/reader.h"
#include "tools/restore/repair/deleted_along.h"

namespace kembar::restore {
namespace {

// A program that deletes step by step does not wait longer between two steps.
constexpr int64_t kStepsApartUs = 10'000'000;
// Each of these rows costs a call.
constexpr size_t kRowsLookedUpMax = 2'000;

// The first record of the last transaction that began at this time or before.
Result<uint64_t> TransactionStart(history::LogReader* log, const v1::AsOf& as_of,
                                  const std::string& source) {
  const Result<history::TransactionBoundary> boundary = history::FindBoundary(log, as_of, source);
  if (boundary.status().code() == Code::kNotFound) return uint64_t{0};
  RETURN_IF_ERROR(boundary.status());
  return boundary->index + 1;
}

// Gives `along` the transactions around the deletions from `first` to `last`.
Status ReadAround(client::NodeStubs* node, const std::string& log_name, history::LogReader* log,
                  const std::string& source, const history::Version& first,
                  const history::Version& last, DeletedAlong* along) {
  v1::AsOf earlier;
  earlier.set_time_us(first.time_us - kStepsApartUs);
  ASSIGN_OR_RETURN(const uint64_t own,
                   TransactionStart(log, history::AtIndex(first.index), source));
  ASSIGN_OR_RETURN(const uint64_t near, TransactionStart(log, earlier, source));
  auto request = client::RequestFor<v1::ReadRequest>(log_name);
  request.set_from(std::min(own, near));
  Status failed;
  const auto take = [&](const v1::Record& record) {
    if (!client::IsCountedItem(record) || IsOtherData(record.package(), record.item())) return true;
    const bool late =
        record.index() > last.index && record.time_us() > last.time_us + kStepsApartUs;
    if (record.item() == kTransactionPrefix + source) {
      const Result<capture::Marker> marker = capture::DecodeMarker(record.payload());
      failed = marker.status();
      if (marker.ok() && marker->last) along->EndTransaction();
      return marker.ok() && !(marker->last && late);
    }
    if (!record.item().starts_with(kRowPrefix)) return true;
    if (record.kind() == v1::RECORD_KIND_DELETE) {
      along->Delete(record.item(), record.package(), record.index());
    } else {
      along->Put(record.item());
    }
    return true;
  };
  RETURN_IF_ERROR(client::ReadRecords(node, request, client::Deadline::Never(), take));
  return failed;
}

// Whether a deleted row had one of these keys in a column that is not its own key.
Result<bool> HeldKey(history::LogReader* log, const DeletedAlong::Row& deleted,
                     const std::set<std::string>& keys) {
  ASSIGN_OR_RETURN(const auto was,
                   log->Get(deleted.package, deleted.item, history::AtIndex(deleted.index - 1)));
  if (!was) return false;
  ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(was->payload).Prepend(was->Which()));
  const auto held = std::ranges::count_if(
      row.values, [&keys](const capture::Value& value) { return value && keys.contains(*value); });
  return held > (keys.contains(ParseItem(deleted.item).key) ? 1 : 0);
}

Status DropLiving(history::LogReader* log, std::set<std::string>* items) {
  std::set<std::string> prefixes;
  for (const std::string& item : *items) prefixes.insert(RowPrefix(ParseItem(item).table));
  for (const std::string& prefix : prefixes) {
    RETURN_IF_ERROR(log->List({.item_prefix = prefix}, [items](const history::Version& living) {
      items->erase(living.item);
      return Status::Ok();
    }));
  }
  return {};
}

}  // namespace

Result<UnrestoredRows> FindUnrestoredRows(client::NodeStubs* node, const std::string& log_name,
                                          history::LogReader* log, const std::string& source,
                                          const WantedRows& wanted,
                                          std::vector<history::Version> deletions) {
  std::ranges::sort(deletions, {}, &history::Version::index);
  std::set<std::string> own, keys;
  for (const history::Version& deletion : deletions) {
    own.insert(deletion.item);
    keys.insert(ParseItem(deletion.item).key);
  }
  DeletedAlong along(std::move(own));
  for (size_t first = 0, next = 1; first < deletions.size(); ++next) {
    // ReadAround reads kStepsApartUs on both sides, so overlapping windows share a read.
    if (next < deletions.size() &&
        deletions[next].time_us - deletions[next - 1].time_us <= 2 * kStepsApartUs) {
      continue;
    }
    RETURN_IF_ERROR(
        ReadAround(node, log_name, log, source, deletions[first], deletions[next - 1], &along));
    first = next;
  }
  UnrestoredRows left;
  std::vector<DeletedAlong::Row> of_others;
  size_t looked_up = 0;
  for (const DeletedAlong::Row& row : along.rows()) {
    if (wanted.contains(row.item) || row.package == deletions.front().package) continue;
    bool belongs = row.same_transaction;
    if (!belongs && row.package == kNoPackage) {
      // Too many to look at are named rather than passed over.
      ASSIGN_OR_RETURN(belongs,
                       ++looked_up > kRowsLookedUpMax ? Result(true) : HeldKey(log, row, keys));
    }
    if (belongs) left.items.insert(row.item);
    if (belongs && row.package != kNoPackage) of_others.push_back(row);
  }
  RETURN_IF_ERROR(DropLiving(log, &left.items));
  for (const DeletedAlong::Row& row : of_others) {
    if (left.items.erase(row.item) == 0) continue;
    left.packages.insert(row.package);
    left.deletions.insert(row.index);
  }
  return left;
}

}  // namespace kembar::restore
