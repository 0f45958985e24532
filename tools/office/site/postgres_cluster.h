// SPDX-License-Identifier: Apache-2.0
// postgres_cluster.h — explains from its files why a PostgreSQL cluster accepts no connections.
//
// Thread-safety: any thread.
#pragma once

#include <optional>
#include <string>

#include "replicator/health/diagnosis/local_faults.h"

namespace kembar::office {

// `place` is as in postgres_command.h. If the cluster is remote or cannot be found, the fault says
// where its log usually is.
LocalFault ExplainServerDown(const std::string& place);
// The same for a server that runs, but fails a login or lets it time out.
LocalFault ExplainServerFailing(const std::string& place);

// For a server that accepts connections, but not where the agent connects.
NextStep CorrectAddressStep(const Msg& when);

// Unset: the disks of this data directory and of its WAL have free space.
std::optional<LocalFault> FindFullDatabaseDisk(const std::string& data_dir);

}  // namespace kembar::office
