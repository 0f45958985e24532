// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/troubles.h"

#include <algorithm>
#include <utility>

#include "replicator/base/cause.h"
#include "replicator/schema/percent.h"
#include "tools/common/client/failure_cause.h"

namespace kembar::documents {

void CaptureTroubles::NoteUnreadable(const std::string& path, const Status& why) {
  causes_[path] = why.cause();
  errors_[path] = files::SystemReasonIn(why);
  if (!unreadable_.insert(path).second) return;
  on_note_(false, EncodePath(path) + " cannot be recorded: " + why.message());
}

void CaptureTroubles::NoteLink(const std::string& path) {
  NoteUnreadable(
      path,
      Status(Code::kInvalid,
             Msg("it is a symbolic link, which is not followed; mount its target there instead"))
          .Because(Cause::kSymbolicLink));
}

void CaptureTroubles::NoteLongPath(const std::string& path) {
  NoteUnreadable(path, Status(Code::kInvalid, ErrnoMsg(ENAMETOOLONG)).Because(Cause::kPathTooLong));
}

void CaptureTroubles::NoteScan(const files::TreeScan& scan) {
  unreadable_.insert(scan.unreadable.begin(), scan.unreadable.end());
  for (const auto& [path, cause] : scan.causes) causes_[path] = cause;
  for (const auto& [path, error] : scan.errors) errors_[path] = error;
  for (const std::string& path : scan.linked) NoteLink(path);
}

void CaptureTroubles::NoteHeld(const std::string& why, uint64_t held) {
  NoteChange(&facts_.held, why, "deletions are recorded again");
  facts_.held_deletions = held;
}

void CaptureTroubles::NoteFailure(const Status& why) {
  NoteChange(&facts_.trouble, why.ok() ? "" : why.ToString(), "the capture works again");
  facts_.trouble_cause = client::CauseOf(why);
}

void CaptureTroubles::CountUnreadable() {
  std::erase_if(causes_, [this](const auto& one) { return !unreadable_.contains(one.first); });
  facts_.unreadable = unreadable_.size();
  facts_.unreadable_cause = files::CauseOfUnreadable(causes_);
  std::erase_if(errors_, [this](const auto& one) { return !causes_.contains(one.first); });
  const auto error = std::ranges::find_if(errors_, [this](const auto& one) {
    return !one.second.empty() && causes_.at(one.first) == facts_.unreadable_cause;
  });
  facts_.unreadable_error = error == errors_.end() ? "" : error->second;
}

// Logs the text `over` when the trouble ends.
void CaptureTroubles::NoteChange(std::string* last, const std::string& now,
                                 const char* over) const {
  if (std::exchange(*last, now) != now) on_note_(now.empty(), now.empty() ? over : now);
}

}  // namespace kembar::documents
