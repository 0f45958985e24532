// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/rows/compare.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <tuple>

#include "replicator/base/bytes.h"
#include "replicator/log/record.h"
#include "replicator/schema/row.h"
#include "tools/common/postgres/catalog.h"
#include "tools/common/postgres/local_login.h"
#include "tools/common/sql/spill_file.h"
#include "tools/restore/rows/float_text.h"
#include "tools/restore/rows/log_sums.h"
#include "tools/restore/rows/package_rows.h"
#include "tools/restore/rows/standby.h"
#include "tools/restore/rows/value_sums.h"

namespace kembar::restore {
namespace {

uint64_t HashOf(std::string_view item) { return std::hash<std::string_view>()(item); }

// The most database rows that are held in memory for a comparison one by one.
constexpr uint64_t kRowsAtOnce = 300'000;
constexpr uint64_t kPiledBytes = uint64_t{16} << 20;  // more of them wait in a temporary file
// The most rows and bytes that one statement of FloatText rewrites.
constexpr size_t kRewrittenRows = 500;
constexpr size_t kRewrittenBytes = size_t{4} << 20;
// The most rows that the report lists, for one package and in all.
constexpr size_t kRowsListed = 10'000;
constexpr size_t kRowsListedInAll = 200'000;

// The findings of one package, while they are collected.
struct PackageTally {
  uint64_t logged = 0;
  uint64_t missing = 0;
  PackageFinding differing;  // includes missing rows
  PackageFinding extra;
};

// One table on both sides.
struct ComparedTable {
  const capture::TableShape* shape = nullptr;  // as the log has it
  std::vector<std::string> columns;            // the columns that both sides have
  bool read = false;  // the table exists with its key and holds rows itself
  TableFinding finding;
  std::optional<ValueSums> sums = {};  // of the missing and the extra rows
  LoggedRows logged = {};              // only if some packages are compared

  ValueSums& Sums() {
    if (!sums) sums.emplace(shape != nullptr ? sql::PayloadColumns(*shape) : columns);
    return *sums;
  }
};

TableFinding FindingOf(ComparedTable table) {
  // Equally many missing and extra rows may be the same rows with other values or keys.
  if (table.sums && table.finding.missing == table.finding.extra)
    table.finding.columns_differing.merge(table.sums->Differing());
  return std::move(table.finding);
}

class Comparer {
 public:
  Comparer(postgres::Connection* connection, history::LogReader* log,
           const history::CapturedDatabase& captured, const Migration& migration,
           const mapping::Mapping& mapping, const std::vector<std::string>& packages,
           const history::OnProgress& progress)
      : connection_(connection),
        log_(log),
        captured_(captured),
        migration_(migration),
        mapping_(mapping),
        only_(packages.begin(), packages.end()),
        placer_(&mapping, &captured,
                [this](const auto& table, const auto& key) { return FindRow(table, key); }),
        progress_(progress) {}

  Result<CompareReport> Run(const EachOtherRow& each_other, std::shared_ptr<LogSums> begun) {
    each_other_ = each_other;
    logged_ = std::move(begun);
    report_.boundary = captured_.boundary;
    RETURN_IF_ERROR(ReadCatalog());
    ASSIGN_OR_RETURN(const FloatText floats, FloatText::Find(connection_, captured_));
    // Rows that a migration is moving can only be fitted all together.
    const bool narrow = !only_.empty() && !only_.contains(kNoPackage) && migration_.tables.empty();
    RETURN_IF_ERROR(narrow ? ComparePackages(floats) : CompareAll(floats));
    for (const std::string& package : only_) {
      // A misspelt package must not be reported as identical.
      if (packages_.contains(package)) continue;
      return Status(Code::kNotFound, Msg("package {} is neither in the log nor in {}",
                                         {package, connection_->where()}));
    }
    if (listed_ > 0) RETURN_IF_ERROR(AddTitles());
    Finish();
    return std::move(report_);
  }

 private:
  // ---- What is compared ----

  Status ReadCatalog() {
    ASSIGN_OR_RETURN(const auto there, postgres::ListTables(connection_));
    for (const auto& [name, shape] : captured_.tables) {
      if (history::IsOwn(name)) continue;
      tables_[name] = {.shape = &shape, .finding = {.name = name, .absent = true}};
    }
    const std::set<std::string> schemas = captured_.Schemas();
    for (const postgres::TableInfo& table : there) {
      const TableName& name = table.shape.name;
      if (tables_.contains(name)) {
        FindColumns(table, &tables_[name]);
      } else if (table.has_rows && !history::IsOwn(name) && schemas.contains(name.schema)) {
        report_.tables_not_in_log.push_back(name);
      }
    }
    return {};
  }

  static void FindColumns(const postgres::TableInfo& there, ComparedTable* table) {
    const std::vector<std::string> logged = sql::PayloadColumns(*table->shape);
    const std::vector<std::string> found = sql::PayloadColumns(there.shape);
    TableFinding& finding = table->finding;
    for (const std::string& column : logged) {
      (sql::Contains(found, column) ? table->columns : finding.columns_missing).push_back(column);
    }
    for (const std::string& column : found) {
      if (!sql::Contains(logged, column)) finding.columns_extra.push_back(column);
    }
    const auto lacks = [table](const std::string& key) {
      return !sql::Contains(table->columns, key);
    };
    finding.absent = std::ranges::any_of(table->shape->key, lacks);
    // The partitions of a partitioned table are tables of their own.
    table->read = !finding.absent && there.has_rows;
  }

  // ---- Reading ----

  // Reads all rows of the database. In a table without a key, equal rows get the same name.
  Status ReadDatabase(const std::function<Status(ComparedTable*, sql::FoundRow)>& each) {
    for (auto& [name, table] : tables_) {
      if (!table.read) continue;
      RETURN_IF_ERROR(sql::ReadRows(connection_, *table.shape, table.columns, "",
                                    [&each, of = &table](sql::FoundRow row) {
                                      return each(of, std::move(row));
                                    })
                          .Prepend(Msg("table {}", {name.Display()})));
    }
    return {};
  }

  // ---- Some packages ----

  Status ComparePackages(const FloatText& floats) {
    ASSIGN_OR_RETURN(needs_, log_->NeedsOf(history::AtIndex(captured_.boundary.index),
                                           {only_.begin(), only_.end()}));
    std::map<std::string, std::vector<std::string>> names;  // by package
    for (const auto& [item, package] : needs_->rows) names[package].push_back(item);
    for (const std::string& package : only_) names[package] = {kRowPrefix};
    const auto keep = [this](const history::Version& version, const ItemName& name) {
      ++packages_[version.package].logged;
      tables_[name.table].logged.emplace(version.item, std::pair(version, name));
      return Status::Ok();
    };
    for (const auto& [package, some] : names) {
      const history::ListQuery query{.package = package, .in_log_order = true, .names = some};
      RETURN_IF_ERROR(ReadSuspects(floats, query, keep));
    }
    // Rows may name a package whose own row is gone.
    for (const auto& [rule, package] : std::views::cartesian_product(mapping_.packages(), only_)) {
      if (!package.starts_with(rule.prefix)) continue;
      if (const auto key = RowKeyValues(package.substr(rule.prefix.size())))
        keys_[rule.table].insert(*key);
    }
    std::multimap<size_t, ComparedTable*> by_rank;  // parents first
    for (auto& [name, table] : tables_)
      by_rank.emplace(table.read ? mapping_.Rank(mapping_.RuleTable(*table.shape)) : 0, &table);
    for (const auto& [rank, table] : by_rank) RETURN_IF_ERROR(CompareInPackages(floats, table));
    return {};
  }

  Status CompareInPackages(const FloatText& floats, ComparedTable* table) {
    constexpr size_t kRowsSearchedMax = 16;  // for more, the node lists the table faster
    PayloadsByItem here;
    if (table->read) {
      ASSIGN_OR_RETURN(here, ReadPackageRows(connection_, mapping_, *table->shape, table->columns,
                                             table->logged, &keys_));
    }
    table->finding.identical = table->finding.rows = here.size();
    for (const auto& [item, row] : table->logged)
      RETURN_IF_ERROR(Match(row.first, row.second, &here));
    if (here.empty()) return {};
    // A row is not extra if the log has it in another package. Its differences are reported there.
    const auto match = [&](const history::Version& version, const ItemName& name) {
      return here.contains(version.item) && !Wanted(version.package) ? Match(version, name, &here)
                                                                     : Status();
    };
    history::ListQuery query{.in_log_order = true,
                             .names = {std::from_range, std::views::keys(here)}};
    if (here.size() > kRowsSearchedMax || table->shape->key.empty())
      query.names = {RowPrefix(table->shape->name)};
    RETURN_IF_ERROR(ReadSuspects(floats, query, match));
    for (const auto& [item, payload] : here) RETURN_IF_ERROR(AddExtra(item, payload));
    return {};
  }

  // ---- Are there differences? ----

  Status CompareAll(const FloatText& floats) {
    RETURN_IF_ERROR(SumBothSides());
    const std::optional<uint64_t> suspects = database_.Suspects(logged_->sums());
    return CompareSuspectRows(floats, suspects ? 1 + *suspects / kRowsAtOnce : 0);
  }

  Status SumBothSides() {
    ASSIGN_OR_RETURN(const uint64_t total, EstimateRows(connection_));
    const auto read_log = [&] {
      logged_ = std::make_shared<LogSums>(log_, migration_, captured_.boundary.index, total);
    };
    const bool is_begun = logged_ != nullptr;
    if (!is_begun) read_log();
    uint64_t done = 0;
    RETURN_IF_ERROR(ReadDatabase([&](ComparedTable* table, const sql::FoundRow& row) {
      ++table->finding.rows;
      // Each row counts as identical until AddDiffering or AddExtra takes that back.
      ++table->finding.identical;
      if (progress_) progress_(++done, total);
      database_.Add(row.item, row.Sha256());
      return Status::Ok();
    }));
    // If the sums that the caller began early have failed, the log is read once more.
    if (is_begun && !logged_->Wait().ok()) read_log();
    RETURN_IF_ERROR(logged_->Wait());
    for (const auto& [package, count] : logged_->rows_of_packages())
      packages_[package].logged = count;
    return {};
  }

  // Without sums, each row may differ.
  bool IsSuspect(std::string_view item) const {
    return logged_ == nullptr || database_.Differs(logged_->sums(), item);
  }

  // ---- Which rows differ? ----

  // Reads the rows of the log that may differ, with numbers as this server writes them.
  Status ReadSuspects(const FloatText& floats, const history::ListQuery& query,
                      const EachLoggedRow& each) const {
    std::vector<history::Version> waiting;
    std::vector<ItemName> names;
    size_t bytes = 0;
    const auto flush = [&]() -> Status {
      RETURN_IF_ERROR(floats.Rewrite(waiting));
      for (size_t i = 0; i < waiting.size(); ++i) RETURN_IF_ERROR(each(waiting[i], names[i]));
      waiting.clear();
      names.clear();
      bytes = 0;
      return {};
    };
    const auto take = [&](const history::Version& version, const ItemName& name) -> Status {
      if (!IsSuspect(version.item)) return {};
      if (!floats.Concerns(name.table)) return each(version, name);
      waiting.push_back(version);
      names.push_back(name);
      bytes += version.payload.size();
      return waiting.size() < kRewrittenRows && bytes < kRewrittenBytes ? Status() : flush();
    };
    RETURN_IF_ERROR(ReadLoggedRows(log_, migration_, captured_.boundary.index, query, take));
    return flush();
  }

  // Compares the rows that may differ one by one. Each of the `rounds` takes a share of them.
  Status CompareSuspectRows(const FloatText& floats, uint64_t rounds) {
    if (rounds > 1) {
      // A round has two piles: the rows of the database, and those of the log.
      sql::SpillPiles piles(2 * rounds, kPiledBytes);
      const Status piled = PileUp(floats, rounds, &piles);
      if (piles.trouble().ok()) return piled.ok() ? ComparePiles(rounds, &piles) : piled;
    }
    // Without disk space for the piles, each round reads both sides.
    for (uint64_t round = 0; round < rounds; ++round) {
      PayloadsByItem here;
      RETURN_IF_ERROR(ReadDatabase([&](ComparedTable*, sql::FoundRow row) {
        if (RoundOf(row.item, rounds) == round && IsSuspect(row.item))
          here.emplace(std::move(row.item), std::move(row.payload));
        return Status::Ok();
      }));
      RETURN_IF_ERROR(ReadSuspects(
          floats, all_rows_, [&](const history::Version& version, const ItemName& name) {
            return RoundOf(version.item, rounds) == round ? Match(version, name, &here)
                                                          : Status::Ok();
          }));
      for (const auto& [item, payload] : here) RETURN_IF_ERROR(AddExtra(item, payload));
    }
    return {};
  }

  static uint64_t RoundOf(const std::string& item, uint64_t rounds) {
    return (HashOf(item) >> 32) % rounds;
  }

  Status PileUp(const FloatText& floats, uint64_t rounds, sql::SpillPiles* piles) {
    const auto add = [&](size_t side, const std::string& item,
                         std::initializer_list<std::string_view> others) {
      std::string record;
      ByteWriter writer(&record);
      writer.Str(item);
      for (const std::string_view text : others) writer.Str(text);
      piles->Add(2 * RoundOf(item, rounds) + side, record);
      return piles->trouble();
    };
    RETURN_IF_ERROR(
        ReadSuspects(floats, all_rows_, [&](const history::Version& version, const ItemName& name) {
          return add(1, version.item, {version.payload, version.package, name.key});
        }));
    RETURN_IF_ERROR(connection_->Execute("SAVEPOINT piles"));
    const Status read = ReadDatabase([&](ComparedTable*, const sql::FoundRow& row) {
      return IsSuspect(row.item) ? add(0, row.item, {row.payload}) : Status::Ok();
    });
    // A COPY that is given up would spoil the transaction.
    return piles->trouble().ok() ? read : connection_->Execute("ROLLBACK TO SAVEPOINT piles");
  }

  Status ComparePiles(uint64_t rounds, sql::SpillPiles* piles) {
    for (uint64_t round = 0; round < rounds; ++round) {
      PayloadsByItem here;
      RETURN_IF_ERROR(piles->Take(2 * round, [&here](std::string_view records) {
        for (ByteReader reader(records); !reader.rest().empty();) {
          const std::string_view item = reader.Str();
          here.emplace(item, reader.Str());
        }
        return Status::Ok();
      }));
      const auto match = [&](std::string_view records) -> Status {
        for (ByteReader reader(records); !reader.rest().empty();) {
          history::Version version;
          version.item = reader.Str();
          version.payload = reader.Str();
          version.package = reader.Str();
          ItemName name = ParseItem(version.item);
          name.key = reader.Str();
          RETURN_IF_ERROR(Match(version, name, &here));
        }
        return {};
      };
      RETURN_IF_ERROR(piles->Take(2 * round + 1, match));
      for (const auto& [item, payload] : here) RETURN_IF_ERROR(AddExtra(item, payload));
    }
    return {};
  }

  // Compares a row of the log with that of the database, and removes the latter from `here`.
  Status Match(const history::Version& version, const ItemName& name, PayloadsByItem* here) {
    const auto found = here->find(version.item);
    if (found == here->end()) return AddMissing(version, name);
    const std::string payload = std::move(found->second);
    here->erase(found);
    return payload == version.payload ? Status::Ok() : AddDiffering(version, name, payload);
  }

  Status AddMissing(const history::Version& version, const ItemName& name) {
    ASSIGN_OR_RETURN(const std::vector<std::string> owners, OwnersOf(version, name));
    if (owners.empty()) return {};
    ComparedTable& compared = tables_[name.table];
    ++compared.finding.missing;
    compared.finding.packages.insert(owners.begin(), owners.end());
    // What is no row adds nothing, so all columns differ.
    if (const auto row = capture::DecodeRow(version.payload); row.ok())
      compared.Sums().AddMissing(*row);
    for (const std::string& owner : owners) {
      Add({RowState::kMissing, name.table, name.key, {}}, &packages_[owner].differing);
    }
    PackageTally& package = packages_[version.package];
    ++package.missing;
    // A package's category is in its own row.
    for (const mapping::PackageTable& table : mapping_.packages()) {
      if (table.category.empty() || version.package != table.prefix + name.key) continue;
      ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(version.payload));
      if (const auto category = row.Text(table.category)) package.differing.category = *category;
    }
    return {};
  }

  Status AddDiffering(const history::Version& version, const ItemName& name,
                      const std::string& payload) {
    ComparedTable& table = tables_[name.table];
    ASSIGN_OR_RETURN(const capture::Row logged, capture::DecodeRow(version.payload));
    ASSIGN_OR_RETURN(const capture::Row found, capture::DecodeRow(payload));
    const std::vector<std::string> columns = DifferingColumns(logged, found, table.shape->columns);
    if (columns.empty()) return {};
    table.finding.columns_differing.insert(columns.begin(), columns.end());
    --table.finding.identical;
    ASSIGN_OR_RETURN(const std::vector<std::string> owners, OwnersOf(version, name));
    if (!owners.empty()) ++table.finding.differing;
    if (each_other_ && !owners.empty()) {
      // The database may have used the key for a row of another package.
      ASSIGN_OR_RETURN(const std::string package, placer_.Place(*table.shape, version.item, found));
      each_other_({table.shape, &found, version.item, package, payload, owners[0]});
    }
    table.finding.packages.insert(owners.begin(), owners.end());
    for (const std::string& owner : owners) {
      Add({RowState::kDiffers, name.table, name.key, columns}, &packages_[owner].differing);
    }
    return {};
  }

  // The packages under which a row is reported: its own, and those whose numbers lead to it.
  Result<std::vector<std::string>> OwnersOf(const history::Version& version, const ItemName& name) {
    std::vector<std::string> owners;
    const capture::TableShape* shape = tables_[name.table].shape;
    if (shape != nullptr && mapping_.attachments().Find(mapping_.RuleTable(*shape)) != nullptr) {
      if (!needs_) {
        ASSIGN_OR_RETURN(needs_, log_->NeedsOf(history::AtIndex(captured_.boundary.index),
                                               {only_.begin(), only_.end()}));
      }
      owners = needs_->PackagesOf(version.item);
    }
    if (owners.empty() ||
        (version.package != kNoPackage && !sql::Contains(owners, version.package))) {
      owners.push_back(version.package);
    }
    std::erase_if(owners, [this](const std::string& owner) { return !Wanted(owner); });
    return owners;
  }

  Status AddExtra(const std::string& item, const std::string& payload) {
    const ItemName name = ParseItem(item);
    ComparedTable& table = tables_[name.table];
    ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(payload));
    --table.finding.identical;
    ASSIGN_OR_RETURN(const std::string package, placer_.Place(*table.shape, item, row));
    if (!Wanted(package)) return {};
    ++table.finding.extra;
    if (each_other_) each_other_({table.shape, &row, item, package, payload});
    table.finding.packages.insert(package);
    table.Sums().AddExtra(row);
    Add({RowState::kExtra, name.table, name.key, {}}, &packages_[package].extra);
    return {};
  }

  Result<std::optional<capture::Row>> FindRow(const capture::TableShape& shape,
                                              const std::string& key) {
    const ComparedTable& table = tables_[shape.name];
    std::optional<capture::Row> found;
    if (!table.read) return found;
    const sql::RowKey keys[] = {{key}};
    const auto take = [&](const sql::FoundRow& row) {
      found = capture::Row{table.columns, {row.values.begin(), row.values.end()}};
      return Status::Ok();
    };
    RETURN_IF_ERROR(sql::ForKeys(shape.name, shape.key, keys, [&](const std::string& condition) {
      return sql::ReadRows(connection_, shape, table.columns, condition, take);
    }));
    return found;
  }

  bool Wanted(const std::string& package) const { return only_.empty() || only_.contains(package); }

  void Add(RowFinding finding, PackageFinding* package) {
    ++package->rows_total;
    if (package->rows.size() == kRowsListed || listed_ == kRowsListedInAll) return;
    ++listed_;
    package->rows.push_back(std::move(finding));
  }

  // ---- The verdicts ----

  // Adds the titles and values of the packages, as the log has them.
  Status AddTitles() {
    if (packages_.empty()) return {};
    v1::ListPackagesRequest search;
    for (const auto& package : packages_) search.add_names(package.first);
    ASSIGN_OR_RETURN(const auto known,
                     log_->Packages(history::AtIndex(captured_.boundary.index), search));
    for (const v1::Package& package : known) {
      const auto state = packages_.find(package.package());
      if (state == packages_.end()) continue;
      for (PackageFinding* finding : {&state->second.differing, &state->second.extra}) {
        finding->title = package.title();
        finding->value = package.value();
      }
    }
    return {};
  }

  void Finish() {
    for (auto& [name, package] : packages_) {
      if (!Wanted(name)) continue;
      for (PackageFinding* finding : {&package.differing, &package.extra}) {
        finding->package = name;
        std::ranges::sort(finding->rows, {},
                          [](const auto& row) { return std::tie(row.table, row.key); });
      }
      const bool differs = package.differing.rows_total > 0;
      const bool extra = package.extra.rows_total > 0;
      // Rows that belong to no package are reported one by one.
      const bool gone =
          name != kNoPackage && package.missing > 0 && package.missing == package.logged;
      if (!differs && !extra && name != kNoPackage) ++report_.identical;
      auto& list = gone ? report_.missing : report_.differing;
      if (differs) list.push_back(std::move(package.differing));
      if (extra) report_.extra.push_back(std::move(package.extra));
    }
    for (auto& [name, table] : tables_) report_.tables.push_back(FindingOf(std::move(table)));
  }

  postgres::Connection* const connection_;
  history::LogReader* const log_;
  const history::CapturedDatabase& captured_;
  const Migration& migration_;
  const mapping::Mapping& mapping_;
  const std::set<std::string> only_;  // packages that are reported; empty: all
  ExtraRowPlacer placer_;
  const history::OnProgress& progress_;
  const history::ListQuery all_rows_{.item_prefix = kRowPrefix, .in_log_order = true};
  EachOtherRow each_other_;
  std::map<TableName, ComparedTable> tables_;
  std::map<std::string, PackageTally> packages_;
  std::optional<client::Needs> needs_;  // read when a row of a table of files differs
  KeysByTable keys_;                    // of the database's rows in `only_`
  RowSums database_;
  std::shared_ptr<LogSums> logged_;
  size_t listed_ = 0;
  CompareReport report_;
};

Result<CompareReport> RunComparer(postgres::Connection* connection, history::LogReader* log,
                                  history::CapturedDatabase logged, const Migration& migration,
                                  const std::vector<std::string>& packages,
                                  const history::OnProgress& progress,
                                  const EachOtherRow& each_other, std::shared_ptr<LogSums> begun) {
  const history::CapturedDatabase captured = migration.Fitted(std::move(logged));
  ASSIGN_OR_RETURN(const mapping::Mapping mapping,
                   mapping::Mapping::Parse(captured.mapping, "the log's package mapping"));
  ASSIGN_OR_RETURN(CompareReport report,
                   Comparer(connection, log, captured, migration, mapping, packages, progress)
                       .Run(each_other, std::move(begun)));
  // The sequences of a warm standby are raised when it is in sync, and when it is promoted.
  ASSIGN_OR_RETURN(const auto standby, ReadPosition(connection, captured.boundary.source));
  if (packages.empty() && standby.index == 0) {
    ASSIGN_OR_RETURN(report.sequences_behind, FindLowSequences(connection, captured.sequences));
  }
  return report;
}

}  // namespace

Result<CompareReport> Compare(history::LogReader* log, const CompareOptions& options,
                              const history::OnProgress& progress) {
  ASSIGN_OR_RETURN(const history::TransactionBoundary boundary,
                   history::FindBoundary(log, options.as_of, options.source));
  ASSIGN_OR_RETURN(const auto connection, postgres::OpenForOperator(options.dsn));
  RETURN_IF_ERROR(connection->BeginReading());
  return CompareDatabase(connection.get(), log, boundary, options.packages, progress);
}

Result<CompareReport> CompareDatabase(postgres::Connection* connection, history::LogReader* log,
                                      const history::TransactionBoundary& boundary,
                                      const std::vector<std::string>& packages,
                                      const history::OnProgress& progress) {
  ASSIGN_OR_RETURN(history::CapturedDatabase logged, history::ReadCaptured(log, boundary));
  ASSIGN_OR_RETURN(const Migration migration, ReadMigration(log, logged));
  return CompareDatabase(connection, log, std::move(logged), migration, packages, progress);
}

Result<CompareReport> CompareDatabase(postgres::Connection* connection, history::LogReader* log,
                                      history::CapturedDatabase logged, const Migration& migration,
                                      const std::vector<std::string>& packages,
                                      const history::OnProgress& progress,
                                      const EachOtherRow& each_other) {
  return RunComparer(connection, log, std::move(logged), migration, packages, progress, each_other,
                     nullptr);
}

Result<CompareReport> CompareWithLogSums(postgres::Connection* connection, history::LogReader* log,
                                         history::CapturedDatabase logged,
                                         const Migration& migration, std::shared_ptr<LogSums> begun,
                                         const history::OnProgress& progress) {
  return RunComparer(connection, log, std::move(logged), migration, {}, progress, {},
                     std::move(begun));
}

}  // namespace kembar::restore
