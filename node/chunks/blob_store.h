// SPDX-License-Identifier: Apache-2.0
// blob_store.h — the chunks of documents on a node. A chunk belongs to a log and is named by its
// SHA-256. Each is stored once within a log. The store also keeps the state of each log's ledger of
// documents (replicator/content/ledger.h).
//
// Each chunk is written once, into a pack of its log (pack_store.h). A RocksDB database in
// DATA/blobs is the index of the packs, and can be made again from them. A chunk that a record has
// named goes only by an erasure, so every other version of a document stays readable.
// docs/internals/formats.md has the bytes.
//
// Garbage collection follows replicator/content/chunk_rule.h. A chunk is *unnamed* until a record
// refers to it, and meanwhile has a *mark*, which is a lease of a week. An upload *asks* for its
// chunks before it stores them, and its *claim* says who has asked. A *carried* chunk has come on a
// disk, by `import contents`, whose uploader is kCarrier.
//
// Crash contract: when Put returns OK, its chunks are durable. After a crash, a Put that did not
// return has stored any of its chunks, each of them whole. After a failed write the store is closed
// for writing, and every later write returns the same error, because the result of a failed fsync
// is not known.
//
// Damage: every chunk can be checked against its name, and other nodes hold copies. So the store
// opens even when packs are missing. Get hashes what it reads. A chunk that does not match its name
// counts as missing from then on, so that it is fetched again. What could still be read of it is
// kept as evidence. A damaged table is rescued (node/store/rescue.h); then all chunks are read, and
// the ledgers are made again. Open refuses a damaged write-ahead log or manifest.
//
// Thread-safety: every method from any thread. Puts to one log share their fsyncs.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/chunks/pack_store.h"
#include "replicator/base/digest.h"
#include "replicator/base/status.h"
#include "replicator/content/ledger.h"
#include "replicator/content/message.h"
#include "replicator/schema/limits.h"

namespace kembar {

class Quotas;
class DatabaseRescue;
class RocksDatabase;
struct RecordsHere;

struct BlobStoreOptions {
  std::string dir;
  size_t write_buffer_bytes = size_t{32} << 20;
  Quotas* quotas = nullptr;                  // null: what a log writes is not counted
  bool salvage = false;                      // give up what follows damage in the write-ahead log
  uint64_t pack_bytes = uint64_t{64} << 20;  // a pack is sealed when it has this size
  // Gets the packs in `dir`, and returns the store of packs that is used. Empty: these are used.
  std::function<Result<std::unique_ptr<PackStore>>(std::unique_ptr<PackStore> local)> wrap_packs =
      {};
  const RocksDatabase* cache_of = nullptr;  // its cache is shared; null: the store has a small one
};

// The folder of the local packs, inside BlobStoreOptions::dir.
inline constexpr char kPacksFolder[] = "/packs";

struct HashedChunk {
  Digest digest{};  // the caller has computed it from `bytes`
  std::string_view bytes;
};

struct BlobStats {
  std::map<std::string, HeldChunks> logs;
  uint64_t chunks = 0, bytes = 0;  // the sums over all logs
  uint64_t aside = 0;              // damaged chunks that are kept as evidence
  bool disk_full = false;          // contents are refused, because the disk is nearly full
  // These count from the start of the program.
  uint64_t refused_chunks = 0;  // chunks refused because the disk was nearly full
  uint64_t put_chunks = 0;      // new chunks that were stored
  uint64_t put_bytes = 0;       // the size of these new chunks
  uint64_t duplicates = 0;      // chunks that were held already
  uint64_t failed_checks = 0;   // damaged chunks found
};

class BlobStore {
 public:
  // Creates the store if there is none. kUnavailable: it is in use. kCorrupt: see above. kInvalid:
  // it has another format.
  static Result<std::unique_ptr<BlobStore>> Open(const BlobStoreOptions& options);
  ~BlobStore();

  // Called with chunks that have become durable, by the thread that put them. Set before use.
  using OnStoredFn = std::function<void(const std::string& log, std::span<const Digest>)>;
  void OnStored(OnStoredFn stored) { on_stored_ = std::move(stored); }
  // Called with a damaged chunk that counts as missing from now on. Calls about the same chunk come
  // in the order of events. Set before use.
  using OnDamageFn = std::function<void(const std::string& log, const Digest&)>;
  void OnDamage(OnDamageFn damage) { on_damage_ = std::move(damage); }

  // Stores the chunks that are not held yet, and returns the names of all, in order. Everything is
  // durable then. Adds the number of new chunks to `*fresh` (may be null). kInvalid: a chunk is
  // empty or larger than kChunkBytesMax. kFull: the disk is nearly full, and nothing was written.
  Result<std::vector<Digest>> Put(const std::string& log, std::span<const std::string_view> chunks,
                                  uint64_t* fresh = nullptr);
  // The same, without hashing the chunks again.
  Status PutHashed(const std::string& log, std::span<const HashedChunk> chunks,
                   uint64_t* fresh = nullptr);

  // kNotFound: not held. kCorrupt: it is damaged, and counts as missing now. kUnavailable: its pack
  // cannot be reached now. All name the chunk.
  Result<std::string> Get(const std::string& log, const Digest& digest,
                          PackRead how = PackRead::kCached);
  // Like Get, but it may return wrong bytes. Only for a receiver that checks them itself.
  Result<std::string> GetUnchecked(const std::string& log, const Digest& digest);

  // Sets the free space that Put must leave. `refused`: logs that accept no new chunks, and why.
  void SetLimits(uint64_t reserve_bytes, std::map<std::string, Status> refused);
  // Fails for a log that is among these.
  Status CheckAccepts(const std::string& log) const;

  // Returns the digests that are not held, in order, each once.
  Result<std::vector<Digest>> Missing(const std::string& log,
                                      std::span<const Digest> digests) const;

  // An upload calls NoteAsked before it looks whether chunks are held. That keeps them from
  // CollectUnnamed for another week. While NoteAsks is on, it also keeps them from DeleteErased,
  // until a newer record names them or a week has passed.
  void NoteAsks(const std::string& log, bool on);
  Status NoteAsked(const std::string& log, std::span<const Digest> digests,
                   const blob::UploadClaim& claim);
  // NoteAsked and Put in one.
  Result<std::vector<Digest>> PutAsked(const std::string& log,
                                       std::span<const std::string_view> chunks,
                                       const blob::UploadClaim& claim);
  // Deletes those of the chunks that the saved ledger does not name, and no upload has asked for.
  // `again`: this repeats an earlier erasure (see ErasureHost::Delete). `digests` are ascending.
  // The saved ledger must cover all records whose chunks the caller has not left out itself.
  Status DeleteErased(const std::string& log, std::span<const Digest> digests, bool again);
  // Keeps these chunks for ever, although no record of the log names them.
  Status Keep(const std::string& log, std::span<const Digest> digests);
  // Deletes the log's chunks that the saved ledger has not named within a week. If there are any,
  // `keep_needed` first takes out those that other records need; these wait for another week.
  using KeepNeededFn = std::function<Status(std::set<Digest>* chunks)>;
  Status CollectUnnamed(const std::string& log, int64_t now_us,
                        const KeepNeededFn& keep_needed = {});
  // Chunks that were found in packs wait for this call. See RecordsHere::HasAllRecords.
  Status BeginWeekOfFound(const std::string& log, int64_t now_us);
  // Notes what an uploader has given up. CollectGivenUp deletes it as soon as the rule for chunks
  // allows that (replicator/content/chunk_rule.h). Until then its log is among LogsWithGivenUp.
  void Abandon(blob::Abandon abandon);
  std::set<std::string> LogsWithGivenUp() const;
  Status CollectGivenUp(const std::string& log, const RecordsHere& here, int64_t now_us,
                        const KeepNeededFn& keep_needed);
  // Whether an upload has asked for a chunk that has not come. A carried disk is no upload.
  bool AwaitsNeeded(const std::string& log) const;
  // Deletes the chunks that came on a disk, unless anybody else has named them or asked for them.
  Status CollectCarried(const std::string& log, int64_t now_us, const KeepNeededFn& keep_needed);
  // Call this once in a second. It saves the index, seals packs that the store of packs asks for,
  // and moves the chunks out of some packs that have deleted or damaged ones. A later call deletes
  // these packs.
  Status Maintain();

  // Deletes all data of a log that was removed from this node. Call it again after a failure.
  Status Remove(const std::string& log);

  // Returns the damage that Get or CheckAll has found in a chunk since the start, even if the chunk
  // was repaired since. Empty: there was none, or an earlier call has returned it.
  std::string TakeDamage(const std::string& log, const Digest& digest);
  // True when damaged files were found, so that chunks may be missing that count as held. It stays
  // true until EndDoubts has read them all. That ends the doubt of one log after the other.
  bool doubtful() const;
  bool doubtful(const std::string& log) const;
  // True while packs are read for the index. Chunks may be here that count as missing.
  bool recovering(const std::string& log) const;
  // Meanwhile: how many of the log's packs are done, in percent.
  std::optional<uint64_t> PercentRecovered(const std::string& log) const;
  // True until a new index lists all packs of its bucket. This survives a restart.
  bool adopting() const;
  // Reads every chunk. kCancelled: `go_on` returned false. Any other error is the first one that
  // does not concern a single chunk; all other chunks are read nevertheless.
  Status CheckAll(const std::function<bool()>& go_on);
  // Like CheckAll, but reads only what is in doubt.
  Status EndDoubts(const std::function<bool()>& go_on);
  // Reads the chunks after the cursor `*after`, about `bytes_max` of them, and advances it.
  // The cursor is empty at the beginning and at the end. Returns the bytes that were read.
  Result<size_t> CheckSome(std::string* after, size_t bytes_max);
  // Looks for local packs that are gone or too short, as PackStore::FindShort does. These make the
  // store doubtful.
  void CheckPackSizes(PackId* after, size_t most);
  // The chunks that were set aside as damaged, and have not come again. This survives a restart.
  std::set<blob::ChunkId> Damaged() const;
  uint64_t FailedChecks() const;  // as in Stats, which costs more
  DatabaseRescue& files() const;
  // Rescues damaged files, and ends the doubts about them when all chunks were read. True: the
  // saved ledgers may have lost entries.
  Result<bool> RescueFiles();

  // SaveLedger makes one step of a log's ledger durable. LoadLedger returns all saved steps as one
  // step, which lists only the documents and chunks that are missing here, or has them `unread`.
  // The records up to `ordered_to` do not remove the marks of NoteAsked (see ErasureNews).
  Status SaveLedger(const std::string& log, const LedgerStep& step, uint64_t ordered_to = 0);
  Result<LedgerStep> LoadLedger(const std::string& log) const;
  // Takes these documents out of the saved ledger. No chunk is deleted.
  Status Unname(const std::string& log, std::span<const DocumentChunks> documents);
  // Returns a chunk that a document refers to: the first one whose name is not before `from`, or
  // else the first of all. kNotFound: no record of the log refers to a chunk.
  struct Named {
    Digest digest;
    uint64_t index;  // the index of the document's record
  };
  Result<Named> NamedChunk(const std::string& log, std::string_view from) const;
  // The records whose documents refer to this chunk, according to the saved steps.
  Result<std::vector<uint64_t>> DocumentsWith(const std::string& log, const Digest& digest) const;

  // Why the store is closed for writing; OK: it is open.
  Status failure() const;
  BlobStats Stats() const;
  // The size of the store's files on this machine, in bytes.
  uint64_t DiskBytes() const;

 private:
  struct Parts;
  BlobStore();

  OnStoredFn on_stored_;
  OnDamageFn on_damage_;
  std::unique_ptr<Parts> parts_;
};

}  // namespace kembar
