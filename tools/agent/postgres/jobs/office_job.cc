// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/jobs/office_job.h"

#include <algorithm>
#include <bit>

#include "node/service/clock.h"
#include "replicator/schema/office_zone.h"
#include "tools/agent/base/carried_config.h"
#include "tools/common/postgres/locale.h"
#include "tools/common/postgres/server_state.h"

namespace kembar::agent {
namespace {

// Keeps three binary digits, so that a growing database seldom needs a new record.
uint64_t RoughSize(uint64_t bytes) {
  if (bytes < uint64_t{64} << 20) return 0;
  const uint64_t unit = std::bit_floor(bytes) / 4;
  return (bytes / unit + 1) * unit;
}

Result<mapping::DatabaseOffice> ReadDatabaseOffice(postgres::Connection* connection) {
  using postgres::Text;
  ASSIGN_OR_RETURN(
      const postgres::Rows rows,
      connection->Query("SELECT datname, pg_get_userbyid(datdba), (SELECT sum(relpages::bigint)"
                        " * current_setting('block_size')::int FROM pg_class), "
                        "current_setting('synchronous_standby_names')"
                        " FROM pg_database WHERE datname = current_database()"));
  if (rows.empty()) return Status(Code::kUnavailable, Msg("{} was dropped", {connection->where()}));
  const std::vector<postgres::Value>& row = rows[0];
  ASSIGN_OR_RETURN(const postgres::Locale locale, postgres::ReadLocale(connection));
  mapping::DatabaseOffice office{.version = connection->server_version(),
                                 .name = Text(row[0]),
                                 .owner = Text(row[1]),
                                 .encoding = locale.encoding,
                                 .collate = locale.collate,
                                 .ctype = locale.ctype,
                                 .icu = locale.icu,
                                 .bytes = RoughSize(postgres::Number(row[2])),
                                 .standby_names = Text(row[3])};
  // This connection has changed some of them for itself.
  ASSIGN_OR_RETURN(const postgres::Settings settings, postgres::ReadSettings(connection));
  for (const auto& [name, setting] : settings) {
    if (std::ranges::count(mapping::kOfficeSettings, name) != 0)
      office.settings[name] = setting.reset_value;
  }
  return office;
}

Result<std::vector<std::string>> ListExcluded(postgres::Connection* connection,
                                              const common::PostgresConfig& config) {
  constexpr size_t kNamedMax = 1'000;
  ASSIGN_OR_RETURN(const auto tables, postgres::ListTables(connection));
  std::vector<std::string> names;
  for (const postgres::TableInfo& table : tables) {
    const TableName& name = table.shape.name;
    if (table.has_rows && name.schema != common::kCanaryTable.schema &&
        !common::Captures(config, name) && names.size() < kNamedMax)
      names.push_back(name.Display());
  }
  return names;
}

}  // namespace

// Adds a record if the log does not have this description yet.
Status OfficeJob::AddOffice(std::vector<v1::Draft>* drafts) {
  const std::string item = mapping::OfficeItem(source_);
  if (office_.empty()) {
    ASSIGN_OR_RETURN(const auto recorded, log_.Get(kNoPackage, item));
    office_ = recorded.value_or("");
  }
  ASSIGN_OR_RETURN(mapping::DatabaseOffice office, ReadDatabaseOffice(database_.connection()));
  office.zone = ZoneToRecord(MachineZone(WallUs()), mapping::DecodeDatabaseOffice(office_).zone);
  office.keys = CarriedOfDatabase(context_->config);
  if (office.keys.contains("include") || office.keys.contains("exclude")) {
    ASSIGN_OR_RETURN(office.excluded, ListExcluded(database_.connection(), postgres_));
  }
  const std::string now = mapping::EncodeOffice(office);
  if (std::exchange(office_, now) != now) drafts->push_back(PutDraft(item, now));
  return {};
}

Status OfficeJob::RecordOffice() {
  std::vector<v1::Draft> drafts;
  RETURN_IF_ERROR(AddOffice(&drafts));
  for (v1::Draft& draft : drafts) batches_.Add(std::move(draft));
  return batches_.Flush();
}

}  // namespace kembar::agent
