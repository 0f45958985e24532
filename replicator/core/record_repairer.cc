// SPDX-License-Identifier: Apache-2.0
#include "replicator/core/record_repairer.h"

#include <algorithm>

namespace kembar {
namespace {

constexpr uint64_t kNeighbours = 16;  // how many records beside a damaged one are checked at once
constexpr int64_t kRepairWaitMsMax = 600'000;
constexpr int64_t kRepairRestMsMax = 30'000;
constexpr char kRepairerItself[] = "";  // stands for this node among the givers of frames

}  // namespace

RecordRepairAnswer AnswerRecordRepair(const LogStore& store, const std::string& log,
                                      const std::string& log_uuid,
                                      const RecordRepairRequest& request, size_t bytes_max) {
  RecordRepairAnswer answer{.first_index = request.first_index};
  if (request.log_uuid != log_uuid || request.first_index == 0) return answer;
  // After any error, the other node is better off asking somebody else.
  Result<RecordsOrGap> found =
      ReadRecordsOrGap(store, log, request.first_index, request.last_index, bytes_max);
  if (found.ok()) answer.frames = std::move(found->frames);
  return answer;
}

// ---- What is damaged ---------------------------------------------------------------------------

Result<CheckedRecords> RecordRepairer::Check(uint64_t from, uint64_t to, size_t bytes_max) {
  ASSIGN_OR_RETURN(CheckedRecords checked, CheckRecords(*store_, log_, from, to, bytes_max));
  for (const auto& [first, last] : checked.damaged.ranges()) {
    // Damage that was not known yet ends the pause.
    if (damaged_.LastOf(first) < last) Expedite();
  }
  damaged_.Remove(from, checked.ended ? UINT64_MAX - 1 : checked.next - 1);
  for (const auto& [first, last] : checked.damaged.ranges()) damaged_.Add(first, last);
  return checked;
}

Status RecordRepairer::Suspect(uint64_t index) {
  if (index == 0 || damaged_.Contains(index)) return {};
  RETURN_IF_ERROR(Check(index, index).status());
  for (uint64_t last = index; damaged_.Contains(last); last += kNeighbours) {
    RETURN_IF_ERROR(Check(last + 1, last + kNeighbours).status());
  }
  for (uint64_t first = index; first > 1 && damaged_.Contains(first);) {
    const uint64_t to = first - 1;
    first -= std::min(to, kNeighbours);
    RETURN_IF_ERROR(Check(first, to).status());
  }
  return {};
}

void RecordRepairer::Expedite() {
  rest_until_ms_ = 0;
  rest_ms_ = options_.rest_ms;
}

// ---- Asking ------------------------------------------------------------------------------------

// One attempt runs at a time, and asks one peer at a time, in round-robin order. A timeout doubles
// the wait (exponential backoff), but does not exclude the peer, whose link may only be slow. When
// every peer lacks the frame or has given wrong ones, the round skips these records.
Result<std::optional<RecordRepairer::Ask>> RecordRepairer::Tick(
    int64_t now_ms, const std::vector<std::string>& peers) {
  const std::optional<Ask> nothing;
  if (attempt_ && !damaged_.Contains(attempt_->target)) attempt_.reset();
  if (!attempt_ && now_ms >= rest_until_ms_) RETURN_IF_ERROR(Begin(now_ms));
  if (!attempt_) return nothing;
  Attempt& attempt = *attempt_;
  if (std::ranges::find(peers, attempt.asked) != peers.end()) {
    if (now_ms < attempt.due_ms) return nothing;
    answer_ms_ = std::min(2 * answer_ms_, kRepairWaitMsMax);
    ++turn_;
  }
  for (size_t tried = 0; tried < peers.size(); ++tried, ++turn_) {
    const std::string& peer = peers[turn_ % peers.size()];
    if (attempt.lacking.contains(peer) || attempt.wrong.contains(peer)) continue;
    attempt.asked = peer;
    attempt.due_ms = now_ms + answer_ms_;
    const uint64_t next = attempt.next();
    return std::optional(Ask{peer, next, std::max(next, damaged_.LastOf(next))});
  }
  Skip(/*whole_range=*/peers.empty());
  return nothing;
}

// Begins an attempt at the next damaged record of this round. After the last one it begins the
// pause before the next round, which doubles each time.
Status RecordRepairer::Begin(int64_t now_ms) {
  for (uint64_t target = damaged_.After(cursor_); target != 0; target = damaged_.After(cursor_)) {
    // The log may have been truncated since the damage was found.
    RETURN_IF_ERROR(Check(target, target).status());
    if (damaged_.Contains(target)) {
      BeginAt(target, {});
      return {};
    }
  }
  if (std::exchange(cursor_, 0) == 0 || damaged_.empty()) return {};
  rest_until_ms_ = now_ms + rest_ms_;
  rest_ms_ = std::min(2 * rest_ms_, kRepairRestMsMax);
  return {};
}

// If the tree's edge before `target` is lost too, it begins at an earlier one that has fewer nodes.
// An edge has one node for each set bit of its size. So clearing the lowest bit drops one node, and
// the loop ends at size 0 at the latest.
void RecordRepairer::BeginAt(uint64_t target, std::set<std::string> wrong) {
  uint64_t size = target - 1;
  Result<merkle::Frontier> before = FrontierAt(*store_, log_, size);
  while (!before.ok()) before = FrontierAt(*store_, log_, size &= size - 1);
  attempt_ = Attempt{.target = target,
                     .batch = {.first_index = size + 1, .prev_root = before->Root()},
                     .frontier = *std::move(before),
                     .wrong = std::move(wrong)};
  if (ExtendByOwn() != Proof::kOpen) Skip(/*whole_range=*/true);
}

// Goes on after the next record at which a proof can begin.
void RecordRepairer::Skip(bool whole_range) {
  cursor_ = std::max(attempt_->target, attempt_->next());
  const uint64_t last = std::max(cursor_, damaged_.LastOf(cursor_));
  while (!whole_range && cursor_ < last && !store_->RootAt(log_, cursor_).ok()) ++cursor_;
  if (whole_range) cursor_ = last;
  attempt_.reset();
}

// ---- Proving -----------------------------------------------------------------------------------

// Only an answer that continues the attempt counts, so late and repeated ones do no harm. A failed
// proof does not show whose frames were wrong. It excludes the first giver and starts again, so
// each failure leaves fewer nodes to try.
std::optional<LogWrite> RecordRepairer::OnAnswer(const std::string& peer,
                                                 const RecordRepairAnswer& answer) {
  if (!attempt_ || answer.first_index != attempt_->next() || attempt_->wrong.contains(peer)) {
    return std::nullopt;
  }
  std::vector<std::string> own;
  if (answer.frames.empty()) {
    attempt_->lacking.insert(peer);
    if (attempt_->asked == peer) attempt_->asked.clear();
    own = OwnNextFrame();
    if (own.empty()) return std::nullopt;
  } else if (attempt_->first_giver == kRepairerItself) {
    attempt_->first_giver = peer;
  }
  attempt_->asked.clear();
  attempt_->lacking.clear();
  answer_ms_ = options_.answer_ms;
  Proof proof = Extend(own.empty() ? answer.frames : own);
  if (proof == Proof::kOpen) proof = ExtendByOwn();
  if (proof == Proof::kOpen) return std::nullopt;
  Attempt done = *std::exchange(attempt_, std::nullopt);
  if (proof == Proof::kFails) {
    done.wrong.insert(done.first_giver);
    BeginAt(done.target, std::move(done.wrong));
    return std::nullopt;
  }
  cursor_ = done.batch.last_index();
  return LogWrite{.log = log_,
                  .batch = std::make_shared<const FrameBatch>(std::move(done.batch)),
                  .nodes = std::move(done.nodes)};
}

// A record also counts as damaged if only a tree node beside its frame is wrong. That frame may be
// the last copy, which no other node can prove and give back. Returns it, or nothing.
std::vector<std::string> RecordRepairer::OwnNextFrame() const {
  if (attempt_->wrong.contains(kRepairerItself)) return {};
  const uint64_t next = attempt_->next();
  Result<RecordsOrGap> own = ReadRecordsOrGap(*store_, log_, next, next, 1);
  if (!own.ok()) return {};
  return std::move(own->frames);
}

// Adds frames up to the last one after which this node knows its root, or else all of them.
RecordRepairer::Proof RecordRepairer::Extend(std::span<const std::string> frames) {
  Attempt& attempt = *attempt_;
  const uint64_t next = attempt.next();
  std::optional<Digest> own;
  for (size_t count = frames.size(); count > 0 && next + count > attempt.target && !own; --count) {
    const Result<Digest> root = store_->RootAt(log_, next + count - 1);
    if (!root.ok()) continue;
    own = *root;
    frames = frames.first(count);
  }
  for (const std::string& frame : frames) {
    attempt.frontier.Append(merkle::HashLeaf(frame), &attempt.nodes);
    attempt.batch.frames.push_back(frame);
    attempt.batch.bytes += frame.size();
  }
  attempt.batch.root = attempt.frontier.Root();
  if (own) return *own == attempt.batch.root ? Proof::kHolds : Proof::kFails;
  return attempt.batch.bytes < options_.unproven_bytes_max ? Proof::kOpen : Proof::kFails;
}

// Adds the next records, as long as this node can read them itself.
RecordRepairer::Proof RecordRepairer::ExtendByOwn() {
  Proof proof = Proof::kOpen;
  while (proof == Proof::kOpen && !damaged_.Contains(attempt_->next())) {
    const uint64_t next = attempt_->next();
    const Result<RecordsOrGap> own = ReadRecordsOrGap(*store_, log_, next, next, 1);
    if (!own.ok()) return Proof::kFails;  // the log ends here
    if (own->frames.empty()) break;
    proof = Extend(own->frames);
  }
  return proof;
}

}  // namespace kembar
