// SPDX-License-Identifier: Apache-2.0
// credentials.h — how the two ends of a connection prove who they are. This is the only place that
// chooses credentials, for nodes and for tools. The one exception is the exchange by which two
// sites first learn of each other's CAs (tools/office/site/join.h).
//
// A program has one identity: UseTls is called once, before the first connection. From then on each
// connection uses TLS 1.3, both ends show a certificate, and every server must be a node. A program
// that never calls it uses no encryption; a node then listens on loopback only.
//
// Files are read again when they change: a certificate can be renewed without a restart, and no
// connection is dropped. Files that do not match each other are ignored, so key and certificate may
// be replaced one after the other.
//
// Thread-safety: any thread, after UseTls has returned.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "proto/wire/identity.h"
#include "replicator/base/status.h"

namespace grpc {
class AuthContext;
class AuthMetadataProcessor;
class ChannelCredentials;
class ServerCredentials;
}  // namespace grpc

namespace kembar {

class ReceivedRevocations;

struct TlsFiles {
  std::string certificate;  // the path of a PEM file; empty: no TLS
  std::string key;          // the path of a PEM file; empty: the key is in the `certificate` file
  std::string authorities;  // the path of a PEM file with all trusted CAs
};

// Reads and checks the files. The error names the file and what is wrong with it. Does nothing when
// `files` names no certificate.
Status UseTls(const TlsFiles& files);

// Returns the identity of this program, or null without TLS.
const Identity* OwnIdentity();
// Seconds until this program's certificate expires; 0: it has expired. INT64_MAX without TLS.
int64_t OwnSecondsValid();
// Says which revocation in this program's CA file cannot be read. OK without TLS.
Status RevocationMistake();
// When the CAs expire on which this program depends, by institution, in microseconds since 1970.
// These have signed its own certificate, and those of the programs that it has met.
std::map<std::string, int64_t> CaExpiriesInUse();
// Whether this program's CA file has a CA of this institution. False without TLS.
bool TrustsInstitution(const std::string& institution);
// Returns the identity at the other end. kInvalid: there is no TLS, or the certificate has expired
// or is no longer trusted. Only a new connection shows a renewed one.
Result<Identity> CertifiedPeer(const grpc::AuthContext& connection);
// The certificate at the other end, as PEM. Empty: there is none.
std::string CertificateOfPeer(const grpc::AuthContext& connection);
// Like CertifiedPeer, for a certificate as PEM.
Result<Identity> Recognise(std::string_view certificate);
// From now on these count like the revocations in the CA file, also on open connections.
void ApplyReceivedRevocations(const ReceivedRevocations& received);

// What this program shows and trusts, as PEM texts. Both are empty without TLS.
struct TlsTexts {
  std::string key_and_certificate;
  std::string authorities;
};
Result<TlsTexts> OwnTlsTexts();

// `access` checks each TLS call before its handler runs; null: every call is allowed.
std::shared_ptr<grpc::ServerCredentials> MakeServerCredentials(
    const std::shared_ptr<grpc::AuthMetadataProcessor>& access);
// gRPC parses the CAs again for each channel, and a hub has a CA and a channel for each office. So
// a caller that expects a certain `institution` says so (empty: no other than its own). If many are
// trusted, that channel gets only the CAs of that institution and of this program's. This is no
// check of the peer. The caller has two duties:
// - After Cause::kMisfit, it tries a channel without `institution`. Only that one gives the reason.
// - Such a channel does not follow the files. If it fails and TlsGeneration has changed, the caller
//   replaces it. A peer that is no longer trusted is refused even before that.
std::shared_ptr<grpc::ChannelCredentials> MakeChannelCredentials(
    const std::optional<std::string>& institution);
// Grows whenever this program takes up another certificate or other CAs.
uint64_t TlsGeneration();

}  // namespace kembar
