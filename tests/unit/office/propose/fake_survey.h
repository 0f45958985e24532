// SPDX-License-Identifier: Apache-2.0
// fake_survey.h — a database and its uploads in memory, for tests of tools/office/propose.
//
// Thread-safety: none.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "replicator/base/digest.h"
#include "tools/office/propose/survey.h"

namespace kembar::propose {

// A column whose value is a function of the row's number, from 1.
struct MadeColumn {
  std::string name;
  ValueKind kind;
  std::function<Value(int)> value;
};
// 0 is NULL.
inline MadeColumn Numbers(std::string name, const std::function<int64_t(int)>& number) {
  return {std::move(name), ValueKind::kNumber,
          [number](int n) { return number(n) == 0 ? Value() : std::to_string(number(n)); }};
}
inline MadeColumn Serial(std::string name) {
  return Numbers(std::move(name), [](int n) { return n; });
}
inline MadeColumn Texts(std::string name, std::function<Value(int)> text) {
  return {std::move(name), ValueKind::kText, std::move(text)};
}
inline MadeColumn Titles(std::string name) {
  return Texts(std::move(name), [](int n) { return "Jalan desa " + std::to_string(n); });
}
inline MadeColumn Amounts(std::string name) {
  return Numbers(std::move(name), [](int n) { return int64_t{n % 7 + 2} * 50'000'000; });
}

class FakeSurvey : public Survey {
 public:
  // The table is in the schema "s", and its first column is its key.
  SurveyedTable& Add(const std::string& name, int rows, std::vector<MadeColumn> columns) {
    SurveyedTable table{
        .name = {"s", name}, .key = {columns[0].name}, .rows = static_cast<uint64_t>(rows)};
    const int sampled = std::min(rows, static_cast<int>(kSampleRows));
    for (const MadeColumn& made : columns) {
      const bool writer = made.name == kWriterColumn;
      if (!writer) table.columns.push_back({.name = made.name, .kind = made.kind});
      for (int i = 0; i < sampled; ++i) {
        const int spare = (i + 1) * rows / sampled - i * rows / sampled;
        (writer ? table.writers : table.columns.back().sample)
            .push_back(made.value(1 + i * rows / sampled + i * 7 % spare));
      }
    }
    made_[table.name] = std::move(columns);
    return tables_.emplace_back(std::move(table));
  }

  const std::vector<SurveyedTable>& tables() const override { return tables_; }
  Status Scan(const TableName& table, const std::vector<std::string>& columns,
              const std::function<void(const capture::Row&)>& each) override {
    const uint64_t rows = std::ranges::find(tables_, table, &SurveyedTable::name)->rows;
    for (int n = 1; std::cmp_less_equal(n, rows); ++n) {
      capture::Row row{columns, {}};
      for (const std::string& column : columns) {
        row.values.push_back(std::ranges::find(made_[table], column, &MadeColumn::name)->value(n));
      }
      each(row);
    }
    return {};
  }
  Result<std::vector<std::string>> ListFiles() override {
    std::vector<std::string> paths;
    paths.reserve(files.size());
    for (const auto& file : files) paths.push_back(file.first);
    return paths;
  }
  std::optional<uint64_t> SizeOf(const std::string& path) override {
    return files.contains(path) ? std::optional<uint64_t>(files[path].size()) : std::nullopt;
  }
  std::optional<int64_t> SecondOf(const std::string& path) override {
    return seconds.contains(path) ? std::optional(seconds[path]) : std::nullopt;
  }
  std::optional<std::string> HexHashOf(const std::string& path, HashKind kind) override {
    if (!files.contains(path)) return std::nullopt;
    return kind == HashKind::kSha256 ? ToHex(Sha256({files[path]})) : "0";
  }

  std::map<std::string, std::string> files;  // with their contents
  std::map<std::string, int64_t> seconds;    // when they were written

 private:
  std::vector<SurveyedTable> tables_;
  std::map<TableName, std::vector<MadeColumn>> made_;
};

}  // namespace kembar::propose
