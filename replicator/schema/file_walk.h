// SPDX-License-Identifier: Apache-2.0
// file_walk.h — the one walk from packages along the numbers that their rows hold (attachment.h).
// A node reads the rows from its store, and a tool asks a node for them.
//
// The walk goes in rounds, so that a reader can fetch the rows of many numbers at once.
//
// Pure. Thread-safety: none.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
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

// A document in one package: its newest put, and the deletion after that, or 0.
struct FileInFolder {
  std::string item;
  uint64_t put = 0, deletion = 0;
};
// Returns nothing if the put cannot be read.
using ReadFileInFolder = std::function<Result<std::optional<Document>>(const FileInFolder&)>;

// Finds the record since which a row names a folder. Few folders have lost a file, and only for
// these is it called.
using FindNamedSince = std::function<Result<uint64_t>()>;

// Where a way ends whose last row names a folder: the items of `listed`, each with its newest put.
// A file that was deleted since the row names the folder has the record 0. It is left out if it was
// never finished, or if it has only got another name in the folder.
Result<std::map<std::string, uint64_t>> EndsInFolder(std::span<const FileInFolder> listed,
                                                     const FindNamedSince& find_since,
                                                     const ReadFileInFolder& read);

// A deletion has no payload. Before the first version, there is no index either.
struct AttachmentVersion {
  uint64_t index = 0;
  std::string payload = {};
};
// Returns the newest version of one attachment up to a record. kCorrupt: it is damaged.
using ReadAttachmentAsOf = std::function<Result<AttachmentVersion>(uint64_t)>;

// An attachment is written again when anything in it changes. Its version `record` names or watches
// `target`: the id of a folder or a document, or a holder. Returns the record since which it has
// done so without a break.
Result<uint64_t> NamedSince(uint64_t record, NameId target, const ReadAttachmentAsOf& read);

}  // namespace kembar
