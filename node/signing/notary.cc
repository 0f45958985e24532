// SPDX-License-Identifier: Apache-2.0
#include "node/signing/notary.h"

#include <algorithm>
#include <chrono>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "replicator/checkpoints/kept_notes.h"

namespace kembar {
namespace {

constexpr std::chrono::milliseconds kRoundPause{250};
constexpr int64_t kRoundsPerSignature = 4;
constexpr size_t kLettersOfPeerMax = 4;  // for one log, in one round
constexpr int64_t kNotesAgeAfterMs = 600'000;
constexpr int kLogsAgedInRoundMax = 2;
// A full or damaged disk has alarms of its own, and a damaged record is usually repaired soon.
constexpr int64_t kFaultAlarmsAfterMs = 120'000;

Status NoSuchNote(const std::string& log) {
  return {Code::kNotFound, Msg("log {} has no such signed checkpoint yet", {log})};
}

Result<CheckpointNote> NoteIfItFits(const std::optional<CheckpointNote>& note,
                                    const HeldLog& held) {
  if (!note) return NoSuchNote(held.log);
  ASSIGN_OR_RETURN(const HeldLog::Fit fit, held.Fits(note->checkpoint));
  if (fit != HeldLog::Fit::kYes) return NoSuchNote(held.log);
  return *note;
}

}  // namespace

void CheckpointNotary::Fault::Set(const std::string& what, const Status& status) {
  if (why.empty() && !status.ok()) {
    since_ms = MonoMs();
    LogError("signing_fails of={} error=\"{}\"", what, status.ToString());
  }
  why = status.message();
}

void CheckpointNotary::Start() {
  const MutexLock lock(&mutex_);
  const Status loaded = files_.Load();
  if (loaded.ok()) {
    keys_ = files_.LoadKeys(SiteKeyName(options_.institution, options_.node));
  } else {  // keys must not go on without the memory of their last signatures
    LogError("checkpoint_state_lost error=\"{}\"", loaded.ToString());
  }
  const Status inherited =
      options_.rebuilt_from.empty() ? Status() : files_.Inherit(options_.rebuilt_from);
  if (!inherited.ok()) LogError("checkpoints_left error=\"{}\"", inherited.ToString());
  for (const std::string& log : files_.Logs()) {
    Put(log, {});
    age_ms_[log] = MonoMs() + kNotesAgeAfterMs;
  }
  thread_.Run([this] { Round(); });
  thread_.Every(kRoundPause, [this] { Round(); });
  thread_.Every(kRoundPause, [this] { HandOver(); });
}

// ---- News --------------------------------------------------------------------------------------

void CheckpointNotary::PeerConnected(const std::string& peer, const std::string& institution) {
  const MutexLock lock(&news_mutex_);
  institutions_[peer] = options_.institution.empty() ? "" : institution;
  news_.links.insert(peer);
}

void CheckpointNotary::PeerDisconnected(const std::string& peer) {
  const MutexLock lock(&news_mutex_);
  if (institutions_.erase(peer) > 0) news_.links.insert(peer);
}

// A peer that sends too much loses its newest message. Its first one has its old keys.
void CheckpointNotary::Receive(const std::string& peer, const std::string& log,
                               CheckpointMessage message) {
  if (!engine_->Holds(log)) return;
  const MutexLock lock(&news_mutex_);
  const auto institution = institutions_.find(peer);
  if (institution == institutions_.end()) return;
  // A question for old notes, or a page of them (notary_handover.cc). One of each kind may wait for
  // each log and peer; the asker repeats its question.
  if (message.wants_from != 0 || !message.handed.empty()) {
    const auto is_alike = [&](const auto& one) {
      return one.first == LogAndPeer(log, peer) &&
             one.second.handed.empty() == message.handed.empty();
    };
    if (std::ranges::any_of(handover_inbox_, is_alike)) return;
    handover_inbox_.emplace_back(LogAndPeer(log, peer), std::move(message));
    return;
  }
  std::vector<InboundMessage>& inbox = news_.inbox[log];
  if (static_cast<size_t>(std::ranges::count(inbox, peer, &InboundMessage::peer)) <
      kLettersOfPeerMax) {
    inbox.push_back({peer, institution->second, std::move(message)});
  }
}

void CheckpointNotary::NoteOrder(const std::string& log, PrimaryOrder order) {
  const MutexLock lock(&news_mutex_);
  orders_[log].push_back(std::move(order));
  news_.logs.insert(log);
}

SigningFacts CheckpointNotary::FactsOf(const std::string& log, const ReplicaStatus& status) {
  const MutexLock lock(&news_mutex_);
  const auto found = published_.find(log);
  Published known = found == published_.end() ? Published() : found->second;
  // A round sees a log only when its commit index moves, and a new primary can prevent that.
  if (status.history.LastEpoch() > known.judged_epoch) news_.logs.insert(log);
  const Fault& fault = disk_fault_.why.empty() ? known.fault : disk_fault_;
  if (!fault.why.empty() && MonoMs() - fault.since_ms > kFaultAlarmsAfterMs) {
    known.facts.alarms.push_back({Condition::kSigningFails, {fault.why}});
  }
  return std::move(known.facts);
}

// ---- Rounds ------------------------------------------------------------------------------------

// Write-ahead rule: a node that forgot a signature in a crash could sign a contradicting one. So
// messages wait in `outbox` until the sync. If that fails they are dropped, and the signers repeat
// them after the next sync that succeeds.
void CheckpointNotary::Round() {
  const MutexLock lock(&mutex_);
  const Now now{MonoMs(), WallUs()};
  const int64_t every_ms = options_.every_ms();
  if (round_ms_ != 0 && now.mono_ms - round_ms_ < every_ms / kRoundsPerSignature) return;
  round_ms_ = now.mono_ms;
  if (!keys_) MakeDurable().IgnoreError();  // it raises an alarm
  if (!keys_) return;
  const SignerWorld world{options_.node, &*keys_, &linked_, now, every_ms};
  Outbox outbox;
  const std::set<std::string> due = TakeNews(now.mono_ms);
  for (const std::string& log : due) Advance(log, world, &outbox);
  if (!MakeDurable().ok()) return unsent_.insert(due.begin(), due.end());
  for (auto& [log, sends] : outbox) {
    for (auto& [peer, message] : sends) options_.send(peer, log, std::move(message));
  }
  for (const std::string& log : std::exchange(unsent_, {})) {
    SignerOf(log).Repeat();
    wake_ms_[log] = 0;
  }
  AgeNotes(now.mono_ms);  // only after the sync, because an aged note is given to anybody who asks
}

// Returns the logs that need a check.
std::set<std::string> CheckpointNotary::TakeNews(int64_t now_ms) {
  MutexLock lock(&news_mutex_);
  News news = std::exchange(news_, {});
  for (const std::string& peer : news.links) {
    linked_.erase(peer);
    if (institutions_.contains(peer)) linked_.insert(peer);
  }
  lock.Unlock();
  std::set<std::string> due = std::move(news.logs);
  for (const std::string& peer : news.links) {
    for (auto& [log, signer] : signers_) {
      if (signer.LinkChanged(peer)) due.insert(log);
    }
  }
  for (auto& [log, inbox] : news.inbox) {
    for (InboundMessage& one : inbox) {
      SignerOf(log).Receive(one.peer, one.institution, std::move(one.message));
    }
    due.insert(log);
  }
  for (const auto& [log, wake_ms] : wake_ms_) {
    if (wake_ms <= now_ms) due.insert(log);
  }
  for (std::string& log : engine_->LogsSince(&commits_seen_)) due.insert(std::move(log));
  return due;
}

void CheckpointNotary::Advance(const std::string& log, const SignerWorld& world, Outbox* outbox) {
  wake_ms_.erase(log);
  const Result<HeldLog> held = Held(log);
  // An order comes before its epoch. So all orders for the epochs in `held` are here by now.
  MutexLock lock(&news_mutex_);
  auto orders = orders_.extract(log);
  lock.Unlock();
  if (!held.ok()) return;  // the log was removed, or the node is stopping
  LogSigner& signer = SignerOf(log);
  const size_t evidence = signer.state().evidence.size();
  SignerEffects effects = signer.Poll(*held, world);
  if (signer.state().evidence.size() > evidence) {
    const Contradiction& found = signer.state().evidence.back();
    LogCritical("two_histories log={} primary={} first={} second={}", log, found.primary,
                found.first.checkpoint.size, found.second.checkpoint.size);
  }
  PrimariesSeen* const seen = signer.primaries();
  if (!orders.empty()) {
    for (PrimaryOrder& order : orders.mapped()) NotePrimaryOrder(std::move(order), seen);
  }
  const size_t unordered = seen->unordered.size();
  const Status judged = JudgePrimaries(held->status, PrimaryFactsOf(log), world.now.wall_us, seen);
  if (seen->unordered.size() > unordered) {
    LogWarning("primary_changed_without_order log={} primary={} epoch={}", log,
               seen->unordered.back().primary, EpochText(seen->unordered.back().epoch));
  }
  for (const CheckpointNote& note : effects.cosigned) {
    files_.Keep(log, note);
    age_ms_.try_emplace(log, world.now.mono_ms + kNotesAgeAfterMs);
  }
  for (const Member& site : held->status.control.config.Nodes()) {
    if (linked_.contains(site.name) && files_.WantedFrom(log, site.name) != 0)
      ask_ms_.try_emplace({log, site.name}, 0);
  }
  if (effects.wake_ms != INT64_MAX) wake_ms_[log] = effects.wake_ms;
  if (!effects.sends.empty()) (*outbox)[log] = std::move(effects.sends);
  Put(log, effects.fault.ok() ? judged : effects.fault);
}

void CheckpointNotary::AgeNotes(int64_t now_ms) {
  int aged = 0;
  for (auto next = age_ms_.begin(); next != age_ms_.end() && aged < kLogsAgedInRoundMax;) {
    const auto one = next++;
    if (one->second > now_ms) continue;
    ++aged;
    const Status moved = files_.AgeNotes(one->first, options_.node, WallUs() / 1'000'000);
    if (moved.ok()) {
      age_ms_.erase(one);
      continue;
    }
    LogError("checkpoints_not_moved log={} error=\"{}\"", one->first, moved.ToString());
    one->second = now_ms + kNotesAgeAfterMs;
  }
}

// Nothing that is signed leaves the node before this has succeeded.
Status CheckpointNotary::MakeDurable() {
  Status status;
  if (!keys_) {
    Result<SiteKeys> made = files_.MakeKeys(SiteKeyName(options_.institution, options_.node));
    status = made.status();
    if (made.ok()) keys_ = *std::move(made);
  }
  if (status.ok()) status = files_.Sync();
  const MutexLock lock(&news_mutex_);
  disk_fault_.Set("all", status);
  return status;
}

// Hands the state of a log to the files, and to those who ask for its facts.
void CheckpointNotary::Put(const std::string& log, const Status& fault) {
  const LogSigner& signer = SignerOf(log);
  files_.Put(log, signer);
  SigningFacts facts = signer.Facts();
  facts.alarms.append_range(PrimaryAlarms(signer.state().primaries));
  const MutexLock lock(&news_mutex_);
  Published& known = published_[log];
  known.facts = std::move(facts);
  known.judged_epoch = signer.state().primaries.epoch;
  known.fault.Set(log, fault);
}

LogSigner& CheckpointNotary::SignerOf(const std::string& log) {
  const auto found = signers_.find(log);
  if (found != signers_.end()) return found->second;
  return signers_.emplace(log, files_.SignerOf(log)).first->second;
}

Result<HeldLog> CheckpointNotary::Held(const std::string& log) const {
  ASSIGN_OR_RETURN(Engine::Statuses statuses, engine_->ReadStatus(log));
  return HeldLog{log, std::move(statuses.at(log)), [store = engine_->store(), log](uint64_t size) {
                   return store->RootAt(log, size);
                 }};
}

PrimaryFacts CheckpointNotary::PrimaryFactsOf(const std::string& log) const {
  PrimaryFacts facts;
  facts.institution = options_.institution;
  facts.control_at = [this, log](uint64_t index) -> Result<ControlState> {
    ASSIGN_OR_RETURN(const auto frames, engine_->store()->ControlFrames(log, index, index));
    if (frames.empty()) {
      return Status(Code::kNotFound, Msg("record {} begins no epoch", {index}));
    }
    ASSIGN_OR_RETURN(const RecordView record, ViewRecord(frames.begin()->second));
    return DecodeControl(record.payload);
  };
  facts.institution_of = [this](const std::string& node) {
    return node == options_.node ? options_.institution : options_.institution_of(node);
  };
  facts.ordered_by = [this, log](uint64_t epoch, const ControlState& control) {
    return options_.ordered_by(log, epoch, control);
  };
  return facts;
}

// ---- Questions ---------------------------------------------------------------------------------

Result<CheckpointNote> CheckpointNotary::Newest(const std::string& log) {
  const MutexLock lock(&mutex_);
  ASSIGN_OR_RETURN(const HeldLog held, Held(log));
  return NoteIfItFits(unsent_.contains(log) ? std::nullopt : SignerOf(log).state().last, held);
}

Result<CheckpointNote> CheckpointNotary::Cosigned(const std::string& log) {
  MutexLock lock(&mutex_);
  ASSIGN_OR_RETURN(const HeldLog held, Held(log));
  Result<CheckpointNote> note =
      NoteIfItFits(unsent_.contains(log) ? std::nullopt : SignerOf(log).state().cosigned, held);
  lock.Unlock();
  if (note.status().code() != Code::kNotFound) return note;
  // A restored node has only kept notes.
  ASSIGN_OR_RETURN(const std::vector<CheckpointNote> kept, KeptNotes(held));
  return kept.empty() ? note : NoteIfItFits(kept.back(), held);
}

Result<std::vector<CheckpointNote>> CheckpointNotary::KeptNotes(const HeldLog& held,
                                                                bool with_handed) {
  MutexLock lock(&mutex_);
  std::vector<CheckpointNote> newer;
  if (!unsent_.contains(held.log)) newer = files_.NewNotes(held.log);
  lock.Unlock();
  ASSIGN_OR_RETURN(std::vector<CheckpointNote> notes, files_.OlderNotes(held.log));
  notes.insert(notes.end(), newer.begin(), newer.end());
  if (with_handed) {
    ASSIGN_OR_RETURN(const std::vector<CheckpointNote> handed, files_.HandedNotes(held.log));
    notes.insert(notes.end(), handed.begin(), handed.end());
  }
  // Notes beyond the log's end or with another origin are not about the history that is held here.
  std::erase_if(notes, [&held](const CheckpointNote& one) {
    return one.checkpoint.size > held.status.durable_index ||
           one.checkpoint.origin != held.OriginAt(one.checkpoint.size);
  });
  SortNotes(&notes);
  return notes;
}

Result<CheckpointNote> CheckpointNotary::Covering(const std::string& log, uint64_t index,
                                                  bool with_handed) {
  ASSIGN_OR_RETURN(const HeldLog held, Held(log));
  ASSIGN_OR_RETURN(const std::vector<CheckpointNote> kept, KeptNotes(held, with_handed));
  for (const CheckpointNote& one : kept) {
    if (one.checkpoint.size < index) continue;
    // If the disk has lost the root of one note, a later note still covers the record.
    if (Result<CheckpointNote> note = NoteIfItFits(one, held); note.ok()) return note;
  }
  return NoSuchNote(log);
}

Result<KeptCheckpoints> CheckpointNotary::Kept(const std::string& log) {
  ASSIGN_OR_RETURN(const HeldLog held, Held(log));
  ASSIGN_OR_RETURN(std::vector<CheckpointNote> notes, KeptNotes(held));
  return KeptCheckpoints{Keys(log), std::move(notes)};
}

std::vector<NoteKey> CheckpointNotary::Keys(const std::string& log) {
  const MutexLock lock(&mutex_);
  if (!keys_) MakeDurable().IgnoreError();  // it raises an alarm, and the old keys are still right
  std::vector<NoteKey> keys = files_.OwnPublicKeys();
  for (const NoteKey& key : SignerOf(log).keys()) {
    if (std::ranges::count(keys, key) == 0) keys.push_back(key);
  }
  return keys;
}

std::vector<Contradiction> CheckpointNotary::Evidence(const std::string& log) {
  const MutexLock lock(&mutex_);
  return SignerOf(log).state().evidence;
}

// The same key signs checkpoints, so a text that looks like one could forge a checkpoint.
Result<std::string> CheckpointNotary::Seal(std::string_view text) {
  if (ParseOrigin(text.substr(0, text.find('\n')))) {
    return Status(Code::kInvalid, Msg("a sealed text must not begin like a checkpoint"));
  }
  const MutexLock lock(&mutex_);
  const Status durable = MakeDurable();
  if (!keys_) return durable;
  std::string note = FormatNote({std::string(text), {keys_->signing.Sign(text)}});
  RETURN_IF_ERROR(ParseNote(note).status());
  return note;
}

// ---- Orders ------------------------------------------------------------------------------------

Result<std::vector<NoteKey>> CheckpointNotary::RotateKeys() {
  const MutexLock lock(&mutex_);
  ASSIGN_OR_RETURN(const SiteKeys keys,
                   files_.MakeKeys(SiteKeyName(options_.institution, options_.node)));
  keys_ = keys;
  for (auto& [log, signer] : signers_) {
    signer.Repeat();
    wake_ms_[log] = 0;
  }
  RETURN_IF_ERROR(MakeDurable());
  return std::vector<NoteKey>{keys.signing.key(), keys.cosigning.key()};
}

Status CheckpointNotary::Acknowledge(const std::string& log, const std::string& key) {
  const MutexLock lock(&mutex_);
  ASSIGN_OR_RETURN(const HeldLog held, Held(log));
  LogSigner& signer = SignerOf(log);
  if (!AcknowledgePrimary(key, signer.primaries()) && !signer.Acknowledge(key, held)) {
    return {Code::kNotFound, Msg("no alarm of log {} has this key", {log})};
  }
  Put(log, {});
  wake_ms_[log] = 0;
  return MakeDurable();
}

Status CheckpointNotary::Settle(const std::string& log) {
  const MutexLock lock(&mutex_);
  ASSIGN_OR_RETURN(const HeldLog held, Held(log));
  SignerOf(log).Settle(held);
  Put(log, {});
  wake_ms_[log] = 0;
  return MakeDurable();
}

Status CheckpointNotary::Forget(const std::string& log) {
  const MutexLock lock(&mutex_);
  signers_.erase(log);
  wake_ms_.erase(log);
  age_ms_.erase(log);
  unsent_.erase(log);
  {
    const MutexLock news(&news_mutex_);
    published_.erase(log);
    news_.inbox.erase(log);
  }
  return files_.Remove(log);
}

}  // namespace kembar
