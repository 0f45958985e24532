// SPDX-License-Identifier: Apache-2.0
// recovery_point.h — finds a database's recovery point: the log has all commits before it.
//
// The stream alone does not prove that. The schema must be confirmed (catalog_watch.h), and a large
// object reaches the log only when all of them are read again.
//
// Pure.
#pragma once

#include <cstdint>
#include <optional>

namespace kembar::agent {

class CaptureRecoveryPoint {
 public:
  // One sample of the server and the log.
  struct Sample {
    int64_t time_us = 0;       // taken before the server was asked
    int64_t confirmed_us = 0;  // the log gets the schema and all tables of this time; 0: of none
    bool has_large_objects = false;
    uint64_t written = 0;  // the end of the server's WAL
    uint64_t covered = 0;  // the log has every transaction before this LSN
    uint64_t batches_sent = 0, batches_acknowledged = 0;
  };

  // The capture has sent all large objects. It began to read them at this time.
  void NoteLargeObjects(int64_t began_us) { objects_us_ = began_us; }
  // Returns a newer recovery point, if this sample proves one.
  std::optional<int64_t> Advance(const Sample& sample);

 private:
  int64_t objects_us_ = 0;  // the log gets the large objects as they were then
  std::optional<Sample>
      target_;  // under load the server is always ahead, so an earlier sample counts
};

}  // namespace kembar::agent
