// SPDX-License-Identifier: Apache-2.0
// coordinator.h — carries out one log's erasure orders at a node: the signature, the wait, the last
// checks and the deletion (docs/more/release.md). It does no input or output itself, so that
// kembard and the simulator run the same code.
//
// A deletion has three steps, and each may be repeated after a crash. The coordinator stores that
// the order is done. The ledger drops the puts. The chunks that no other put names are deleted.
// People read "done" only when none of these is left.
//
// Every error means that the contents stay.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "replicator/erasure/rules.h"
#include "replicator/health/conditions/conditions.h"

namespace kembar {

// What the other parts of a node must know.
struct ErasureNews {
  std::shared_ptr<const ErasedPuts> erased;          // the ledger leaves these out; null: none
  std::shared_ptr<const std::set<uint64_t>> agreed;  // another site may have erased these puts
  std::vector<std::string> cancelled;                // for Holding::cancelled
  bool notes_asks = false;  // a chunk that an upload asks for must be marked; see Delete
  // An open order may erase the records up to this one. They must not take a chunk's mark away when
  // the ledger reads them late or again, because the upload's own record is still to come.
  uint64_t ordered_to = 0;
  std::vector<Alarm> alarms;
  bool due = false;  // the wait of an order is over, and its contents are still here
};

// The node around a coordinator.
class ErasureHost {
 public:
  virtual ~ErasureHost() = default;

  virtual int64_t NowMs() = 0;  // of the steady clock
  virtual Result<ErasureFacts> Facts() = 0;
  virtual Result<std::vector<OwnCosignature>> Cosignatures() = 0;  // ordered by size
  virtual Result<std::string> Seal(std::string_view text) = 0;     // returns a signed note
  // Returns when the value is durable.
  virtual Status Save(const std::string& name, std::string value) = 0;
  virtual void Publish(const ErasureNews& news) = 0;
  // At the primary. The record may get lost.
  virtual void Append(Draft draft) = 0;

  virtual Result<std::vector<Digest>> Missing(std::span<const Digest> chunks) = 0;
  virtual Result<std::vector<uint64_t>> DocumentsWith(const Digest& chunk) = 0;  // by the ledger
  // Takes these documents out of the ledger, durably.
  virtual Status Unname(std::span<const DocumentChunks> documents) = 0;
  // Makes the ledger begin at the first record again, durably.
  virtual Status RestartLedger() = 0;
  // Deletes those of the chunks that the ledger does not name, and that no upload has asked for.
  // With `again`, a chunk also stays if it was stored lately and waits for its record.
  // kUnavailable: the ledger has gone back before `ledger_to`.
  virtual Status Delete(std::span<const Digest> chunks, bool again, uint64_t ledger_to) = 0;
};

enum class ErasureState : uint8_t { kOrdered, kWaiting, kDone, kCancelled };

// One order for people. release.proto explains the fields.
struct ErasureView {
  std::string id;
  Digest digest{};
  ErasureState state = ErasureState::kOrdered;
  std::string reason;
  ErasureEntry::Act ordered;
  uint64_t bytes = 0;
  std::map<std::string, std::string> signed_by;  // the person of each site
  std::vector<std::string> unsigned_sites;
  std::string cancelled_by;
  int64_t wait_left_ms = 0;
  Msg why;
  std::vector<uint64_t> erased_puts;
  // The details.
  std::vector<ErasureSurvey::File> files;
  std::vector<ConcernedPackage> packages;
  std::set<std::string> other_paths;
  uint64_t shared_bytes = 0;
  struct Staying {
    std::string path;
    uint64_t versions = 0;
    Msg why;
  };
  std::vector<Staying> staying;
};

struct ErasurePlan {
  ErasureView view;
  Draft record;
  uint64_t left_over = 0;
};

class ErasureCoordinator {
 public:
  // `store` and `host` must outlive the coordinator.
  ErasureCoordinator(const Store* store, std::string log, ErasureHost* host, int64_t now_ms)
      : store_(store), log_(std::move(log)), host_(host), begun_ms_(now_ms) {}

  // Takes what Save has stored. Call it before the ledger reads a record, and before an upload.
  // `damaged`: a value may be lost. It may have been a cancel, so no signature counts any more.
  Status Start(const std::map<std::string, std::string>& saved, bool damaged);
  // Does what is due. Call it about once a second while busy(). Call it with `changed` after a
  // record of an erasure, after a new epoch, and after the log was truncated.
  Status Poll(bool changed);
  bool busy() const { return busy_; }
  // Stores the running time. A crash loses a little of it, so the wait only gets longer.
  Status SaveWaits();

  // These are the calls of release.proto.
  Result<ErasurePlan> Plan(const std::string& path, int64_t older_than_s, std::string reason);
  Result<std::vector<ErasureView>> List(const std::string& id, bool details);
  Status AddFiles(ErasureView* view) const;  // to a view that List has just given without details
  Result<Draft> Sign(const std::string& id, const Digest& digest, ErasureSeal seal);
  Result<Draft> Cancel(const std::string& id, const std::string& person, std::string_view reason);

 private:
  struct Order {
    LocalErasure own;
    // The rest is lost with a restart.
    int64_t saved_wait_ms = 0;
    bool waits = false;             // at the last poll, all sites had signed
    int64_t try_ms = 0;             // when the next costly step may be tried
    Msg held;                       // why the last one has failed; empty: it has not
    bool dropped = false;           // the ledger is rid of own.puts
    bool swept = false;             // their chunks are deleted
    size_t left = 0;                // how many of them the last sweep had to leave to an upload
    std::optional<bool> holds;      // after WasErasedBefore: whether some content is here
    std::optional<uint64_t> bytes;  // for an order that has no own.bytes
  };
  struct ChunksOfErasure {
    std::vector<Digest> own;  // no other put names these
    uint64_t bytes = 0, shared_bytes = 0;
    std::set<uint64_t> others;  // some of the other puts
  };

  LogAsOf AsOf(uint64_t index) const { return {*store_, log_, index}; }
  Status Remember(const std::string& id, LocalErasure own);
  Status Read(bool changed);
  Status Refit();
  void Publish();
  Status NoteJoining();
  Status NoteCancel(const ErasureEntry& entry, Order* order);
  Status CountWait(const ErasureEntry& entry, int64_t passed_ms, Order* order);
  Status TryNextStep(const std::string& id, Order* order);
  Status Decide(const ErasureEntry& entry, Order* order);
  Status Accept(const ErasureEntry& entry, Order* order);
  Status Sweep(const std::string& id, Order* order);
  Result<size_t> CountLeft(std::span<const Digest> chunks) const;
  Status ReportDone(const ErasureEntry& entry, const Order& order);
  bool OwesDone(const ErasureEntry& entry, const Order& order) const;
  bool IsDue(const ErasureEntry& entry, const Order& order) const;
  bool MustSweep(const Order& order) const;
  bool MustAccept(const ErasureEntry& entry, const Order& order) const;
  Status CheckLedger() const;
  Result<ErasureSurvey> Survey(const ErasureOrder& order) const;
  Status CheckContents(const ErasureSurvey& survey, const std::string& id) const;
  Result<ChunksOfErasure> ChunksOf(const ErasureSurvey& survey,
                                   std::span<const uint64_t> puts) const;
  ErasureView ViewOf(const ErasureEntry& entry, const Order& order) const;
  Status AddDetails(const ErasureOrder& order, const ErasureSurvey& survey,
                    ErasureView* view) const;
  Status AddStaying(const ErasureOrder& order, const std::string& path, const Msg& why_old,
                    ErasureView* view) const;
  Status Describe(const ErasureEntry& entry, bool details, ErasureView* view);
  Result<const ErasureEntry*> Find(const std::string& id);

  const Store* const store_;
  const std::string log_;
  ErasureHost* const host_;

  ErasureFacts facts_;
  ErasureOrders logged_orders_{std::vector<NoteKey>()};
  bool stale_ = true;  // logged_orders_ must be read again
  std::map<std::string, Order> orders_;
  std::map<std::string, size_t> fitting_;  // how many puts each order adds to news_.erased
  const int64_t begun_ms_;
  std::optional<uint64_t> joined_at_;
  uint64_t begun_with_ = UINT64_MAX;  // no later record was in the log at the start
  std::optional<int64_t> polled_ms_;
  uint64_t last_seen_ = UINT64_MAX;  // the log's last record at the poll before this one
  ErasureNews news_;
  bool busy_ = true;
};

}  // namespace kembar
