// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/rows/log_sums.h"

#include "replicator/schema/row.h"
#include "tools/common/sql/sql.h"

namespace kembar::restore {

Status ReadLoggedRows(history::LogReader* log, const Migration& migration, uint64_t boundary,
                      history::ListQuery query, const EachLoggedRow& each) {
  query.as_of = history::AtIndex(boundary);
  const auto take = [&](history::Version&& version) -> Status {
    const ItemName name = ParseItem(version.item);
    if (name.kind != ItemKind::kRow || history::IsOwn(name.table)) return {};
    if (query.in_log_order) version.sha256 = capture::StoredDigest(version.payload);
    if (ParseKeylessKey(name.key)) version.item = KeylessRowItem(name.table, version.sha256, 1);
    return each(version, name);
  };
  return ListFittedRows(log, migration, query, take).status();
}

Result<uint64_t> EstimateRows(postgres::Connection* connection) {
  ASSIGN_OR_RETURN(const postgres::Value estimate,
                   connection->QueryValue("SELECT sum(greatest(reltuples, 0))::bigint"
                                          " FROM pg_class WHERE relkind = 'r'"));
  return postgres::Number(estimate);
}

LogSums::LogSums(history::LogReader* log, const Migration& migration, uint64_t boundary,
                 uint64_t rows) {
  // If there are many old versions, reading in log order is faster than using the index.
  const bool many_versions = boundary > 2 * rows;
  reading_ = std::async(std::launch::async, [this, log, &migration, boundary, many_versions] {
    auto package = rows_of_packages_.end();  // the index lists the rows of a package together
    const auto add = [&](const history::Version& version, const ItemName&) {
      if (stop_.stop_requested()) return Status(Code::kCancelled, Msg("stopping"));
      if (package == rows_of_packages_.end() || package->first != version.package)
        package = rows_of_packages_.try_emplace(version.package).first;
      ++package->second;
      sums_.Add(version.item, version.sha256);
      return Status::Ok();
    };
    return ReadLoggedRows(log, migration, boundary,
                          {.item_prefix = kRowPrefix, .in_log_order = many_versions}, add);
  });
}

std::shared_ptr<LogSums> LogSums::BeginEarly(const history::LogReader& log, Migration migration,
                                             uint64_t boundary) {
  struct Owner {
    std::unique_ptr<history::LogReader> log;
    Migration migration;
    std::optional<LogSums> sums;  // the last member, so that its thread ends first
  };
  const auto owner = std::make_shared<Owner>();
  owner->log = log.Strict();
  owner->migration = std::move(migration);
  // No database can estimate the rows yet, so the index is read.
  owner->sums.emplace(owner->log.get(), owner->migration, boundary, /*rows=*/boundary);
  return {owner, &*owner->sums};
}

}  // namespace kembar::restore
