// SPDX-License-Identifier: Apache-2.0
// The periodic work of ErasureCoordinator. coordinator_calls.cc has the operator's calls.
#include "replicator/erasure/coordinator.h"

#include <algorithm>
#include <utility>

#include "replicator/base/bytes.h"
#include "replicator/log/items.h"

namespace kembar {
namespace {

constexpr char kJoinedName[] = "joined";
// More than this between two polls was no running time: the process was stopped, or the clock lies.
constexpr int64_t kCountedAtOnceMs = 5'000;
constexpr int64_t kHearsPrimaryMs = 60'000;  // a new mirror hears of the log's length within this
constexpr int64_t kTryAgainMs = 2'000;
constexpr int64_t kRestsPerTry = 20;  // a step that fails takes a twentieth of the time at most
constexpr size_t kUnnamedTogether = 16'384;
constexpr size_t kUnsignedAlarmsMax = 16;  // a primary can write any number of orders

bool IsOpenErasure(ErasureState state) {
  return state == ErasureState::kOrdered || state == ErasureState::kWaiting;
}

Status LedgerIsBehind() {
  return {Code::kUnavailable, Msg("this site has not checked all its documents yet")};
}

Status LeftToAnUpload() {
  return {Code::kPrecondition,
          Msg("an upload has asked for some parts. If it gets no record, they go within a week")};
}

void KeepFirstError(Status status, Status* first) {
  if (first->ok()) *first = std::move(status);
}

}  // namespace

Status ErasureCoordinator::Start(const std::map<std::string, std::string>& saved, bool damaged) {
  Status status;
  for (const auto& [name, value] : saved) {
    if (name == kJoinedName) {
      if (value.size() == sizeof(uint64_t)) joined_at_ = ReadBigEndian64(value);
      continue;
    }
    Result<LocalErasure> own = DecodeLocalErasure(value);
    KeepFirstError(own.status(), &status);
    if (!own.ok()) continue;
    Order& order = orders_[name];
    order.own = *std::move(own);
    order.saved_wait_ms = order.own.waited_ms;
    if (!damaged || order.own.done || order.own.person.empty()) continue;
    order.own.person.clear();
    order.own.waited_ms = 0;
    KeepFirstError(Remember(name, order.own), &status);
  }
  KeepFirstError(Refit(), &status);
  Publish();
  return status;
}

// The coordinator acts on a change only when it is durable.
Status ErasureCoordinator::Remember(const std::string& id, LocalErasure own) {
  RETURN_IF_ERROR(host_->Save(id, EncodeLocalErasure(own)));
  Order& order = orders_[id];
  order.saved_wait_ms = own.waited_ms;
  order.own = std::move(own);
  return {};
}

Status ErasureCoordinator::SaveWaits() {
  for (const auto& [id, order] : orders_) {
    if (order.own.waited_ms != order.saved_wait_ms) RETURN_IF_ERROR(Remember(id, order.own));
  }
  return {};
}

// After a failover with a loss, the indices of an order may mean other records. An order "fits"
// while the log has its root; if the root cannot be read, the last answer stands. `unnamed` says
// that the ledger may lack the order's puts, so it is stored before they are published as erased.
// An order that stops fitting has "lapsed": the ledger is rebuilt before that flag is cleared.
Status ErasureCoordinator::Refit() {
  std::map<std::string, size_t> fitting;
  std::vector<std::string> lapsed;
  Status status;
  for (auto& [id, order] : orders_) {
    if (order.own.puts.empty()) continue;
    const Result<Digest> root = store_->RootAt(log_, order.own.size);
    const bool is_known = root.ok() || root.status().code() == Code::kNotFound;
    const bool fits = is_known ? root.ok() && *root == order.own.root : order.own.unnamed;
    if (!fits && order.own.unnamed) lapsed.push_back(id);
    if (!fits) continue;
    if (!order.own.unnamed) {
      LocalErasure own = order.own;
      own.unnamed = true;
      KeepFirstError(Remember(id, std::move(own)), &status);
      if (!order.own.unnamed) continue;
    }
    fitting[id] = order.own.puts.size();
  }
  if (std::exchange(fitting_, fitting) != fitting) {
    ErasedPuts erased;
    for (const auto& [id, count] : fitting) {
      for (const uint64_t put : orders_.at(id).own.puts) erased.emplace(put, id);
    }
    news_.erased = erased.empty() ? nullptr : std::make_shared<const ErasedPuts>(std::move(erased));
    Publish();
  }
  if (!lapsed.empty()) RETURN_IF_ERROR(host_->RestartLedger());
  for (const std::string& id : lapsed) {
    Order& order = orders_.at(id);
    order.dropped = order.swept = false;
    order.left = 0;
    order.holds.reset();
    LocalErasure own = order.own;
    own.unnamed = false;
    RETURN_IF_ERROR(Remember(id, std::move(own)));
  }
  return status;
}

Status ErasureCoordinator::Read(bool changed) {
  stale_ = stale_ || changed;
  RETURN_IF_ERROR(Refit());
  ASSIGN_OR_RETURN(ErasureFacts facts, host_->Facts());
  stale_ = stale_ || facts.keys != facts_.keys || facts.status.epoch != facts_.status.epoch;
  facts_ = std::move(facts);
  begun_with_ = std::min(begun_with_, facts_.status.last_index);
  if (!stale_) return {};
  ASSIGN_OR_RETURN(logged_orders_,
                   ReadErasureOrders(*store_, log_, facts_.status.commit_index, facts_.keys));
  stale_ = false;
  std::set<uint64_t> agreed;
  for (const auto& [id, entry] : logged_orders_.entries()) {
    orders_.try_emplace(id);
    if (!entry.Agreed() && !entry.Gone()) continue;
    agreed.insert(entry.order.puts.begin(), entry.order.puts.end());
  }
  news_.agreed = std::make_shared<const std::set<uint64_t>>(std::move(agreed));
  return {};
}

void ErasureCoordinator::Publish() {
  news_.cancelled.clear();
  news_.alarms.clear();
  news_.notes_asks = news_.due = false;
  news_.ordered_to = 0;
  busy_ = stale_ || !joined_at_;
  size_t unsigned_alarms = 0;
  for (const auto& [id, order] : orders_) {
    const LocalErasure& own = order.own;
    const ErasureEntry* const entry = logged_orders_.Find(id);
    const bool is_signed =
        !own.person.empty() && !own.done && own.cancelled_by.empty() && order.holds.value_or(true);
    news_.notes_asks = news_.notes_asks || is_signed || MustSweep(order);
    // The log of an order that has lapsed may come back.
    busy_ = busy_ || MustSweep(order) || (!own.puts.empty() && !own.unnamed);
    if (!own.cancelled_by.empty() && (entry == nullptr || entry->cancelled.index == 0) &&
        news_.cancelled.size() < kHoldingCancelledMax) {
      news_.cancelled.push_back(id);
    }
    if (entry == nullptr) {
      // After a start, the ledger may read the log before logged_orders_ has the order.
      if (is_signed) news_.ordered_to = std::max(news_.ordered_to, begun_with_);
      continue;
    }
    const ErasureView view = ViewOf(*entry, order);
    const bool is_open = IsOpenErasure(view.state);
    news_.notes_asks = news_.notes_asks || is_open;
    news_.due = news_.due || IsDue(*entry, order);
    if (is_open) news_.ordered_to = std::max(news_.ordered_to, entry->ordered.index);
    busy_ = busy_ || is_open || MustAccept(*entry, order) || OwesDone(*entry, order);
    if (!is_open || MustAccept(*entry, order)) continue;
    if (!is_signed && ++unsigned_alarms > kUnsignedAlarmsMax) continue;
    news_.alarms.push_back({.condition = Condition::kErasurePending,
                            .values = {id, view.why.English()},
                            .subjects = {id}});
    // This site's person has read the order before he signed it, and nothing is left to do.
    const bool only_waits = order.held.empty() || view.wait_left_ms > 0 ||
                            order.held.English() == LeftToAnUpload().message();
    if (view.state == ErasureState::kWaiting && only_waits) {
      news_.alarms.back().accepted_by = own.person;
      news_.alarms.back().reason = "kembarctl release sign " + id;
    }
  }
  host_->Publish(news_);
}

Status ErasureCoordinator::Poll(bool changed) {
  const int64_t now_ms = host_->NowMs();
  const int64_t passed_ms =
      std::clamp<int64_t>(now_ms - polled_ms_.value_or(now_ms), 0, kCountedAtOnceMs);
  Status status = Read(changed);
  if (!status.ok()) {
    Publish();
    busy_ = true;
    return status;
  }
  status = NoteJoining();
  for (auto& [id, order] : orders_) {
    if (const ErasureEntry* const entry = logged_orders_.Find(id)) {
      KeepFirstError(NoteCancel(*entry, &order), &status);
      KeepFirstError(CountWait(*entry, passed_ms, &order), &status);
    }
    KeepFirstError(TryNextStep(id, &order), &status);
  }
  Publish();
  busy_ = busy_ || !status.ok();
  polled_ms_ = busy_ ? std::optional(now_ms) : std::nullopt;
  last_seen_ = busy_ ? facts_.status.last_index : UINT64_MAX;
  return status;
}

// Stores, once, how long the log was when this node joined it; see WasErasedBefore.
Status ErasureCoordinator::NoteJoining() {
  const ReplicaStatus& status = facts_.status;
  const bool knows_length = status.role == Role::kPrimary || status.primary_last_index != 0;
  if (joined_at_ || (!knows_length && host_->NowMs() < begun_ms_ + kHearsPrimaryMs)) return {};
  const uint64_t length = std::max(status.last_index, status.primary_last_index);
  std::string value;
  AppendBigEndian64(&value, length);
  RETURN_IF_ERROR(host_->Save(kJoinedName, std::move(value)));
  joined_at_ = length;
  return {};
}

// A cancel counts even if it is not committed, and stays when a failover takes its record away.
Status ErasureCoordinator::NoteCancel(const ErasureEntry& entry, Order* order) {
  LocalErasure& own = order->own;
  if (own.done || !own.cancelled_by.empty()) return {};
  std::string by = CancellerOf(entry, facts_);
  if (by.empty() && !own.person.empty()) {
    ASSIGN_OR_RETURN(
        const uint64_t index,
        store_->NewestIndexOf(log_, kNoPackage, ErasureItem({ErasureAct::kCancelled, entry.id}),
                              UINT64_MAX));
    if (index != 0) {
      ASSIGN_OR_RETURN(const Record record, ReadRecord(*store_, log_, index));
      by = CancellerName(AuthorName(record.source));
    }
  }
  if (by.empty()) return {};
  own.cancelled_by = by;  // at once, also if the disk is full
  // A committed cancel of an order that nobody has signed here needs no copy on this disk.
  return entry.cancelled.index != 0 && own.person.empty() ? Status() : Remember(entry.id, own);
}

Status ErasureCoordinator::CountWait(const ErasureEntry& entry, int64_t passed_ms, Order* order) {
  LocalErasure& own = order->own;
  const bool was_waiting = order->waits;
  order->waits = !own.done && own.cancelled_by.empty() && UnsignedSites(entry, own, facts_).empty();
  // The time since the last poll counts only if the order was waiting at both ends of it.
  if (!order->waits || !was_waiting || own.waited_ms >= facts_.wait_ms) return {};
  own.waited_ms += passed_ms;
  const int64_t every_ms = std::min<int64_t>(facts_.wait_ms / 100, 60'000);
  return own.waited_ms - order->saved_wait_ms < every_ms ? Status() : Remember(entry.id, own);
}

bool ErasureCoordinator::IsDue(const ErasureEntry& entry, const Order& order) const {
  const LocalErasure& own = order.own;
  return !own.done && own.cancelled_by.empty() && own.waited_ms >= facts_.wait_ms &&
         UnsignedSites(entry, own, facts_).empty();
}

// Once in each run, because a rebuilt index of chunks may have found deleted ones again.
bool ErasureCoordinator::MustSweep(const Order& order) const {
  return order.own.unnamed && (!order.dropped || (order.own.done && !order.swept));
}

bool ErasureCoordinator::MustAccept(const ErasureEntry& entry, const Order& order) const {
  return !order.holds && WasErasedBefore(entry, order.own, facts_, joined_at_.value_or(0));
}

bool ErasureCoordinator::OwesDone(const ErasureEntry& entry, const Order& order) const {
  // Readers need the record as soon as one part is gone.
  const bool is_gone =
      order.own.done ? order.own.swept || order.left > 0 : !order.holds.value_or(true);
  return is_gone && entry.done.empty() && facts_.status.role == Role::kPrimary;
}

// A guard that refuses is no failure of the node. People read it in the alarm.
Status ErasureCoordinator::TryNextStep(const std::string& id, Order* order) {
  const int64_t begun_ms = host_->NowMs();
  if (begun_ms < order->try_ms) return {};
  const ErasureEntry* const entry = logged_orders_.Find(id);
  Status status;
  if (entry != nullptr && IsDue(*entry, *order)) {
    status = Decide(*entry, order);
  } else if (entry != nullptr && MustAccept(*entry, *order)) {
    status = Accept(*entry, order);
  }
  if (MustSweep(*order)) KeepFirstError(Sweep(id, order), &status);
  order->held = status.what();
  const bool has_swept = status.ok() || (order->left > 0 && status.code() == Code::kPrecondition);
  if (has_swept && entry != nullptr && OwesDone(*entry, *order)) {
    status = ReportDone(*entry, *order);
  } else if (status.ok() || status.code() == Code::kUnavailable) {
    return {};
  }
  const int64_t now_ms = host_->NowMs();
  order->try_ms = now_ms + std::max(kTryAgainMs, kRestsPerTry * (now_ms - begun_ms));
  return status.code() == Code::kPrecondition ? Status() : status;
}

// The ledger must know every record that an upload may have appended before it had to ask.
Status ErasureCoordinator::CheckLedger() const {
  if (facts_.ledger_to >= last_seen_) return {};
  return LedgerIsBehind();
}

Result<ErasureSurvey> ErasureCoordinator::Survey(const ErasureOrder& order) const {
  ASSIGN_OR_RETURN(const Digest root, store_->RootAt(log_, order.size));
  if (root != order.root || order.log_uuid != facts_.status.control.log_uuid) {
    return Status(Code::kPrecondition, Msg("the order was made for another history of the log"));
  }
  return SurveyErasure(AsOf(order.size), order.puts);
}

Status ErasureCoordinator::CheckContents(const ErasureSurvey& survey, const std::string& id) const {
  const LogAsOf now = AsOf(facts_.status.commit_index);
  RETURN_IF_ERROR(CheckNoIncident(now));
  if (survey.files.size() > 1) {
    ASSIGN_OR_RETURN(const std::vector<OwnCosignature> cosignatures, host_->Cosignatures());
    RETURN_IF_ERROR(CheckOldVersions(survey, cosignatures, facts_.wall_s));
  }
  return CheckNobodyNeeds(now, survey, id);
}

Result<ErasureCoordinator::ChunksOfErasure> ErasureCoordinator::ChunksOf(
    const ErasureSurvey& survey, std::span<const uint64_t> puts) const {
  constexpr size_t kOthersMax = 1'000;
  ChunksOfErasure chunks;
  for (const auto& [digest, size] : survey.chunks) {
    ASSIGN_OR_RETURN(std::vector<uint64_t> others, host_->DocumentsWith(digest));
    std::erase_if(others, [puts](uint64_t put) { return std::ranges::binary_search(puts, put); });
    (others.empty() ? chunks.bytes : chunks.shared_bytes) += size;
    if (others.empty()) chunks.own.push_back(digest);
    for (const uint64_t put : others) {
      if (chunks.others.size() < kOthersMax) chunks.others.insert(put);
    }
  }
  return chunks;
}

Status ErasureCoordinator::Decide(const ErasureEntry& entry, Order* order) {
  RETURN_IF_ERROR(CheckNodeMayDelete(entry, facts_));
  RETURN_IF_ERROR(CheckLedger());
  RETURN_IF_ERROR(CheckArchivesHold(AsOf(facts_.status.commit_index), entry.ordered.index));
  ASSIGN_OR_RETURN(const ErasureSurvey survey, Survey(entry.order));
  RETURN_IF_ERROR(CheckContents(survey, entry.id));
  ASSIGN_OR_RETURN(const ChunksOfErasure chunks, ChunksOf(survey, entry.order.puts));
  // The checks may have taken minutes.
  ASSIGN_OR_RETURN(const ErasureFacts now, host_->Facts());
  facts_.peer_holdings = now.peer_holdings;
  RETURN_IF_ERROR(NoteCancel(entry, order));
  if (!order->own.cancelled_by.empty()) return {};
  LocalErasure own = order->own;
  own.done = own.unnamed = true;
  own.bytes = chunks.bytes;
  own.puts = entry.order.puts;
  own.size = entry.order.size;
  own.root = entry.order.root;
  RETURN_IF_ERROR(Remember(entry.id, std::move(own)));
  order->dropped = false;
  return Refit();
}

// For an order that was carried out before this node could hold the contents: it stops asking for
// them. Only what is not whole here is given up, so this costs no content and needs no signature.
Status ErasureCoordinator::Accept(const ErasureEntry& entry, Order* order) {
  if (facts_.recovering) return {Code::kUnavailable, Msg("not all packs were read")};
  ASSIGN_OR_RETURN(const ErasureSurvey survey, Survey(entry.order));
  std::vector<Digest> named;
  for (const auto& [digest, size] : survey.chunks) named.push_back(digest);
  ASSIGN_OR_RETURN(const std::vector<Digest> missing, host_->Missing(named));  // ascending
  const auto is_missing = [&missing](const Digest& one) {
    return std::ranges::binary_search(missing, one);
  };
  std::set<uint64_t> puts(order->own.puts.begin(), order->own.puts.end());
  RETURN_IF_ERROR(ForEachDocumentOf(AsOf(entry.order.size), entry.order.puts,
                                    [&](const RecordView& record, Document document) {
                                      if (std::ranges::any_of(document.chunks, is_missing))
                                        puts.insert(record.index);
                                      return Status();
                                    }));
  if (puts.size() > order->own.puts.size()) {
    LocalErasure own = order->own;
    own.digest = entry.digest;
    own.puts.assign(puts.begin(), puts.end());
    own.size = entry.order.size;
    own.root = entry.order.root;
    own.unnamed = true;
    RETURN_IF_ERROR(Remember(entry.id, std::move(own)));
    order->dropped = false;
    RETURN_IF_ERROR(Refit());
  }
  if (facts_.ledger_to < entry.ordered.index) {
    return {Code::kPrecondition, Msg("this site has not checked all its documents yet")};
  }
  ASSIGN_OR_RETURN(const ChunksOfErasure chunks, ChunksOf(survey, entry.order.puts));
  order->holds = !std::ranges::all_of(chunks.own, is_missing);
  return {};
}

// Takes the puts out of the ledger, and then deletes the chunks if this node has decided so
// (`done`). `order->swept` holds for this run only, and `own.swept` is durable: once that is set, a
// later sweep is a repetition (`again`), which spares the chunks of new uploads.
Status ErasureCoordinator::Sweep(const std::string& id, Order* order) {
  const LogAsOf then = AsOf(order->own.size);
  if (!order->dropped) {
    std::vector<DocumentChunks> documents;
    size_t chunks = 0;
    const auto unname = [&] {
      chunks = 0;
      return host_->Unname(std::exchange(documents, {}));
    };
    RETURN_IF_ERROR(
        ForEachDocumentOf(then, order->own.puts, [&](const RecordView& record, Document document) {
          chunks += document.chunks.size() + 1;
          documents.push_back({record.index, std::move(document.chunks)});
          return chunks < kUnnamedTogether ? Status() : unname();
        }));
    RETURN_IF_ERROR(unname());
    order->dropped = true;
  }
  if (!order->own.done) return {};
  RETURN_IF_ERROR(CheckLedger());
  // Records after the ledger keep their chunks, so the order's own must not be among them.
  if (facts_.ledger_to < order->own.size) return LedgerIsBehind();
  ASSIGN_OR_RETURN(const ErasureSurvey survey, SurveyErasure(then, order->own.puts));
  ASSIGN_OR_RETURN(const std::vector<Digest> chunks,
                   ChunksUnneededOutsideLedger(AsOf(facts_.ledger_to), survey));
  if (order->left > 0) {
    ASSIGN_OR_RETURN(const size_t left, CountLeft(chunks));
    if (left == order->left) return LeftToAnUpload();
  }
  RETURN_IF_ERROR(host_->Delete(chunks, /*again=*/order->own.swept, facts_.ledger_to));
  if (!order->own.swept) {
    ASSIGN_OR_RETURN(order->left, CountLeft(chunks));
    if (order->left > 0) return LeftToAnUpload();
    LocalErasure own = order->own;
    own.swept = true;
    RETURN_IF_ERROR(Remember(id, std::move(own)));
  }
  order->swept = true;
  return {};
}

// Counts those that are here although no record needs them.
Result<size_t> ErasureCoordinator::CountLeft(std::span<const Digest> chunks) const {
  ASSIGN_OR_RETURN(const std::vector<Digest> missing, host_->Missing(chunks));  // ascending
  size_t left = 0;
  for (const Digest& chunk : chunks) {
    if (std::ranges::binary_search(missing, chunk)) continue;
    ASSIGN_OR_RETURN(const std::vector<uint64_t> puts, host_->DocumentsWith(chunk));
    if (puts.empty()) ++left;
  }
  return left;
}

// Readers that have only the records learn from this that the contents are gone.
Status ErasureCoordinator::ReportDone(const ErasureEntry& entry, const Order& order) {
  const std::string item = ErasureItem({ErasureAct::kDone, entry.id, facts_.node});
  ASSIGN_OR_RETURN(const uint64_t index, store_->NewestIndexOf(log_, kNoPackage, item, UINT64_MAX));
  if (index > facts_.status.commit_index) return {};  // it waits for the mirror
  ErasureSeal seal{.person = order.own.person.empty() ? "-" : order.own.person};
  ASSIGN_OR_RETURN(seal.note, host_->Seal(ErasureTextOfSite(ErasureAct::kDone, entry.digest,
                                                            facts_.node, seal.person)));
  host_->Append({.package = kNoPackage, .item = item, .payload = EncodeErasureSeal(seal)});
  return {};
}

}  // namespace kembar
