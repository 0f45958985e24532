// SPDX-License-Identifier: Apache-2.0
// record_repairer.h — tracks the corrupt records of one log, and repairs them from other nodes.
//
//     the damaged node                 any other node of the log
//       RecordRepairRequest ──▶
//                           ◀──   RecordRepairAnswer: the first of these frames, or none
//
// The repairer trusts no peer. It begins where its own Merkle tree is intact, adds the frames, and
// goes on to the next record at which it still knows its own root. Only if that root comes out does
// it have the frames written. So they are exactly what this node held, whoever has sent them and
// whatever the epoch is, and a repair needs no agreement with the replica. The frames of one proof
// may come from several nodes, and from this one: if a peer lacks a record whose frame is sound
// here, that frame repairs the tree nodes that are stored with it. What no node can give is
// skipped, and is asked for again later.
//
// Messages may be lost, repeated and reordered. Pure: the owner sends, writes and tells the time.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "replicator/core/damage.h"

namespace kembar {

struct RecordRepairRequest {
  std::string log_uuid;
  uint64_t first_index = 0;
  uint64_t last_index = 0;
};
struct RecordRepairAnswer {
  uint64_t first_index = 0;
  std::vector<std::string> frames = {};  // none: the sender cannot read record first_index
};

// The answer of a node whose own log has the identity `log_uuid`.
RecordRepairAnswer AnswerRecordRepair(const LogStore& store, const std::string& log,
                                      const std::string& log_uuid,
                                      const RecordRepairRequest& request, size_t bytes_max);

struct RecordRepairerOptions {
  int64_t answer_ms = 3'000;  // how long it first waits for an answer; a slow link gets more
  int64_t rest_ms = 2'000;    // the first pause after a round that has left something unrepaired
  size_t unproven_bytes_max = size_t{256} << 20;
};

class RecordRepairer {
 public:
  // `store` outlives the repairer, which only reads it.
  RecordRepairer(std::string log, const LogStore* store, RecordRepairerOptions options = {})
      : log_(std::move(log)), store_(store), options_(options) {}

  const IndexRanges& damaged() const { return damaged_; }
  // Whether it is in the middle of a round over the damaged records.
  bool busy() const { return attempt_ || (cursor_ != 0 && damaged_.After(cursor_) != 0); }

  // Takes over what was known before a restart.
  void Remember(uint64_t first, uint64_t last) { damaged_.Add(first, last); }
  // Reads records, and notes which of them are damaged and which are not. See CheckRecords.
  Result<CheckedRecords> Check(uint64_t from, uint64_t to, size_t bytes_max = SIZE_MAX);
  // Somebody could not read this record. Finds out how far the damage reaches.
  Status Suspect(uint64_t index);
  // Ends the pause, because another node may be able to help now.
  void Expedite();

  struct Ask {
    std::string peer;
    uint64_t first_index = 0;
    uint64_t last_index = 0;
  };
  // Call this often, and after each answer. `peers` are the nodes that can be asked now.
  Result<std::optional<Ask>> Tick(int64_t now_ms, const std::vector<std::string>& peers);
  // Returns records that are proven. The owner writes them, and then calls Check for them.
  std::optional<LogWrite> OnAnswer(const std::string& peer, const RecordRepairAnswer& answer);

 private:
  // The frames that were gathered for one proof.
  struct Attempt {
    uint64_t target = 0;  // the first damaged record that it is to repair
    FrameBatch batch = {};
    merkle::Frontier frontier = {};  // after the batch
    std::vector<merkle::Node> nodes = {};
    std::set<std::string> lacking = {};  // they cannot give the next frame
    std::set<std::string> wrong = {};    // they have given frames that failed the proof
    // Is blamed if the proof fails, so that another one begins. This node, until a peer has given.
    std::string first_giver = {};
    std::string asked = {};  // whose answer is awaited, until due_ms
    int64_t due_ms = 0;

    uint64_t next() const { return frontier.size() + 1; }
  };
  enum class Proof : uint8_t { kOpen, kHolds, kFails };

  Status Begin(int64_t now_ms);
  void BeginAt(uint64_t target, std::set<std::string> wrong);
  void Skip(bool whole_range);
  std::vector<std::string> OwnNextFrame() const;
  Proof Extend(std::span<const std::string> frames);
  Proof ExtendByOwn();

  const std::string log_;
  const LogStore* const store_;
  const RecordRepairerOptions options_;
  IndexRanges damaged_;
  std::optional<Attempt> attempt_;
  uint64_t cursor_ = 0;  // this round has dealt with the records up to here
  size_t turn_ = 0;      // which of the peers is asked next
  int64_t answer_ms_ = options_.answer_ms;
  int64_t rest_ms_ = options_.rest_ms;
  int64_t rest_until_ms_ = 0;
};

}  // namespace kembar
