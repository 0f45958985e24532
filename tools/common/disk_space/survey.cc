// SPDX-License-Identifier: Apache-2.0
#include "tools/common/disk_space/survey.h"

#include <algorithm>
#include <set>
#include <utility>

#include "node/service/disk.h"
#include "tools/common/disk_space/wal_files.h"
#include "tools/common/files/fetch.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/mapping/path_pattern.h"
#include "tools/common/postgres/catalog.h"

namespace kembar::common {
namespace {

SiteSpace SpaceOfMember(const std::string& name, const client::NodeView* node,
                        const std::string& log) {
  if (node == nullptr || !node->status.has_disk()) return {.name = name, .known = false};
  const v1::DiskStatus& disk = node->status.disk();
  SiteSpace site{.name = name,
                 .disk = disk.id(),
                 .free_bytes = disk.free_bytes(),
                 .free_inodes = disk.free_inodes(),
                 .reserve_bytes = node->status.room_needed_bytes(),
                 .has_bucket = disk.has_bucket()};
  if (const v1::LogStatus* const held = node->Log(log)) {
    site.quota_bytes = held->quota_bytes();
    site.chunk_bytes = held->chunk_bytes();
    site.record_bytes = held->stored_bytes() - std::min(held->stored_bytes(), held->chunk_bytes());
  }
  return site;
}

// Schema, name, rows and bytes of each table. The exact size waits for a table that is locked. The
// statistics do not, but they lack a table that was just loaded.
Result<postgres::Rows> ReadTableSizes(postgres::Connection* connection) {
  const auto query = [](const std::string& bytes) {
    return "SELECT n.nspname, c.relname, greatest(c.reltuples::bigint, "
           "pg_catalog.pg_stat_get_live_tuples(c.oid)), " +
           bytes +
           " FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace "
           "LEFT JOIN pg_catalog.pg_class t ON t.oid = c.reltoastrelid WHERE c.relkind = 'r' AND "
           "c.relpersistence = 'p' AND (c.relname = 'pg_largeobject' OR n.nspname !~ '^pg_' AND "
           "n.nspname <> 'information_schema' AND " +
           postgres::OutsideRepack("n.oid") + ")";
  };
  Result<postgres::Rows> exact = connection->Query("SET LOCAL lock_timeout = 500; " +
                                                   query("pg_catalog.pg_table_size(c.oid)"));
  if (exact.ok() || connection->sqlstate() != "55P03") return exact;
  return connection->Query(
      query("(c.relpages::bigint + coalesce(t.relpages, 0)) * current_setting('block_size')::int"));
}

}  // namespace

Result<SpaceSurvey> SpaceSurvey::Begin(client::Cluster* cluster, const std::string& log) {
  ASSIGN_OR_RETURN(const std::string name, cluster->ResolveLog(log));
  const client::NodeView* const reader = cluster->BestReader(name);
  if (reader == nullptr) {
    return Status(Code::kUnavailable, Msg("no reachable site holds log {}", {name}));
  }
  SpaceSurvey survey(cluster, reader, reader->Log(name));
  for (const v1::Member& member : survey.log_->control().config().members()) {
    survey.facts_.sites.push_back(SpaceOfMember(member.name(), cluster->Find(member.name()), name));
  }
  return survey;
}

bool SpaceSurvey::LacksInitialSync(const std::string& source) const {
  return std::ranges::none_of(log_->proof().captures(), [&source](const auto& capture) {
    return capture.time_us() != 0 &&
           (source.ends_with('/') ? capture.name().starts_with(source) : capture.name() == source);
  });
}

Status SpaceSurvey::AddPostgres(postgres::Connection* connection, const std::string& wal_dir) {
  ASSIGN_OR_RETURN(const FileSystemSpace disk, MeasureDisk(wal_dir));
  ASSIGN_OR_RETURN(const postgres::Rows rows,
                   connection->Query("SELECT pg_size_bytes(current_setting('max_wal_size')), "
                                     "pg_size_bytes(nullif(current_setting("
                                     "'max_slot_wal_keep_size', true), '-1'))"));
  PostgresSpace server{.disk = disk.id, .wal_bytes = postgres::Number(rows.at(0)[0])};
  if (rows.at(0)[1]) server.slot_bytes = postgres::Number(rows.at(0)[1]);
  // It may be only some directory on the same disk. Then all of max_wal_size is still to come.
  if (const Result<WalFiles> wal = MeasureWal(wal_dir); wal.ok()) server.written_bytes = wal->bytes;
  facts_.postgres = std::move(server);
  return {};
}

Status SpaceSurvey::AddDatabase(postgres::Connection* connection, const PostgresConfig& config) {
  if (!LacksInitialSync(config.Source())) return {};
  ASSIGN_OR_RETURN(const postgres::Rows tables, ReadTableSizes(connection));
  for (const auto& row : tables) {
    if (!Captures(config, {postgres::Text(row[0]), postgres::Text(row[1])})) continue;
    facts_.rows += postgres::Number(row[2]);
    facts_.table_bytes += postgres::Number(row[3]);
  }
  return {};
}

Status SpaceSurvey::AddUploads(const files::SourceOptions& options) {
  ASSIGN_OR_RETURN(const auto exclude, mapping::Exclusion::Parse(options.exclude));
  const auto skip = [&exclude](const std::string& path) {
    return files::IsOwnFile(path) || exclude.Covers(path);
  };
  ASSIGN_OR_RETURN(const files::Tree tree, files::Tree::Open(options.dir));
  files::TreeScan scan = tree.Scan("", {.skip = skip});
  directories_ = scan.directories.size();
  facts_.initial_sync_of_files = LacksInitialSync(options.Source());
  history::LogReader log(cluster_->Stubs(reader_->address), log_->log());
  ASSIGN_OR_RETURN(const std::vector<files::PlacedDocument> listed,
                   files::ListDocuments(&log, {}, {}));
  // A file that was moved keeps its size and its time, and is not stored again. Nor is a hard link.
  std::set<std::pair<uint64_t, int64_t>> stored;
  for (const files::PlacedDocument& placed : listed) {
    const Document& document = placed.document;
    facts_.listed_bytes += document.size;
    const auto file = scan.files.find(document.path);
    if (file == scan.files.end()) {
      stored.emplace(document.size, document.mtime_ns);
    } else if (file->second.size == document.size) {
      scan.files.erase(file);
    }
  }
  std::set<std::pair<uint64_t, uint64_t>> inodes;
  for (const auto& [path, file] : scan.files) {
    ++facts_.files;
    if (!stored.contains({file.size, file.mtime_ns}) &&
        inodes.emplace(file.device, file.inode).second) {
      facts_.file_bytes += file.size;
    }
  }
  return {};
}

}  // namespace kembar::common
