// SPDX-License-Identifier: Apache-2.0
// file_walk.h — the one walk from packages along the numbers that their rows hold (attachment.h).
// A node reads the rows from its store, and a tool asks a node for them.
//
// The walk goes in rounds, so that a reader can fetch the rows of many numbers at once.
//
// Pure. Thread-safety: none.
#pragma once

#include <map>
#include <span>
#include <unordered_map>
#include <utility>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/schema/attachment.h"

namespace kembar {

// `Way` is what the reader remembers of how it came to a holder.
template <class Way>
class FileWalk {
 public:
  struct Asker {
    Way way;
    bool optional = false;  // it is no flaw if the holder has no row
  };

  // The package needs the rows of this holder. It follows a number once, so circles end. It follows
  // it again if the first row that held it could do without it.
  void Ask(NameId package, NameId holder, Asker asker) {
    const auto [known, is_new] = optional_.try_emplace({package, holder}, asker.optional);
    if (!is_new && (asker.optional || !known->second)) return;
    known->second = asker.optional;
    std::vector<Asker>& askers = next_[holder].askers;
    if (askers.empty()) next_holders_.push_back(holder);
    askers.push_back(std::move(asker));
  }

  // The reader has found a row of this holder. Returns those who wait for it in this round.
  std::span<const Asker> Answer(NameId holder) {
    const auto found = round_.find(holder);
    if (found == round_.end()) return {};
    found->second.answered = true;
    return found->second.askers;
  }

  // `read` gets the holders of each round, and calls Answer and Ask. `no_row` gets the way to each
  // number that must have a row, and has none.
  template <class Read, class NoRow>
  Status Run(const Read& read, const NoRow& no_row) {
    while (!next_holders_.empty()) {
      round_ = std::exchange(next_, {});
      const std::vector<NameId> holders = std::exchange(next_holders_, {});
      RETURN_IF_ERROR(read(holders));
      for (const NameId holder : holders) {
        const Waiting& waiting = round_.at(holder);
        for (const Asker& asker : waiting.askers) {
          if (!waiting.answered && !asker.optional) no_row(asker.way);
        }
      }
    }
    return {};
  }

 private:
  struct Waiting {
    std::vector<Asker> askers;
    bool answered = false;
  };

  std::unordered_map<NameId, Waiting> round_, next_;
  std::vector<NameId> next_holders_;
  std::map<std::pair<NameId, NameId>, bool> optional_;  // by package and holder
};

}  // namespace kembar
