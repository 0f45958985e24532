// SPDX-License-Identifier: Apache-2.0
// confirm_place.h — a person's statement that SPSE works at the place which a source's agent
// captures. It ends the alarm `source-in-doubt` (replicator/health/evidence/cross_check.h).
#pragma once

#include <string>

#include "replicator/schema/writer.h"
#include "tools/common/client/log_handle.h"

namespace kembar::common {

inline std::string PlaceConfirmedItem(const std::string& source) {
  return WriterItemPrefix(source) + "confirmed";
}

// If the source moves, call this after the agent has left the old place. The recovery point
// advances again when the capture has come as far as this record.
inline Status ConfirmPlace(const client::LogHandle& log, const std::string& source) {
  return log.Put(kNoPackage, PlaceConfirmedItem(source), "{}").status();
}

}  // namespace kembar::common
