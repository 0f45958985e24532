// SPDX-License-Identifier: Apache-2.0
// sequence_records.h — decides which values of sequences the log gets, and under which names.
//
// A restore creates the sequences of the log's SQL, which may be a minute old. So a sequence is
// recorded under the name that this SQL gives it, and its value stays as long as the SQL has it.
//
// Thread-safety: none. It is pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "tools/common/postgres/catalog.h"

namespace kembar::agent {

class SequenceRecords {
 public:
  using States = std::map<TableName, capture::SequenceState>;
  using Names = std::map<uint32_t, TableName>;                                 // by OID
  using Changes = std::map<TableName, std::optional<capture::SequenceState>>;  // unset: delete it
  struct Sample {
    postgres::Sequences sequences;
    capture::Lsn written = 0;  // the end of the server's WAL after they were read
    capture::Lsn covered = 0;  // the stream has come so far
  };

  SequenceRecords() = default;
  SequenceRecords(States logged, Names in_sql)
      : logged_(std::move(logged)), in_sql_(std::move(in_sql)) {}

  // The log gets another SQL. The last values follow their sequences to the new names.
  Changes TakeSql(Names in_sql);
  // `repeat`: unchanged values are recorded too. That tells a restore that the rows which were just
  // copied have taken no later numbers.
  Changes Take(const Sample& sample, bool repeat);

 private:
  bool MustWait(const TableName& name, const capture::SequenceState& state, bool descends,
                bool is_namesake, const Sample& sample);

  States logged_;
  Names in_sql_;
  std::map<TableName, capture::Lsn> set_back_;  // where each was first seen behind its record
};

}  // namespace kembar::agent
