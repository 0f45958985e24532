// SPDX-License-Identifier: Apache-2.0
#include "node/migrate/format1.h"

#include <set>

#include "node/chunks/blob_store.h"
#include "node/migrate/format1_epochs.h"
#include "node/migrate/format1_items.h"
#include "node/migrate/format1_store.h"
#include "node/migrate/log_filler.h"
#include "node/store/rocks_store.h"
#include "replicator/schema/items.h"

namespace kembar::format1 {
namespace {

using migrate::kCopyBytes;

constexpr size_t kDocumentsNamedMax = 20;

// Gives the records of one old log in today's form, as often as it is asked.
class ConvertedLog {
 public:
  using Visitor = std::function<Status(const Record& record)>;

  ConvertedLog(const OldStore* old, const std::string& log)
      : old_(old), log_(log), surveyed_([old, log](uint64_t at) { return old->Read(log, at); }) {}

  const std::string& name() const { return log_; }
  const ItemConverter& surveyed() const { return surveyed_; }

  Status Survey() {
    return old_->VisitLog(log_, [this](const Record& record) {
      surveyed_.Survey(record);
      return Status::Ok();
    });
  }

  // Returns the hard state.
  Result<HardState> Visit(const Visitor& each) {
    items_ = surveyed_;
    EpochConverter epochs;
    uint64_t last_index = 0;
    int64_t last_us = INT64_MIN;
    RETURN_IF_ERROR(old_->VisitLog(log_, [&](Record record) {
      last_index = record.index;
      Status status = epochs.Convert(&record);
      if (status.ok()) status = items_->Convert(&record);
      if (!status.ok()) return status.Prepend(PlaceOf(record));
      // In format 1 the time went back with the primary's clock.
      if (record.time_us < last_us) record.clock_us = std::exchange(record.time_us, last_us);
      last_us = record.time_us;
      return each(record);
    }));
    ASSIGN_OR_RETURN(const Promises promises, old_->PromisesOf(log_));
    return epochs.Convert(promises, last_index);
  }

  // Call this after Visit.
  Status VisitQuarantine(const QuarantineInfo& info, const Visitor& each) const {
    ItemConverter items = *items_;
    return old_->VisitQuarantine(log_, info, [&](Record record) {
      RETURN_IF_ERROR(EpochConverter::ConvertQuarantined(&record).Prepend(PlaceOf(record)));
      items.ConvertQuarantined(&record);
      return each(record);
    });
  }

 private:
  Msg PlaceOf(const Record& record) const {
    return Msg("record {} of log {}", {record.index, log_});
  }

  const OldStore* const old_;
  const std::string log_;
  ItemConverter surveyed_;
  std::optional<ItemConverter> items_;  // as it is after the last record
};

std::vector<Digest> ChunksOfOldRecord(const Record& record) {
  return ChunksNamedBy(record.kind, record.item, record.payload);
}

struct NewStore {
  std::unique_ptr<RocksStore> records;
  std::unique_ptr<BlobStore> chunks;
};

// The new directory is a little younger than the old one. Otherwise a peer that still has format 1
// would take it for an old disk, and would refuse it before the two have told their versions.
Result<NewStore> OpenNewStore(const Conversion& conversion, const OldStore& old) {
  ASSIGN_OR_RETURN(const int64_t created_us, old.CreatedUs());
  NewStore store;
  ASSIGN_OR_RETURN(store.records, RocksStore::Open({.dir = conversion.to,
                                                    .node_name = conversion.node,
                                                    .now_us = created_us + 1,
                                                    .new_uuid = UuidOf(conversion.node)}));
  ASSIGN_OR_RETURN(store.chunks, BlobStore::Open({.dir = conversion.to + "/blobs"}));
  return store;
}

// Writes one log, with its quarantine and the chunks of all its documents.
class LogCopier {
 public:
  LogCopier(const OldStore* old, ConvertedLog* log, const NewStore* store)
      : old_(old),
        log_(log),
        store_(store),
        filler_(log->name(), store->records.get(), store->chunks.get(),
                [old](const Digest& digest) { return old->Chunk(digest); }) {}

  Status Copy() {
    ASSIGN_OR_RETURN(const HardState hard, log_->Visit(std::bind_front(&LogCopier::Add, this)));
    RETURN_IF_ERROR(filler_.WriteRecords(hard));
    ASSIGN_OR_RETURN(const auto quarantines, old_->Quarantines(log_->name()));
    for (const QuarantineInfo& info : quarantines) RETURN_IF_ERROR(CopyQuarantine(info));
    return filler_.WriteChunks();
  }

 private:
  Status Add(const Record& record) {
    RETURN_IF_ERROR(filler_.AddFrame(EncodeRecord(record)));
    return filler_.AddChunks(ChunksOfOldRecord(record));
  }

  Status CopyQuarantine(const QuarantineInfo& info) {
    std::vector<std::string> frames;
    size_t bytes = 0;
    std::vector<Digest> named;
    RETURN_IF_ERROR(log_->VisitQuarantine(info, [&](const Record& record) {
      const std::vector<Digest> digests = ChunksOfOldRecord(record);
      named.insert(named.end(), digests.begin(), digests.end());
      bytes += frames.emplace_back(EncodeRecord(record)).size();
      if (bytes < kCopyBytes && record.index < info.last_index) return Status::Ok();
      bytes = 0;
      const uint64_t first = record.index + 1 - frames.size();
      return store_->records->FillQuarantine(log_->name(), info, first, std::exchange(frames, {}));
    }));
    RETURN_IF_ERROR(filler_.AddChunks(named));
    RETURN_IF_ERROR(filler_.WriteChunks());
    return store_->chunks->Keep(log_->name(), named);
  }

  const OldStore* const old_;
  ConvertedLog* const log_;
  const NewStore* const store_;
  migrate::LogFiller filler_;
};

// Compares one log of the new directory with the old one.
class LogComparer {
 public:
  LogComparer(const OldStore* old, ConvertedLog* log, const NewStore* store)
      : old_(old), log_(log), store_(store) {}

  // Returns the lines that tell the result.
  Result<std::vector<Msg>> Compare() {
    const std::string& log = log_->name();
    ASSIGN_OR_RETURN(const Recovered recovered, store_->records->Recover(log));
    const auto read = [&](uint64_t from) -> Result<Frames> {
      ASSIGN_OR_RETURN(FrameBatch batch,
                       store_->records->Read(log, from, recovered.last_index, kCopyBytes));
      return std::move(batch.frames);
    };
    ASSIGN_OR_RETURN(const HardState hard, log_->Visit(ComparerWith(read)));
    const uint64_t records = std::exchange(compared_, 0);
    if (hard != recovered.hard || records != recovered.last_index) return Differs(Msg("its end"));
    ASSIGN_OR_RETURN(const auto quarantines, old_->Quarantines(log));
    ASSIGN_OR_RETURN(const auto copied, store_->records->Quarantines(log));
    if (copied.size() != quarantines.size()) return Differs(Msg("its quarantine"));
    for (const QuarantineInfo& info : quarantines) {
      const auto read_quarantined = [&](uint64_t from) {
        return store_->records->QuarantinedFrames(log, info.id, from, kCopyBytes);
      };
      RETURN_IF_ERROR(log_->VisitQuarantine(info, ComparerWith(read_quarantined)));
    }
    std::vector<Msg> lines = {
        Msg("log {}: {} {record|records}, {} in quarantine, {} {version|versions} of documents, "
            "Merkle root {}",
            {log, records, compared_, documents_, ToHex(recovered.frontier.Root())})};
    if (lacking_ == 0) return lines;
    lines.push_back(
        Msg("warning: {} versions of documents of log {} are not whole in the old directory. The "
            "node fetches them from the other site. Among them are:",
            {lacking_, log}));
    for (const std::string& item : named_) lines.push_back("  " + Msg::Plain(item));
    return lines;
  }

 private:
  using Frames = std::vector<std::string>;

  Status Differs(const Msg& what) const {
    return {Code::kCorrupt, Msg("the copy of log {} differs in {}", {log_->name(), what}),
            Msg("check the disk and the memory of this server, and repeat the command")};
  }

  // `read` returns some stored frames, from an index on.
  ConvertedLog::Visitor ComparerWith(std::function<Result<Frames>(uint64_t)> read) {
    return [this, read = std::move(read), frames = Frames(),
            next = size_t{0}](const Record& record) mutable -> Status {
      if (next == frames.size()) {
        ASSIGN_OR_RETURN(frames, read(record.index));
        next = 0;
      }
      if (frames.empty() || frames[next++] != EncodeRecord(record)) {
        return Differs(Msg("record {}", {record.index}));
      }
      ++compared_;
      return CompareChunks(record);
    };
  }

  // The store has read all its chunks before, and holds only those that match their names.
  Status CompareChunks(const Record& record) {
    if (record.kind != RecordKind::kPut || !IsDocument(record.item)) return {};
    ++documents_;
    ASSIGN_OR_RETURN(const auto missing,
                     store_->chunks->Missing(log_->name(), ChunksOfOldRecord(record)));
    for (const Digest& digest : missing) {
      ASSIGN_OR_RETURN(const auto chunk, old_->Chunk(digest));
      if (chunk) return Differs(Msg("the content of {}", {record.item}));
    }
    if (missing.empty()) return {};
    ++lacking_;
    if (named_.size() < kDocumentsNamedMax) named_.insert(record.item);
    return {};
  }

  const OldStore* const old_;
  ConvertedLog* const log_;
  const NewStore* const store_;
  uint64_t compared_ = 0;
  uint64_t documents_ = 0;
  uint64_t lacking_ = 0;         // versions of documents that are not whole
  std::set<std::string> named_;  // some of them
};

Status CopyAll(const Conversion& conversion, const OldStore& old, std::vector<ConvertedLog>* logs) {
  ASSIGN_OR_RETURN(const NewStore store, OpenNewStore(conversion, old));
  ASSIGN_OR_RETURN(const auto peers, old.Peers());
  for (const auto& [peer, created_us] : peers) {
    RETURN_IF_ERROR(store.records->SavePeer(peer, {UuidOf(peer), created_us, ""}));
  }
  for (ConvertedLog& log : *logs) {
    conversion.print(Msg("converting log {}", {log.name()}));
    RETURN_IF_ERROR(log.Survey());
    RETURN_IF_ERROR(LogCopier(&old, &log, &store).Copy());
  }
  return {};
}

Status CompareAll(const Conversion& conversion, const OldStore& old,
                  std::vector<ConvertedLog>* logs) {
  conversion.print(Msg("comparing the new directory with the old one"));
  ASSIGN_OR_RETURN(const NewStore store, OpenNewStore(conversion, old));
  RETURN_IF_ERROR(store.records->CheckFiles());
  RETURN_IF_ERROR(store.chunks->CheckAll([] { return true; }));
  for (ConvertedLog& log : *logs) {
    ASSIGN_OR_RETURN(const auto lines, LogComparer(&old, &log, &store).Compare());
    for (const Msg& line : lines) conversion.print(line);
    if (!log.surveyed().EndsWithinCopy()) continue;
    conversion.print(Msg(
        "warning: log {} ends within a copy of its database. If the primary holds the end of that "
        "copy, this node may report that its log differs. Then type: kembarctl repair --node {}",
        {log.name(), conversion.node}));
  }
  return {};
}

}  // namespace

Status ConvertDirectory(const Conversion& conversion) {
  ASSIGN_OR_RETURN(const OldStore old, OldStore::Open(conversion.from));
  ASSIGN_OR_RETURN(const std::string owner, old.NodeName());
  if (!owner.empty() && owner != conversion.node) {
    return {Code::kPrecondition,
            Msg("data directory {} belongs to node {}, not to {}",
                {conversion.from, owner, conversion.node}),
            Msg("use the configuration of node {}", {owner})};
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> names, old.Logs());
  std::vector<ConvertedLog> logs;
  logs.reserve(names.size());
  for (const std::string& name : names) logs.emplace_back(&old, name);
  RETURN_IF_ERROR(CopyAll(conversion, old, &logs));
  return CompareAll(conversion, old, &logs);
}

}  // namespace kembar::format1
