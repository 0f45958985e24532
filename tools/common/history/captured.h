// SPDX-License-Identifier: Apache-2.0
// captured.h — reads a captured database from a log (docs/internals/formats.md). It finds the
// boundaries between transactions, at which a restore or a comparison may read. As of a boundary,
// it reads the tables, SQL, sequences and mapping.
//
// Thread-safety: functions use the reader they are given; the rest are values.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "replicator/schema/database_items.h"
#include "replicator/schema/history.h"
#include "replicator/schema/incident.h"
#include "tools/common/history/log_reader.h"

namespace kembar::history {

// Reads the items without a package whose names have the form that begins with `prefix` (items.h).
Result<std::vector<Version>> ReadItems(LogReader* log, const char* prefix, const v1::AsOf& as_of);

struct TransactionBoundary {
  std::string source;  // "postgres/NAME"
  uint64_t index = 0;  // the index of the marker's record
  capture::Marker marker;
  int64_t time_us = 0;  // the server's commit time, or, when it is not known, the log's
};

// Finds the newest boundary at or before `as_of`. An empty `source` means the database that was
// captured last. kNotFound: the log held no captured database at that point.
Result<TransactionBoundary> FindBoundary(LogReader* log, const v1::AsOf& as_of,
                                         const std::string& source);

// Finds the newest boundary whose LSN is at or before `lsn`. kNotFound: there is none.
Result<TransactionBoundary> FindBoundaryAtLsn(LogReader* log, const std::string& source,
                                              capture::Lsn lsn);

Result<IncidentRegistry> ReadIncidents(LogReader* log, const v1::AsOf& as_of);
// Finds the boundary at the last good recovery point of the open incidents. nullopt: none is open,
// or the database was not captured yet at that point.
Result<std::optional<TransactionBoundary>> FindLastGoodBoundary(LogReader* log,
                                                                const std::string& source);

// Decodes a boundary from its record. kCorrupt: the error names the record.
Result<TransactionBoundary> DecodeBoundary(const Version& version);

// Reads the records of all tables, but only the newest `versions_max` of each name. A record that
// is no table counts as a deletion, or is kCorrupt if all versions are asked for.
Result<capture::SchemaHistory> ReadSchemaHistory(LogReader* log, const v1::AsOf& as_of,
                                                 uint32_t versions_max = kAllVersions);
// Between two copies, a table has far fewer records.
inline constexpr uint32_t kRecentTableRecords = 256;

// Kembar's own tables (canary, sink_position) are restored, but never compared.
inline bool IsOwn(const TableName& table) { return table.schema == "kembar"; }

struct CapturedDatabase {
  TransactionBoundary boundary;  // all fields below are as of this boundary
  std::map<TableName, capture::TableShape> tables;
  std::map<TableName, capture::SequenceState> sequences;
  std::string pre_data, post_data;
  std::string mapping;             // TOML; empty: none
  std::set<TableName> incomplete;  // tables that the agent had not read completely

  std::set<std::string> Schemas() const;
};

// Reads the state at a boundary. The SQL may be missing. kCorrupt: the error names the record.
Result<CapturedDatabase> ReadCaptured(LogReader* log, const TransactionBoundary& boundary);
// Reads the state at the boundary that FindBoundary returns.
Result<CapturedDatabase> ReadCaptured(LogReader* log, const v1::AsOf& as_of,
                                      const std::string& source);

}  // namespace kembar::history
