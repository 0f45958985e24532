// SPDX-License-Identifier: Apache-2.0
#include "proto/wire/peer_revocations.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <optional>
#include <ranges>

#include "kembar/v1/record.pb.h"
#include "replicator/base/time.h"
#include "replicator/base/utf8.h"

namespace kembar {
namespace {

constexpr std::string_view kReceivedHeading = "kembar-revocations ";
constexpr int kReceivedFormat = 1;
constexpr int64_t kWholeSecondUs = 1'000'000;

bool IsOfNode(const Revocation& one) { return one.who.find("/node/") != std::string::npos; }

// Only such a revocation is stored or shown.
bool IsWellFormed(const Revocation& one) {
  constexpr size_t kSerialDigitsMax = 80;
  const Result<Identity> who = ParseIdentity(one.who);
  return who.ok() && absl::AsciiStrToLower(who->ToString()) == one.who &&
         one.serial.size() <= kSerialDigitsMax &&
         one.serial.find_first_not_of("0123456789abcdef") == std::string::npos &&
         (one.issuer.empty() || IsKeyId(one.issuer)) && one.issued_until_us % kWholeSecondUs == 0 &&
         one.issued_until_us >= (one.serial.empty() ? 1 : 0);
}

// A short serial number may repeat, so the name must match too. A long one is random, and matches
// as a prefix, because what people have typed after it may have been read as more digits. For a
// node the name must always match, so that a peer cannot revoke another node under a false name.
bool NamesSerialOf(const Revocation& one, const IssuedCertificate& certificate) {
  const std::string typed = WithoutLeadingZeros(one.serial);
  const std::string serial = WithoutLeadingZeros(certificate.serial);
  const bool has_name = absl::EqualsIgnoreCase(one.who, certificate.who.ToString());
  if (serial.size() < kRandomSerialDigits) return has_name && typed == serial;
  return typed.starts_with(serial) && (has_name || certificate.who.kind != Identity::Kind::kNode);
}

// The words of a line are KEY-ID URI SERIAL TIME SENDER, with "-" for no serial number or no time.
std::optional<Revocation> StoredRevocation(const std::vector<std::string>& words) {
  if (words.size() != 5 || !IsPlainName(words[4], kIdentityPartBytesMax)) return std::nullopt;
  const Result<int64_t> until_us = words[3] == "-" ? Result<int64_t>(0) : ParseTime(words[3]);
  if (!until_us.ok()) return std::nullopt;
  const Revocation one{words[1], words[2] == "-" ? "" : words[2], *until_us, words[0]};
  const bool has_time = one.serial.empty() || IsOfNode(one);
  if (!IsWellFormed(one) || one.issuer.empty() || has_time != (*until_us != 0)) return std::nullopt;
  return one;
}

}  // namespace

void ToProto(const Revocation& in, v1::Revocation* out) {
  out->set_who(in.who);
  out->set_serial(in.serial);
  out->set_issued_until_us(in.issued_until_us);
  out->set_issuer(in.issuer);
}

Revocation FromProto(const v1::Revocation& in) {
  return {in.who(), in.serial(), in.issued_until_us(), in.issuer()};
}

std::vector<Revocation> RevocationsToSend(const Revocations& file, const std::string& institution) {
  std::set<std::string> names;
  for (const Revocation& one : file.list()) {
    if (one.serial.empty()) names.insert(one.who);
  }
  std::set<Revocation> seen;
  std::vector<Revocation> list;
  for (Revocation one : file.list()) {
    if (!one.IsOf(institution) || (one.also_by_name && names.contains(one.who))) continue;
    one.also_by_name = false;
    one.issued_until_us -= one.issued_until_us % kWholeSecondUs;
    if (seen.insert(one).second) list.push_back(one);
  }
  return list;
}

Result<ReceivedRevocations> ReceivedRevocations::Parse(std::string_view text, Status* damage) {
  ReceivedRevocations read;
  size_t number = 0;
  const std::vector<std::string> lines = absl::StrSplit(std::string(text), '\n');
  for (const std::string& line : lines) {
    ++number;
    if (line.empty() || line == std::string(kReceivedHeading) + std::to_string(kReceivedFormat))
      continue;
    if (number == 1 && line.starts_with(kReceivedHeading)) {
      return Status(Code::kUnimplemented, Msg("a later version of Kembar has written it"),
                    Msg("install that version, or delete the file, and the peers send it again"));
    }
    const std::vector<std::string> words = absl::StrSplit(line, ' ');
    const std::optional<Revocation> one = StoredRevocation(words);
    if ((one && read.Add(*one, words[4])) || !damage->ok()) continue;
    *damage = {Code::kCorrupt, Msg("line {} is damaged, so a revocation may be missing", {number}),
               Msg("restart kembard, and the peers send their revocations again")};
  }
  return read;
}

std::string ReceivedRevocations::Encode() const {
  std::string text = std::string(kReceivedHeading) + std::to_string(kReceivedFormat) + "\n";
  for (const auto& [issuer, of_ca] : by_issuer_) {
    for (const auto& [one, from] : of_ca) {
      text += Fill("{} {} {} {} {}\n", {issuer, one.who, one.serial.empty() ? "-" : one.serial,
                                        one.issued_until_us == 0 ? "-" : one.Time(), from});
    }
  }
  return text;
}

bool ReceivedRevocations::Refuses(const IssuedCertificate& certificate) const {
  const auto of_ca = by_issuer_.find(certificate.issuer);
  if (of_ca == by_issuer_.end()) return false;
  const bool is_node = certificate.who.kind == Identity::Kind::kNode;
  const std::string uri = absl::AsciiStrToLower(certificate.who.ToString());
  return std::ranges::any_of(of_ca->second, [&](const auto& entry) {
    const Revocation& one = entry.first;
    const bool in_time = certificate.issued_us <= one.issued_until_us;
    if (one.serial.empty()) return one.who == uri && in_time;
    return NamesSerialOf(one, certificate) && (in_time || !is_node);
  });
}

bool ReceivedRevocations::Includes(const Revocation& one) const {
  const auto of_ca = by_issuer_.find(one.issuer);
  if (of_ca == by_issuer_.end()) return false;
  // The order is by name, serial number and time. So this finds the same revocation with a time
  // that is at least as late.
  const auto later = of_ca->second.lower_bound(one);
  return later != of_ca->second.end() && later->first.who == one.who &&
         later->first.serial == one.serial;
}

bool ReceivedRevocations::Add(const Revocation& one, const std::string& from) {
  OfCa& of_ca = by_issuer_[one.issuer];
  if (of_ca.size() < kPeerRevocationsMax) of_ca.emplace(one, from);
  return of_ca.contains(one);
}

void ReceivedRevocations::Prune(const Revocations& file, const std::vector<TrustedCa>& trusted) {
  for (auto& [issuer, of_ca] : by_issuer_) {
    const bool gone = file.distrusted().contains(issuer) &&
                      std::ranges::count(trusted, issuer, &TrustedCa::key_id) == 0;
    std::erase_if(of_ca, [&](const auto& entry) { return gone || file.Ignores(entry.first); });
  }
  std::erase_if(by_issuer_, [](const auto& entry) { return entry.second.empty(); });
}

std::vector<RevocationVerdict> AcceptRevocations(const std::vector<Revocation>& list,
                                                 const IssuedCertificate& sender,
                                                 const RevocationReceiver& receiver,
                                                 ReceivedRevocations* received) {
  using enum RevocationVerdict;
  if (list.size() > kPeerRevocationsMax) return std::vector(list.size(), kTooMany);
  std::vector<std::string> cas_of_sender;
  for (const TrustedCa& ca : receiver.trusted) {
    if (ca.institution == sender.who.institution) cas_of_sender.push_back(ca.key_id);
  }
  // First the revocation is narrowed to the sender's own CA, and stored unless a rule forbids it.
  // Then the verdict: it is confirmed if all that was meant is refused here, on whichever grounds.
  // Otherwise the answer is `refusal`, which stays kOtherCa if only another CA is not covered.
  const auto judge = [&](Revocation one) {
    const bool of_node = IsOfNode(one), by_serial = !one.serial.empty();
    if (!IsWellFormed(one) || (by_serial && !of_node && one.issued_until_us != 0))
      return kMalformed;
    // The sender does not learn what is revoked here of any other institution.
    if (!one.IsOf(sender.who.institution)) return kOtherCa;
    const std::string meant_ca = one.issuer;  // empty: all of its institution
    const bool is_newest =
        one.serial.empty() ? one.issued_until_us >= sender.issued_us : NamesSerialOf(one, sender);
    const bool is_future = !by_serial && one.issued_until_us > receiver.now_us;
    one.issuer = sender.issuer;
    // A node's serial number is stored with the time of the sender's certificate. So it is certain
    // to apply only if the sender says when its certificate was issued.
    const int64_t meant_until_us =
        of_node && one.issued_until_us == 0 ? INT64_MAX : one.issued_until_us;
    if (of_node && by_serial) one.issued_until_us = sender.issued_us;

    RevocationVerdict refusal = kOtherCa;
    if (!IsKeyId(sender.issuer) || (!meant_ca.empty() && meant_ca != sender.issuer)) {
      refusal = kOtherCa;
    } else if (sender.issuer == receiver.own_ca) {
      refusal = kOwnCa;
    } else if (of_node && !absl::EqualsIgnoreCase(one.who, sender.who.ToString())) {
      refusal = kOtherNode;
    } else if (is_future) {
      refusal = kFuture;
    } else if (of_node && is_newest) {
      refusal = kNotEarlier;
    } else if (receiver.file.Ignores(one)) {
      refusal = kIgnored;
    } else if (!received->Add(one, sender.who.name)) {
      refusal = kTooMany;
    } else if (meant_until_us > one.issued_until_us) {
      refusal = kOtherNode;  // it may be the sender's successor
    }
    one.issued_until_us = meant_until_us;

    // The receiver's staff may have revoked themselves what the sender cannot.
    const auto is_applied_to = [&](const std::string& ca) {
      one.issuer = ca;
      return (!meant_ca.empty() && meant_ca != ca) || received->Includes(one) ||
             receiver.file.Includes(one);
    };
    return std::ranges::all_of(cas_of_sender, is_applied_to) ? kConfirmed : refusal;
  };
  return {std::from_range, std::views::transform(list, judge)};
}

}  // namespace kembar
