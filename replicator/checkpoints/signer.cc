// SPDX-License-Identifier: Apache-2.0
#include "replicator/checkpoints/signer.h"

#include <algorithm>

#include "replicator/base/msg.h"
#include "replicator/checkpoints/kept_notes.h"

namespace kembar {
namespace {

constexpr size_t kReceivedLettersMax = 256;
// A note that a mirror has not cosigned is offered again, after pauses that double.
constexpr int64_t kOfferPauseMinMs = 2'000;
constexpr int64_t kOfferPauseMaxMs = 60'000;
constexpr int64_t kCosignOverdueMs = 300'000;
constexpr int64_t kReadAgainMs = 5'000;

// Removes the signatures of unknown keys, so that this node passes on only what it has verified.
// Returns those that are left; none, if one of them is wrong.
std::vector<GoodSignature> KeepGoodSignatures(const std::vector<NoteKey>& keys, SignedNote* note) {
  Result<std::vector<GoodSignature>> good = VerifyNote(*note, keys);
  if (!good.ok()) return {};
  std::erase_if(note->signatures, [&good](const NoteSignature& signature) {
    return std::ranges::none_of(
        *good, [&signature](const GoodSignature& one) { return signature.IsOf(one.key); });
  });
  SignedNote once{note->text, {}};
  MergeSignatures(*note, &once);
  *note = std::move(once);
  return *std::move(good);
}

void AddOwnCosignature(const SignerWorld& world, SignedNote* note) {
  if (IsCosignedBy(*note, world.node)) return;
  if (note->signatures.size() == kNoteSignaturesMax) note->signatures.pop_back();
  note->signatures.push_back(world.keys->cosigning.Sign(note->text, world.now.wall_us / 1'000'000));
}

CheckpointNote SignedCheckpoint(const Checkpoint& checkpoint, const SignerWorld& world) {
  const std::string text = FormatCheckpoint(checkpoint);
  return {checkpoint, {text, {world.keys->signing.Sign(text)}}};
}

}  // namespace

std::string HeldLog::OriginAt(uint64_t size) const {
  CheckpointOrigin origin{log, status.control.log_uuid, 0};
  for (const EpochEntry& entry : status.history.entries()) {
    if (entry.lossy && entry.first_index <= size) origin.loss_epoch = entry.epoch;
  }
  return FormatOrigin(origin);
}

Result<Checkpoint> HeldLog::CheckpointAt(uint64_t size) const {
  ASSIGN_OR_RETURN(const Digest root, root_at(size));
  return Checkpoint{OriginAt(size), size, root};
}

Result<HeldLog::Fit> HeldLog::Fits(const Checkpoint& checkpoint) const {
  if (checkpoint.size > status.durable_index) return Fit::kNotYet;
  ASSIGN_OR_RETURN(const Checkpoint own, CheckpointAt(checkpoint.size));
  return own == checkpoint ? Fit::kYes : Fit::kNo;
}

void LogSigner::Receive(const std::string& peer, const std::string& institution,
                        CheckpointMessage message) {
  if (received_.size() == kReceivedLettersMax) return;
  received_.push_back({peer, SiteKeyName(institution, peer), std::move(message)});
}

// A node speaks only for itself. Otherwise it could make up a key of another site.
void LogSigner::TakeKeys(const Letter& letter) {
  const std::string& name = letter.key_name;
  auto known = static_cast<size_t>(std::ranges::count(keys_, name, &NoteKey::name));
  for (const NoteKey& key : letter.message.keys) {
    if (key.name != name || known >= kSiteKeysMax || std::ranges::count(keys_, key) > 0) continue;
    keys_.push_back(key);
    ++known;
  }
}

bool LogSigner::LinkChanged(const std::string& peer) {
  peers_.erase(peer);
  return nodes_.contains(peer);
}

// Epochs only grow along a log, so a later epoch shows a difference before the log is long enough.
HeldLog::Fit LogSigner::HoldsLast(const HeldLog& held) const {
  if (!state_.last) return Fit::kYes;
  const Checkpoint& last = state_.last->checkpoint;
  const uint64_t epoch =
      held.status.history.EpochOf(std::min(last.size, held.status.durable_index));
  if (epoch > state_.last_epoch) return Fit::kNo;
  const Result<Fit> fit = held.Fits(last);
  if (fit.ok()) return *fit;
  // The disk has lost that root. An epoch and an index still name one record.
  return epoch == state_.last_epoch ? Fit::kYes : Fit::kNo;
}

SignerEffects LogSigner::Poll(const HeldLog& held, const SignerWorld& world) {
  const std::string& log_uuid = held.status.control.log_uuid;
  if (log_uuid.empty()) {
    received_.clear();
    return {};
  }
  if (state_.log_uuid != log_uuid) {
    if (!state_.log_uuid.empty()) state_ = {};  // another log had this name
    state_.log_uuid = log_uuid;
  }
  nodes_.clear();
  for (const Member& member : held.status.control.config.Nodes()) nodes_.insert(member.name);
  Turn turn{held, world, HoldsLast(held)};
  lacks_last_ = turn.holds_last == Fit::kNo;
  turn.effects.fault = Work(&turn);
  if (!turn.effects.fault.ok()) turn.effects.wake_ms = world.now.mono_ms + kReadAgainMs;
  return std::move(turn.effects);
}

Status LogSigner::Work(Turn* turn) {
  const ReplicaStatus& status = turn->held.status;
  for (Letter& letter : std::exchange(received_, {})) {
    if (!nodes_.contains(letter.peer) && letter.peer != status.primary) continue;
    TakeKeys(letter);
    if (!letter.message.note) continue;
    RETURN_IF_ERROR(Take({letter.peer, *std::move(letter.message.note)}, turn));
  }
  if (status.role == Role::kPrimary) {
    offers_.clear();
    RETURN_IF_ERROR(Sign(turn));
    Offer(turn);
    return {};
  }
  for (size_t i = offers_.size(); i-- > 0;) {
    const auto offer = offers_.begin() + static_cast<ptrdiff_t>(i);
    const Result<bool> done = offer->peer == status.primary ? Cosign(*offer, turn) : true;
    if (!done.ok() || *done) offers_.erase(offer);  // the primary offers it again
    RETURN_IF_ERROR(done.status());
  }
  for (const std::string& node : nodes_) {
    if (!turn->world.linked->contains(node)) continue;
    if (!peers_[node].greeted) Send(node, state_.last, turn);
    peers_[node] = {.greeted = true};  // the rest is for a primary
  }
  return {};
}

Status LogSigner::Take(Shown shown, Turn* turn) {
  const HeldLog& held = turn->held;
  const Checkpoint& checkpoint = shown.note.checkpoint;
  std::vector<NoteKey> known = keys_;
  known.insert(known.end(), turn->world.keys->all.begin(), turn->world.keys->all.end());
  const std::vector<GoodSignature> good = KeepGoodSignatures(known, &shown.note.note);
  if (good.empty() || checkpoint.size == 0) return {};
  if (held.status.role == Role::kPrimary) return TakeCosignature(shown, turn);
  const bool is_offer = std::ranges::any_of(good, [&shown](const GoodSignature& one) {
    return one.key.type == NoteKeyType::kSigning && one.key.Site() == shown.peer;
  });
  if (state_.last && state_.last->checkpoint == checkpoint) {
    // The primary repeats a note if it has missed the answer, or has another mirror's cosignature.
    const bool missed = !IsCosignedBy(shown.note.note, turn->world.node);
    if (MergeSignatures(shown.note.note, &state_.last->note)) KeepCosigned(*state_.last, turn);
    if (is_offer && missed) Send(shown.peer, state_.last, turn);
  } else if (is_offer && shown.peer == held.status.primary) {
    if (offers_.size() == 2) offers_.pop_back();
    offers_.push_back(std::move(shown));
  }
  return {};
}

// At the primary: a mirror has sent a note back. It counts only if this node has signed that far,
// still holds what it has signed, and has the same checkpoint at that size.
Status LogSigner::TakeCosignature(const Shown& shown, Turn* turn) {
  const Checkpoint& checkpoint = shown.note.checkpoint;
  if (!state_.last || checkpoint.size > state_.last->checkpoint.size) return {};
  if (turn->holds_last != Fit::kYes) return {};
  ASSIGN_OR_RETURN(const Checkpoint own, turn->held.CheckpointAt(checkpoint.size));
  if (own != checkpoint) {
    // With two notes of the same size, anybody can see that there are two histories.
    if (own.origin == checkpoint.origin) Send(shown.peer, SignedCheckpoint(own, turn->world), turn);
    return {};
  }
  if (!IsCosignedBy(shown.note.note, shown.peer) || !IsCosigned(shown.note.note)) return {};
  Peer& peer = peers_[shown.peer];
  if (checkpoint.size > peer.cosigned)
    peer = {.greeted = peer.greeted, .cosigned = checkpoint.size};
  if (checkpoint != state_.last->checkpoint) {
    KeepCosigned(shown.note, turn);
    return {};
  }
  if (!MergeSignatures(shown.note.note, &state_.last->note)) return {};
  KeepCosigned(*state_.last, turn);
  for (const std::string& node : nodes_) {
    if (node != shown.peer && turn->world.linked->contains(node)) Send(node, state_.last, turn);
  }
  return {};
}

void LogSigner::KeepCosigned(const CheckpointNote& note, Turn* turn) {
  if (!IsCosigned(note.note)) return;
  std::optional<CheckpointNote>& newest = state_.cosigned;
  if (newest && newest->checkpoint == note.checkpoint) {
    if (!MergeSignatures(note.note, &newest->note)) return;
  } else if (!newest || newest->checkpoint.size < note.checkpoint.size) {
    newest = note;
  } else {
    return;
  }
  turn->effects.cosigned.push_back(*newest);
}

Status LogSigner::Sign(Turn* turn) {
  const ReplicaStatus& status = turn->held.status;
  const uint64_t size = std::min(status.commit_index, status.durable_index);
  if (turn->holds_last != Fit::kYes || size <= (state_.last ? state_.last->checkpoint.size : 0)) {
    return {};
  }
  const int64_t now_ms = turn->world.now.mono_ms;
  if (signed_ms_ && now_ms < *signed_ms_ + turn->world.every_ms) {
    // The interval may be changed meanwhile.
    turn->effects.wake_ms = std::min(*signed_ms_ + turn->world.every_ms, now_ms + kReadAgainMs);
    return {};
  }
  ASSIGN_OR_RETURN(const Checkpoint checkpoint, turn->held.CheckpointAt(size));
  state_.last = SignedCheckpoint(checkpoint, turn->world);
  state_.last_epoch = status.history.EpochOf(size);
  signed_ms_ = now_ms;
  for (auto& [name, peer] : peers_) peer.offer_ms = peer.pause_ms = 0;
  return {};
}

// The primary cosigns what it offers, so that no site alone can state the time of a note.
void LogSigner::Offer(Turn* turn) {
  const int64_t now_ms = turn->world.now.mono_ms;
  const uint64_t size = state_.last ? state_.last->checkpoint.size : 0;
  std::erase_if(peers_, [this](const auto& peer) { return !nodes_.contains(peer.first); });
  for (const PeerStatus& mirror : turn->held.status.peers) {
    if (!turn->world.linked->contains(mirror.name)) continue;
    Peer& peer = peers_[mirror.name];
    if (state_.last && IsCosignedBy(state_.last->note, mirror.name)) peer.cosigned = size;
    const bool open = peer.cosigned < size && turn->holds_last == Fit::kYes;
    if (!peer.greeted || (open && now_ms >= peer.offer_ms)) {
      std::optional<CheckpointNote> note;
      if (state_.last && turn->holds_last == Fit::kYes) {
        note = state_.last;
        AddOwnCosignature(turn->world, &note->note);
      }
      Send(mirror.name, std::move(note), turn);
      peer.pause_ms = std::clamp(2 * peer.pause_ms, kOfferPauseMinMs, kOfferPauseMaxMs);
      peer.offer_ms = now_ms + peer.pause_ms;
    }
    if (!open || !mirror.trouble.empty()) {
      peer.owes_since_ms = -1;
    } else if (peer.owes_since_ms < 0 && mirror.durable_index >= size) {
      peer.owes_since_ms = now_ms;
    }
    peer.overdue = peer.owes_since_ms >= 0 && now_ms - peer.owes_since_ms > kCosignOverdueMs;
    if (open) turn->effects.wake_ms = std::min(turn->effects.wake_ms, peer.offer_ms);
  }
}

// At a mirror. First it keeps evidence if the offer contradicts what it has signed last. Then it
// cosigns only an offer that is longer than that, matches its own log, and is committed here. True:
// the offer is settled, either cosigned or dropped.
Result<bool> LogSigner::Cosign(const Shown& offer, Turn* turn) {
  const ReplicaStatus& status = turn->held.status;
  const Checkpoint& offered = offer.note.checkpoint;
  ASSIGN_OR_RETURN(const Fit fit, turn->held.Fits(offered));
  const bool stopped = !status.hard.alarm.empty();
  if (state_.last && state_.last->checkpoint.origin == offered.origin) {
    const Checkpoint& last = state_.last->checkpoint;
    // The own log shows that the longer one of the two does not begin with the shorter one.
    const Fit longer = offered.size > last.size ? fit : turn->holds_last;
    const Fit shorter = offered.size > last.size ? turn->holds_last : fit;
    if (offered.size == last.size ? offered != last : longer == Fit::kYes && shorter == Fit::kNo) {
      NoteContradiction(offer, *turn);
    }
    // The primary answers with a note of that size.
    const bool differs = fit == Fit::kNo || turn->holds_last == Fit::kNo || stopped;
    if (differs && offered.size > last.size) Send(offer.peer, state_.last, turn);
  }
  const bool extends = !state_.last || offered.size > state_.last->checkpoint.size;
  if (fit == Fit::kNo || turn->holds_last == Fit::kNo || stopped || !extends) return true;
  if (fit == Fit::kNotYet || offered.size > status.commit_index) return false;
  state_.last = offer.note;
  state_.last_epoch = status.history.EpochOf(offered.size);
  AddOwnCosignature(turn->world, &state_.last->note);
  KeepCosigned(*state_.last, turn);
  Send(offer.peer, state_.last, turn);
  return true;
}

// One pair of notes is enough until a person has seen it. So a primary cannot fill the disk.
void LogSigner::NoteContradiction(const Shown& offer, const Turn& turn) {
  for (Contradiction& known : state_.evidence) {
    if (known.first.checkpoint == state_.last->checkpoint) {
      const uint64_t size = known.first.checkpoint.size;
      // Two notes of the same size are the better evidence: they contradict each other without the
      // log.
      const bool clearer = known.second.checkpoint.size != size && known.primary == offer.peer &&
                           offer.note.checkpoint.size == size;
      if (clearer) known.second = offer.note;
      return;
    }
    if (!known.acknowledged) return;
  }
  state_.evidence.push_back({offer.peer, *state_.last, offer.note, turn.world.now.wall_us, false});
}

// Each message has the present keys, because a node drops what comes before it holds the log.
void LogSigner::Send(const std::string& peer, std::optional<CheckpointNote> note, Turn* turn) {
  const SiteKeys& own = *turn->world.keys;
  CheckpointMessage message{std::move(note), {own.signing.key(), own.cosigning.key()}};
  if (!std::exchange(peers_[peer].greeted, true)) {
    const auto count = static_cast<ptrdiff_t>(std::min(own.all.size(), kSiteKeysMax));
    message.keys.assign(own.all.end() - count, own.all.end());
  }
  turn->effects.sends.emplace_back(peer, std::move(message));
}

void LogSigner::Settle(const HeldLog& held) {
  for (Contradiction& known : state_.evidence) known.acknowledged = true;
  if (HoldsLast(held) == Fit::kYes) return;
  state_.last.reset();
  state_.cosigned.reset();
  lacks_last_ = false;
  Repeat();
}

bool LogSigner::Acknowledge(const std::string& key, const HeldLog& held) {
  if (key.empty() || std::ranges::count(HistoryAlarms(), key, &Alarm::key) == 0) return false;
  Settle(held);
  return true;
}

std::vector<Alarm> LogSigner::HistoryAlarms() const {
  const std::string keys(kSignedAlarmKeys);
  std::vector<Alarm> alarms;
  for (const Contradiction& known : state_.evidence) {
    if (known.acknowledged) continue;
    const std::string size = std::to_string(known.first.checkpoint.size);
    alarms.push_back({.condition = Condition::kTwoHistories,
                      .values = {known.primary, size},
                      .since_us = known.found_us,
                      .key = keys + "history/" + size});
  }
  if (alarms.empty() && lacks_last_ && state_.last) {
    const std::string size = std::to_string(state_.last->checkpoint.size);
    alarms.push_back(
        {.condition = Condition::kSigningFails,
         .values =
             {Msg("its log lacks records that it has signed, up to record {}", {size}).English()},
         .key = keys + "history/" + size});
  }
  return alarms;
}

SigningFacts LogSigner::Facts() const {
  SigningFacts facts{.alarms = HistoryAlarms()};
  if (state_.last) facts.signed_index = state_.last->checkpoint.size;
  if (state_.cosigned) {
    facts.cosigned_index = state_.cosigned->checkpoint.size;
    facts.cosigned_s = CosignedAt(state_.cosigned->note);
  }
  for (const auto& [name, peer] : peers_) {
    if (peer.overdue) facts.alarms.push_back({Condition::kNotCosigned, {name}});
  }
  return facts;
}

}  // namespace kembar
