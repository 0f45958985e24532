// SPDX-License-Identifier: Apache-2.0
// archive_reports.h — reads and records the reports of an archive in its log, and checks its disk
// against them.
//
// Thread-safety: as LogHandle.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "replicator/health/evidence/archive.h"
#include "tools/common/client/log_handle.h"
#include "tools/copies/archive/config.h"

namespace kembar::copies {

// The report of a bucket, or those of all disks that take turns. None was given up.
Result<std::vector<ArchiveReport>> ReadArchiveReports(const client::LogHandle& handle,
                                                      const archive::ArchiveSetup& setup);
Status RecordArchiveReport(const client::LogHandle& handle, const ArchiveReport& report);
// Does nothing if the log does not know this archive.
Status ReportArchiveDamage(const client::LogHandle& handle, const archive::ArchiveSetup& setup,
                           ObjectStore* store, const Status& damage, uint64_t step);

// Where a run writes.
struct ArchiveTarget {
  std::unique_ptr<ObjectStore> store;
  std::string label = {}, mount_point = {};  // of a disk
};
// kPrecondition: the archive was on a mounted disk, and none is there. A new disk gets its label.
Result<ArchiveTarget> OpenArchiveTarget(
    const std::function<client::LogHandle(const std::string& log)>& handle_of,
    const archive::ArchiveSetup& setup, const std::string& config_file,
    const std::vector<std::string>& logs);

}  // namespace kembar::copies
