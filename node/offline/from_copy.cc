// SPDX-License-Identifier: Apache-2.0
#include "node/offline/from_copy.h"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "node/copy/log_copy.h"
#include "node/migrate/log_filler.h"
#include "node/migrate/migrate.h"
#include "node/migrate/owner.h"
#include "node/service/clock.h"
#include "node/service/data_mount.h"
#include "node/service/files.h"
#include "node/service/listener.h"
#include "node/signing/checkpoint_files.h"
#include "node/store/rocks_database.h"
#include "node/store/rocks_store.h"
#include "replicator/base/escape.h"
#include "replicator/base/join.h"
#include "replicator/base/time.h"

namespace kembar::offline {
namespace {

// One log of the copy, read and checked.
struct CopiedLog {
  std::string name;
  LogCopy copy;
  uint64_t records = 0;  // up to the end of the last whole batch
  int64_t time_us = 0;   // the time of the last of them
  uint64_t epoch = 0;    // its epoch, which began with `control`
  ControlState control = {};
  std::string checkpoints = {};  // the file LOG.checkpoints; empty: the copy has none
  // Set if the node has more or fewer records of this log. It keeps them, and gets only contents.
  std::optional<uint64_t> own_records = {};
};

Result<std::vector<std::string>> LogsOfCopy(const std::string& dir) {
  std::vector<std::string> logs;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(dir, error)) {
    if (entry.path().extension() == ".records") logs.push_back(entry.path().stem());
  }
  if (error) return FileError(Msg("read {}", {dir}), error);
  if (logs.empty()) {
    return Status(Code::kNotFound, Msg("{} holds no copy of a log", {dir}),
                  Msg("name a directory that kembarctl export or kembarctl archive restore wrote"));
  }
  std::ranges::sort(logs);
  return logs;
}

// Accepts only what a mirror would accept from its primary.
Status SurveyCopy(CopiedLog* log) {
  int64_t time_us = INT64_MIN;
  return log->copy.ForEachRecord([&](std::string_view frame) -> Status {
    ASSIGN_OR_RETURN(const RecordView record, ViewRecord(frame));
    const bool begins_log = record.index == 1;
    if (!MayFollow(record, log->epoch, time_us) || (begins_log && !IsControl(record.kind))) {
      return {Code::kCorrupt, Msg("record {} is not a valid record", {record.index})};
    }
    if (IsControl(record.kind)) {
      ASSIGN_OR_RETURN(log->control, DecodeControl(record.payload));
    }
    log->epoch = record.epoch;
    time_us = record.time_us;
    if (!record.batch_end) return {};
    log->records = record.index;
    log->time_us = time_us;
    return {};
  });
}

Result<CopiedLog> OpenCopiedLog(const std::string& dir, const std::string& name) {
  const Msg salvage = Msg("to get what is left: kembarctl import export DIR --incomplete");
  if (!keys::IsLogId(name)) return Status(Code::kInvalid, Msg("this is no name of a log"));
  ASSIGN_OR_RETURN(LogCopy copy, LogCopy::Open(dir, name, /*write=*/false));
  RETURN_IF_ERROR(copy.CheckEnd().WithHint(salvage));
  if (!copy.gaps().empty()) {
    return Status(Code::kCorrupt,
                  Msg("the copy lacks records from {} on, which its node could not read",
                      {copy.gaps().begin()->first}),
                  salvage);
  }
  RETURN_IF_ERROR(copy.LeaveOutErased());
  CopiedLog log{name, std::move(copy)};
  RETURN_IF_ERROR(SurveyCopy(&log));
  ASSIGN_OR_RETURN(log.checkpoints, ReadFileIfAny(dir + "/" + name + ".checkpoints"));
  if (log.records == 0) return Status(Code::kCorrupt, Msg("the copy has no record"));
  return log;
}

// Returns the tree of the records that the node holds already. One of the two logs must continue
// the other. Sets `own_records`.
Result<merkle::Frontier> HeldPart(const RestoreJob& job, const RocksStore& store, bool continues,
                                  CopiedLog* log) {
  ASSIGN_OR_RETURN(Recovered held, store.Recover(log->name));
  if (held.last_index == 0 && held.hard == HardState()) return merkle::Frontier();
  const uint64_t common = std::min(held.last_index, log->records);
  merkle::Frontier copied;
  std::vector<merkle::Node> completed;
  RETURN_IF_ERROR(log->copy.ForEachRecord([&](std::string_view frame) {
    completed.clear();
    if (copied.size() < common) copied.Append(merkle::HashLeaf(frame), &completed);
    return Status();
  }));
  ASSIGN_OR_RETURN(const Digest root, store.RootAt(log->name, common));
  // `continues`: an earlier restore has not ended. A restore writes the hard state last, so a log
  // without one was left by it, and must be a prefix of this copy.
  const bool interrupted = continues && held.hard == HardState();
  if (copied.Root() != root || (interrupted && held.last_index > common)) {
    return Status(Code::kExists,
                  Msg("node {} has a log {} already, with {} {record|records}",
                      {job.node, log->name, held.last_index}),
                  interrupted
                      ? Msg("type the command again with the copy of that log")
                      : Msg("the copy has another history. To take only its files, start "
                            "the node, and type: kembarctl --log {} import contents {} --at {}",
                            {log->name, ShellWord(job.from), job.node}));
  }
  // Such a node has given promises about its records, so only a primary may add to them.
  if (!interrupted && held.last_index != log->records) log->own_records = held.last_index;
  return std::move(held.frontier);
}

// The node's newer records may erase contents that the copy still holds.
Result<ErasedPuts> LeaveOutErasedSince(const RocksStore& store, CopiedLog* log) {
  if (log->own_records.value_or(0) <= log->records) return ErasedPuts();
  ASSIGN_OR_RETURN(const ErasureOrders orders,
                   ReadErasureOrders(store, log->name, *log->own_records, {}));
  ErasedPuts erased = orders.Ordered();
  RETURN_IF_ERROR(log->copy.LeaveOut(erased));
  return erased;
}

Status FillFromCopy(RocksStore* store, BlobStore* chunks, merkle::Frontier held, CopiedLog* log) {
  const uint64_t held_records = log->own_records ? log->records : held.size();
  ASSIGN_OR_RETURN(const ErasedPuts erased, LeaveOutErasedSince(*store, log));
  const auto read = [log](const Digest& digest) -> Result<std::optional<std::string>> {
    Result<std::string> chunk = log->copy.ReadChunk(digest);
    if (chunk.status().code() == Code::kNotFound) return std::optional<std::string>();
    RETURN_IF_ERROR(chunk.status());
    return std::optional(*std::move(chunk));
  };
  migrate::LogFiller filler(log->name, store, chunks, read, std::move(held));
  const auto add = [&](std::string_view frame) -> Status {
    ASSIGN_OR_RETURN(const RecordView record, ViewRecord(frame));
    if (record.index > log->records || erased.contains(record.index)) return {};
    RETURN_IF_ERROR(filler.AddChunks(ChunksNamedBy(record.kind, record.item, record.payload)));
    return record.index <= held_records ? Status() : filler.AddFrame(std::string(frame));
  };
  RETURN_IF_ERROR(log->copy.ForEachRecord(add));
  RETURN_IF_ERROR(filler.WriteChunks());
  ASSIGN_OR_RETURN(const Recovered before, store->Recover(log->name));
  // A node that has run with this log may have given promises since.
  if (log->own_records || before.hard != HardState()) return {};
  return filler.WriteRecords(HardState{.promised_epoch = log->epoch,
                                       .promised_to = log->control.primary,
                                       .seen_epoch = log->epoch,
                                       .commit_index = log->records});
}

void PrintContentsAdded(const RestoreJob& job, const CopiedLog& log, uint64_t own_records) {
  job.print(
      Msg("Log {} has got the contents of documents from the copy. The node keeps its own {} "
          "{record|records}.",
          {log.name, own_records}));
  if (own_records < log.records) {
    job.print(
        Msg("The copy has {} more {record|records}, which the node must fetch from the primary "
            "within a week. If all other sites are lost, restore into an empty data directory "
            "instead.",
            {log.records - own_records}));
  }
  job.print(Msg("Start the node."));
}

void PrintRestored(const RestoreJob& job, const CopiedLog& log, const Digest& root) {
  job.print(Msg("Log {} is restored: {} {record|records}, the last of {}.",
                {log.name, log.records, FormatTime(log.time_us, "%Y-%m-%d %H:%M:%S %Z")}));
  job.print(Msg("Its Merkle root is {}.", {ToHex(root)}));
  std::vector<std::string> sites;
  std::string without;
  for (const Member& node : log.control.config.Nodes()) {
    sites.push_back(node.name);
    if (node.name != job.node && log.control.config.HasMember(node.name)) {
      without += " --without " + node.name;
    }
  }
  if (log.control.config.Find(job.node) == nullptr) {
    job.print(
        Msg("warning: the sites of this log are {}. Node {} is none of them, so it cannot become "
            "the primary.",
            {AndMsg(sites), job.node}));
    return;
  }
  job.print(Msg("Start the node. If all other sites are lost, make it the primary:"));
  job.print(Msg::Plain("  kembarctl --log " + log.name + " failover --to " + job.node + without +
                       " --accept-loss"));
}

// Adds to `lacks` what the copy could not give. Damaged signatures do not hold the data back.
Status RestoreSignatures(const RestoreJob& job, const CopiedLog& log, std::vector<Msg>* lacks) {
  // A node keeps no checkpoint of records that it lacks.
  if (log.checkpoints.empty() || log.own_records.value_or(log.records) < log.records) return {};
  Status restored = RestoreCheckpoints(job.data, log.name, log.checkpoints);
  if (restored.code() != Code::kInvalid && restored.code() != Code::kCorrupt) return restored;
  lacks->push_back(Msg("the signed checkpoints of log {} ({})", {log.name, restored.what()}));
  return {};
}

// Returns what the copy lacks.
Result<std::vector<Msg>> RestoreLogs(const RestoreJob& job, std::vector<CopiedLog>* logs) {
  const std::string marker = job.data + migrate::kRestoringFile;
  const bool continues = !migrate::CheckNotRestoring(job.data).ok();
  if (!continues) RETURN_IF_ERROR(migrate::PrepareStart(job.data));
  ASSIGN_OR_RETURN(const auto store,
                   RocksStore::Open({.dir = job.data, .node_name = job.node, .now_us = WallUs()}));
  ASSIGN_OR_RETURN(const std::vector<std::string> removed, store->Removed());
  std::map<std::string, merkle::Frontier> held;
  for (CopiedLog& log : *logs) {
    if (std::ranges::count(removed, log.name) != 0) {
      return Status(Code::kPrecondition, Msg("the removal of log {} has not ended", {log.name}),
                    Msg("start the node once, stop it, and type the command again"));
    }
    ASSIGN_OR_RETURN(held[log.name],
                     HeldPart(job, *store, continues, &log).Prepend(Msg("nothing was restored")));
  }
  ASSIGN_OR_RETURN(const std::unique_ptr<BlobStore> chunks, job.open_chunks());
  // A node can start with a part of the contents, so only a restore of records needs the marker.
  const bool marks = continues || std::ranges::any_of(
                                      *logs, [](const CopiedLog& log) { return !log.own_records; });
  if (marks) RETURN_IF_ERROR(WriteFile(marker, "kembard --restore has not ended.\n"));
  std::vector<Msg> lacks;
  for (CopiedLog& log : *logs) {
    RETURN_IF_ERROR(
        FillFromCopy(store.get(), chunks.get(), std::move(held[log.name]), &log)
            .Prepend(Msg("restore log {}", {log.name}))
            .WithHint(Msg("remove the cause, and type the command again: it continues")));
    if (const size_t missing = log.copy.Missing().size(); missing > 0) {
      lacks.push_back(Msg("{} {part|parts} of documents of log {}", {missing, log.name}));
    }
    RETURN_IF_ERROR(RestoreSignatures(job, log, &lacks));
  }
  // An earlier restore from another copy may have left a part of another log.
  ASSIGN_OR_RETURN(const std::vector<std::string> names, store->Logs());
  for (const std::string& name : continues ? names : std::vector<std::string>()) {
    ASSIGN_OR_RETURN(const Recovered stored, store->Recover(name));
    if (stored.hard != HardState()) continue;
    return Status(Code::kPrecondition, Msg("the restore of log {} has not ended", {name}),
                  Msg("type the command again with the copy of that log"));
  }
  if (marks) RETURN_IF_ERROR(DeleteDurably(marker));
  for (const CopiedLog& log : *logs) {
    if (log.own_records) {
      PrintContentsAdded(job, log, *log.own_records);
      continue;
    }
    ASSIGN_OR_RETURN(const Digest root, store->RootAt(log.name, log.records));
    PrintRestored(job, log, root);
  }
  return lacks;
}

}  // namespace

Status RestoreFromCopy(const RestoreJob& job) {
  RETURN_IF_ERROR(CheckMounted(job.data));
  RaiseDescriptorLimit();  // the copy of a hub has two files for each log
  ASSIGN_OR_RETURN(const std::vector<std::string> names, LogsOfCopy(job.from));
  std::vector<CopiedLog> logs;
  for (const std::string& name : names) {
    ASSIGN_OR_RETURN(
        CopiedLog log,
        OpenCopiedLog(job.from, name).Prepend(Msg("nothing was restored: log {}", {name})));
    logs.push_back(std::move(log));
  }
  // The files of the copy are open now, so the node's user need not be able to open them.
  RETURN_IF_ERROR(migrate::BecomeOwnerOf(job.data));
  ASSIGN_OR_RETURN(const std::vector<Msg> lacks, RestoreLogs(job, &logs));
  if (lacks.empty()) return {};
  Msg all;
  for (const Msg& lack : lacks) all = all.empty() ? lack : Msg("{}, and {}", {all, lack});
  return {Code::kNotFound, Msg("the copy lacks {}; everything else was restored", {all}),
          Msg("start the node; kembarctl package list shows which packages are not complete")};
}

}  // namespace kembar::offline
