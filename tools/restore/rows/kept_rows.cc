// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/rows/kept_rows.h"

#include <absl/strings/str_split.h>

#include <string_view>

#include "tools/common/history/captured.h"

namespace kembar::restore {
namespace {

constexpr std::string_view kMark = "restored by Kembar with the rows of these incidents:";

// Has one row if the database has a canary. The role may have no right to look into its schema.
Result<postgres::Rows> ReadCanaryComment(postgres::Connection* connection) {
  return connection->Query(
      "SELECT pg_catalog.obj_description(c.oid, 'pg_class') FROM pg_catalog.pg_class c JOIN"
      " pg_catalog.pg_namespace n ON n.oid = relnamespace WHERE nspname = 'kembar' AND"
      " relname = 'canary' AND relkind = 'r'");
}

}  // namespace

Status MarkKeptRows(postgres::Connection* connection, history::LogReader* log,
                    const std::string& source) {
  const Result<IncidentRegistry> registry = history::ReadIncidents(log, {});
  // A damaged record must not prevent a restore. Without the mark, the incidents stay open.
  if (registry.status().code() == Code::kCorrupt) return {};
  RETURN_IF_ERROR(registry.status());
  std::string ids;
  for (const Incident& incident : registry->All(source)) {
    if (incident.kind == IncidentKind::kRowsVanished && !incident.end) ids += " " + incident.id;
  }
  if (ids.empty()) return {};
  ASSIGN_OR_RETURN(const postgres::Rows canary, ReadCanaryComment(connection));
  if (canary.empty()) return {};
  return connection->Execute("COMMENT ON TABLE kembar.canary IS " +
                             postgres::QuoteLiteral(std::string(kMark) + ids));
}

Result<std::set<std::string>> ReadKeptRowsMark(postgres::Connection* connection) {
  ASSIGN_OR_RETURN(const postgres::Rows canary, ReadCanaryComment(connection));
  const std::string comment = canary.empty() ? "" : postgres::Text(canary[0].at(0));
  std::set<std::string> ids;
  if (comment.starts_with(kMark))
    ids = absl::StrSplit(comment.substr(kMark.size()), ' ', absl::SkipEmpty());
  return ids;
}

}  // namespace kembar::restore
