// SPDX-License-Identifier: Apache-2.0
#include "replicator/content/chunk_rule.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "replicator/base/bytes.h"
#include "replicator/base/time.h"
#include "replicator/core/replica.h"

namespace kembar {
namespace {

constexpr int64_t kChunkWeekUs = 7 * kDayUs;
// A file that was only renamed asks for its chunks again within this time.
constexpr int64_t kGivenUpStaysUs = 5'000'000;
constexpr size_t kAwaitedChunksMax = 16'384;
constexpr int64_t kAsksRepeatedUs = 600'000'000;  // an upload that still waits asks again by then
constexpr size_t kUploadersHeardMax = 16;
constexpr size_t kUnwantedChunksMax = 262'144;
// As ChunkMark::since_us: it has arrived after it was erased or given up, so it gets no week.
constexpr int64_t kCameLateUs = 1;
// As ChunkMark::since_us: it was found in a pack, and its week has not begun.
constexpr int64_t kFoundInPackUs = INT64_MAX - 1;
constexpr std::string_view kAskedMark = "asked";
constexpr size_t kMarkNumberBytes = sizeof(uint64_t);

// The claim of a chunk for which both have asked. If they may be two programs, it is empty, so that
// neither can give the chunk up. An earlier run that asks after a later one shows a second program,
// or a clock that was set back.
blob::UploadClaim JointClaim(const blob::UploadClaim& before, const blob::UploadClaim& next) {
  if (before.uploader != next.uploader || next.run < before.run) return {};
  return std::max(before, next);
}

// An Abandon gives up all that its uploader has asked for under earlier claims, except `kept`.
// Claims are ordered by the uploader's run, and then by the round within that run.
bool GivesUp(const blob::Abandon& abandon, const Digest& chunk, const blob::UploadClaim& claim) {
  return claim.uploader == abandon.claim.uploader && claim < abandon.claim &&
         !std::ranges::binary_search(abandon.kept, chunk);
}

// The uploader does not list the chunks of its acknowledged records, so these must be here.
bool HoldsRecordsBefore(const RecordsHere& here, const blob::Abandon& abandon) {
  return !here.in_doubt && here.last_epoch == abandon.epoch &&
         here.durable_index >= abandon.last_index &&
         here.ledger_to >= std::min(here.commit_index, abandon.last_index);
}

// The week begins again at most once a day, because each change costs a sync.
ChunkMark RenewedMark(ChunkMark mark, int64_t now_us) {
  if (mark.since_us < now_us - kDayUs) mark.since_us = now_us;
  return mark;
}

// Calls `act` for the chunks that may go, as far as the ledger knows. The ledger replaces a mark by
// its record in one write, so the mark is read first.
Status ForEachUnneeded(ChunkShelf* shelf, const ChunkSweep& sweep, std::span<const Digest> chunks,
                       const std::function<Status(const Digest&)>& act) {
  return shelf->ChangeEach(chunks, [&](const Digest& chunk) -> Status {
    ASSIGN_OR_RETURN(const std::optional<ChunkMark> mark, shelf->MarkOf(chunk));
    if (!sweep.MayGo(chunk, mark)) return {};
    ASSIGN_OR_RETURN(const bool is_named, shelf->IsNamed(chunk));
    if (!is_named) return act(chunk);
    // Its record came first. Before its week ends, a mark may still guard a record against an
    // erasure.
    using enum ChunkSweep::Cause;
    if (sweep.cause != kGivenUp && sweep.cause != kNoSpace) shelf->SetMark(chunk, std::nullopt);
    return {};
  });
}

}  // namespace

// ---- Marks -------------------------------------------------------------------------------------

std::string EncodeChunkMark(const ChunkMark& mark) {
  std::string bytes;
  AppendBigEndian64(&bytes, static_cast<uint64_t>(mark.since_us));
  if (mark.asked) bytes.append(kAskedMark);
  return bytes;
}

// It repeats the mark. So it does not count any more when an older program has changed that.
std::string EncodeClaimOfMark(const ChunkMark& mark) {
  if (mark.claim.uploader == 0) return {};
  std::string bytes = EncodeChunkMark(mark);
  for (const uint64_t number : {mark.claim.uploader, mark.claim.run, mark.claim.round}) {
    AppendBigEndian64(&bytes, number);
  }
  return bytes;
}

ChunkMark DecodeChunkMark(std::string_view bytes, std::string_view claim) {
  const bool asked =
      bytes.size() > kMarkNumberBytes && bytes.substr(kMarkNumberBytes) == kAskedMark;
  if (!asked && bytes.size() != kMarkNumberBytes) return {.since_us = INT64_MAX, .asked = true};
  ChunkMark mark{.since_us = static_cast<int64_t>(ReadBigEndian64(bytes)), .asked = asked};
  if (!claim.starts_with(bytes) || claim.size() != bytes.size() + 3 * kMarkNumberBytes) return mark;
  const auto number = [&](size_t at) {
    return ReadBigEndian64(claim.substr(bytes.size() + at * kMarkNumberBytes));
  };
  mark.claim = {number(0), number(1), number(2)};
  return mark;
}

ChunkMark MarkOfStored(const std::optional<ChunkMark>& before, ChunkMark fresh) {
  if (!before) return fresh;
  if (fresh.since_us == kCameLateUs) return *before;
  fresh.asked = fresh.asked || before->asked;
  // Whoever has asked for it is in the mark already. A copy that was still in transit adds nobody.
  fresh.claim = fresh.claim.uploader == 0 ? before->claim : JointClaim(before->claim, fresh.claim);
  return fresh;
}

ChunkMark MarkOfFound(const std::optional<ChunkMark>& before, const ChunkMark& fresh) {
  if (!before) return {.since_us = kFoundInPackUs, .asked = fresh.asked};
  return fresh.asked ? MarkOfStored(before, fresh) : *before;
}

bool RecordEndsMarks(uint64_t index, uint64_t ordered_to) { return index > ordered_to; }

// ---- Uploads -----------------------------------------------------------------------------------

Status ChunkUploads::Ask(ChunkShelf* shelf, const Digest& chunk, blob::UploadClaim claim,
                         int64_t now_us) {
  unwanted_.erase(chunk);
  const auto heard = heard_.find(claim.uploader);
  // A run older than the one that has given up may be a second program, as in JointClaim.
  if (claim.uploader == 0 || (heard != heard_.end() && claim.run < heard->second.abandon.claim.run))
    claim = {};
  ASSIGN_OR_RETURN(const std::optional<ChunkMark> before, shelf->MarkOf(chunk));
  ASSIGN_OR_RETURN(const bool is_held, shelf->IsHeld(chunk));
  if (!is_held) Await(chunk, claim, now_us);
  // A chunk that is here without a mark has its record, so only an erasure can take it.
  if (!before && (!is_held || !notes_asks_)) return {};
  ChunkMark mark = before ? RenewedMark(*before, now_us) : ChunkMark{.since_us = now_us};
  mark.asked = mark.asked || notes_asks_;
  mark.claim = JointClaim(mark.claim, claim);
  if (mark != before) shelf->SetMark(chunk, mark);
  return {};
}

// After an overflow, the next uploader to ask would look like the only one. So no claim counts
// until all uploads that still wait have asked again.
void ChunkUploads::Await(const Digest& chunk, blob::UploadClaim claim, int64_t now_us) {
  if (awaited_.size() >= kAwaitedChunksMax) {
    awaited_.clear();
    unsure_until_us_ = now_us + kAsksRepeatedUs;
  }
  if (now_us < unsure_until_us_) claim = {};
  blob::UploadClaim& joint = awaited_.try_emplace(chunk, claim).first->second;
  joint = JointClaim(joint, claim);
}

bool ChunkUploads::HasAsked(const Digest& chunk, const blob::UploadClaim& claim) const {
  const auto awaited = awaited_.find(chunk);
  return awaited != awaited_.end() && awaited->second == claim;
}

// A mirror is asked only once, and that is before the chunk is there.
ChunkMark ChunkUploads::FreshMark(const Digest& chunk, int64_t now_us) const {
  if (unwanted_.contains(chunk) && now_us >= unsure_until_us_) return {.since_us = kCameLateUs};
  const auto awaited = awaited_.find(chunk);
  if (awaited == awaited_.end())
    return {.since_us = now_us, .asked = notes_asks_ && now_us < unsure_until_us_};
  return {.since_us = now_us, .asked = notes_asks_, .claim = awaited->second};
}

// A chunk may have been in transit while it was given up.
void ChunkUploads::Stored(const Digest& chunk) {
  if (unwanted_.erase(chunk) > 0) came_late_ = true;
  const auto awaited = awaited_.extract(chunk);
  if (!awaited) return;
  const blob::UploadClaim& claim = awaited.mapped();
  if (claim.uploader == kCarrier) has_carried_ = true;
  const auto heard = heard_.find(claim.uploader);
  if (heard != heard_.end() && GivesUp(heard->second.abandon, chunk, claim))
    heard->second.swept = false;
}

Status ChunkUploads::NoteUnwanted(ChunkShelf* shelf, const Digest& chunk) {
  ASSIGN_OR_RETURN(const bool is_held, shelf->IsHeld(chunk));
  if (is_held || awaited_.contains(chunk)) return {};
  if (unwanted_.size() >= kUnwantedChunksMax) unwanted_.clear();
  unwanted_.insert(chunk);
  return {};
}

void ChunkUploads::Hear(blob::Abandon abandon, int64_t now_us) {
  const blob::UploadClaim claim = abandon.claim;
  if (claim.uploader == 0 || claim.uploader == kCarrier) return;
  if (const auto known = heard_.find(claim.uploader); known != heard_.end()) {
    const blob::Abandon& old = known->second.abandon;
    const bool is_newer =
        std::pair(claim.round, abandon.epoch) > std::pair(old.claim.round, old.epoch);
    if (claim.run == old.claim.run && !is_newer) return;
    // An uploader that gives up again and again must not put the sweep off.
    if (!known->second.swept) now_us = known->second.heard_us;
  } else if (heard_.size() >= kUploadersHeardMax) {
    heard_.erase(
        std::ranges::min_element(heard_, {}, [](const auto& one) { return one.second.heard_us; }));
  }
  std::ranges::sort(abandon.kept);
  heard_[claim.uploader] = {.abandon = std::move(abandon), .heard_us = now_us};
}

bool ChunkUploads::has_given_up() const {
  return came_late_ ||
         std::ranges::any_of(heard_, [](const auto& one) { return !one.second.swept; });
}

std::vector<blob::Abandon> ChunkUploads::TakeDue(const RecordsHere& here, int64_t now_us) {
  std::vector<blob::Abandon> due;
  // One without an uploader causes a sweep, but gives nothing else up.
  if (here.KnowsCommitted() && std::exchange(came_late_, false)) due.emplace_back();
  for (auto& [uploader, heard] : heard_) {
    if (heard.swept || std::abs(now_us - heard.heard_us) < kGivenUpStaysUs) continue;
    const bool is_due = HoldsRecordsBefore(here, heard.abandon);
    if (is_due) due.push_back(heard.abandon);
    // After a new epoch, the uploader's next repetition counts.
    heard.swept = is_due || here.last_epoch > heard.abandon.epoch;
  }
  return due;
}

void ChunkUploads::SweepAgain() {
  came_late_ = has_carried_ = true;
  for (auto& [uploader, heard] : heard_) heard.swept = false;
}

bool ChunkUploads::awaits_needed() const {
  return std::ranges::any_of(awaited_,
                             [](const auto& one) { return one.second.uploader != kCarrier; });
}

bool ChunkUploads::TakeCarried() { return std::exchange(has_carried_, false); }

// ---- Deleting ----------------------------------------------------------------------------------

// While the primary runs ahead, its ledger is further, and deletions wait.
bool RecordsHere::KnowsCommitted() const { return !in_doubt && ledger_to == commit_index; }

// A log is protected only while the roots of two sites agree at its end, and a restart forgets
// that. If this site has taken the log over with a loss, its packs may be the last of what was
// lost.
bool RecordsHere::HasAllRecords(const ReplicaStatus& status) const {
  const bool took_loss = std::ranges::any_of(status.history.entries(), [&](const EpochEntry& one) {
    return one.lossy && BegunBy(one.epoch, status.directory);
  });
  return status.state == LogState::kProtected && !took_loss && !in_doubt && ledger_to != 0 &&
         ledger_to >= status.commit_index;
}

// A log that is over its quota gains nothing from the disk space of another log.
std::set<std::string> LogsThatGiveWay(const std::map<std::string, SpaceOfLog>& logs) {
  const bool disk_lacks = std::ranges::any_of(logs, [](const auto& log) {
    return log.second.waits && log.second.disk_refuses && !log.second.over_quota;
  });
  std::set<std::string> giving;
  for (const auto& [log, space] : logs) {
    if (disk_lacks || (space.waits && space.over_quota)) giving.insert(log);
  }
  return giving;
}

bool ChunkSweep::MayGo(const Digest& chunk, const std::optional<ChunkMark>& mark) const {
  if (!mark) return cause == Cause::kErasure || cause == Cause::kErasureAgain;
  switch (cause) {
    case Cause::kWeek: return mark->since_us < now_us - kChunkWeekUs;
    case Cause::kGivenUp:
      return mark->since_us == kCameLateUs ||
             std::ranges::any_of(given_up, [&](const blob::Abandon& one) {
               return GivesUp(one, chunk, mark->claim);
             });
    case Cause::kNoSpace: return mark->claim.uploader == kCarrier;
    // A chunk that was fetched after its record has a mark, although it waits for nothing.
    case Cause::kErasure: return !mark->asked;
    case Cause::kErasureAgain: return mark->since_us == kFoundInPackUs && !mark->asked;
  }
  return false;
}

Status BeginWeekOfFound(ChunkShelf* shelf, int64_t now_us) {
  std::vector<Digest> found;
  RETURN_IF_ERROR(shelf->ForEachMark([&found](const Digest& chunk, const ChunkMark& mark) {
    if (mark.since_us == kFoundInPackUs) found.push_back(chunk);
  }));
  return shelf->ChangeEach(found, [&](const Digest& chunk) -> Status {
    ASSIGN_OR_RETURN(std::optional<ChunkMark> mark, shelf->MarkOf(chunk));
    if (!mark || mark->since_us != kFoundInPackUs) return {};
    ASSIGN_OR_RETURN(const bool is_named, shelf->IsNamed(chunk));
    mark->since_us = now_us;
    shelf->SetMark(chunk, is_named && !mark->asked ? std::nullopt : mark);
    return {};
  });
}

Swept SweepThese(ChunkShelf* shelf, const ChunkSweep& sweep, std::span<const Digest> chunks) {
  std::vector<Digest> gone;
  RETURN_IF_ERROR(ForEachUnneeded(shelf, sweep, chunks, [&](const Digest& chunk) {
    gone.push_back(chunk);
    Status erased = shelf->Erase(chunk);
    if (erased.ok()) shelf->SetMark(chunk, std::nullopt);
    return erased;
  }));
  return gone;
}

// The candidates are collected without a lock, and `spare` may take long. So SweepThese checks each
// of them again while it is reserved: an upload may have asked for it meanwhile.
Swept SweepMarked(ChunkShelf* shelf, const ChunkSweep& sweep, const SpareChunks& spare) {
  std::vector<Digest> due, unnamed;
  RETURN_IF_ERROR(shelf->ForEachMark([&](const Digest& chunk, const ChunkMark& mark) {
    if (sweep.MayGo(chunk, mark)) due.push_back(chunk);
  }));
  // The ledger names most of them. The other records are read only for the rest.
  RETURN_IF_ERROR(ForEachUnneeded(shelf, sweep, due, [&unnamed](const Digest& chunk) {
    unnamed.push_back(chunk);
    return Status();
  }));
  std::set<Digest> unneeded(unnamed.begin(), unnamed.end());
  if (spare && !unneeded.empty()) RETURN_IF_ERROR(spare(&unneeded));
  // What remains in `unnamed` was spared, and gets a new week.
  std::erase_if(unnamed, [&unneeded](const Digest& chunk) { return unneeded.contains(chunk); });
  RETURN_IF_ERROR(shelf->ChangeEach(unnamed, [&](const Digest& chunk) -> Status {
    ASSIGN_OR_RETURN(const std::optional<ChunkMark> mark, shelf->MarkOf(chunk));
    if (mark) shelf->SetMark(chunk, RenewedMark(*mark, sweep.now_us));
    return {};
  }));
  return SweepThese(shelf, sweep, std::vector<Digest>(unneeded.begin(), unneeded.end()));
}

Status NoteUnwanted(ChunkShelf* shelf, const WithUploads& uploads, std::span<const Digest> chunks) {
  return shelf->ChangeEach(chunks, [&](const Digest& chunk) {
    Status noted;
    uploads([&](ChunkUploads& mine) { noted = mine.NoteUnwanted(shelf, chunk); });
    return noted;
  });
}

Swept SweepGivenUp(ChunkShelf* shelf, const WithUploads& uploads, const RecordsHere& here,
                   int64_t now_us, const SpareChunks& spare) {
  ChunkSweep sweep{ChunkSweep::Cause::kGivenUp, now_us};
  uploads([&](ChunkUploads& mine) { sweep.given_up = mine.TakeDue(here, now_us); });
  if (sweep.given_up.empty()) return std::vector<Digest>();
  Swept gone = SweepMarked(shelf, sweep, spare);
  const Status noted = gone.ok() ? NoteUnwanted(shelf, uploads, *gone) : gone.status();
  if (noted.ok()) return gone;
  uploads(&ChunkUploads::SweepAgain);
  return noted;
}

}  // namespace kembar
