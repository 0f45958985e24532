// SPDX-License-Identifier: Apache-2.0
// Tests of the names and the times at which sequences are recorded.
#include "tools/agent/postgres/jobs/sequence_records.h"

#include <gtest/gtest.h>

namespace kembar::agent {
namespace {

class RecordedSequences : public ::testing::Test {
 protected:
  using Changes = SequenceRecords::Changes;
  static Changes Put(const TableName& name, const char* value) {
    return {{name, capture::SequenceState{value, true}}};
  }
  Changes See(const TableName& name, const char* value, capture::Lsn written = 0,
              capture::Lsn covered = 0) {
    return records_.Take(
        {{.readable = {{name, {value, true}}}, .oids = {{name, 7}}}, written, covered}, false);
  }

  const TableName old_{"s", "old"}, new_{"s", "new"};
  SequenceRecords records_{{{old_, {"50", true}}}, {{7, old_}}};
};

TEST_F(RecordedSequences, ARenamedOneHasItsNameInTheSql) {
  EXPECT_EQ(See(new_, "60"), Put(old_, "60"));
  EXPECT_EQ(records_.TakeSql({{7, new_}}), Put(new_, "60"));
  EXPECT_EQ(See(new_, "60"), (Changes{{old_, std::nullopt}}));
}

TEST_F(RecordedSequences, ADroppedOneStaysAsLongAsItsSql) {
  EXPECT_EQ(records_.Take({}, true), Changes());
  records_.TakeSql({});
  EXPECT_EQ(records_.Take({}, false), (Changes{{old_, std::nullopt}}));
}

TEST_F(RecordedSequences, ANewOneWithAnOldNameWaitsForItsSql) {
  records_.TakeSql({{6, old_}});
  EXPECT_EQ(See(old_, "4"), Changes());
  records_.TakeSql({{7, old_}});
  EXPECT_EQ(See(old_, "4"), Put(old_, "4"));
}

TEST_F(RecordedSequences, ANewBeginningWaitsForTheStream) {
  EXPECT_EQ(See(old_, "1", 100, 90), Changes());
  EXPECT_EQ(See(old_, "2", 200, 100), Put(old_, "2"));
}

}  // namespace
}  // namespace kembar::agent
