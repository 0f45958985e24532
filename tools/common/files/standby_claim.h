// SPDX-License-Identifier: Apache-2.0
// standby_claim.h — the marker file of a standby directory, and its removal.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "tools/common/client/deadline.h"
#include "tools/common/files/tree.h"

namespace kembar::files {

// The file has one line, "INDEX WAITING OWNER", which is written in one piece.
inline constexpr char kClaimFile[] = ".kembar-sink";

// The contents of a directory's claim (see StandbyClaim).
struct StandbyClaimState {
  uint64_t index = 0;    // every record up to here was applied
  uint64_t waiting = 0;  // files that still differ from the log
  std::string owner;     // who has claimed it: "LOG documents/NAME"
  bool operator==(const StandbyClaimState&) const = default;
};

// The file .kembar-sink, which marks a directory as the warm standby of a log. The agent locks it
// while it works in the directory; the lock holds between processes. Deleting the file takes the
// directory away from the agent for ever, because no standby starts in a directory with other
// files.
class StandbyClaim {
 public:
  // Locks the claim of a directory, until this object ends. kNotFound: there is none. kUnavailable:
  // another process has locked it.
  static Result<StandbyClaim> Lock(const Tree& tree);
  // Reads the claim without its lock. nullopt: there is none.
  static std::optional<StandbyClaimState> Peek(const Tree& tree);
  // Claims a directory, which must hold no files (kExists).
  static Result<StandbyClaim> Make(const Tree& tree, const std::string& owner);

  const StandbyClaimState& state() const { return state_; }
  // Does not sync, so a power cut may undo this write. Then the agent checks some files again.
  Status Write(const StandbyClaimState& state);

 private:
  Fd fd_;
  StandbyClaimState state_;
};

// Waits until a standby directory has every record up to `newest`, and then takes it away from the
// agent. Returns the state of its claim. kPrecondition: it is still behind after `timeout`, and
// `accept_behind` is false.
Result<StandbyClaimState> TakeOver(const std::string& dir, uint64_t newest, client::Millis timeout,
                                   bool accept_behind);

}  // namespace kembar::files
