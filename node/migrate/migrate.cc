// SPDX-License-Identifier: Apache-2.0
#include "node/migrate/migrate.h"

#include <unistd.h>

#include <algorithm>
#include <vector>

#include "node/chunks/chunk_index.h"
#include "node/migrate/format1.h"
#include "node/migrate/owner.h"
#include "node/migrate/steps.h"
#include "node/migrate/swap.h"
#include "node/store/format.h"

namespace kembar::migrate {
namespace {

// One of the databases of a data directory. The index is not among them: it is built again.
struct Part {
  std::string dir;
  Family family;  // this family holds `key`, and the key holds the format
  std::string key;
  Families families;  // those that the steps use
  std::string current;
  std::vector<FormatStep> steps;
  std::string also_current = {};  // an older format that the store opens as it is
};

// A new format adds its step here, and a frozen example in tests/formats.
Part LogPart(const std::string& dir) {
  return {.dir = dir,
          .family = Family::kMeta,
          .key = keys::NodeKey("format"),
          .families = {Family::kMeta, Family::kLog, Family::kQuarantine},
          .current = kLogFormat,
          .steps = {}};
}
Part ChunksPart(const std::string& dir) {
  return {.dir = dir + "/blobs",
          .family = Family::kUnnamed,
          .key = "format",
          .families = {Family::kUnnamed, Family::kChunkSizes, Family::kChunks, Family::kAside,
                       Family::kLedger},
          .current = kChunksFormat,
          .steps = {},
          .also_current = kChunksFormatWithoutPacks};
}

bool HoldsDatabase(const Part& part) {
  return ::access((part.dir + "/CURRENT").c_str(), F_OK) == 0;
}

Result<std::unique_ptr<RocksDatabase>> OpenPart(const Part& part, DatabaseUse use) {
  return RocksDatabase::Open(
      {.dir = part.dir,
       .families = use == DatabaseUse::kWrite ? part.families : Families{part.family},
       .damage_hint = Msg("keep the directory, and see \"A disk with errors\" in the runbook"),
       .cache = rocksdb::NewLRUCache(size_t{16} << 20),
       .write_buffer_bytes = size_t{64} << 20,
       .use = use});
}

// Empty: there is no database, or its creation was interrupted.
Result<std::string> ReadFormat(const Part& part) {
  const auto read = [&part]() -> Result<std::string> {
    ASSIGN_OR_RETURN(const auto db, OpenPart(part, DatabaseUse::kPeek));
    ASSIGN_OR_RETURN(const auto format, db->Get(part.family, part.key));
    return format.value_or("");
  };
  Result<std::string> format = std::string();
  // A running node may delete a file while it is read.
  for (int attempt = 0; attempt < 3 && HoldsDatabase(part); ++attempt) {
    if (format = read(); format.ok()) break;
  }
  return format;
}

// The start of a node does not read its write-ahead log twice for this. Only format 1 has a family
// for the Merkle tree. If the list cannot be read, the store tells what is damaged.
bool MayHaveFormat1(const std::string& dir) {
  std::vector<std::string> families;
  return rocksdb::DB::ListColumnFamilies({}, dir, &families).ok() &&
         std::ranges::count(families, "tree") > 0;
}

Status NeedsConversion(const std::string& dir) {
  return {
      Code::kPrecondition,
      Msg("data directory {} has format 1, and this program needs format {}", {dir, kLogFormat}),
      Msg("stop the node, and convert the directory once: kembard --config FILE --migrate")};
}

// Whether a node starts with this stored format.
Status JudgeFormat(const Part& part, const std::string& format) {
  const bool current = format.empty() || format == part.current || format == part.also_current;
  if (current || NextStep(part.steps, format) != nullptr) return {};
  return UnknownFormat(part.dir, format, part.current);
}

Status TakeAllSteps(const std::string& dir) {
  for (const Part& part : {LogPart(dir), ChunksPart(dir)}) {
    if (part.steps.empty() || !HoldsDatabase(part)) continue;
    ASSIGN_OR_RETURN(const auto db, OpenPart(part, DatabaseUse::kWrite));
    RETURN_IF_ERROR(TakeSteps(db.get(), part.family, part.key, part.steps));
  }
  return {};
}

Status CheckSpace(const std::string& dir) {
  constexpr uint64_t kWorkBytes = uint64_t{64} << 20;  // for write-ahead logs and the index
  const uint64_t needed = DiskBytesAt(dir) + DiskBytesAt(dir + "/blobs") + kWorkBytes;
  ASSIGN_OR_RETURN(const uint64_t free, FreeBytesAt(dir));
  if (free >= needed) return {};
  return {Code::kFull,
          Msg("the copy of {} needs about {} MiB, and only {} MiB are free",
              {dir, needed >> 20, free >> 20}),
          Msg("free up disk space, or move the directory to a larger disk and change node.data")};
}

// Ends with the beginning of the swap.
Status ConvertAndVerify(const format1::Conversion& conversion) {
  const std::string& dir = conversion.from;
  RETURN_IF_ERROR(ClearForSwap(dir));
  RETURN_IF_ERROR(CheckSpace(dir));
  const Status converted = format1::ConvertDirectory(conversion);
  if (converted.ok()) return BeginSwap(dir);
  if (const Status cleared = ClearForSwap(dir); !cleared.ok()) {
    conversion.print(Msg("warning: {}", {cleared.ToMsg()}));
  }
  return converted.Prepend(Msg("nothing was changed"));
}

Status ReplaceFormat1(const format1::Conversion& conversion) {
  const std::string& dir = conversion.from;
  RETURN_IF_ERROR(BecomeOwnerOf(dir));
  ASSIGN_OR_RETURN(const auto lock, LockDirectory(dir));
  // Another run may have done it all before this one got the lock.
  if (MayHaveFormat1(dir)) RETURN_IF_ERROR(ConvertAndVerify(conversion));
  if (IsSwapping(dir)) RETURN_IF_ERROR(FinishSwap(dir));
  conversion.print(Msg(
      "The old files are in {}. Delete them when both sites run, and kembarctl verify has passed.",
      {OldStoreIn(dir)}));
  return {};
}

}  // namespace

Status CheckNodeOf(const std::string& dir, const std::string& node) {
  // ReadFormat reads any key that the part names.
  Part names = LogPart(dir);
  names.key = keys::NodeKey("node_name");
  const Result<std::string> owner = ReadFormat(names);
  if (!owner.ok() || owner->empty() || *owner == node) return {};
  return {Code::kPrecondition,
          Msg("data directory {} belongs to node {}, not to {}", {dir, *owner, node}),
          Msg("nothing was changed; correct node.data")};
}

Status CheckNotRestoring(const std::string& dir) {
  if (::access((dir + kRestoringFile).c_str(), F_OK) != 0) return {};
  return {Code::kPrecondition, Msg("a restore into {} has not ended", {dir}),
          Msg("type the command again: kembard --config FILE --restore DIR")};
}

Status PrepareStart(const std::string& dir) {
  RETURN_IF_ERROR(CheckNotRestoring(dir));
  if (IsSwapping(dir)) {
    ASSIGN_OR_RETURN(const auto lock, LockDirectory(dir));
    if (IsSwapping(dir)) RETURN_IF_ERROR(FinishSwap(dir));
  }
  if (MayHaveFormat1(dir)) {
    ASSIGN_OR_RETURN(const std::string format, ReadFormat(LogPart(dir)));
    if (format == "1") return NeedsConversion(dir);
  }
  return TakeAllSteps(dir);
}

CheckResult CheckFormatOf(const std::string& dir) {
  const std::string what = "data format";
  const Part log = LogPart(dir);
  const Part chunks = ChunksPart(dir);
  if (Status ended = CheckNotRestoring(dir); !ended.ok()) return {what, std::move(ended)};
  if (IsSwapping(dir)) return {what + " " + log.current, {}};  // the start ends the swap
  const Result<std::string> format = ReadFormat(log);
  if (!format.ok()) return {what, format.status()};
  if (*format == "1") return {what + " 1", NeedsConversion(dir)};
  Status verdict = JudgeFormat(log, *format);
  if (verdict.ok()) {
    const Result<std::string> of_chunks = ReadFormat(chunks);
    verdict = of_chunks.ok() ? JudgeFormat(chunks, *of_chunks) : of_chunks.status();
  }
  return {what + " " + (format->empty() ? log.current : *format), verdict};
}

Status Migrate(const std::string& dir, const std::string& node,
               const std::function<void(const Msg& line)>& print) {
  RETURN_IF_ERROR(CheckDirectoryOwner(dir));
  ASSIGN_OR_RETURN(const std::string before, ReadFormat(LogPart(dir)));
  const bool converts = before == "1" || IsSwapping(dir);
  if (converts) {
    RETURN_IF_ERROR(
        ReplaceFormat1({.from = dir, .to = NewStoreIn(dir), .node = node, .print = print}));
  }
  bool has_steps = false;
  for (const Part& part : {LogPart(dir), ChunksPart(dir)}) {
    ASSIGN_OR_RETURN(const std::string format, ReadFormat(part));
    RETURN_IF_ERROR(JudgeFormat(part, format));
    has_steps = has_steps || NextStep(part.steps, format) != nullptr;
  }
  if (has_steps) {
    RETURN_IF_ERROR(BecomeOwnerOf(dir));
    RETURN_IF_ERROR(TakeAllSteps(dir));
  }
  if (before.empty() && !converts) {
    print(Msg("There is no store in {}. Nothing was changed.", {dir}));
  } else {
    print(Msg("Data directory {} has format {}{}",
              {dir, kLogFormat,
               converts || has_steps ? Msg(" now. Start the node.")
                                     : Msg(" already. Nothing was changed.")}));
  }
  return {};
}

}  // namespace kembar::migrate
