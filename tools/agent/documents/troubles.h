// SPDX-License-Identifier: Apache-2.0
// troubles.h — the errors that keep the capture of a directory from recording. Each is logged once,
// when it begins or changes, and appears in the source's status with its cause.
//
// Thread-safety: none; it belongs to the capture's thread.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "tools/agent/documents/source.h"

namespace kembar::documents {

class CaptureTroubles {
 public:
  // All of these outlive it. `unreadable` has the paths that cannot be recorded.
  CaptureTroubles(const NoteFn* on_note, SourceStatus* facts, std::set<std::string>* unreadable)
      : on_note_(*on_note), facts_(*facts), unreadable_(*unreadable) {}

  void NoteUnreadable(const std::string& path, const Status& why);
  // The files behind a link may be used as before, but they are not captured.
  void NoteLink(const std::string& path);
  void NoteLongPath(const std::string& path);
  void NoteScan(const files::TreeScan& scan);
  void NoteHeld(const std::string& why, uint64_t held);
  // Why the capture cannot go on; OK: it can.
  void NoteFailure(const Status& why);
  // Brings the number and the cause of the unreadable paths into the status.
  void CountUnreadable();

 private:
  void NoteChange(std::string* last, const std::string& now, const char* over) const;

  const NoteFn& on_note_;
  SourceStatus& facts_;
  std::set<std::string>& unreadable_;
  std::map<std::string, Cause> causes_;        // of unreadable paths
  std::map<std::string, std::string> errors_;  // of those for which the system has given a reason
};

}  // namespace kembar::documents
