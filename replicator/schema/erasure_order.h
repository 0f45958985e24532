// SPDX-License-Identifier: Apache-2.0
// erasure_order.h — the items with which the sites of a log agree to erase contents of documents.
//
//   release/ID                 the order: which puts, and why. ID begins its payload's SHA-256
//   release-signed/ID/SITE     a person of that site has signed it at that site's node
//   release-cancelled/ID       a person has cancelled it
//   release-done/ID/SITE       that site has erased the contents
//
// All are in the package "-". No record can order a node to delete. Each node decides by what it
// has stored itself (replicator/erasure/rules.h).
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

inline constexpr char kErasureItems[] = "release";  // all four prefixes begin with this
inline constexpr char kErasurePrefix[] = "release/";
inline constexpr char kErasureSignedPrefix[] = "release-signed/";
inline constexpr char kErasureCancelledPrefix[] = "release-cancelled/";
inline constexpr char kErasureDonePrefix[] = "release-done/";

inline constexpr size_t kErasurePutsMax = 200'000;
inline constexpr size_t kErasureReasonBytesMax = 1'000;

// It names no path and no package, because a proof of one package holds the whole order.
struct ErasureOrder {
  std::string log_uuid;
  // The indices mean records of the log that has this Merkle root at this size.
  uint64_t size = 0;
  Digest root{};
  std::vector<uint64_t> puts;      // records of documents, ascending, none above `size`
  std::vector<std::string> sites;  // the nodes of the log at that time, ascending. All must sign
  std::string reason;              // one line of UTF-8
  bool operator==(const ErasureOrder&) const = default;
};
// kInvalid says which rule of ErasureOrder it breaks.
Status ValidateErasureOrder(const ErasureOrder& order);
std::string EncodeErasureOrder(const ErasureOrder& order);
// Accepts any bytes. kCorrupt: it is no valid order. An unknown key makes it invalid too, because
// that key may be a condition which this program would not check.
Result<ErasureOrder> DecodeErasureOrder(std::string_view payload);

// `digest` is the SHA-256 of the order's payload. An id has 16 hexadecimal digits.
std::string ErasureId(const Digest& digest);
bool IsErasureId(std::string_view text);

enum class ErasureAct : uint8_t { kOrder, kSigned, kCancelled, kDone };
struct ErasureItemName {
  ErasureAct act = ErasureAct::kOrder;
  std::string id;
  std::string site = {};  // only for kSigned and kDone
  bool operator==(const ErasureItemName&) const = default;
};
std::string ErasureItem(const ErasureItemName& name);
// Nothing: ErasureItem has not made this name.
std::optional<ErasureItemName> ParseErasureItem(std::string_view item);

// What a person signs with his certificate (SignOrder in proto/wire/signed_order.h).
std::string ErasureTextOfPerson(const Digest& digest, std::string_view site);
// What a node signs with the key of its checkpoints. `act` is kSigned or kDone.
std::string ErasureTextOfSite(ErasureAct act, const Digest& digest, std::string_view site,
                              std::string_view person);

// The payload of a signature, and of the item that says that a site is done.
struct ErasureSeal {
  std::string person;             // who has signed at that site
  std::string note;               // ErasureTextOfSite as a signed note (replicator/log/note.h)
  std::string signed_order = {};  // the person's own signature; empty without certificates
  bool operator==(const ErasureSeal&) const = default;
};
std::string EncodeErasureSeal(const ErasureSeal& seal);
Result<ErasureSeal> DecodeErasureSeal(std::string_view payload);

// Any record of the item cancels, whatever its payload is. So this is only for people to read.
std::string EncodeErasureCancel(std::string_view reason);

}  // namespace kembar
