// SPDX-License-Identifier: Apache-2.0
#include "node/repair/spot_checks.h"

#include <algorithm>
#include <chrono>
#include <random>

#include "node/service/log.h"
#include "node/service/random.h"
#include "replicator/base/bytes.h"
#include "replicator/base/cause.h"
#include "replicator/base/msg.h"

namespace kembar {
namespace {

constexpr char kUnreadable[] = "-";
constexpr std::chrono::minutes kEvery{1};
constexpr int kPause = 9;  // turns that are skipped after a correct answer
constexpr size_t kNonceBytes = 32;
constexpr int kUnansweredMax = 2;  // a question can be lost with its link

}  // namespace

void SpotChecks::Start() {
  thread_.Every(kEvery, [this] { Ask(); });
}

void SpotChecks::Ask() {
  const auto logs = engine_->ReadStatus({});
  if (!logs.ok()) return;  // the node's status says why
  for (const auto& [log, status] : *logs) {
    if (status.role != Role::kPrimary) continue;
    for (const PeerStatus& peer : status.peers) {
      const uint64_t held = std::min(peer.durable_index, status.commit_index);
      if (peer.member && peer.connected && held > 0) AskMirror(log, peer.name, held);
    }
  }
}

// `held` is the last committed record that the mirror has acknowledged.
void SpotChecks::AskMirror(const std::string& log, const std::string& mirror, uint64_t held) {
  SpotCheck question;
  {
    const MutexLock lock(&mutex_);
    Asked& last = asked_[{log, mirror}];
    if (last.pause > 0) {
      --last.pause;
      return;
    }
    if (last.unanswered >= kUnansweredMax) {
      last.trouble = Msg("it does not show what it holds").English();
    }
    // A mirror that is silent or wrong gets the same question again, not an easier one.
    if (last.unanswered > 0 || !last.trouble.empty()) question = last.question;
  }
  if (question.index == 0 || question.index > held) question = Choose(log, mirror, held);
  if (!question.chunk.empty() && !MustHold(log, DigestFromBytes(question.chunk))) {
    question.chunk.clear();
  }
  question.nonce = RandomBytes(kNonceBytes);
  Result<std::string> proof = ProofOf(log, question);
  if (!proof.ok()) return;  // the store has noted its own damage, and Repairs raises the alarm
  {
    const MutexLock lock(&mutex_);
    Asked& asked = asked_[{log, mirror}];
    asked.question = question;
    asked.proof = *std::move(proof);
    ++asked.unanswered;
  }
  send_(mirror, log, question);
}

// A mirror with a shorter wait erases a content before this node does. So it need not hold a chunk
// if all documents with that chunk may be erased.
bool SpotChecks::MustHold(const std::string& log, const Digest& chunk) const {
  const Result<std::vector<uint64_t>> documents = blobs_->DocumentsWith(log, chunk);
  return documents.ok() && !std::ranges::all_of(*documents, [&](uint64_t put) {
           return ledgers_->MayBeErased(log, put);
         });
}

SpotCheck SpotChecks::Choose(const std::string& log, const std::string& mirror,
                             uint64_t held) const {
  std::random_device device;
  SpotCheck question{.index = std::uniform_int_distribution<uint64_t>(1, held)(device)};
  // A random digest picks the chunk. It is asked for only if the mirror has reported that it holds
  // the chunk's document.
  const auto chunk = blobs_->NamedChunk(log, RandomBytes(std::tuple_size_v<Digest>));
  const PeerHoldings holdings = ledgers_->HoldingsOfPeers(log);
  const auto holding = holdings.find(mirror);
  if (!chunk.ok() || holding == holdings.end() || !holding->second->Holds(chunk->index))
    return question;
  question.chunk = AsBytes(chunk->digest);
  return question;
}

Result<std::string> SpotChecks::ProofOf(const std::string& log, const SpotCheck& question) const {
  std::string frame;
  RETURN_IF_ERROR(engine_->store()->Pick(log, std::span(&question.index, 1),
                                         [&frame](uint64_t, std::string_view found) {
                                           frame = found;
                                           return true;
                                         }));
  std::string chunk;
  if (!question.chunk.empty()) {
    ASSIGN_OR_RETURN(chunk, blobs_->Get(log, DigestFromBytes(question.chunk)));
  }
  return std::string(AsBytes(Sha256({question.nonce, frame, chunk})));
}

void SpotChecks::Receive(const std::string& peer, const std::string& log, SpotCheck message) {
  if (!message.proof.empty()) return Judge(peer, log, message);
  if (!engine_->Holds(log)) return;
  {
    const MutexLock lock(&mutex_);
    if (!busy_.emplace(log, peer).second) return;  // the peer asks faster than we read
  }
  thread_.Run([this, peer, log, question = std::move(message)]() mutable {
    // Only the primary gets a proof. A mirror could pass it on as its own.
    const auto logs = engine_->ReadStatus(log);
    const bool may_ask = logs.ok() && logs->at(log).primary == peer;
    const Result<std::string> proof = may_ask ? ProofOf(log, question) : std::string(kUnreadable);
    question.proof = proof.ok() ? *proof : kUnreadable;
    MutexLock lock(&mutex_);
    busy_.erase({log, peer});
    lock.Unlock();
    // A bucket that is away has lost nothing. The primary asks again, and notices a long silence.
    if (proof.status().code() != Code::kUnavailable) send_(peer, log, question);
  });
}

void SpotChecks::Judge(const std::string& peer, const std::string& log, const SpotCheck& answer) {
  const MutexLock lock(&mutex_);
  const auto found = asked_.find({log, peer});
  if (found == asked_.end() || found->second.question.nonce != answer.nonce) return;
  Asked& asked = found->second;
  if (std::exchange(asked.unanswered, 0) == 0) return;  // a question has only one answer
  asked.trouble.clear();
  if (answer.proof == asked.proof) {
    asked.pause = kPause;
    return;
  }
  asked.trouble =
      Msg("it cannot show record {}{}, although it had acknowledged it",
          {asked.question.index, asked.question.chunk.empty() ? Msg() : Msg(" or a document")})
          .English();
  LogError("spot_check_failed log={} peer={} index={} chunk={}", log, peer, asked.question.index,
           ToHex(asked.question.chunk));
}

void SpotChecks::AddTroubles(std::map<std::string, ReplicaStatus>* logs) const {
  const MutexLock lock(&mutex_);
  for (auto& [log, status] : *logs) {
    for (PeerStatus& peer : status.peers) {
      const auto asked = asked_.find({log, peer.name});
      if (asked == asked_.end() || asked->second.trouble.empty()) continue;
      if (!peer.trouble.empty() && peer.trouble_cause != Cause::kNoSpace) continue;
      peer.trouble = asked->second.trouble;
      peer.trouble_cause = Cause::kNone;
    }
  }
}

}  // namespace kembar
