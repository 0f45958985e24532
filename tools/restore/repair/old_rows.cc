// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/repair/old_rows.h"

#include <algorithm>
#include <cctype>
#include <ranges>
#include <utility>

#include "replicator/base/escape.h"
#include "replicator/base/join.h"
#include "tools/restore/rows/schema_objects.h"

namespace kembar::restore {
namespace {

using capture::TableShape;

constexpr size_t kCastExamplesMax = 500;
constexpr size_t kCastExampleBytesMax = size_t{64} << 20;

std::string TypeOfColumn(const TableShape& table, const std::string& column) {
  const auto found = std::ranges::find(table.columns, column, &capture::Column::name);
  return found == table.columns.end() ? "" : found->type;
}

bool IsRequiredColumn(const TableShape& table, const std::string& column) {
  const auto at = std::ranges::find(table.columns, column, &capture::Column::name);
  const capture::ColumnIdentity& rules =
      table.identity.columns.at(static_cast<size_t>(at - table.columns.begin()));
  return rules.required || rules.required_if_new;
}

// Leaves what decides about the values of an old row. Only today's table can require one.
TableShape ForOldRows(TableShape shape) {
  shape.identity.published.clear();
  for (capture::ColumnIdentity& column : shape.identity.columns)
    column.required = column.outdated = false;
  return shape;
}

void AddColumnValue(capture::Row* row, const std::string& column, capture::Value value) {
  row->columns.push_back(column);
  row->values.push_back(std::move(value));
}

std::vector<capture::Value> ValuesInColumns(const capture::Row& row,
                                            const std::vector<std::string>& columns) {
  const auto text_of = [&row](const std::string& one) { return capture::Value(row.Text(one)); };
  return {std::from_range, std::views::transform(columns, text_of)};
}

// Nothing: the server refuses the query.
Result<capture::Value> ValueUnlessRefused(postgres::Connection* connection, const std::string& sql,
                                          const std::string& parameter) {
  capture::Value value;
  const auto ask = [&]() -> Status {
    ASSIGN_OR_RETURN(value, connection->QueryValue(sql, {parameter}));
    return {};
  };
  RETURN_IF_ERROR(TryInSavepoint(connection, ask).status());
  return value;
}

// The columns of the last stage that were the key of the first. Empty: one of them is gone.
std::vector<std::string> FormerKeyAlong(const TableEvolution& path) {
  const TableShape& last = path.back().shape;
  std::vector<std::string> key;
  for (const std::string& old : path.front().shape.key) {
    for (const std::string& column : sql::PayloadColumns(last)) {
      if (FormerColumns(path, {column}) == std::vector{old}) key.push_back(column);
    }
  }
  if (key.size() != path.front().shape.key.size()) key.clear();
  return key;
}

// The columns of the last stage by which a row of the first is found. Today's key comes first,
// unless only the former one is free of the columns that may be `converted`.
std::vector<std::string> KeyAlong(const TableEvolution& path,
                                  const std::set<std::string>& converted = {}) {
  const auto is_steady = [&converted](const std::vector<std::string>& key) {
    return !key.empty() &&
           std::ranges::none_of(key, [&](const auto& one) { return converted.contains(one); });
  };
  const std::vector<std::string>& key = path.back().shape.key;
  const std::vector<std::string> former = FormerKeyAlong(path);
  const bool fits = !key.empty() && FormerColumns(path, key);
  return fits && (is_steady(key) || !is_steady(former)) ? key : former;
}

Status EnoughExamples() { return {Code::kCancelled, Msg("it is found")}; }

}  // namespace

std::string OldRowFitter::MigrationPath::FirstNameOf(const std::string& column) const {
  std::optional<std::string> name = column;
  for (size_t left = steps.size(); left > 0 && name; --left)
    name = steps[left - 1].fit.SourceOf(*name);
  return name.value_or(column);
}

// The migration steps from `first` to today's table. They are cached for all rows of that stage.
OldRowFitter::MigrationPath* OldRowFitter::PathFrom(const TableStage& first) {
  const TableName& name = first.shape.name;
  const auto [found, is_new] =
      paths_.try_emplace({name, first.index, sql::PayloadColumns(first.shape)});
  MigrationPath& path = found->second;
  if (!is_new) return &path;
  path.first = first;
  TableEvolution stages = lineage_.Follow(first, present_);
  if (stages.empty() && named_.contains(name) && present_.contains(name))
    stages = {first, {present_.at(name), 0, TableStage::Kind::kPresent}};
  if (stages.empty()) return &path;
  const TableName last = stages.back().shape.name;
  if (last != name && named_.contains(name) && !named_.contains(last) && present_.contains(name) &&
      present_.at(name).columns == stages.back().shape.columns)
    stages.push_back({present_.at(name), 0, TableStage::Kind::kPresent});
  path.table = stages.back().shape;
  path.table->key = KeyAlong(stages);
  for (size_t i = 1; i < stages.size(); ++i) {
    const capture::RowFit fit(ForOldRows(stages[i - 1].shape), ForOldRows(stages[i].shape));
    path.by_name = path.by_name || fit.by_name();
    if (!fit.ChangesNothing()) path.steps.push_back({stages[i - 1], stages[i], fit});
  }
  return &path;
}

Result<OldRow> OldRowFitter::Fit(const history::Version& version, uint64_t until) {
  ASSIGN_OR_RETURN(const capture::Row logged, capture::DecodeRow(version.payload));
  const TableName name = ParseItem(version.item).table;
  MigrationPath* const path =
      PathFrom(lineage_.StageOf(name, logged.columns, version.index, until));
  if (!path->table) return OldRow{.misfits = {{Misfit::Kind::kNoTable, name.Display()}}};
  Carried carried{logged};
  for (Step& step : path->steps) {
    ASSIGN_OR_RETURN(carried, Carry(&step, carried));
  }
  RETURN_IF_ERROR(TakeGiven(*path, logged, &carried));
  const TableShape& table = *path->table;
  OldRow old{.table = &table, .stage = path->first.index};
  if (path->by_name) old.misfits.insert({Misfit::Kind::kByName, table.name.Display()});
  for (const std::string& column : carried.lost)
    old.misfits.insert({Misfit::Kind::kNoColumn, name.Display() + "." + column});
  for (size_t i = 0; i < carried.row.columns.size(); ++i) {
    const std::string& column = carried.row.columns[i];
    capture::Value& value = carried.row.values[i];
    bool unknown = carried.unknown.contains(column);
    // The column may hold a renamed one's data. Its fill is trusted only if all rows have it today.
    if (carried.suspects.contains(column)) {
      ASSIGN_OR_RETURN(const Usual usual, UsualOf(table.name, column));
      unknown = unknown || !usual.uniform || usual.value != value;
    }
    if (carried.cast.contains(column) && !unknown)
      old.misfits.insert({Misfit::Kind::kCast, table.name.Display() + "." + column});
    if (unknown) {
      old.unknown.insert(column);
      if (const std::string first = path->FirstNameOf(column); logged.Find(first) != nullptr)
        old.former[column] = first;
    } else if (!carried.absent.contains(column) && (value || !IsRequiredColumn(table, column))) {
      AddColumnValue(carried.filled.contains(column) ? &old.fills : &old.row, column,
                     std::move(value));
    }
  }
  return old;
}

// Applies one step. Each column inherits the flags of its source column (taint tracking), so a
// doubt survives all later steps. `spare` are the columns whose values this step drops. If columns
// are matched only by name, a new column may be one of them, renamed.
Result<OldRowFitter::Carried> OldRowFitter::Carry(Step* step, const Carried& row) {
  capture::FitNotes notes;
  const capture::Row fitted = step->fit.Apply(row.row, &notes);
  const std::vector<std::string> columns = sql::PayloadColumns(step->to.shape);
  Carried next{.row = {}, .lost = row.lost};
  std::set<std::string> spare(row.row.columns.begin(), row.row.columns.end());
  for (const std::string& column : columns) spare.erase(step->fit.SourceOf(column).value_or(""));
  std::erase_if(spare, [&](const std::string& one) {
    return !row.row.Text(one) || row.filled.contains(one);
  });
  next.lost.insert(spare.begin(), spare.end());
  for (const std::string& column : columns) {
    const std::optional<std::string> source = step->fit.SourceOf(column);
    capture::Value value(fitted.Text(column));
    for (const auto set : {&Carried::filled, &Carried::absent, &Carried::unknown, &Carried::cast,
                           &Carried::suspects}) {
      if (source && (row.*set).contains(*source)) (next.*set).insert(column);
    }
    if (!source) next.filled.insert(column);
    if (fitted.Find(column) == nullptr) next.absent.insert(column);
    const bool is_new = next.filled.contains(column);
    const bool may_be_renamed = !source && step->fit.by_name() && !spare.empty();
    if (may_be_renamed || (is_new && next.lost.contains(column))) next.suspects.insert(column);
    if (source && notes.unknown.contains(column)) {
      if (!step->plain) {
        ASSIGN_OR_RETURN(step->plain, FindPlain(*step));
      }
      bool known = step->plain->contains(column);
      if (known && value) {
        ASSIGN_OR_RETURN(capture::Value cast, Cast(*value, TypeOfColumn(step->from.shape, *source),
                                                   TypeOfColumn(step->to.shape, column)));
        known = cast.has_value();
        if (known) value = std::move(cast);
      }
      if (known && !is_new) next.cast.insert(column);
      if (!known) (is_new ? next.absent : next.unknown).insert(column);
    }
    AddColumnValue(&next.row, column, std::move(value));
  }
  return next;
}

// Applies the values of --set. A given value never replaces one that the log knows. The categories
// of pg_type used here and in Cast are E (enum), N (numeric), S (string) and V (bit string).
Status OldRowFitter::TakeGiven(const MigrationPath& path, const capture::Row& logged,
                               Carried* row) {
  for (size_t i = 0; i < row->row.columns.size() && !given_.empty(); ++i) {
    const std::string& column = row->row.columns[i];
    const auto given = given_.find(path.table->name.Display() + "." + column);
    capture::Value& value = row->row.values[i];
    const bool is_open = row->filled.contains(column) || row->unknown.contains(column) ||
                         row->cast.contains(column) ||
                         (!value && IsRequiredColumn(*path.table, column));
    if (given == given_.end() || !is_open) continue;
    std::string old;
    for (size_t at = 0; at < logged.columns.size(); ++at) {
      const std::string type = TypeOfColumn(path.first.shape, logged.columns[at]);
      ASSIGN_OR_RETURN(const capture::Value category, CategoryOf(type));
      // An enum may have lost the old label.
      old += (at == 0 ? "$" : ", $") + std::to_string(at + 1) +
             "::" + (category && category != "E" ? type : "text") + " AS " +
             postgres::QuoteIdent(logged.columns[at]);
    }
    const std::vector<capture::ValueView> values(logged.values.begin(), logged.values.end());
    const Result<capture::Value> text = connection_->QueryValue(
        "SELECT (" + given->second + ") FROM (SELECT " + old + ") AS old", values);
    const Msg hint =
        Msg("the value is SQL: a text needs single quotes, and the old row has the columns {}",
            {sql::NamesText(logged.columns)});
    if (!text.ok())
      return text.status().Prepend(Msg::Plain("--set " + given->first)).WithHint(hint);
    value.reset();
    const std::string type = TypeOfColumn(*path.table, column);
    if (*text) {
      ASSIGN_OR_RETURN(const capture::Value category, CategoryOf(type));
      ASSIGN_OR_RETURN(value, Cast(**text, category == "N" ? "numeric" : "", type));
      if (!value)
        return {Code::kInvalid,
                Msg("--set {}: the type {} cannot hold {}", {given->first, type, **text}), hint};
    }
    for (auto* const set : {&row->absent, &row->unknown, &row->cast, &row->suspects})
      set->erase(column);
    // A row that exists has today's value already. As a fill, the given one does not disturb it.
    row->filled.insert(column);
    if (overwrite_ || sql::Contains(path.table->key, column)) row->filled.erase(column);
  }
  return {};
}

Status OldRowFitter::Complete(OldRow* row) {
  const TableShape& table = *row->table;
  for (const std::string& column : table.key) {
    if (!row->row.Text(column)) row->unknown.insert(column);
  }
  for (const std::string& column : sql::PayloadColumns(table)) {
    if (row->row.Find(column) != nullptr || row->unknown.contains(column)) continue;
    if (row->fills.Find(column) != nullptr && given_.contains(table.name.Display() + "." + column))
      continue;
    row->misfits.insert({Misfit::Kind::kFilled, table.name.Display() + "." + column});
    if (row->fills.Find(column) != nullptr || !IsRequiredColumn(table, column)) continue;
    ASSIGN_OR_RETURN(const Usual usual, UsualOf(table.name, column));
    if (usual.value) AddColumnValue(&row->fills, column, usual.value);
    if (!usual.value && !usual.has_default) row->unknown.insert(column);
  }
  return {};
}

// Returns rows from just before the step, as a plain cast would have left them. `doubted` gets the
// converted columns, and `wrong` those in which the cast fails.
Result<std::vector<capture::Row>> OldRowFitter::ReadExamples(const Step& step,
                                                             std::set<std::string>* doubted,
                                                             std::set<std::string>* wrong) {
  capture::Row any{sql::PayloadColumns(step.from.shape), {}};
  any.values.resize(any.columns.size());
  capture::FitNotes notes;
  step.fit.Apply(any, &notes);
  for (const std::string& column : notes.unknown) {
    if (step.fit.SourceOf(column)) doubted->insert(column);
  }
  std::vector<capture::Row> examples;
  if (step.to.kind == TableStage::Kind::kRestored) return examples;
  const uint64_t end = lineage_.EndOf(step.from);
  const Result<history::TransactionBoundary> before =
      history::FindBoundary(log_, end == 0 ? v1::AsOf() : history::AtIndex(end), "");
  if (before.status().code() == Code::kNotFound) return examples;
  RETURN_IF_ERROR(before.status());
  const history::ListQuery query{.item_prefix = RowPrefix(step.from.shape.name),
                                 .as_of = history::AtIndex(before->index),
                                 .with_payload = true};
  bool enough = false;
  size_t bytes = 0;
  const Status listed = log_->List(query, [&](const history::Version& version) -> Status {
    ASSIGN_OR_RETURN(const capture::Row row,
                     capture::DecodeRow(version.payload).Prepend(version.Which()));
    if (row.columns != any.columns) return {};
    const capture::Row fitted = step.fit.Apply(row, &notes);
    capture::Row& example = examples.emplace_back();
    for (const std::string& column : fitted.columns) {
      const std::optional<std::string> source = step.fit.SourceOf(column);
      if (!source) continue;
      capture::Value value(fitted.Text(column));
      if (value && doubted->contains(column)) {
        ASSIGN_OR_RETURN(value, Cast(*value, TypeOfColumn(step.from.shape, *source),
                                     TypeOfColumn(step.to.shape, column)));
        if (!value) wrong->insert(column);
      }
      AddColumnValue(&example, column, std::move(value));
    }
    bytes += version.payload.size();
    enough = examples.size() == kCastExamplesMax || bytes > kCastExampleBytesMax;
    return enough ? EnoughExamples() : Status::Ok();
  });
  if (!enough) RETURN_IF_ERROR(listed);
  return examples;
}

// PostgreSQL keeps no trace of USING. So a conversion is a plain cast only if the examples show it.
// `plain` begins as all converted columns. A column is `wrong` if an example differs after the
// step, and `shown` if an example has a value there.
Result<std::set<std::string>> OldRowFitter::FindPlain(const Step& step) {
  std::set<std::string> plain, wrong, shown;
  ASSIGN_OR_RETURN(const std::vector<capture::Row> examples, ReadExamples(step, &plain, &wrong));
  const TableShape& to = step.to.shape;
  std::vector<std::string> key = KeyAlong({step.from, step.to}, plain);
  if (key.empty() && !examples.empty()) key = examples.front().columns;
  std::map<std::vector<capture::Value>, const capture::Row*> sought;
  for (const capture::Row& example : examples) sought[ValuesInColumns(example, key)] = &example;
  const auto compare = [&](const auto& found) -> Status {
    ASSIGN_OR_RETURN(const capture::Row now, capture::DecodeRow(found.payload));
    const auto example = sought.extract(ValuesInColumns(now, key));
    if (!example) return {};
    for (const std::string& column : plain) {
      if (now.Text(column) != example.mapped()->Text(column)) wrong.insert(column);
      if (now.Text(column)) shown.insert(column);
    }
    return sought.empty() && step.to.index != 0 ? EnoughExamples() : Status::Ok();
  };
  if (!sought.empty() && step.to.kind == TableStage::Kind::kPresent) {
    TableShape keyless = to;
    keyless.key.clear();
    std::set<std::string> columns = plain;
    columns.insert(key.begin(), key.end());
    RETURN_IF_ERROR(
        sql::ReadRows(connection_, keyless, {columns.begin(), columns.end()}, "", compare));
  } else if (!sought.empty()) {
    const Status listed = log_->List({.item_prefix = RowPrefix(to.name),
                                      .as_of = history::AtIndex(step.to.index),
                                      .with_payload = true},
                                     compare);
    if (!sought.empty()) RETURN_IF_ERROR(listed);
  }
  // Only a rewrite can compute values. A restore has taken them as they were.
  const bool rewritten = !step.fit.by_name() && step.from.shape.identity.file != to.identity.file &&
                         step.to.kind != TableStage::Kind::kRestored;
  if (rewritten && !sought.empty()) wrong.insert(key.begin(), key.end());  // they may have new keys
  std::erase_if(plain, [&](const std::string& column) {
    return wrong.contains(column) || (rewritten && !shown.contains(column));
  });
  return plain;
}

Result<capture::Value> OldRowFitter::Cast(const std::string& value, const std::string& from,
                                          const std::string& to) {
  ASSIGN_OR_RETURN(const capture::Value category, CategoryOf(to));
  if (!category) return capture::Value(value);  // a later stage has another type
  ASSIGN_OR_RETURN(const capture::Value old_category, CategoryOf(from));
  capture::Value cast;
  if (old_category) {
    ASSIGN_OR_RETURN(cast,
                     ValueUnlessRefused(connection_, "SELECT $1::" + from + "::" + to, value));
  }
  if (!cast) {
    ASSIGN_OR_RETURN(cast, ValueUnlessRefused(connection_, "SELECT $1::" + to, value));
  }
  // A cast cuts a text that is too long. ALTER TABLE would have refused it.
  const bool may_cut = category == "S" || category == "V" || to.starts_with("character");
  if (cast && may_cut && cast->size() < value.find_last_not_of(' ') + 1) cast.reset();
  return cast;
}

// The name comes from the log, and becomes a part of SQL. So it must be a type and nothing more.
Result<capture::Value> OldRowFitter::CategoryOf(const std::string& type) {
  if (type.empty() || categories_.contains(type)) return categories_[type];
  bool quoted = false;
  for (const char c : type) {
    if (c == '"') quoted = !quoted;
    const bool usual = std::isalnum(static_cast<unsigned char>(c)) != 0 ||
                       std::string_view("_ .,()[]\"").find(c) != std::string_view::npos;
    if (!quoted && !usual) return categories_[type];
  }
  ASSIGN_OR_RETURN(
      categories_[type],
      ValueUnlessRefused(connection_, "SELECT typcategory FROM pg_type WHERE oid = to_regtype($1)",
                         type));
  return categories_.at(type);
}

Result<OldRowFitter::Usual> OldRowFitter::UsualOf(const TableName& table,
                                                  const std::string& column) {
  if (usual_.contains({table, column})) return usual_.at({table, column});
  ASSIGN_OR_RETURN(
      const postgres::Value has_default,
      connection_->QueryValue(
          "SELECT atthasdef OR attidentity <> '' OR typdefault IS NOT NULL FROM pg_attribute"
          " JOIN pg_type t ON t.oid = atttypid WHERE attrelid = $1::regclass AND attname = $2",
          {postgres::QuoteTable(table), column}));
  const std::string text = postgres::QuoteIdent(column) + "::text";
  const std::string select = "SELECT " + text + " FROM ONLY " + postgres::QuoteTable(table);
  ASSIGN_OR_RETURN(const postgres::Rows some, connection_->Query(select + " LIMIT 2"));
  Usual usual{.has_default = has_default == "t"};
  if (some.size() > 1) {
    ASSIGN_OR_RETURN(const postgres::Rows other,
                     connection_->Query(select + " WHERE " + text + " IS DISTINCT FROM $1 LIMIT 1",
                                        {capture::ValueView(some[0][0])}));
    usual.uniform = other.empty();
    if (usual.uniform) usual.value = some[0][0];
  }
  return usual_[{table, column}] = usual;
}

Msg HowToSeeOldRows(uint64_t as_of) {
  return Msg(
      "this writes the old rows into an empty database: kembarctl restore postgres --dsn DSN "
      "--as-of {}",
      {as_of});
}

void NeededValues::Add(const OldRow& row, uint64_t until) {
  for (const std::string& column : row.unknown) {
    const std::string former = row.former.contains(column) ? row.former.at(column) : "";
    const auto known = columns_.try_emplace(row.table->name.Display() + "." + column, former).first;
    if (known->second != former) known->second.clear();
    as_of_ = std::min(as_of_, until);
  }
}

Status NeededValues::Ask(postgres::Connection* connection) const {
  if (columns_.empty()) return {};
  std::vector<std::string> names, options, old_values;
  for (const auto& [column, former] : columns_) {
    names.push_back(column);
    options.push_back("--set " + ShellWord(column) + "=VALUE");
    if (former.empty()) continue;
    ASSIGN_OR_RETURN(const capture::Value sql,
                     connection->QueryValue("SELECT quote_ident($1)", {former}));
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
          hint + "; " + HowToSeeOldRows(as_of_)};
}

}  // namespace kembar::restore
