// SPDX-License-Identifier: Apache-2.0
// lock_renewal.h — which steps a renewal of locks has still to do. It may take many runs, so the
// report in the log keeps this. Whoever may append could claim there that steps are done; therefore
// the text is signed with the archive's key.
//
// Pure.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tools/copies/archive/key.h"

namespace kembar::archive {

class LockRenewal {
 public:
  LockRenewal() = default;  // none is under way
  // One that has to lock the steps from 1 to `last_step` until that time.
  LockRenewal(int64_t until_us, uint64_t last_step);

  // `about` names all that the progress is true for. With another text or key, Decode returns no
  // renewal.
  std::string Encode(const ArchiveKey& key, std::string_view about) const;
  static LockRenewal Decode(const ArchiveKey& key, std::string_view about, std::string_view text);

  int64_t until_us() const { return until_us_; }
  // How many steps wait.
  uint64_t waiting() const;
  bool Waits(uint64_t step) const;
  // Removes the numbers of the next steps, at most `count` of them.
  std::vector<uint64_t> Take(uint64_t count);
  // A step that has failed comes after all others, so it never holds them up.
  void PutBack(uint64_t step);

 private:
  int64_t until_us_ = 0;
  std::deque<std::pair<uint64_t, uint64_t>> runs_;  // each is a first and a last step
};

}  // namespace kembar::archive
