// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/archive/disks.h"

#include <algorithm>

#include "node/service/data_mount.h"
#include "node/service/files.h"
#include "node/service/random.h"
#include "replicator/base/bytes.h"
#include "tools/copies/archive/names.h"

namespace kembar::archive {
namespace {

constexpr size_t kDiskLabelBytes = 3;

std::string DiskLabelPrefix() { return TopFolder() + "disk_"; }

}  // namespace

Result<std::string> ReadLabel(ObjectStore* disk) {
  std::string label;
  const std::string prefix = DiskLabelPrefix();
  RETURN_IF_ERROR(disk->List(prefix, [&](const ObjectInfo& one) {
    const std::string digits = one.name.key.substr(prefix.size());
    const bool valid = digits.size() == 2 * kDiskLabelBytes && FromHex(digits).has_value();
    if (valid && (label.empty() || digits < label)) label = digits;
    return Status();
  }));
  return label;
}

Result<std::string> Label(ObjectStore* disk) {
  ASSIGN_OR_RETURN(std::string label, ReadLabel(disk));
  if (!label.empty()) return label;
  label = ToHex(RandomBytes(kDiskLabelBytes));
  RETURN_IF_ERROR(
      disk->Put(DiskLabelPrefix() + label, "Kembar knows this disk by the name of this file.\n", 0)
          .status());
  return label;
}

Result<ArchiveDirectoryFacts> InspectArchiveDirectory(ObjectStore* disk,
                                                      const std::string& config_file) {
  const std::string mountinfo = ContentOrNothing("/proc/self/mountinfo");
  ArchiveDirectoryFacts facts{.place = disk->where(),
                              .path = FolderPath(disk->where()),
                              .mount_point = MountPointOf(disk->where(), mountinfo)};
  facts.on_own_disk =
      facts.mount_point == "/" || facts.mount_point == MountPointOf(config_file, mountinfo);
  for (const uint8_t format : kArchiveFormats) {
    const Status listed = disk->List(
        TopFolder(format), [](const ObjectInfo&) { return Status(Code::kExists, Msg("found")); });
    if (listed.code() != Code::kExists) RETURN_IF_ERROR(listed);
    facts.has_archive = facts.has_archive || !listed.ok();
  }
  return facts;
}

Status CheckDiskIsThere(const std::vector<ArchiveReport>& reports,
                        const ArchiveDirectoryFacts& now) {
  for (const ArchiveReport& report : reports) {
    const std::string& was = report.mount_point;
    const Msg hint =
        Msg("mount a disk there. If the archive is a plain folder from now on: "
            "kembarctl archive give-up {}",
            {report.name});
    // The path was below the mount point `was`, and now belongs to a file system further up.
    if (now.path.starts_with(was) && was.size() > now.mount_point.size()) {
      return {Code::kPrecondition, Msg("no disk is mounted at {}", {was.substr(0, was.size() - 1)}),
              hint};
    }
    // An earlier release has not noted the mount point.
    if (was.empty() && report.place == now.place && report.records != 0 && now.on_own_disk &&
        !now.has_archive) {
      return {
          Code::kPrecondition,
          Msg("{} has had an archive, and is now a folder of this server without one", {now.place}),
          hint};
    }
  }
  return {};
}

ArchiveReport ReportOfDisk(const std::vector<ArchiveReport>& reports, const std::string& archive,
                           const std::string& label) {
  if (reports.empty()) return {.name = archive, .disk = label};
  if (label.empty()) return std::ranges::max(reports, {}, &ArchiveReport::written_us);
  const auto own = std::ranges::find(reports, label, &ArchiveReport::disk);
  if (own != reports.end()) return *own;
  const auto first = std::ranges::find(reports, archive, &ArchiveReport::name);
  if (first == reports.end() || !first->disk.empty()) {
    return {.name = archive + "-" + label, .disk = label};
  }
  ArchiveReport adopted = *first;
  adopted.disk = label;
  return adopted;
}

std::vector<ArchiveReport> WaitingTheirTurn(const std::vector<ArchiveReport>& reports,
                                            const ArchiveReport& written) {
  std::vector<ArchiveReport> others = reports;
  std::erase_if(others, [&](const ArchiveReport& one) { return one.name == written.name; });
  const int64_t overdue_s = written.overdue_s * (std::ssize(others) + 1);
  std::erase_if(others, [=](const ArchiveReport& one) { return one.overdue_s == overdue_s; });
  for (ArchiveReport& one : others) one.overdue_s = overdue_s;
  return others;
}

}  // namespace kembar::archive
