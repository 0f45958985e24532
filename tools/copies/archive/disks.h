// SPDX-License-Identifier: Apache-2.0
// disks.h — identifies the rotating disks at one mount point, and detects if none is mounted.
//
// A disk has a label: a file whose name ends with random digits. Each disk has a report of its own,
// and so alarms of its own. The first disk has the archive's name; the others add their label to
// it.
//
// The functions that take a store do I/O; the others are pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "node/objects/objects.h"
#include "replicator/health/evidence/archive.h"

namespace kembar::archive {

// Empty: the disk has no label.
Result<std::string> ReadLabel(ObjectStore* disk);
// Returns its label, and gives it one if it has none.
Result<std::string> Label(ObjectStore* disk);

// What the directory of an archive is now. Paths are without links, and end with a slash.
struct ArchiveDirectoryFacts {
  std::string place;  // as ObjectStore::where says it
  std::string path;
  std::string mount_point;
  bool on_own_disk = false;  // it is on the disk of this server's system or of the configuration
  bool has_archive = false;
};

// `config_file` is that of the archive.
Result<ArchiveDirectoryFacts> InspectArchiveDirectory(ObjectStore* disk,
                                                      const std::string& config_file);

// `reports` are those of all disks of one archive, in all functions below.
// kPrecondition: the archive was on a mounted disk, and the directory is only what lies under it.
Status CheckDiskIsThere(const std::vector<ArchiveReport>& reports,
                        const ArchiveDirectoryFacts& now);
// The report of the disk with this label, or a new one. Without a label, it is the one that tells
// why no disk could be written: that of the last disk.
ArchiveReport ReportOfDisk(const std::vector<ArchiveReport>& reports, const std::string& archive,
                           const std::string& label);
// The disk that was written last is overdue after `overdue_s`. Each other one may wait until all
// have had their turn. Returns the reports of the others that must change for that.
std::vector<ArchiveReport> WaitingTheirTurn(const std::vector<ArchiveReport>& reports,
                                            const ArchiveReport& written);

}  // namespace kembar::archive
