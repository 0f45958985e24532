// SPDX-License-Identifier: Apache-2.0
// survey.h — the interface to an application's database and uploads. All other files of this folder
// decide from these answers alone: they have no input or output of their own.
//
// Thread-safety: a Survey belongs to one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "replicator/schema/attachment.h"
#include "replicator/schema/items.h"
#include "replicator/schema/row.h"

namespace kembar::propose {

using capture::Value;

// How many rows of each table are examined.
inline constexpr size_t kSampleRows = 400;

enum class ValueKind : uint8_t { kNumber, kText, kTime, kList, kBytes, kOther };

struct SurveyedColumn {
  std::string name;
  ValueKind kind = ValueKind::kOther;  // JSON is kText
  bool counts = false;                 // a sequence gives its values
  bool unique = false;                 // it alone has a unique index
  std::vector<Value> sample = {};      // one for each row; a value that is very long is NULL
};

// A foreign key that the database declares.
struct Reference {
  std::vector<std::string> columns;
  TableName parent;
  std::vector<std::string> parent_columns;
  bool cascades = false;
};

// Scan knows this column for every table: the number of the transaction that has written a row.
inline constexpr char kWriterColumn[] = "xmin";

// A table stands for its partitions, and for the tables that inherit from it.
struct SurveyedTable {
  TableName name;
  std::vector<std::string> key = {};
  std::vector<SurveyedColumn> columns = {};
  std::vector<Reference> references = {};
  uint64_t rows = 0;                // an estimate, unless the sample has them all
  std::vector<Value> writers = {};  // kWriterColumn for each row of the sample; empty: unknown
  std::string unread = {};          // why it has no sample; empty: it has one

  // The sample is taken from all over the table, and keeps the order in which the rows are stored.
  size_t sampled() const { return columns.empty() ? 0 : columns.front().sample.size(); }
};

class Survey {
 public:
  virtual ~Survey() = default;

  virtual const std::vector<SurveyedTable>& tables() const = 0;
  // Passes these columns of all rows of a table to `each`.
  virtual Status Scan(const TableName& table, const std::vector<std::string>& columns,
                      const std::function<void(const capture::Row&)>& each) = 0;

  // Paths are plain, and relative to the uploads. Kembar's own files are left out.
  virtual Result<std::vector<std::string>> ListFiles() = 0;
  // These return nothing if there is no such file, or if it cannot be read.
  virtual std::optional<uint64_t> SizeOf(const std::string& path) = 0;
  virtual std::optional<int64_t> SecondOf(const std::string& path) = 0;  // of its last change
  virtual std::optional<std::string> HexHashOf(const std::string& path, HashKind kind) = 0;
};

}  // namespace kembar::propose
