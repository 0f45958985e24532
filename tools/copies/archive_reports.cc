// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/archive_reports.h"

#include <set>
#include <utility>

#include "node/service/clock.h"
#include "replicator/log/record.h"
#include "tools/common/history/log_reader.h"
#include "tools/copies/archive/disks.h"

namespace kembar::copies {
namespace {

// Returns a report whose `begun_us` is 0 if the log has none, or the archive was given up.
Result<ArchiveReport> ReadArchiveReport(const client::LogHandle& handle, const std::string& name) {
  ASSIGN_OR_RETURN(const client::NodeView* const node, handle.BestNode());
  history::LogReader log(handle.cluster()->Stubs(node->address), handle.log());
  ASSIGN_OR_RETURN(const auto item, log.Get(kNoPackage, kArchivePrefix + name, {}));
  ArchiveReport report = item ? DecodeArchiveReport(item->payload) : ArchiveReport();
  if (report.given_up) report = {};
  report.name = name;
  return report;
}

}  // namespace

Result<std::vector<ArchiveReport>> ReadArchiveReports(const client::LogHandle& handle,
                                                      const archive::ArchiveSetup& setup) {
  ASSIGN_OR_RETURN(const client::NodeView* const node, handle.BestNode());
  std::set<std::string> names = {setup.name()};
  if (const v1::LogStatus* const log = node->Log(handle.log()); log != nullptr && setup.on_disk()) {
    for (const std::string& text : log->archives()) {
      const std::string name = DecodeArchiveReport(text).name;
      if (name.starts_with(setup.name() + "-")) names.insert(name);
    }
  }
  std::vector<ArchiveReport> reports;
  for (const std::string& name : names) {
    ASSIGN_OR_RETURN(ArchiveReport report, ReadArchiveReport(handle, name));
    if (report.begun_us != 0) reports.push_back(std::move(report));
  }
  return reports;
}

Status RecordArchiveReport(const client::LogHandle& handle, const ArchiveReport& report) {
  return handle.Put(kNoPackage, kArchivePrefix + report.name, EncodeArchiveReport(report))
      .status()
      .Prepend(Msg("the log cannot record the state of its archive"));
}

// One log that knows of a disk speaks for all, so that a new log is not written under it either.
Result<ArchiveTarget> OpenArchiveTarget(
    const std::function<client::LogHandle(const std::string& log)>& handle_of,
    const archive::ArchiveSetup& setup, const std::string& config_file,
    const std::vector<std::string>& logs) {
  ASSIGN_OR_RETURN(auto store, setup.OpenStore());
  if (!setup.on_disk()) return ArchiveTarget{std::move(store)};
  ASSIGN_OR_RETURN(const archive::ArchiveDirectoryFacts now,
                   archive::InspectArchiveDirectory(store.get(), config_file));
  for (const std::string& log : logs) {
    // The round of this log tells it, if its reports cannot be read.
    const auto reports = ReadArchiveReports(handle_of(log), setup);
    if (reports.ok()) RETURN_IF_ERROR(archive::CheckDiskIsThere(*reports, now));
  }
  ASSIGN_OR_RETURN(std::string label, archive::Label(store.get()));
  return ArchiveTarget{std::move(store), std::move(label), now.mount_point};
}

Status ReportArchiveDamage(const client::LogHandle& handle, const archive::ArchiveSetup& setup,
                           ObjectStore* store, const Status& damage, uint64_t step) {
  ASSIGN_OR_RETURN(const std::vector<ArchiveReport> known, ReadArchiveReports(handle, setup));
  if (known.empty()) return {};
  // A disk without a label that cannot be written now is taken for the last one.
  const Result<std::string> label = setup.on_disk() ? archive::Label(store) : std::string();
  ArchiveReport report = archive::ReportOfDisk(known, setup.name(), label.ok() ? *label : "");
  if (report.begun_us == 0) {
    report.place = store->where();
    report.begun_us = WallUs();
    report.overdue_s = setup.config.overdue_s;
  }
  report.damage = damage.message();
  report.damaged_step = step;
  return RecordArchiveReport(handle, report);
}

}  // namespace kembar::copies
