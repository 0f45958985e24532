// SPDX-License-Identifier: Apache-2.0
// log_evidence.h — quotes why PostgreSQL has stopped, and reads the journal of a service. It
// never says that a log has no error. PostgreSQL's lines may hold bids, so they are only for the
// person who has typed the command: never for mail, the page or the support file.
//
// Thread-safety: any thread. It briefly runs as the user postgres.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "replicator/base/status.h"
#include "tools/office/site/installed_cluster.h"

namespace kembar::office {

// The error that has stopped this cluster, or else where to look for it.
Msg WhatServerLogSays(const InstalledCluster& cluster);

struct ServiceJournalEntry {
  int64_t time_us = 0;
  std::string priority, message;
  bool from_systemd = false;
};
// The newest entries of a unit, unfiltered: a message may quote tender data.
Result<std::vector<ServiceJournalEntry>> ReadServiceJournal(const std::string& unit);

// The rest is public only for tests.

// Where a cluster has logged since its last start.
struct ServerLogPlaces {
  // Plain text. What a start writes before logging_collector takes over comes first.
  std::vector<std::filesystem::path> files = {};
  bool in_journal = false;              // the server's entries go there, and to none of the files
  std::filesystem::path unparsed = {};  // or they go only to this CSV or JSON file, or this folder
};
// `standard_error` is that of the running server; empty: it does not run.
ServerLogPlaces FindServerLogs(const InstalledCluster& cluster, const std::string& standard_error);

}  // namespace kembar::office
