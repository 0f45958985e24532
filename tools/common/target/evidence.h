// SPDX-License-Identifier: Apache-2.0
// evidence.h — reads what a log knows of the databases and folders that its agents have recorded.
//
// A damaged record is no evidence, and no error: it must not prevent a restore.
//
// Thread-safety: the functions use the reader that they are given.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "replicator/schema/writer.h"
#include "tools/common/history/log_reader.h"

namespace kembar::common {

using history::ItemVersions;

// The newest versions of one item with their payloads, the newest first, without deletions. An
// empty `package` means any.
Result<ItemVersions> ReadEvidence(history::LogReader* log, const std::string& package,
                                  const std::string& item, uint32_t versions_max,
                                  const v1::AsOf& as_of = {});

// The log's newest canaries, and those of about the time `written_us`; the newest first.
Result<ItemVersions> ReadCanaries(history::LogReader* log, const std::string& item,
                                  int64_t written_us);

// What the log says about the writer of a source. It needs no primary.
Result<WriterItems> ReadWriterItems(history::LogReader* log, const std::string& source);

struct RecordedWriterInstance {
  WriterInstance instance;
  uint64_t index = 0;         // of its claim
  std::string claim_id = {};  // it changes when the source moves
  bool present = false;       // the source has been read at this place ever since
};
// Where a source has been read, the newest instance first. A `kind` such as "documents/" means all
// sources whose names begin with it.
Result<std::vector<RecordedWriterInstance>> ReadWriterInstances(history::LogReader* log,
                                                                std::string_view kind);

// The system identifier of a PostgreSQL server, and the name of a database there.
using DatabasePlace = std::pair<std::string, std::string>;
// Everywhere a database was ever recorded, the last place first. An empty `source` means all.
Result<std::vector<DatabasePlace>> ReadDatabasePlaces(history::LogReader* log,
                                                      const std::string& source);

}  // namespace kembar::common
