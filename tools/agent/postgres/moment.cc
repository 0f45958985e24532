// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/moment.h"

#include <algorithm>
#include <utility>

#include "tools/postgres/catalog.h"

namespace kembar::agent {

Result<TableOutline> ReadTableOutline(postgres::Connection* connection) {
  ASSIGN_OR_RETURN(
      const postgres::Rows rows,
      connection->Query("SELECT count(*) || '/' || coalesce(sum(relfilenode::bigint), 0) || '/' ||"
                        " coalesce(sum(relnatts), 0) || '/' || coalesce(sum(hashtext(concat("
                        " oid, oid::regclass, ARRAY(SELECT (attname, atttypid, atttypmod)"
                        " FROM pg_catalog.pg_attribute WHERE attrelid = c.oid AND attnum > 0"
                        " ORDER BY attnum), (SELECT min(indkey::text) FROM pg_catalog.pg_index"
                        " WHERE indrelid = c.oid AND indisprimary)))), 0),"
                        " coalesce(sum(greatest(reltuples, 0)::bigint), 0),"
                        " EXISTS (SELECT FROM pg_catalog.pg_largeobject_metadata)"
                        " FROM pg_catalog.pg_class c WHERE relkind = 'r' AND relpersistence <> 't'"
                        " AND oid >= 16384 AND " +  // lower numbers belong to the system
                        postgres::OutsideRepack("relnamespace")));
  const std::vector<postgres::Value>& row = rows.at(0);
  return TableOutline{postgres::Text(row[0]), postgres::Number<uint64_t>(row[1]), row[2] == "t"};
}

std::optional<int64_t> CaptureMoment::Advance(const Look& look) {
  // With synchronous_commit = off, a commit is in the WAL up to 600 ms after the server accepted
  // it.
  constexpr int64_t kUnwrittenUs = 1'000'000;
  std::optional<int64_t> moment;
  const auto reach = [&] {
    if (!target_ || look.covered < target_->written) return;
    if (look.batches_acknowledged < target_->batches_sent) return;
    moment = target_->time_us - kUnwrittenUs;
    target_.reset();
  };
  reach();
  if (!look.outline.has_large_objects) objects_us_ = look.time_us;
  if (!target_ && look.tables_whole && look.outline.fingerprint == checked_ && objects_us_ != 0) {
    target_ = look;
    target_->time_us = std::min(look.time_us, objects_us_);
    reach();
  }
  return moment;
}

}  // namespace kembar::agent
