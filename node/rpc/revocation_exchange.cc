// SPDX-License-Identifier: Apache-2.0
#include "node/rpc/revocation_exchange.h"

#include <algorithm>
#include <utility>

#include "node/connection/credentials.h"
#include "node/service/clock.h"
#include "node/service/files.h"
#include "node/service/log.h"
#include "node/service/refusals.h"

namespace kembar {
namespace {

// A peer ends a link whose certificate is revoked. By then, new connections must show the new one,
// and gRPC takes up to two seconds for that.
constexpr int64_t kRevocationsSettleMs = 2'500;
// A full queue drops lists and answers.
constexpr int64_t kRevocationsResendMs = 30'000;

// The certificate that a list names counts if it is a valid successor of that of the link.
Result<IssuedCertificate> SenderOfList(const RevocationList& list, const std::string& cas) {
  RETURN_IF_ERROR(Recognise(list.link_certificate).status());
  ASSIGN_OR_RETURN(IssuedCertificate linked, DescribeIssued(list.link_certificate, cas));
  const Result<IssuedCertificate> named = DescribeIssued(list.certificate, cas);
  const bool succeeds = named.ok() && named->who == linked.who && named->issuer == linked.issuer &&
                        named->issued_us > linked.issued_us && Recognise(list.certificate).ok();
  return succeeds ? *named : linked;
}

bool MayChangeWithTime(RevocationVerdict verdict) {
  return verdict == RevocationVerdict::kFuture || verdict == RevocationVerdict::kNotEarlier ||
         verdict == RevocationVerdict::kNotStored;
}

}  // namespace

Status RevocationExchange::Open(const std::string& data, const std::string& rebuilt_from) {
  if (OwnIdentity() == nullptr) return {};
  file_ = data + "/" + kReceivedRevocationsFile;
  const std::string from =
      rebuilt_from.empty() ? file_ : rebuilt_from + "/" + kReceivedRevocationsFile;
  Status damage;
  const Result<std::string> text = ReadFileIfAny(from);
  Result<ReceivedRevocations> read =
      text.ok() ? ReceivedRevocations::Parse(*text, &damage).Prepend(Msg::Plain(from))
                : Result<ReceivedRevocations>(text.status());
  if (read.ok()) {
    received_ = *std::move(read);
  } else if (rebuilt_from.empty()) {
    return read.status();
  } else {
    damage = read.status();  // a rebuild must work, whatever the old disk has
  }
  if (!damage.ok())
    LogError("revocations_damaged file=\"{}\" error=\"{}\"", from, damage.message());
  applied_ = received_;
  ApplyReceivedRevocations(applied_);
  unsaved_ = !damage.ok() || (from != file_ && !received_.by_issuer().empty());
  Poll();
  return {};
}

void RevocationExchange::Poll() {
  if (file_.empty()) return;
  FollowFiles();
  JudgeLists();
  SendList();
}

void RevocationExchange::FollowFiles() {
  const Result<TlsTexts> texts = OwnTlsTexts();
  if (!texts.ok()) return LogError("revocations_unread error=\"{}\"", texts.status().ToString());
  std::string certificate = WithoutKey(texts->key_and_certificate);
  if (certificate == certificate_ && texts->authorities == cas_) return;
  const bool is_first = cas_.empty();
  certificate_ = std::move(certificate);
  cas_ = texts->authorities;
  self_ = {IssuerKeyId(certificate_, cas_), ListCas(cas_), Revocations(cas_, {})};
  received_.Prune(self_.file, self_.trusted);
  may_differ_ = true;
  std::vector<Revocation> list = RevocationsToSend(self_.file, OwnIdentity()->institution);
  if (list.size() > kPeerRevocationsMax)
    list.erase(list.begin(), list.end() - static_cast<ptrdiff_t>(kPeerRevocationsMax));
  const MutexLock lock(&mutex_);
  for (auto& [name, peer] : peers_) peer.needs_verdicts = peer.list != nullptr;
  if (list == own_.revocations && certificate_ == own_.certificate) return;
  // An answer names its list by this id. With the clock in it, a restart does not use an id again.
  own_ = {std::max(own_.id + 1, static_cast<uint64_t>(WallUs())), std::move(list), certificate_};
  if (!is_first) send_at_ms_ = MonoMs() + kRevocationsSettleMs;
}

void RevocationExchange::JudgeLists() {
  std::map<std::string, std::shared_ptr<const RevocationList>> lists;
  {
    const MutexLock lock(&mutex_);
    for (auto& [name, peer] : peers_) {
      if (std::exchange(peer.needs_verdicts, false)) lists[name] = peer.list;
    }
  }
  self_.now_us = WallUs();
  std::map<std::string, std::vector<RevocationVerdict>> verdicts;
  for (const auto& [name, list] : lists) {
    const Result<IssuedCertificate> sender = SenderOfList(*list, cas_);
    if (!sender.ok()) continue;  // its link is about to end
    verdicts[name] = AcceptRevocations(list->revocations, *sender, self_, &received_);
    may_differ_ = true;
  }
  Save();
  for (auto& [name, of_list] : verdicts) {
    if (unsaved_)
      std::ranges::replace(of_list, RevocationVerdict::kConfirmed, RevocationVerdict::kNotStored);
    Tell(name, lists.at(name), std::move(of_list));
  }
}

// A full disk must not keep a revoked key working, so the revocations apply first.
void RevocationExchange::Save() {
  if (std::exchange(may_differ_, false) && received_ != applied_) {
    ApplyReceivedRevocations(received_);
    applied_ = received_;
    unsaved_ = true;
    size_t count = 0;
    for (const auto& [issuer, of_ca] : received_.by_issuer()) count += of_ca.size();
    LogInfo("received_revocations_applied count={}", count);
  }
  if (!unsaved_) return;
  const Status saved = WriteFile(file_, received_.Encode());
  unsaved_ = !saved.ok();
  if (std::exchange(logged_, saved.message()) != saved.message() && unsaved_)
    LogError("revocations_unwritten error=\"{}\"", saved.ToString());
}

void RevocationExchange::Tell(const std::string& name,
                              const std::shared_ptr<const RevocationList>& list,
                              std::vector<RevocationVerdict> verdicts) {
  const auto confirmed = std::ranges::count(verdicts, RevocationVerdict::kConfirmed);
  const size_t refused = verdicts.size() - static_cast<size_t>(confirmed);
  RevocationAnswer answer{list->id, std::move(verdicts)};
  {
    const MutexLock lock(&mutex_);
    Peer& peer = peers_[name];
    if (peer.list != list) return;
    peer.needs_verdicts = std::ranges::any_of(answer.verdicts, MayChangeWithTime);
    if (std::exchange(peer.told, answer.verdicts) == answer.verdicts) return;
  }
  if (refused != 0) {
    ReportRefusal(RefusalKind::kMessage, name,
                  std::to_string(refused) + " of its revocations are not confirmed");
  }
  send_(name, std::move(answer));
}

void RevocationExchange::SendList() {
  const int64_t now_ms = MonoMs();
  if (now_ms < send_at_ms_) return;
  std::vector<std::string> due;
  RevocationList list;
  {
    const MutexLock lock(&mutex_);
    for (auto& [name, peer] : peers_) {
      const bool is_new = peer.sent_id != own_.id;
      const bool is_lost =
          peer.answer.id != own_.id && now_ms - peer.sent_ms > kRevocationsResendMs;
      // An empty list only replaces an earlier one, which the peer would go on judging.
      const bool is_due =
          own_.revocations.empty() ? is_new && peer.sent_id != 0 : is_new || is_lost;
      if (!peer.listens || !is_due) continue;
      peer.sent_id = own_.id;
      peer.sent_ms = now_ms;
      due.push_back(name);
    }
    if (!due.empty()) list = own_;
  }
  for (const std::string& name : due) send_(name, list);
}

void RevocationExchange::OnLink(const std::string& peer, bool listens) {
  const MutexLock lock(&mutex_);
  peers_[peer] = {.listens = listens};
}

void RevocationExchange::Receive(const std::string& peer, RevocationList list) {
  const MutexLock lock(&mutex_);
  Peer& from = peers_[peer];
  from.list = std::make_shared<const RevocationList>(std::move(list));
  from.needs_verdicts = true;
  from.told.clear();
}

void RevocationExchange::Receive(const std::string& peer, RevocationAnswer answer) {
  const MutexLock lock(&mutex_);
  if (answer.id == own_.id && answer.verdicts.size() == own_.revocations.size())
    peers_[peer].answer = std::move(answer);
}

RevocationExchange::Answers RevocationExchange::answers() const {
  const MutexLock lock(&mutex_);
  Answers all{own_.revocations, {}};
  for (const auto& [name, peer] : peers_) {
    if (peer.answer.id == own_.id) all.verdicts[name] = peer.answer.verdicts;
  }
  return all;
}

}  // namespace kembar
