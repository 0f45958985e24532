// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/jobs/large_objects_job.h"

#include <utility>

#include "node/service/clock.h"
#include "replicator/base/bytes.h"
#include "replicator/schema/limits.h"
#include "tools/common/mapping/office.h"

namespace kembar::agent {
namespace {

using postgres::Text;

Result<mapping::ObjectOwners> ReadObjectOwners(postgres::Connection* connection) {
  ASSIGN_OR_RETURN(
      const postgres::Rows rows,
      connection->Query("WITH usual AS (SELECT lomowner FROM pg_largeobject_metadata GROUP BY 1"
                        " ORDER BY count(*) DESC, 1 LIMIT 1)"
                        " SELECT NULL::oid, pg_get_userbyid(lomowner) FROM usual UNION ALL"
                        " SELECT oid, pg_get_userbyid(lomowner) FROM pg_largeobject_metadata"
                        " WHERE lomowner <> (SELECT lomowner FROM usual)"));
  mapping::ObjectOwners owners;
  for (const std::vector<postgres::Value>& row : rows) {
    (row[0] ? owners.others[postgres::Number<uint32_t>(row[0])] : owners.usual) =
        postgres::Text(row[1]);
  }
  return owners;
}

}  // namespace

// Reads them all, and writes those that have changed.
Status LargeObjectsJob::LargeObjects() {
  const int64_t began_us = WallUs();
  std::map<std::string, Digest> known;
  const auto note = [&](const history::Version& version) {
    known[version.item] = version.sha256;
    return stream_.Tick();
  };
  log_.ReadAsOf(stream_.progress().index);  // to see what the last period has written
  RETURN_IF_ERROR(log_.List({.package = kNoPackage, .item_prefix = kLargeObjectPrefix}, note));
  ASSIGN_OR_RETURN(const postgres::Rows objects,
                   database_.connection()->Query(
                       "SELECT oid FROM pg_catalog.pg_largeobject_metadata ORDER BY oid"));
  RETURN_IF_ERROR(AddObjectOwners());
  shared_.refused_objects.clear();
  for (const auto& row : objects) RETURN_IF_ERROR(OneLargeObject(Text(row[0]), &known));
  for (const auto& [item, digest] : known) RETURN_IF_ERROR(batches_.AddChange(DeleteDraft(item)));
  shared_.recovery_point.NoteLargeObjects(began_us);
  return batches_.Flush();
}

// Removes the object's parts from `known`. Parts that remain in the end were deleted.
Status LargeObjectsJob::OneLargeObject(const std::string& oid,
                                       std::map<std::string, Digest>* known) {
  const auto number = postgres::Number<uint32_t>(oid);
  for (uint64_t part = 0;; ++part) {
    RETURN_IF_ERROR(stream_.Tick());
    const Result<postgres::Value> hex = database_.connection()->QueryValue(
        "SELECT pg_catalog.encode(pg_catalog.lo_get($1::oid, $2::bigint, $3::int), 'hex')",
        {oid, std::to_string(part * kPartBytes), std::to_string(kPartBytes)});
    const std::string& sqlstate = database_.connection()->sqlstate();
    if (!hex.ok() && sqlstate == "42704") return {};  // it was deleted meanwhile
    if (!hex.ok() && sqlstate == "42501") {
      shared_.refused_objects.push_back(oid);
      // The log keeps the parts that it already has.
      while (known->erase(LargeObjectItem(number, part)) > 0) ++part;
      return {};
    }
    RETURN_IF_ERROR(hex.status());
    const std::optional<std::string> bytes = FromHex(Text(*hex));
    if (!bytes) return {Code::kCorrupt, Msg("bytea is not in hex form")};
    if (bytes->empty() && part > 0) return {};
    const std::string item = LargeObjectItem(number, part);
    const auto before = known->extract(item);
    const bool changed = !before || before.mapped() != Sha256({*bytes});
    if (changed) RETURN_IF_ERROR(batches_.AddChange(PutDraft(item, *bytes)));
    if (bytes->size() < kPartBytes) return {};
  }
}

// The caller flushes the batch.
Status LargeObjectsJob::AddObjectOwners() {
  ASSIGN_OR_RETURN(const mapping::ObjectOwners owners, ReadObjectOwners(database_.connection()));
  if (owners.usual.empty()) return {};
  const std::string item = mapping::ObjectOwnersItem(source_);
  std::string now = mapping::EncodeObjectOwners(owners);
  ASSIGN_OR_RETURN(const auto recorded, log_.Get(kNoPackage, item));
  if (recorded == now) return {};
  jobs_.Want(SideJob::kDump);  // the SQL creates their roles, and the stamp knows no large objects
  return batches_.AddChange(PutDraft(item, std::move(now)));
}

}  // namespace kembar::agent
