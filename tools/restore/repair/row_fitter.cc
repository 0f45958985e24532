// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/repair/row_fitter.h"

#include <strings.h>

#include <algorithm>
#include <cctype>

#include "replicator/base/escape.h"
#include "replicator/base/join.h"
#include "tools/common/sql/sql.h"
#include "tools/restore/repair/row_undo.h"
#include "tools/restore/rows/schema_objects.h"

namespace kembar::restore {
namespace {

using capture::TableShape;

std::string TypeOfColumn(const TableShape& table, const std::string& column) {
  const auto found = std::ranges::find(table.columns, column, &capture::Column::name);
  return found == table.columns.end() ? "" : found->type;
}

// The first copy writes its rows ahead of its record. Null: the log does not say.
const TableShape* TableThatWrote(const capture::SchemaHistory& history, const TableName& name,
                                 uint64_t row_index) {
  if (const TableShape* const before = history.ShapeAt(name, row_index)) return before;
  const capture::TableRecord* const copy = history.NextEnd(name, row_index);
  return copy != nullptr && copy->shape ? &*copy->shape : nullptr;
}

template <class Map>
const std::string* FindName(const Map& names, const std::string& column) {
  const auto found = names.find(column);
  return found == names.end() ? nullptr : &found->second;
}

}  // namespace

MigrationPath::MigrationPath(TableEvolution evolution)
    : evolution_(std::move(evolution)), today_(evolution_.back().shape) {
  for (const std::string& column : sql::PayloadColumns(first())) names_[column] = column;
  const std::vector<std::string> present = sql::PayloadColumns(today_);
  for (size_t i = 1; i < evolution_.size(); ++i) {
    const TableShape &from = evolution_[i - 1].shape, &to = evolution_[i].shape;
    Step step{capture::RowFit(from, to), sql::PayloadColumns(to)};
    const auto source = [&step](const std::string& one) { return step.fit.SourceOf(one); };
    keeps_key_ = keeps_key_ && std::ranges::equal(from.key, to.key, std::equal_to(), {}, source);
    by_name_ = by_name_ || step.fit.by_name();
    if (step.fit.ChangesNothing()) continue;
    // A row with a value in each column shows which columns this step drops. `names_` leads from a
    // column's first name to its name after the steps so far.
    capture::Row any{sql::PayloadColumns(from), {}};
    any.values.resize(any.columns.size(), "");
    capture::FitNotes notes;
    step.fit.Apply(any, &notes);
    for (const auto& [oldest, name] : std::exchange(names_, {})) {
      for (const std::string& column : step.columns) {
        if (source(column) == name) names_[oldest] = column;
      }
      if (notes.dropped.contains(name) && !sql::Contains(present, name) &&
          !sql::Contains(present, oldest))
        dropped_.insert(oldest);
    }
    steps_.push_back(std::move(step));
  }
  for (const auto& [oldest, name] : names_) first_names_[name] = oldest;
  const auto is_old = [this](const std::string& column) { return first_names_.contains(column); };
  if (!today_.key.empty() && std::ranges::all_of(today_.key, is_old)) return;
  today_.key.clear();
  for (const std::string& column : first().key) {
    if (names_.contains(column)) today_.key.push_back(names_.at(column));
  }
  if (today_.key.size() != first().key.size()) today_.key.clear();
}

const std::string* MigrationPath::NameToday(const std::string& column) const {
  return FindName(names_, column);
}

const std::string* MigrationPath::FirstName(const std::string& column) const {
  return FindName(first_names_, column);
}

// Taint tracking: a column is unknown after a step if the step says so, or its source was.
FittedRow MigrationPath::Apply(capture::Row logged) const {
  FittedRow fitted{this, logged, std::move(logged)};
  if (steps_.empty()) return fitted;
  for (const Step& step : steps_) {
    capture::FitNotes notes;
    const capture::Row next = step.fit.Apply(fitted.row, &notes);
    const std::set<std::string> unknown_before = std::exchange(fitted.unknown, {});
    fitted.row = {step.columns, {}};
    for (const std::string& column : step.columns) {
      fitted.row.values.emplace_back(next.Text(column));
      if (notes.unknown.contains(column) ||
          (!unknown_before.empty() &&
           unknown_before.contains(step.fit.SourceOf(column).value_or(""))))
        fitted.unknown.insert(column);
    }
  }
  for (const std::string& column : fitted.logged.columns) {
    if (NameToday(column) != nullptr || !fitted.logged.Text(column)) continue;
    fitted.lost.insert(column);
    // A new column with this name has probably got the old values from an UPDATE.
    if (fitted.row.Find(column) != nullptr && FirstName(column) == nullptr)
      fitted.unknown.insert(column);
  }
  fitted.row = OnlyColumns(fitted.row,
                           [&](const std::string& one) { return !fitted.unknown.contains(one); });
  return fitted;
}

void FitAccount::Note(const Misfit& misfit, uint64_t as_of) {
  MisfitRows& known = misfits_[misfit];
  known.as_of = ++known.rows == 1 ? as_of : std::min(known.as_of, as_of);
}

void FitAccount::NoteLost(const MigrationPath& path, const std::string& column, uint64_t as_of) {
  Note({Misfit::Kind::kNoColumn, path.first().name.Display() + "." + column,
        path.today().name.Display() + "." + column},
       as_of);
}

void FitAccount::NoteOldValues(const FittedRow& row, uint64_t as_of) {
  if (row.path->by_name()) Note({Misfit::Kind::kByName, row.path->today().name.Display()}, as_of);
  for (const std::string& column : row.lost) NoteLost(*row.path, column, as_of);
}

void FitAccount::NoteWhole(const FittedRow& row, uint64_t as_of) {
  NoteOldValues(row, as_of);
  const std::string table = row.path->today().name.Display();
  for (const std::string& column : row.row.columns) {
    if (row.path->FirstName(column) == nullptr && !row.given.contains(column))
      Note({Misfit::Kind::kFilled, table + "." + column}, as_of);
  }
  for (const std::string& column : row.unknown) {
    const std::string* const first = row.path->FirstName(column);
    const auto former = first != nullptr ? std::optional(*first) : std::nullopt;
    std::optional<std::string>& common =
        needed_.try_emplace(table + "." + column, former).first->second;
    if (common != former) common.reset();
    needed_as_of_ = std::min(needed_as_of_, as_of);
  }
}

Status FitAccount::Ask(postgres::Connection* connection) const {
  if (needed_.empty()) return {};
  std::vector<std::string> names, options, old_values;
  for (const auto& [column, former] : needed_) {
    names.push_back(column);
    options.push_back("--set " + ShellWord(column) + "=VALUE");
    if (!former) continue;
    ASSIGN_OR_RETURN(const capture::Value sql,
                     connection->QueryValue("SELECT quote_ident($1)", {*former}));
    old_values.push_back("--set " + ShellWord(column) + "=" + ShellWord(postgres::Text(sql)));
  }
  Msg hint = Msg("add {}; VALUE is SQL, such as a formula with the columns of the old row",
                 {Join(options, " ")});
  if (!old_values.empty()) {
    hint += "; " + Msg("if the upgrade has not changed the values, this keeps the old ones: {}",
                       {Join(old_values, " ")});
  }
  return {Code::kPrecondition,
          Msg("SPSE has changed its tables, and the log does not know today's values of {}",
              {Join(names, ", ")}),
          hint + "; " + HowToSeeOldRows(needed_as_of_)};
}

Result<std::unique_ptr<RowFitter>> RowFitter::Open(history::LogReader* log,
                                                   postgres::Connection* connection,
                                                   const history::CapturedDatabase& captured,
                                                   GivenValues given) {
  auto fitter = std::make_unique<RowFitter>();
  fitter->connection_ = connection;
  fitter->given_ = given;
  history::CapturedDatabase& present = fitter->present_ = captured;
  ASSIGN_OR_RETURN(present.tables, ReadTableShapes(connection));
  for (const auto& [name, table] : present.tables) {
    for (const std::string& column : sql::PayloadColumns(table))
      given.erase(name.Display() + "." + column);
  }
  if (!given.empty()) {
    return Status(Code::kNotFound,
                  Msg("--set: the database has no column {}", {given.begin()->first}),
                  Msg("write SCHEMA.TABLE.COLUMN=VALUE"));
  }
  ASSIGN_OR_RETURN(fitter->floats_, FloatText::Find(connection, present));
  ASSIGN_OR_RETURN(fitter->lineage_, Lineage::Read(log));
  return fitter;
}

std::optional<MigrationPath> RowFitter::Follow(const TableStage& first) const {
  const TableName& name = first.shape.name;
  TableEvolution stages = lineage_->Follow(first, present_.tables);
  if (named_.contains(name) && present_.tables.contains(name)) {
    const TableStage named{present_.tables.at(name), 0, TableStage::Kind::kPresent};
    if (stages.empty()) {
      stages = {first, named};
    } else if (const TableShape& last = stages.back().shape;
               !named_.contains(last.name) && named.shape.columns == last.columns) {
      stages.push_back(named);
    }
  }
  if (stages.empty()) return std::nullopt;
  return MigrationPath(std::move(stages));
}

const MigrationPath* RowFitter::PathFrom(const capture::TableRecord& record) {
  const auto [known, is_new] = paths_.try_emplace(record.index);
  if (is_new) known->second = Follow({*record.shape, record.index});
  return known->second ? &*known->second : nullptr;
}

Result<FittedRow> RowFitter::Fit(const history::Version& version, uint64_t until) {
  ASSIGN_OR_RETURN(capture::Row logged,
                   capture::DecodeRow(version.payload).Prepend(version.Which()));
  const TableName table = ParseItem(version.item).table;
  const MigrationPath* path = nullptr;
  if (const auto* const record =
          lineage_->history().RecordOfRow(table, logged.columns, version.index, until)) {
    path = PathFrom(*record);
  } else {
    const auto [bare, is_new] = bare_paths_.try_emplace({table, logged.columns});
    if (is_new)
      bare->second = Follow(lineage_->StageOf(table, logged.columns, version.index, until));
    if (bare->second) path = &*bare->second;
  }
  if (path == nullptr) return FittedRow{.logged = std::move(logged)};
  FittedRow fitted = path->Apply(std::move(logged));
  RETURN_IF_ERROR(TakeGiven(&fitted));
  if (!floats_->Concerns(path->today().name)) return fitted;
  // Another server may have written floating-point numbers with other digits. The path may begin
  // later than the row, at a copy that has found it gone and has kept its version.
  const TableShape* const source = TableThatWrote(lineage_->history(), table, version.index);
  if (source != nullptr && IsOneTable(*source, path->today())) return fitted;
  history::Version anew{.item = RowPrefix(path->today().name) + ParseItem(version.item).key,
                        .payload = PayloadOf(fitted.row)};
  RETURN_IF_ERROR(floats_->Rewrite({&anew, 1}));
  ASSIGN_OR_RETURN(fitted.row, capture::DecodeRow(anew.payload));
  return fitted;
}

Status RowFitter::Complete(FittedRow* row) {
  const TableShape& table = row->path->today();
  for (size_t i = 0; i < table.columns.size(); ++i) {
    const capture::ColumnIdentity& rules = table.identity.columns.at(i);
    const std::string& column = table.columns[i].name;
    const capture::Value* const value = row->row.Find(column);
    if (value != nullptr && !*value && (rules.required || rules.required_if_new) &&
        !row->given.contains(column))
      row->unknown.insert(column);
  }
  return TakeGiven(row);
}

// A given value never replaces one that the old row has. DEFAULT leaves the column to the database.
Status RowFitter::TakeGiven(FittedRow* row) {
  if (given_.empty()) return {};
  const TableShape& table = row->path->today();
  capture::Row all;
  for (const std::string& column : sql::PayloadColumns(table)) {
    const auto given = given_.find(table.name.Display() + "." + column);
    const capture::Value* const known = row->row.Find(column);
    std::optional<capture::Value> value;  // nothing: the row lacks it, which is not NULL
    if (known != nullptr) value.emplace(*known);
    const bool is_open = row->unknown.contains(column) || row->path->FirstName(column) == nullptr;
    if (given != given_.end() && is_open && row->given.insert(column).second) {
      row->unknown.erase(column);
      value.reset();
      if (strcasecmp(given->second.c_str(), "DEFAULT") != 0) {
        ASSIGN_OR_RETURN(value.emplace(), Evaluate(*row, column, *given));
      }
    }
    if (!value) continue;
    all.columns.push_back(column);
    all.values.push_back(*std::move(value));
  }
  row->row = std::move(all);
  return {};
}

// The categories of pg_type used here are E (enum), S (string) and V (bit string).
Result<capture::Value> RowFitter::Evaluate(const FittedRow& row, const std::string& column,
                                           const GivenValues::value_type& given) {
  const capture::Row& logged = row.logged;
  std::string old;
  for (size_t at = 0; at < logged.columns.size(); ++at) {
    const std::string type = TypeOfColumn(row.path->first(), logged.columns[at]);
    ASSIGN_OR_RETURN(const capture::Value category, CategoryOf(type));
    // An enum may have lost the old label.
    old += (at == 0 ? "$" : ", $") + std::to_string(at + 1) +
           "::" + (category && category != "E" ? type : "text") + " AS " +
           postgres::QuoteIdent(logged.columns[at]);
  }
  const std::string type = TypeOfColumn(row.path->today(), column);
  ASSIGN_OR_RETURN(const capture::Value category, CategoryOf(type));
  const Result<postgres::Rows> found = connection_->Query(
      "SELECT v, v::" + type + " FROM (SELECT (" + given.second + ") AS v FROM (SELECT " + old +
          ") AS old) AS given",
      std::vector<capture::ValueView>(logged.values.begin(), logged.values.end()));
  const Msg hint =
      Msg("the value is SQL: a text needs single quotes, and the old row has the columns {}",
          {sql::NamesText(logged.columns)});
  if (!found.ok()) return found.status().Prepend(Msg::Plain("--set " + given.first)).WithHint(hint);
  if (found->empty()) return capture::Value();
  const capture::Value &value = found->front()[0], &cast = found->front()[1];
  // A cast cuts a text that is too long.
  if ((category == "S" || category == "V") && value && cast &&
      cast->size() < value->find_last_not_of(' ') + 1) {
    return Status(Code::kInvalid,
                  Msg("--set {}: the type {} cannot hold {}", {given.first, type, *value}), hint);
  }
  return cast;
}

// The name comes from the log, and becomes a part of SQL. So it must be a type and nothing more.
Result<capture::Value> RowFitter::CategoryOf(const std::string& type) {
  if (type.empty() || categories_.contains(type)) return categories_[type];
  capture::Value& category = categories_[type];
  bool quoted = false;
  for (const char c : type) {
    if (c == '"') quoted = !quoted;
    const bool usual = std::isalnum(static_cast<unsigned char>(c)) != 0 ||
                       std::string_view("_ .,()[]\"").contains(c);
    if (!quoted && !usual) return category;
  }
  const auto ask = [&]() -> Status {
    ASSIGN_OR_RETURN(category,
                     connection_->QueryValue(
                         "SELECT typcategory FROM pg_type WHERE oid = to_regtype($1)", {type}));
    return {};
  };
  RETURN_IF_ERROR(TryInSavepoint(connection_, ask).status());
  return category;
}

Msg HowToSeeOldRows(uint64_t as_of) {
  return Msg(
      "this writes the old rows into an empty database: kembarctl restore postgres --dsn DSN "
      "--as-of {}",
      {as_of});
}

}  // namespace kembar::restore
