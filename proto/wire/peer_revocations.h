// SPDX-License-Identifier: Apache-2.0
// peer_revocations.h — the revocations that nodes send to each other: what a node sends, what it
// accepts, and how it stores that (docs/internals/formats.md).
//
// A received revocation only ever refuses certificates of the CA that issued the sender's own. It
// stays when the sender no longer sends it. Only the receiver's CA file removes it.
//
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "proto/wire/identity.h"
#include "proto/wire/revocations.h"

namespace kembar {

namespace v1 {
class Revocation;
}

// The limit for one list, and for all that is stored for one CA.
inline constexpr size_t kPeerRevocationsMax = 1'000;
inline constexpr char kReceivedRevocationsFile[] = "revocations";  // in the data directory

// The numbers are sent between programs.
enum class RevocationVerdict : uint8_t {
  kConfirmed = 1,  // the receiver refuses all certificates that the revocation means
  kMalformed = 2,
  kOtherCa = 3,  // it means certificates of a CA that has not issued the sender's
  kOwnCa = 4,    // that CA is also the receiver's
  kOtherNode = 5,
  kNotEarlier = 6,  // it would refuse the sender's newest certificate
  kFuture = 7,
  kTooMany = 8,
  kIgnored = 9,     // the receiver's staff have deleted it
  kNotStored = 10,  // it applies, but would be lost at a restart
};

struct RevocationList {
  uint64_t id = 0;  // the answer repeats it
  std::vector<Revocation> revocations = {};
  std::string certificate = {};       // the sender's newest; a link keeps the one it began with
  std::string link_certificate = {};  // not sent: the receiver takes it from the connection
};
struct RevocationAnswer {
  uint64_t id = 0;
  std::vector<RevocationVerdict> verdicts = {};  // one for each revocation of the list
};

void ToProto(const Revocation& in, v1::Revocation* out);
Revocation FromProto(const v1::Revocation& in);

// The revocations in a CA file that a site of `institution` wants its peers to apply.
std::vector<Revocation> RevocationsToSend(const Revocations& file, const std::string& institution);

class ReceivedRevocations {
 public:
  // Each revocation has its issuer, and is mapped to the node that has sent it. A serial number of
  // a node also has a time, which limits it to certificates issued until then.
  using OfCa = std::map<Revocation, std::string>;

  // A damaged line is left out, and named in `damage`. kUnimplemented: the format is newer.
  static Result<ReceivedRevocations> Parse(std::string_view text, Status* damage);
  std::string Encode() const;

  bool Refuses(const IssuedCertificate& certificate) const;
  // Whether a stored revocation refuses all that `one` does. `one` must have its issuer.
  bool Includes(const Revocation& one) const;
  // False: the limit for its CA is reached.
  bool Add(const Revocation& one, const std::string& from);
  // Removes what `file` says to ignore, and what came from a CA that was distrusted. A CA that is
  // merely missing keeps its revocations, because the file may be half written.
  void Prune(const Revocations& file, const std::vector<TrustedCa>& trusted);

  const std::map<std::string, OfCa>& by_issuer() const { return by_issuer_; }
  bool operator==(const ReceivedRevocations&) const = default;

 private:
  std::map<std::string, OfCa> by_issuer_;
};

struct RevocationReceiver {
  std::string own_ca;  // the key ID of the CA that has issued its certificate
  std::vector<TrustedCa> trusted;
  Revocations file;
  int64_t now_us = 0;
};

// The rule of what a node accepts from a peer. It adds that to `received`, and returns a verdict
// for each revocation. `sender` is the peer's newest certificate.
std::vector<RevocationVerdict> AcceptRevocations(const std::vector<Revocation>& list,
                                                 const IssuedCertificate& sender,
                                                 const RevocationReceiver& receiver,
                                                 ReceivedRevocations* received);

}  // namespace kembar
