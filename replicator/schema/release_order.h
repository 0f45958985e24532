// SPDX-License-Identifier: Apache-2.0
// release_order.h — the items with which the sites of a log agree to erase contents of documents.
//
//   release/ID                 the order: which puts, and why. ID begins its payload's SHA-256
//   release-signed/ID/SITE     a person of that site has signed it at that site's node
//   release-cancelled/ID       a person has cancelled it
//   release-done/ID/SITE       that site has erased the contents
//
// All are in the package "-". No record can order a node to delete. Each node decides by what it
// has stored itself (replicator/release/rules.h).
//
// Thread-safety: pure functions and values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/digest.h"
#include "replicator/base/status.h"

namespace kembar {

inline constexpr char kReleaseItems[] = "release";  // all four prefixes begin with this
inline constexpr char kReleasePrefix[] = "release/";
inline constexpr char kReleaseSignedPrefix[] = "release-signed/";
inline constexpr char kReleaseCancelledPrefix[] = "release-cancelled/";
inline constexpr char kReleaseDonePrefix[] = "release-done/";

inline constexpr size_t kReleasePutsMax = 200'000;
inline constexpr size_t kReleaseReasonBytesMax = 1'000;

// It names no path and no package, because a proof of one package holds the whole order.
struct ReleaseOrder {
  std::string log_uuid;
  // The indices mean records of the log that has this Merkle root at this size.
  uint64_t size = 0;
  Digest root{};
  std::vector<uint64_t> puts;      // records of documents, ascending, none above `size`
  std::vector<std::string> sites;  // the nodes of the log at that time, ascending. All must sign
  std::string reason;              // one line of UTF-8
  bool operator==(const ReleaseOrder&) const = default;
};
// kInvalid says which rule of ErasureOrder it breaks.
Status ValidateReleaseOrder(const ReleaseOrder& order);
std::string EncodeReleaseOrder(const ReleaseOrder& order);
// Accepts any bytes. kCorrupt: it is no valid order. An unknown key makes it invalid too, because
// that key may be a condition which this program would not check.
Result<ReleaseOrder> DecodeReleaseOrder(std::string_view payload);

// `digest` is the SHA-256 of the order's payload. An id has 16 hexadecimal digits.
std::string ReleaseId(const Digest& digest);
bool IsReleaseId(std::string_view text);

enum class ReleaseAct : uint8_t { kOrder, kSigned, kCancelled, kDone };
struct ReleaseName {
  ReleaseAct act = ReleaseAct::kOrder;
  std::string id;
  std::string site = {};  // only for kSigned and kDone
  bool operator==(const ReleaseName&) const = default;
};
std::string ReleaseItem(const ReleaseName& name);
// Nothing: ErasureItem has not made this name.
std::optional<ReleaseName> ParseReleaseItem(std::string_view item);

// What a person signs with his certificate (SignOrder in proto/wire/signed_order.h).
std::string ReleaseTextOfPerson(const Digest& digest, std::string_view site);
// What a node signs with the key of its checkpoints. `act` is kSigned or kDone.
std::string ReleaseTextOfSite(ReleaseAct act, const Digest& digest, std::string_view site,
                              std::string_view person);

// The payload of a signature, and of the item that says that a site is done.
struct ReleaseSeal {
  std::string person;             // who has signed at that site
  std::string note;               // ErasureTextOfSite as a signed note (replicator/log/note.h)
  std::string signed_order = {};  // the person's own signature; empty without certificates
  bool operator==(const ReleaseSeal&) const = default;
};
std::string EncodeReleaseSeal(const ReleaseSeal& seal);
Result<ReleaseSeal> DecodeReleaseSeal(std::string_view payload);

// Any record of the item cancels, whatever its payload is. So this is only for people to read.
std::string EncodeReleaseCancel(std::string_view reason);

}  // namespace kembar
