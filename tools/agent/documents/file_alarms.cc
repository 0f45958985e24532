// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/file_alarms.h"

#include "replicator/base/cause.h"
#include "replicator/base/join.h"

namespace kembar::agent {
namespace {

// A node reads only the beginning of a long report. The first name is always given.
std::vector<std::string> NamesThatFit(const std::vector<std::string>& paths, size_t bytes_max) {
  std::vector<std::string> names;
  for (size_t i = 0, bytes = 0; i < paths.size(); ++i) {
    const std::string name = paths[i].substr(0, 300);
    bytes += name.size() + 3;
    if (i > 0 && bytes > bytes_max) break;
    names.push_back(name);
  }
  return names;
}

std::string SomeFilesText(const std::vector<std::string>& paths) {
  return Join(NamesThatFit(paths, 200), ", ");
}

}  // namespace

std::vector<Alarm> FileAlarms(const documents::SourceStatus& status, const std::string& dir) {
  constexpr size_t kSubjectsBytesMax = 2'000;
  std::vector<Alarm> alarms;
  if (const uint64_t count = status.unreadable + status.restless; count > 0) {
    // The names are a part of a value, so that a node of an earlier release shows them too.
    std::string names = SomeFilesText(status.unrecorded);
    if (!status.unreadable_error.empty())
      names += (names.empty() ? "" : ": ") + status.unreadable_error;
    alarms.push_back(
        {.condition = Condition::kFilesNotRecorded,
         .values = {std::to_string(count), names.empty() ? dir : dir + " (" + names + ")"},
         .subjects = NamesThatFit(status.unrecorded, kSubjectsBytesMax),
         .cause = status.unreadable > 0 ? status.unreadable_cause : Cause::kFileChanging});
  }
  if (!status.damaged.empty()) {
    alarms.push_back(
        {.condition = Condition::kUploadDamaged,
         .values = {std::to_string(status.damaged.size()), SomeFilesText(status.damaged)},
         .subjects = NamesThatFit(status.damaged, kSubjectsBytesMax)});
  }
  if (const documents::SyncFailures& unsynced = status.unsynced; unsynced.count > 0) {
    alarms.push_back(
        {.condition = Condition::kUploadsNotSynced,
         .values = {std::to_string(unsynced.count), SomeFilesText(unsynced.paths), unsynced.why},
         .subjects = NamesThatFit(unsynced.paths, kSubjectsBytesMax),
         .cause = unsynced.cause});
  }
  return alarms;
}

}  // namespace kembar::agent
