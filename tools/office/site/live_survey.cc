// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/live_survey.h"

#include <algorithm>
#include <map>
#include <utility>

#include "replicator/base/msg.h"
#include "tools/common/files/tree.h"
#include "tools/common/files/weak_hashes.h"
#include "tools/common/history/captured.h"
#include "tools/common/postgres/catalog.h"
#include "tools/common/postgres/foreign_keys.h"
#include "tools/common/postgres/local_login.h"
#include "tools/common/sql/sql.h"

namespace kembar::office {
namespace {

using propose::SurveyedTable, propose::ValueKind;

constexpr uint64_t kSampleBytes = uint64_t{2} << 20;

constexpr char kSurveySettings[] =
    "SET default_transaction_read_only = on; SET lock_timeout = '2s';"
    " SET statement_timeout = '5min'; SET max_parallel_workers_per_gather = 0";

// For each column: the name of its type without domains, the category of that type, whether a
// sequence gives its values, and whether it alone has a unique index.
constexpr char kSurveyColumns[] =
    "SELECT a.attrelid, a.attname, coalesce(b.typname, t.typname), t.typcategory,"
    " a.attidentity <> '' OR EXISTS (SELECT FROM pg_attrdef f JOIN pg_depend d ON d.objid = f.oid"
    " AND d.classid = 'pg_attrdef'::regclass AND d.refclassid = 'pg_class'::regclass"
    " JOIN pg_class s ON s.oid = d.refobjid AND s.relkind = 'S'"
    " WHERE f.adrelid = a.attrelid AND f.adnum = a.attnum),"
    " EXISTS (SELECT FROM pg_index WHERE indrelid = a.attrelid AND indisunique AND indnatts = 1"
    " AND indkey[0] = a.attnum AND indpred IS NULL)"
    " FROM pg_attribute a JOIN pg_class c ON c.oid = a.attrelid JOIN pg_type t ON t.oid = "
    "a.atttypid"
    " LEFT JOIN pg_type b ON b.oid = t.typbasetype"
    " WHERE a.attnum > 0 AND NOT a.attisdropped AND c.relkind IN ('r', 'p') AND c.oid >= 16384"
    " ORDER BY a.attrelid, a.attnum";

ValueKind KindOfType(const std::string& type, const std::string& category) {
  const auto is = [&type](std::initializer_list<const char*> names) {
    return std::ranges::any_of(names, [&type](const char* name) { return type == name; });
  };
  if (is({"int2", "int4", "int8", "numeric", "float8"})) return ValueKind::kNumber;
  if (is({"date", "timestamp", "timestamptz"})) return ValueKind::kTime;
  if (is({"_int4", "_int8", "_numeric", "_text", "_varchar", "_uuid"})) return ValueKind::kList;
  if (is({"uuid", "json", "jsonb"}) || category == "S" || category == "E") return ValueKind::kText;
  return type == "bytea" ? ValueKind::kBytes : ValueKind::kOther;
}

// A long value is not fetched, because it may be a whole file. concat() writes a value as the
// agent gets it, which a cast does not always do.
std::string SampleValue(const propose::SurveyedColumn& column) {
  const std::string name = postgres::QuoteIdent(column.name);
  if (column.kind == ValueKind::kOther) return "NULL";
  const char* const bytes_max = column.kind == ValueKind::kBytes ? "80" : "2000";
  return "CASE WHEN pg_column_size(" + name + ") <= " + bytes_max + " THEN left(concat(" + name +
         "), 4000) END";
}

class LiveSurvey final : public propose::Survey {
 public:
  Status Open(const common::Application& application, const std::vector<TableName>& named) {
    if (!application.dir.empty()) {
      ASSIGN_OR_RETURN(tree_, files::Tree::Open(application.dir));
    }
    ASSIGN_OR_RETURN(connection_, postgres::OpenForOperator(application.dsn));
    RETURN_IF_ERROR(connection_->Execute(kSurveySettings));
    RETURN_IF_ERROR(ReadCatalog(named));
    for (SurveyedTable& table : tables_) {
      const Status read = ReadSample(&table);
      if (!read.ok() && connection_->sqlstate() != "42501") {
        return read.Prepend(Msg("read {}", {table.name.Display()}));
      }
      if (!read.ok()) table.unread = Msg("this role may not read it").English();
    }
    return {};
  }

  const std::vector<SurveyedTable>& tables() const override { return tables_; }

  Status Scan(const TableName& table, const std::vector<std::string>& columns,
              const std::function<void(const capture::Row&)>& each) override {
    capture::Row row{columns, std::vector<capture::Value>(columns.size())};
    const auto take = [&](std::span<const capture::ValueView> values) {
      for (size_t i = 0; i < values.size(); ++i) row.values[i] = values[i];
      each(row);
      return Status::Ok();
    };
    const std::string select = "SELECT " + sql::QuoteColumns(columns) + From(table);
    return connection_->CopyOut("COPY (" + select + ") TO STDOUT", take)
        .Prepend(Msg("read {}", {table.Display()}));
  }

  Result<std::vector<std::string>> ListFiles() override {
    std::vector<std::string> paths;
    if (!tree_) return paths;
    files::TreeScan scan = tree_->Scan("", {.skip = files::IsOwnFile});
    std::erase(scan.unreadable, "lost+found");
    if (!scan.unreadable.empty()) {
      return Status(Code::kDenied, Msg("{} in the uploads cannot be read", {scan.unreadable[0]}),
                    Msg("run the command with sudo"));
    }
    paths.reserve(scan.files.size());
    for (const auto& file : scan.files) paths.push_back(file.first);
    return paths;
  }

  std::optional<uint64_t> SizeOf(const std::string& path) override {
    if (!tree_) return std::nullopt;
    const Result<files::FileFacts> facts = tree_->Stat(path);
    return facts.ok() ? std::optional(facts->size) : std::nullopt;
  }

  std::optional<int64_t> SecondOf(const std::string& path) override {
    if (!tree_) return std::nullopt;
    const Result<files::FileFacts> facts = tree_->Stat(path);
    return facts.ok() ? std::optional(facts->mtime_ns / 1'000'000'000) : std::nullopt;
  }

  std::optional<std::string> HexHashOf(const std::string& path, HashKind kind) override {
    files::WeakHashes weak(kind == HashKind::kMd5, kind == HashKind::kSha1);
    const auto update = [&weak](const Digest&, const std::string& chunk) {
      weak.Update(chunk);
      return Status::Ok();
    };
    Document file;
    if (!tree_ || !files::ReadContent(*tree_, path, update, &file).ok()) return std::nullopt;
    if (!weak.Finish(&file).ok()) return std::nullopt;
    return kind == HashKind::kSha256 ? ToHex(file.sha256) : file.md5 + file.sha1;
  }

 private:
  Status ReadCatalog(const std::vector<TableName>& named) {
    ASSIGN_OR_RETURN(const auto listed, postgres::ListTables(connection_.get()));
    std::map<uint32_t, size_t> by_oid;
    std::map<TableName, size_t> by_name;
    for (const postgres::TableInfo& info : listed) {
      const capture::TableShape& shape = info.shape;
      if (history::IsOwn(shape.name)) continue;
      if (info.has_rows) parts_[shape.root].push_back(info.oid);
      if (shape.root != shape.name) continue;
      for (const TableName& above : shape.inherits) parts_[above].push_back(info.oid);
      // An heir without columns of its own only holds a part of the rows, as a partition does.
      const auto splits = [&shape](const postgres::TableInfo& other) {
        return other.shape.name == shape.inherits.front() &&
               other.shape.columns.size() == shape.columns.size();
      };
      if (!shape.inherits.empty() && std::ranges::any_of(listed, splits) &&
          std::ranges::count(named, shape.name) == 0)
        continue;
      by_oid[info.oid] = by_name[shape.name] = tables_.size();
      tables_.push_back({.name = shape.name, .key = shape.key});
    }
    // Before PostgreSQL 11, only the partitions have keys.
    for (const postgres::TableInfo& info : listed) {
      const auto root = by_name.find(info.shape.root);
      if (root != by_name.end() && tables_[root->second].key.empty()) {
        tables_[root->second].key = info.shape.key;
      }
    }
    ASSIGN_OR_RETURN(const postgres::Rows columns, connection_->Query(kSurveyColumns));
    for (const auto& row : columns) {
      const auto table = by_oid.find(postgres::Number<uint32_t>(row[0]));
      if (table == by_oid.end()) continue;
      tables_[table->second].columns.push_back(
          {.name = postgres::Text(row[1]),
           .kind = KindOfType(postgres::Text(row[2]), postgres::Text(row[3])),
           .counts = row[4] == "t",
           .unique = row[5] == "t"});
    }
    ASSIGN_OR_RETURN(const auto keys, postgres::ListForeignKeys(connection_.get()));
    for (const postgres::ForeignKey& key : keys) {
      if (!by_name.contains(key.child)) continue;
      tables_[by_name.at(key.child)].references.push_back(
          {key.child_columns, key.parent, key.parent_columns, key.cascades});
    }
    return {};
  }

  static std::string From(const TableName& table) { return " FROM " + postgres::QuoteTable(table); }

  // Samples in two stages: about kSampleBytes of pages, and then kSampleRows of their rows, chosen
  // by a hash. Both are repeatable, and the rows keep their physical order. The table's number of
  // rows is extrapolated from these pages.
  Status ReadSample(SurveyedTable* table) {
    if (table->columns.empty()) return {};
    const std::string oids =
        sql::CommaList(parts_[table->name], [](uint32_t oid) { return std::to_string(oid); });
    ASSIGN_OR_RETURN(const postgres::Value size,
                     connection_->QueryValue("SELECT sum(pg_relation_size(one)) FROM"
                                             " pg_catalog.unnest($1::oid[]) one",
                                             {"{" + oids + "}"}));
    const uint64_t bytes = std::max(postgres::Number(size), kSampleBytes);
    std::string aliases, values;
    for (size_t i = 0; i < table->columns.size(); ++i) {
      aliases += ", v" + std::to_string(i);
      values += ", " + SampleValue(table->columns[i]);
    }
    aliases += ", writer";
    values += ", xmin::text";
    const std::string pages = From(table->name) + " TABLESAMPLE SYSTEM (100.0 * " +
                              std::to_string(kSampleBytes) + " / " + std::to_string(bytes) +
                              ") REPEATABLE (1)";
    ASSIGN_OR_RETURN(
        postgres::Rows rows,
        connection_->Query("SELECT * FROM (SELECT * FROM (SELECT row_number() OVER (),"
                           " count(*) OVER ()" +
                           values + pages + ") seen (place, total" + aliases +
                           ") ORDER BY hashint8(place) LIMIT " +
                           std::to_string(propose::kSampleRows) + ") chosen ORDER BY place"));
    for (auto& row : rows) {
      table->writers.push_back(std::move(row.back()));
      for (size_t i = 0; i < table->columns.size(); ++i) {
        table->columns[i].sample.push_back(std::move(row[i + 2]));
      }
    }
    const uint64_t seen = rows.empty() ? 0 : postgres::Number(rows[0][1]);
    table->rows = bytes == kSampleBytes ? seen : seen * (bytes >> 10) / (kSampleBytes >> 10) + 1;
    return {};
  }

  std::unique_ptr<postgres::Connection> connection_;
  std::optional<files::Tree> tree_;
  std::vector<SurveyedTable> tables_;
  std::map<TableName, std::vector<uint32_t>> parts_;  // the tables that hold the rows
};

}  // namespace

Result<std::unique_ptr<propose::Survey>> OpenSurvey(const common::Application& application,
                                                    const std::vector<TableName>& named) {
  auto survey = std::make_unique<LiveSurvey>();
  RETURN_IF_ERROR(survey->Open(application, named));
  return std::unique_ptr<propose::Survey>(std::move(survey));
}

}  // namespace kembar::office
