// SPDX-License-Identifier: Apache-2.0
// fields.h — the values that a rule can name: the columns of a table, and the fields of its JSON
// columns. It measures how well the values of one field fit into those of another.
//
// Thread-safety: a Fields belongs to one thread.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/common/mapping/row_template.h"
#include "tools/office/propose/survey.h"

namespace kembar::propose {

// Distinct values that may identify a row. A whole number stands for itself, and any other text is
// hashed. Numbers below 1 are left out, because applications write them for "none".
struct IdSet {
  std::vector<int64_t> ids;  // sorted by Finish
  bool numeric = true;
  int64_t step = 1;  // all numbers are a multiple of this apart
  std::string none;  // a number below 1 that was seen

  // Returns the id that it has added; 0: none.
  int64_t Add(std::string_view text);
  void Finish();
  std::optional<size_t> RankOf(int64_t id) const;
  size_t size() const { return ids.size(); }
};

struct Field {
  size_t table = 0;
  std::string value;  // as a rule names it: "meta->path"
  const SurveyedColumn* column = nullptr;
  const std::vector<Value>* sample = nullptr;
  ValueKind kind = ValueKind::kOther;
  size_t filled = 0;  // rows of the sample with a value
  size_t held = 0;    // ids in the sample, counting each time
  size_t bytes = 0;   // the average length of a value
  IdSet ids;          // of the sample
  // The rank correlation of the numbers with the age of the rows, from -1 to 1. It is high if each
  // row holds a number that was given shortly before the row was written.
  double order = 0;
  // It holds names or titles for people, not names of files.
  bool is_title = false;

  bool IsColumn() const { return value == column->name; }
  bool MostlyUnique() const { return ids.size() * 10 >= held * 8; }
};

// Evidence is measured in nats: 7 means that chance would do as well once in a thousand times.
inline constexpr double kBeyondChance = 15;

// How the ids of a column lie among the ids that it may refer to.
struct IdOverlap {
  size_t distinct = 0, matched = 0;
  // How much of the range of the targets they span, from 0 to 1. A status or a count stays at the
  // low end, but references go on to the newest row.
  double reach = 0;
  // Evidence: they avoid the gaps between the targets. It is 0 if the targets are 1, 2, 3, …
  double gaps = 0;
  // Evidence: the targets lie in an unusual range, or have an unusual step.
  double place = 0;
  // The logarithm of the chance to draw exactly these ids from the targets. It compares targets:
  // the fewest that still have all ids are the best explanation.
  double likelihood = 0;

  double share() const;
};
// Gives up early, with nothing matched, if the first ids that it tries are all absent.
IdOverlap IdOverlapOf(const Field& field, const IdSet& targets);

class Fields {
 public:
  explicit Fields(Survey* survey);

  Survey* survey() const { return survey_; }
  size_t table_count() const { return fields_.size(); }
  const SurveyedTable& table(size_t index) const { return survey_->tables()[index]; }
  std::optional<size_t> IndexOf(const TableName& name) const;
  const std::vector<Field>& Of(size_t table) const { return fields_[table]; }
  // These return null if there is none.
  const Field* Column(size_t table, const std::string& name) const;
  const Field* KeyOf(size_t table) const;  // if the key has one column
  const Field* Matching(size_t table, const mapping::RowTemplate& value) const;

  // Returns a field like `whole` with other values, such as those of only some rows.
  const Field& Part(const Field& whole, std::vector<Value> sample);
  // Returns these columns of a row of the sample.
  capture::Row RowAt(size_t table, size_t row, const std::vector<std::string>& columns) const;
  // Returns the ids of the whole table. It reads them once.
  Result<const IdSet*> AllIds(const Field& field);
  // Names a field for people: "public.peserta.lls_id".
  std::string NameOf(const Field& field) const;

 private:
  Field MakeField(size_t table, const SurveyedColumn& column, std::string value,
                  const std::vector<Value>* sample, ValueKind kind) const;
  void AddField(size_t table, const SurveyedColumn& column, std::string value,
                const std::vector<Value>* sample, ValueKind kind);
  void AddJsonFields(size_t table, const SurveyedColumn& column);

  Survey* const survey_;
  std::vector<std::vector<Field>> fields_;
  std::deque<std::vector<Value>> made_samples_;
  std::deque<Field> parts_;
  std::map<const Field*, IdSet> all_ids_;
};

// Whether a template can name this column or field of JSON.
bool FitsTemplate(std::string_view name);
// Returns "1,204".
std::string CountText(uint64_t count);
// Returns "1,203 of 1,204".
std::string PartText(uint64_t part, uint64_t whole);
inline double Ratio(size_t part, size_t whole) {
  return whole == 0 ? 0 : static_cast<double>(part) / static_cast<double>(whole);
}

}  // namespace kembar::propose
