// SPDX-License-Identifier: Apache-2.0
// session_context.h — the state that outlives each session of a capture.
#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "tools/agent/base/writer_watch.h"
#include "tools/agent/postgres/rows/log_writer.h"
#include "tools/agent/postgres/server/guard.h"
#include "tools/agent/postgres/stream/stats.h"
#include "tools/common/postgres/catalog.h"

namespace kembar::agent {

// Other threads use only the members from `wakeup` on.
struct SessionContext {
  const common::AgentConfig config;
  FirstStart first;
  const std::shared_ptr<WriterWatch> writer;
  CapturedState state{&config.postgres->mapping};
  bool may_be_reloaded = false;  // the publication or the slot was missing
  bool diverged = false;         // see StartFacts
  bool wal_gone = false;         // the stream has shown that the server cannot read the slot's WAL
  std::string stream_failure = {};  // the last one, until the slot moves on
  // Up to this record, another mapping may have placed rows. 0: the first session found none.
  std::optional<uint64_t> earlier_rows = {};
  int64_t began_us = 0;  // when the last stream began
  int64_t compare_at_ns =
      0;  // when a database that waits for a person is compared with the log again
  struct {
    postgres::CatalogStamp stamp;
    Digest records;  // of its payloads; the log may not have got them
  } last_dump = {};
  SourceStats stats;
  // When the last whole audit began, or else this process. The period goes on in the next session.
  std::chrono::steady_clock::time_point audit_began = std::chrono::steady_clock::now();

  Wakeup wakeup;
  std::atomic<bool> audit_wanted = false;
  std::atomic<bool> schema_wanted = false;  // the schema must be checked now
  std::atomic<uint64_t> shutdowns = 0;      // how often the watch has seen the server shut down
  std::atomic<uint64_t> epoch = 0;          // from ComponentReport::on_epoch
  ServerWatch watch{*config.postgres};
  Mutex mutex;
  SourceStats published GUARDED_BY(mutex);
  // A person has accepted that these tables are not captured.
  AcceptedGaps accepted_tables GUARDED_BY(mutex);

  // Lets other threads see `stats`.
  void Publish() {
    const MutexLock lock(&mutex);
    published = stats;
  }
};

}  // namespace kembar::agent
