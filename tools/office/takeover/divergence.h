// SPDX-License-Identifier: Apache-2.0
// divergence.h — at which records an old database or folder diverged from the log.
//
// Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/common/target/database.h"
#include "tools/common/target/evidence.h"

namespace kembar::office {

struct DivergenceEvidence {
  std::string machine, place;  // as in a WriterInstance
  bool is_database = false;
  bool is_writer = false;  // the source has not moved away from it
  uint64_t last = 0;       // of the log
  common::DatabaseCanary canary = {};
};

struct Divergence {
  // The records of the writer that has read this place, or the one of which it is a copy.
  uint64_t first = 0, last = 0;
  uint64_t reached = 0;  // the place has been at this record; 0: that is not known
  uint64_t nearest = 0;  // it has not been beyond this one, and is compared with it
};
// `instances` are those of one source, the newest first. There is always an answer: a place of
// which nothing is known is compared with the whole log.
Divergence FindDivergence(const std::vector<common::RecordedWriterInstance>& instances,
                          const DivergenceEvidence& signs);

}  // namespace kembar::office
