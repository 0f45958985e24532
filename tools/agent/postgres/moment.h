// SPDX-License-Identifier: Apache-2.0
// moment.h — finds the moment up to which the log has all that a database has committed.
//
// The stream alone does not prove that. A new or rewritten table reaches the log only after the
// next check of the schema, and a large object only when all of them are read again.
//
// Thread-safety: none. CaptureMoment is pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "tools/postgres/connection.h"

namespace kembar::agent {

// What a database holds beside its stream.
struct TableOutline {
  std::string fingerprint;  // changes when a table is created, dropped, altered or rewritten
  uint64_t rows = 0;        // the server's estimate
  bool has_large_objects = false;
};
Result<TableOutline> ReadTableOutline(postgres::Connection* connection);

class CaptureMoment {
 public:
  // One look at the server and at the log.
  struct Look {
    int64_t time_us = 0;  // taken before the server was asked
    TableOutline outline = {};
    bool tables_whole = false;  // no table waits for its copy, and none is left out
    uint64_t written = 0;       // the end of the server's WAL
    uint64_t covered = 0;       // the log has every transaction before this LSN
    uint64_t batches_sent = 0, batches_acknowledged = 0;
  };

  // The capture has looked at the schema after the database had this outline.
  void NoteSchemaCheck(const TableOutline& outline) { checked_ = outline.fingerprint; }
  // The capture has sent all large objects. It began to read them at this time.
  void NoteLargeObjects(int64_t began_us) { objects_us_ = began_us; }
  // Returns a newer moment, if this look proves one.
  std::optional<int64_t> Advance(const Look& look);

 private:
  std::string checked_;
  int64_t objects_us_ = 0;      // the log gets the large objects as they were then
  std::optional<Look> target_;  // under load the server is always ahead, so an earlier look counts
};

}  // namespace kembar::agent
