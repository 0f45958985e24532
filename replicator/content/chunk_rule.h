// SPDX-License-Identifier: Apache-2.0
// chunk_rule.h — garbage collection: when a site may delete a chunk. The node and the simulator
// both call it, each with its own ChunkShelf.
//
// An upload first *asks* which of its chunks the sites lack, then stores these, and only then
// appends the record that names them. The *ledger* (ledger.h) lists which records name which chunk.
//
// Invariant: a chunk is never deleted while a record needs it, whether that record is in the
// ledger, after it, or in quarantine. Until its record exists, a chunk is protected only by its
// *mark*. That is a lease of one week: storing the chunk begins it, asking renews it (at most once
// a day), and the ledger ends it when it takes the record (see RecordEndsMarks). The mark also
// holds a *claim*, which says who has asked. If only one uploader has, it can end the lease early,
// by giving the chunk up (blob::Abandon).
//
// A chunk that no record needs is deleted for one of four causes:
//
//   the week     nobody has stored it or asked for it for a week
//   an erasure   its records are erased, and no upload has asked for it since the order
//   given up     one uploader alone has asked for it and has given it up, and this site holds all
//                records that the primary had then
//   no space     it was *carried* here on a disk (only `import contents` has asked for it), and
//                needed data lacks disk space
//
// A chunk is *found* if a pack has it and the index did not, as after the loss of the index. It may
// belong to a record that has not come back yet. So its week begins only when the site has proven
// that it holds the records of the log. (One at the end of an open pack after a crash gets an
// ordinary mark.)
//
// Pure: the caller passes the time in. Thread-safety: none.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/content/message.h"
#include "replicator/schema/carrier.h"

namespace kembar {

struct ReplicaStatus;

// The lease of a chunk that waits for its record. docs/internals/formats.md has its bytes.
struct ChunkMark {
  int64_t since_us = 0;          // when its week began; chunk_rule.cc has the special values
  bool asked = false;            // an upload has asked for it while an erasure was open
  blob::UploadClaim claim = {};  // the newest one, if all who have asked are one uploader
  bool operator==(const ChunkMark&) const = default;
};
// The claim is stored apart, so that an older program can read the mark. Empty: it has no claim.
std::string EncodeChunkMark(const ChunkMark& mark);
std::string EncodeClaimOfMark(const ChunkMark& mark);
// Bytes that cannot be read give a mark that never lets its chunk go.
ChunkMark DecodeChunkMark(std::string_view bytes, std::string_view claim = {});

// The mark of a chunk that is stored now. It may have been here before, and got lost.
ChunkMark MarkOfStored(const std::optional<ChunkMark>& before, ChunkMark fresh);
// The mark of a chunk that the index has lacked, and that was found in a pack.
ChunkMark MarkOfFound(const std::optional<ChunkMark>& before, const ChunkMark& fresh);
// Whether this record takes the marks of its chunks away. `ordered_to` is as in ErasureNews.
bool RecordEndsMarks(uint64_t index, uint64_t ordered_to);

// The storage of the chunks and marks of one log at one site. It decides nothing.
class ChunkShelf {
 public:
  virtual ~ChunkShelf() = default;

  virtual Status ForEachMark(const std::function<void(const Digest&, const ChunkMark&)>& visit) = 0;
  // Calls `change` for each chunk, while nobody else stores it, asks for it or deletes it. The
  // changes are durable afterwards. Only `change` calls the methods below.
  virtual Status ChangeEach(std::span<const Digest> chunks,
                            const std::function<Status(const Digest&)>& change) = 0;

  virtual Result<std::optional<ChunkMark>> MarkOf(const Digest& chunk) = 0;
  virtual Result<bool> IsHeld(const Digest& chunk) = 0;
  virtual Result<bool> IsNamed(const Digest& chunk) = 0;  // by the ledger
  virtual void SetMark(const Digest& chunk, const std::optional<ChunkMark>& mark) = 0;
  virtual Status Erase(const Digest& chunk) = 0;
};

// What a site knows of the records of one log.
struct RecordsHere {
  uint64_t ledger_to = 0;
  uint64_t commit_index = 0;
  uint64_t durable_index = 0;
  uint64_t last_epoch = 0;  // the epoch of its last record
  bool in_doubt = false;    // a record cannot be read, or the store of chunks is not checked yet

  // Whether the ledger is good enough for the sweep of the week.
  bool KnowsCommitted() const;
  // Whether this site has the records of the log, as another site confirms now.
  bool HasAllRecords(const ReplicaStatus& status) const;
};

// The disk space of one log at a site.
struct SpaceOfLog {
  bool over_quota = false;
  bool disk_refuses = false;  // the disk with the chunks of all logs has no space for this log
  bool waits = false;         // it needs chunks that are not here, or its records are refused
};
// The logs whose carried chunks must go. All of them go at once: nobody knows which disk was the
// wrong one, and a pack that loses all its chunks frees space without needing any.
std::set<std::string> LogsThatGiveWay(const std::map<std::string, SpaceOfLog>& logs);

// What a site remembers about the uploads of one log. Asking, the chunk's arrival and giving up may
// reach a site in any order, and this class joins them into the chunk's mark. Its memory is
// bounded, and a restart may forget all of it. A forgotten chunk waits for its week.
class ChunkUploads {
 public:
  // Whether an erasure is open, as in ErasureNews::notes_asks.
  void NoteAsks(bool on) { notes_asks_ = on; }

  // An upload asks for a chunk. Call this from ChangeEach, before the upload gets its answer.
  Status Ask(ChunkShelf* shelf, const Digest& chunk, blob::UploadClaim claim, int64_t now_us);
  // True: the chunk is awaited for this very claim, so Ask need not be repeated.
  bool HasAsked(const Digest& chunk, const blob::UploadClaim& claim) const;
  // The `fresh` for MarkOfStored. Call Stored when the chunk has its mark.
  ChunkMark FreshMark(const Digest& chunk, int64_t now_us) const;
  void Stored(const Digest& chunk);
  // This chunk is erased or given up. A copy may still be in transit, and must then go as soon as
  // it is here. Call this from ChangeEach.
  Status NoteUnwanted(ChunkShelf* shelf, const Digest& chunk);

  // An uploader has given chunks up. Only its newest Abandon is kept, which covers earlier ones.
  void Hear(blob::Abandon abandon, int64_t now_us);
  // Whether chunks may be here that were given up.
  bool has_given_up() const;
  // Returns the Abandons that have waited a few seconds, and whose uploader's records are all here.
  // If their sweep fails, call SweepAgain.
  std::vector<blob::Abandon> TakeDue(const RecordsHere& here, int64_t now_us);
  void SweepAgain();

  // Whether anybody but kCarrier has asked for a chunk that has not come.
  bool awaits_needed() const;
  // Whether carried chunks may have come since the last call. If their sweep fails, call
  // SweepAgain.
  bool TakeCarried();

 private:
  struct Heard {
    blob::Abandon abandon;
    int64_t heard_us = 0;
    bool swept = false;
  };
  void Await(const Digest& chunk, blob::UploadClaim claim, int64_t now_us);

  bool notes_asks_ = false;
  // Chunks that were asked for, and are not here. They get no mark, because a peer could fill the
  // disk with such marks.
  std::map<Digest, blob::UploadClaim> awaited_;
  int64_t unsure_until_us_ = 0;      // awaited_ was too large, and has forgotten who has asked
  std::map<uint64_t, Heard> heard_;  // by uploader
  std::set<Digest> unwanted_;        // tombstones (NoteUnwanted); asking removes them
  bool came_late_ = false;           // one of these was stored after the last sweep
  bool has_carried_ = true;          // see TakeCarried
};

// One pass that deletes chunks.
struct ChunkSweep {
  enum class Cause : uint8_t {
    kWeek,  // the lease has expired
    kGivenUp,
    kNoSpace,
    kErasure,
    kErasureAgain,  // an erasure that was carried out earlier, so that uploads were not noted since
  };
  Cause cause = Cause::kWeek;
  int64_t now_us = 0;
  std::vector<blob::Abandon> given_up = {};

  // Whether a chunk with this mark may go, if no record needs it.
  bool MayGo(const Digest& chunk, const std::optional<ChunkMark>& mark) const;
};

// Takes out the chunks that records outside the ledger need (outside_ledger.h). May be empty.
using SpareChunks = std::function<Status(std::set<Digest>* chunks)>;
// The chunks that a sweep has deleted, including those that were lost before.
using Swept = Result<std::vector<Digest>>;
// For all causes but an erasure. A chunk that is spared waits for another week.
Swept SweepMarked(ChunkShelf* shelf, const ChunkSweep& sweep, const SpareChunks& spare);
// Calls its argument with the uploads of the log, while nobody else uses them.
using WithUploads = std::function<void(const std::function<void(ChunkUploads&)>&)>;
// ChunkUploads::NoteUnwanted for each of them.
Status NoteUnwanted(ChunkShelf* shelf, const WithUploads& uploads, std::span<const Digest> chunks);
// Deletes the chunks of the Abandons that are due. After a failure, these are due again.
Swept SweepGivenUp(ChunkShelf* shelf, const WithUploads& uploads, const RecordsHere& here,
                   int64_t now_us, const SpareChunks& spare);
// Begins the week of the found chunks that the ledger does not name. HasAllRecords must hold.
Status BeginWeekOfFound(ChunkShelf* shelf, int64_t now_us);
// For an erasure. Its coordinator has spared what records outside the ledger need.
Swept SweepThese(ChunkShelf* shelf, const ChunkSweep& sweep, std::span<const Digest> chunks);

}  // namespace kembar
