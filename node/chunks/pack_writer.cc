// SPDX-License-Identifier: Apache-2.0
#include "node/chunks/pack_writer.h"

#include <algorithm>
#include <utility>

#include "node/chunks/pack_format.h"
#include "node/service/clock.h"
#include "node/service/log.h"

namespace kembar {
namespace {

// No further job joins a group of this size. That bounds how far a pack grows beyond its size.
constexpr uint64_t kPackGroupBytes = uint64_t{16} << 20;

bool PassesByItself(const Status& error) {
  return error.code() == Code::kFull || error.code() == Code::kUnavailable;
}

}  // namespace

Status PackWriter::Resume() {
  for (const PackInfo& pack : packs_->ListLocal()) {
    if (pack.sealed) continue;
    const std::optional<IndexedPack> indexed = index_->FindPack(pack.id);
    const bool sound = indexed && !indexed->wasteful && indexed->bytes == pack.bytes;
    // A log has one open pack at most, so an earlier one is sealed first. This one stays open only
    // if it is sound and not full.
    const auto resume = [&](OpenPack* open) {
      RETURN_IF_ERROR(SealOpen(pack.id.log, open));
      *open = {pack.id.number, pack.bytes};
      return sound && pack.bytes < pack_bytes_ ? Status() : SealOpen(pack.id.log, open);
    };
    RETURN_IF_ERROR(InTurn(pack.id.log, resume));
  }
  return {};
}

// The time keeps a number unique although the index may have been lost, or put back from a copy.
uint64_t PackWriter::NewNumber() {
  const MutexLock lock(&mutex_);
  last_number_ = std::max(last_number_ + 1, static_cast<uint64_t>(std::max<int64_t>(WallUs(), 0)));
  return last_number_;
}

// Group commit: whoever finds the log idle becomes the leader, and writes the jobs at the front of
// the queue, which need not include its own. A job lives on its caller's stack, so the caller stays
// until the job has a result.
Status PackWriter::Write(const std::string& log, std::span<const Chunk> chunks) {
  RETURN_IF_ERROR(SealWanted());
  Job job{.chunks = chunks};
  MutexLock lock(&mutex_);
  Log& own = logs_[log];
  own.waiting.push_back(&job);
  while (!job.result) {
    if (own.busy) {
      turn_.Wait(&lock);
      continue;
    }
    std::vector<Job*> group;
    const uint64_t most = std::min(kPackGroupBytes, pack_bytes_);
    for (uint64_t bytes = 0; !own.waiting.empty() && bytes <= most; own.waiting.pop_front()) {
      group.push_back(own.waiting.front());
      for (const Chunk& chunk : group.back()->chunks) bytes += chunk.bytes.size();
    }
    own.busy = true;
    lock.Unlock();
    const Status written = WriteGroup(log, group, &own.open);
    lock.Lock();
    own.busy = false;
    for (Job* one : group) one->result = written;
    turn_.NotifyAll();
  }
  return *job.result;
}

Status PackWriter::WriteGroup(const std::string& log, const std::vector<Job*>& jobs,
                              OpenPack* open) {
  RETURN_IF_ERROR(index_->failure());
  Status appended = Append(log, jobs, open);
  if (appended.code() == Code::kCorrupt && open->number != 0) {
    // What is left of this pack is checked when it is rewritten.
    LogError("file_damaged error=\"{}\"", appended.message());
    index_->MarkWasteful({log, open->number});
    RETURN_IF_ERROR(SealOpen(log, open));
    appended = Append(log, jobs, open);
  }
  if (!appended.ok()) return PassesByItself(appended) ? appended : index_->Close(appended);
  if (open->bytes < pack_bytes_) return index_->SaveIfMany();
  // The chunks are stored. If the pack cannot be sealed now, the next write tries again.
  const Status sealed = SealOpen(log, open);
  if (!sealed.ok()) LogWarning("pack_not_sealed log={} error=\"{}\"", log, sealed.ToString());
  return index_->failure();
}

// The index learns of the chunks only after they are durable, and Cover comes last. So a chunk that
// the index loses in a crash lies beyond the covered bytes, where PackRecovery finds it.
Status PackWriter::Append(const std::string& log, const std::vector<Job*>& jobs, OpenPack* open) {
  PackId pack{log, open->number};
  // Without an open pack, this takes a new number that the index does not know.
  while (pack.number == 0 || (open->number == 0 && index_->FindPack(pack))) {
    pack.number = NewNumber();
  }
  std::deque<std::string> headers;  // it does not move them when it grows
  std::vector<std::string_view> parts;
  uint64_t end = open->bytes;
  const auto add = [&](std::string_view part) {
    parts.push_back(part);
    end += part.size();
  };
  if (end == 0) add(headers.emplace_back(pack::Header(pack)));
  std::vector<std::pair<const Chunk*, ChunkLocation>> located;
  for (const Job* job : jobs) {
    for (const Chunk& chunk : job->chunks) {
      add(headers.emplace_back(pack::EntryHeader(end, chunk.digest, chunk.bytes.size())));
      located.emplace_back(&chunk, ChunkLocation{chunk.bytes.size(), pack.number, end});
      add(chunk.bytes);
    }
  }
  RETURN_IF_ERROR(packs_->Append(pack, open->bytes, parts));
  *open = {pack.number, end};
  for (const auto& [chunk, location] : located) {
    if (!chunk->before) index_->MarkUnnamed({log, chunk->digest}, chunk->mark);
    index_->Change({log, chunk->digest}, chunk->before, location);
  }
  index_->Cover(pack, end);
  return {};
}

// A sealed pack may leave this machine, and a start must not need it. So the index comes first.
Status PackWriter::SealOpen(const std::string& log, OpenPack* open) {
  if (open->number == 0) return {};
  RETURN_IF_ERROR(index_->Save());
  const Status sealed = packs_->Seal({log, open->number});
  if (!sealed.ok()) return PassesByItself(sealed) ? sealed : index_->Close(sealed);
  *open = {};
  return {};
}

Status PackWriter::InTurn(const std::string& log, const std::function<Status(OpenPack*)>& work) {
  MutexLock lock(&mutex_);
  Log& own = logs_[log];
  while (own.busy) turn_.Wait(&lock);
  own.busy = true;
  lock.Unlock();
  Status status = work(&own.open);
  lock.Lock();
  own.busy = false;
  turn_.NotifyAll();
  return status;
}

Status PackWriter::Seal(const PackId& pack) {
  return InTurn(pack.log, [&](OpenPack* open) {
    return open->number == pack.number ? SealOpen(pack.log, open) : Status();
  });
}

Status PackWriter::SealWanted() {
  for (const PackId& pack : packs_->WantedSealed()) RETURN_IF_ERROR(Seal(pack));
  return {};
}

Status PackWriter::RemoveLog(const std::string& log) {
  return InTurn(log, [&](OpenPack* open) {
    *open = {};
    return packs_->DeleteLog(log);
  });
}

}  // namespace kembar
