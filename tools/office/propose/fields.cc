// SPDX-License-Identifier: Apache-2.0
#include "tools/office/propose/fields.h"

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>
#include <numeric>
#include <utility>

#include "replicator/base/decimal.h"
#include "replicator/base/json.h"
#include "replicator/base/utf8.h"
#include "replicator/text/texts.h"
#include "tools/common/mapping/attachment_rules.h"

namespace kembar::propose {
namespace {

constexpr size_t kJsonFieldsMax = 24;  // of one column
constexpr int kJsonDepthMax = 4;

// The logarithm of the number of ways to choose `k` of `n`.
double LogChoose(double n, double k) {
  return std::lgamma(n + 1) - std::lgamma(k + 1) - std::lgamma(n - k + 1);
}

// Adds the ids of one value. Returns how many it holds, and sets `first` to the first of them.
size_t AddValue(std::string_view value, ValueKind kind, IdSet* ids, int64_t* first) {
  if (kind != ValueKind::kList) {
    *first = ids->Add(value);
    return *first != 0 ? 1 : 0;
  }
  size_t held = 0;
  for (const std::string& number : mapping::NumbersIn(value)) {
    const int64_t id = ids->Add(number);
    if (id != 0 && held++ == 0) *first = id;
  }
  return held;
}

// Spearman's coefficient of the ids with their positions in the list.
double RankCorrelation(const std::vector<int64_t>& ids) {
  std::vector<int64_t> sorted = ids;
  std::ranges::sort(sorted);
  const double middle = (static_cast<double>(ids.size()) - 1) / 2;
  double both = 0, places = 0, ranks = 0;
  for (size_t i = 0; i < ids.size(); ++i) {
    const auto equal = std::equal_range(sorted.begin(), sorted.end(), ids[i]);
    const auto twice_rank = (equal.first - sorted.begin()) + (equal.second - sorted.begin()) - 1;
    const double rank = static_cast<double>(twice_rank) / 2 - middle;
    const double place = static_cast<double>(i) - middle;
    both += rank * place;
    places += place * place;
    ranks += rank * rank;
  }
  return ranks > 0 ? both / std::sqrt(places * ranks) : 0;
}

// Returns the rows of the sample, the oldest first. An update moves a row, so a key that is a
// number knows its age better than its position does.
std::vector<size_t> RowsByAge(const SurveyedTable& table, const SurveyedColumn& column) {
  std::vector<size_t> rows(table.sampled());
  std::iota(rows.begin(), rows.end(), size_t{0});
  if (table.key.size() != 1 || table.key[0] == column.name) return rows;
  const auto key = std::ranges::find(table.columns, table.key[0], &SurveyedColumn::name);
  std::vector<int64_t> numbers(rows.size());
  for (const size_t row : rows) {
    const Value& text = key->sample[row];
    if (!text || !ReadNumber(*text, &numbers[row])) return rows;
  }
  std::ranges::sort(rows, {}, [&numbers](size_t row) { return numbers[row]; });
  return rows;
}

struct JsonLeaf {
  ValueKind kind = ValueKind::kOther;
  std::vector<Value> sample;
};

void AddLeaves(const nlohmann::json& json, const std::string& path, int depth, size_t row,
               size_t rows, std::map<std::string, JsonLeaf>* leaves) {
  const auto is_plain = [](const nlohmann::json& one) { return one.is_primitive(); };
  const bool list = json.is_array() && std::all_of(json.begin(), json.end(), is_plain);
  if (json.is_structured() && !list) {
    for (const auto& field : json.items()) {
      if (depth == kJsonDepthMax || !FitsTemplate(field.key())) continue;
      AddLeaves(field.value(), path + "->" + field.key(), depth + 1, row, rows, leaves);
    }
    return;
  }
  if (!list && !json.is_string() && !json.is_number()) return;
  if (depth == 0 || (leaves->size() >= kJsonFieldsMax && !leaves->contains(path))) return;
  JsonLeaf& leaf = (*leaves)[path];
  leaf.kind = list ? ValueKind::kList : json.is_number() ? ValueKind::kNumber : ValueKind::kText;
  leaf.sample.resize(rows);
  leaf.sample[row] = json.is_string() ? json.get<std::string>() : json.dump();
}

// A text column may hold times, lists or objects, too. Objects are kOther.
ValueKind KindOfTexts(const std::vector<Value>& sample) {
  size_t filled = 0, times = 0, lists = 0, objects = 0;
  for (const Value& value : sample) {
    if (!value || value->empty()) continue;
    const std::string_view text = *value;
    ++filled;
    if (text.starts_with('{') || text.starts_with("[{")) {
      ++objects;
    } else if (text.starts_with('[') && text.ends_with(']')) {
      ++lists;
    } else if (text.size() >= 10 && text[4] == '-' && text[7] == '-' &&
               IsDigits(text.substr(0, 4))) {
      if (text.size() == 10 || text[10] == ' ' || text[10] == 'T') ++times;
    }
  }
  if (objects * 2 > filled) return ValueKind::kOther;
  if (lists * 2 > filled) return ValueKind::kList;
  return times * 2 > filled ? ValueKind::kTime : ValueKind::kText;
}

// A title has a blank, and no file name's extension. The column must be mostly filled, and vary.
// The shares are heuristics.
bool HoldsTitles(const Field& field) {
  size_t titles = 0;
  for (const Value& text : *field.sample) {
    if (!text || text->find(' ') == std::string::npos) continue;
    const size_t last = text->find_last_of(". ");
    const size_t ending = text->size() - last - 1;
    if ((*text)[last] != '.' || ending < 2 || ending > 4) ++titles;
  }
  return field.kind == ValueKind::kText && field.IsColumn() && field.bytes <= 300 &&
         Ratio(titles, field.filled) >= 0.5 && Ratio(field.filled, field.sample->size()) >= 0.8 &&
         Ratio(field.ids.size(), field.filled) >= 0.4;
}

}  // namespace

int64_t IdSet::Add(std::string_view text) {
  if (text.empty()) return 0;
  int64_t id = 0;
  if (!ReadNumber(text, &id) || (text[0] == '0' && text.size() > 1)) {
    numeric = false;
    // The shift keeps the hash positive, and bit 62 keeps it away from the usual numbers.
    id = static_cast<int64_t>(std::hash<std::string_view>()(text) >> 1U | uint64_t{1} << 62U);
  } else if (id <= 0) {
    none = text;
    return 0;
  }
  ids.push_back(id);
  return id;
}

void IdSet::Finish() {
  if (!std::is_sorted(ids.begin(), ids.end())) std::sort(ids.begin(), ids.end());
  ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
  step = 0;
  for (size_t i = 1; i < ids.size() && step != 1; ++i) step = std::gcd(step, ids[i] - ids[i - 1]);
  // The distance of two or three numbers may be large by chance.
  if (ids.size() < 4 || !numeric) step = 1;
}

std::optional<size_t> IdSet::RankOf(int64_t id) const {
  if (ids.empty() || id < ids.front() || id > ids.back()) return std::nullopt;
  // Ids from a sequence are mostly evenly spaced, so try the computed rank before a binary search.
  const auto without_gaps = static_cast<size_t>((id - ids.front()) / step);
  if (without_gaps < ids.size() && ids[without_gaps] == id) return without_gaps;
  const auto at = std::lower_bound(ids.begin(), ids.end(), id);
  return *at == id ? std::optional(static_cast<size_t>(at - ids.begin())) : std::nullopt;
}

double IdOverlap::share() const { return Ratio(matched, distinct); }

// Infers a foreign key from values (an inclusion dependency). Inclusion alone proves little,
// because small numbers are in every table. So the scores say how unlikely it is by chance.
IdOverlap IdOverlapOf(const Field& field, const IdSet& targets) {
  const std::vector<int64_t>& ids = field.ids.ids;
  IdOverlap fit{.distinct = ids.size()};
  const size_t tries = field.ids.numeric ? 6 : 40;  // a few texts among many are evidence, too
  bool any = false;
  for (size_t i = 0; i < tries && !ids.empty() && !any; ++i) {
    any = targets.RankOf(ids[(2 * i + 1) * ids.size() / (2 * tries)]).has_value();
  }
  if (!any) return fit;
  size_t low = SIZE_MAX, high = 0;
  for (const int64_t id : ids) {
    const std::optional<size_t> rank = targets.RankOf(id);
    if (!rank) continue;
    ++fit.matched;
    low = std::min(low, *rank);
    high = *rank;
  }
  const auto all = static_cast<double>(targets.size()),
             window = static_cast<double>(high - low + 1);
  const auto matched = static_cast<double>(fit.matched);
  const auto missed = static_cast<double>(fit.distinct - fit.matched);
  fit.reach = window / all;
  // A column may have been in use only for a time. That explanation must also name two ends.
  fit.likelihood =
      std::max(-LogChoose(all, matched), -LogChoose(window, matched) - 2 * std::log(all)) -
      LogChoose(all + missed, missed) - 3 * missed;
  if (!field.ids.numeric) {
    // Texts have no gaps. As a heuristic, each long one that matches is strong evidence.
    fit.gaps = matched * (field.bytes >= 6 ? 8 : 1);
    return fit;
  }
  if (!targets.numeric) return fit;
  const auto steps = [&targets](int64_t from, int64_t to) {
    return static_cast<double>(to - from) / static_cast<double>(targets.step) + 1;
  };
  const double density = window / steps(targets.ids[low], targets.ids[high]);
  const double share = fit.share();
  // A log-likelihood ratio: a random number in this window would hit a target with the probability
  // `density`, and these ids do with `share`.
  if (share > density) {
    fit.gaps = matched * std::log(share / density) +
               (missed > 0 ? missed * std::log((1 - share) / (1 - density)) : 0);
  }
  const auto first = static_cast<double>(targets.ids.front());
  const auto span = static_cast<double>(targets.ids.back() - targets.ids.front()) + 1;
  // Numbers that begin far below the targets only pass through their range.
  if (static_cast<double>(ids.front()) < first / 2) return fit;
  fit.place = std::max(0.0, std::log(fit.reach >= 0.5 ? first : first / span));
  // Amounts are round numbers, so a step counts only if the ids are no multiples of it.
  if (targets.ids.front() % targets.step != 0) {
    fit.place += std::log(static_cast<double>(targets.step));
  }
  return fit;
}

Fields::Fields(Survey* survey) : survey_(survey), fields_(survey->tables().size()) {
  for (size_t index = 0; index < fields_.size(); ++index) {
    for (const SurveyedColumn& column : table(index).columns) {
      AddField(index, column, column.name, &column.sample, column.kind);
      const bool objects = fields_[index].back().kind == ValueKind::kOther;
      if (column.kind == ValueKind::kText && objects) AddJsonFields(index, column);
    }
  }
}

void Fields::AddField(size_t index, const SurveyedColumn& column, std::string value,
                      const std::vector<Value>* sample, ValueKind kind) {
  fields_[index].push_back(MakeField(index, column, std::move(value), sample, kind));
}

const Field& Fields::Part(const Field& whole, std::vector<Value> sample) {
  return parts_.emplace_back(MakeField(whole.table, *whole.column, whole.value,
                                       &made_samples_.emplace_back(std::move(sample)), whole.kind));
}

Field Fields::MakeField(size_t index, const SurveyedColumn& column, std::string value,
                        const std::vector<Value>* sample, ValueKind kind) const {
  Field field;
  field.table = index;
  field.value = std::move(value);
  field.column = &column;
  field.sample = sample;
  field.kind = kind == ValueKind::kText ? KindOfTexts(*sample) : kind;
  const bool has_ids = field.kind == ValueKind::kNumber || field.kind == ValueKind::kText ||
                       field.kind == ValueKind::kList;
  std::vector<int64_t> by_age;
  for (const size_t row : RowsByAge(table(index), column)) {
    const Value& text = (*sample)[row];
    if (!text || text->empty()) continue;
    ++field.filled;
    field.bytes += text->size();
    int64_t first = 0;
    if (has_ids) field.held += AddValue(*text, field.kind, &field.ids, &first);
    if (first != 0) by_age.push_back(first);
  }
  field.bytes /= std::max<size_t>(field.filled, 1);
  field.ids.Finish();
  field.is_title = HoldsTitles(field);
  if (field.ids.numeric) field.order = RankCorrelation(by_age);
  return field;
}

void Fields::AddJsonFields(size_t index, const SurveyedColumn& column) {
  if (!FitsTemplate(column.name)) return;
  std::map<std::string, JsonLeaf> leaves;
  for (size_t row = 0; row < column.sample.size(); ++row) {
    const Value& text = column.sample[row];
    if (!text) continue;
    const auto json = ParseJson(*text, kColumnJson);
    AddLeaves(json, column.name, 0, row, column.sample.size(), &leaves);
  }
  for (auto& [path, leaf] : leaves) {
    AddField(index, column, path, &made_samples_.emplace_back(std::move(leaf.sample)), leaf.kind);
  }
}

std::optional<size_t> Fields::IndexOf(const TableName& name) const {
  for (size_t index = 0; index < fields_.size(); ++index) {
    if (table(index).name == name) return index;
  }
  return std::nullopt;
}

const Field* Fields::Column(size_t index, const std::string& name) const {
  const auto found = std::ranges::find(fields_[index], name, &Field::value);
  return found == fields_[index].end() ? nullptr : &*found;
}

const Field* Fields::KeyOf(size_t index) const {
  return table(index).key.size() == 1 ? Column(index, table(index).key[0]) : nullptr;
}

const Field* Fields::Matching(size_t index, const mapping::RowTemplate& value) const {
  const std::vector<std::string> columns = value.Columns();
  if (columns.size() != 1) return nullptr;
  for (const Field& field : fields_[index]) {
    bool same = field.column->name == columns[0];
    for (size_t row = 0; same && row < field.sample->size(); ++row) {
      same = value.Of(RowAt(index, row, columns)) == (*field.sample)[row];
    }
    if (same) return &field;
  }
  return nullptr;
}

capture::Row Fields::RowAt(size_t index, size_t row,
                           const std::vector<std::string>& columns) const {
  capture::Row values;
  for (const SurveyedColumn& column : table(index).columns) {
    if (std::ranges::count(columns, column.name) == 0) continue;
    values.columns.push_back(column.name);
    values.values.push_back(column.sample[row]);
  }
  return values;
}

Result<const IdSet*> Fields::AllIds(const Field& field) {
  const SurveyedTable& of = table(field.table);
  if (of.rows <= of.sampled()) return &field.ids;
  if (const auto known = all_ids_.find(&field); known != all_ids_.end()) return &known->second;
  mapping::RowTemplate inside;
  if (!field.IsColumn()) {
    ASSIGN_OR_RETURN(inside, mapping::RowTemplate::Parse(field.value));
  }
  IdSet ids;
  RETURN_IF_ERROR(survey_->Scan(of.name, {field.column->name}, [&](const capture::Row& row) {
    const Value value = field.IsColumn() ? row.values[0] : inside.Of(row);
    int64_t first = 0;
    if (value) AddValue(*value, field.kind, &ids, &first);
  }));
  ids.Finish();
  return &all_ids_.emplace(&field, std::move(ids)).first->second;
}

std::string Fields::NameOf(const Field& field) const {
  return table(field.table).name.Display() + "." + field.value;
}

bool FitsTemplate(std::string_view name) {
  return !name.empty() && name.find_first_of("{}:") == std::string_view::npos &&
         name.find("->") == std::string_view::npos && IsUtf8(name) && !HasControlCharacter(name);
}

std::string CountText(uint64_t count) { return CountMsg(count).English(); }

std::string PartText(uint64_t part, uint64_t whole) {
  return CountText(part) + " of " + CountText(whole);
}

}  // namespace kembar::propose
