// SPDX-License-Identifier: Apache-2.0
// claim.h — the file that marks a directory as the warm standby of a log. It says which capture the
// directory follows, and up to which record the directory is complete.
//
// The sink locks the file while it works in the directory. Deleting the file takes the directory
// away from the sink permanently, because no sink starts in a directory that holds other files.
//
// Thread-safety: none; used by one thread. The lock holds between processes.
#pragma once

#include <cstdint>
#include <string>

#include "node/service/fd.h"
#include "replicator/base/status.h"
#include "tools/client/deadline.h"
#include "tools/documents/tree.h"

namespace kembar::documents {

inline constexpr char kClaimFile[] = ".kembar-sink";

struct Standing {
  uint64_t index = 0;    // every record up to here was applied
  uint64_t waiting = 0;  // files that still differ from the log
  std::string owner;     // "LOG documents/NAME"
  bool operator==(const Standing&) const = default;
};

class Claim {
 public:
  // Locks the claim of a directory, until this object ends. kNotFound: there is none. kUnavailable:
  // another process has locked it.
  static Result<Claim> Lock(const Tree& tree);
  // Claims a directory, which must hold no files (kExists).
  static Result<Claim> Make(const Tree& tree, const std::string& owner);

  const Standing& standing() const { return standing_; }
  // A power cut may undo this write. Then the sink checks some files again.
  Status Write(const Standing& standing);
  // Deletes the claim, so that other programs may write to the directory.
  Status Delete(const Tree& tree);

 private:
  explicit Claim(Fd fd) : fd_(std::move(fd)) {}
  Fd fd_;
  Standing standing_;
};

// Waits until a standby directory has every record up to `newest`, and then takes it away from the
// sink. Returns the state of its claim. kPrecondition: it is still behind after `timeout`, and
// `accept_behind` is false.
Result<Standing> TakeOver(const std::string& dir, uint64_t newest, client::Millis timeout,
                          bool accept_behind);

}  // namespace kembar::documents
