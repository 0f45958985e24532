// SPDX-License-Identifier: Apache-2.0
// format.h — the keys of RocksStore, and the values that it writes beside frames.
// docs/internals/formats.md lists which key has which value, in which column family.
//
// Numbers in keys are big-endian, so that key order is number order. Every key of a log begins with
// one byte with the length of the log's id, then the id. So the keys of two logs never mix. Keys of
// the whole node begin with a zero byte, which is not the length of any log id.
//
// Each value begins with a version byte: 2 for a HardState, otherwise 1. Any other is kCorrupt.
//
// Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "replicator/base/bytes.h"
#include "replicator/log/store.h"

namespace kembar {

// The formats of the log's database and of the database of chunks. A number is raised whenever
// stored bytes change. If the old bytes cannot stay, node/migrate gets a step from the old number.
inline constexpr char kLogFormat[] = "5";
inline constexpr char kChunksFormat[] = "3";

namespace keys {

// A log id has 1 to kLogIdBytesMax bytes. Nothing is ever stored under keys of other ids.
bool IsLogId(std::string_view log);
// Every key of `log`, in every family, begins with this.
std::string LogPrefix(std::string_view log);
// The first key after all keys that begin with `prefix`, which must contain a byte below 0xff.
std::string PrefixEnd(std::string_view prefix);

// Each of these adds one part to `key`. In a text, 0x00 is written as 0x00 0xff, and 0x00 0x01 ends
// it. That keeps the order of texts, and "a" is not a prefix of "ab".
std::string WithNumber(std::string key, uint64_t number);
std::string WithText(std::string key, std::string_view text);
std::string WithTextPrefix(std::string key, std::string_view text);  // omits the end mark 0x00 0x01

// ---- The log ----

inline std::string NodeKey(std::string_view name) { return std::string(1, '\0').append(name); }
inline std::string RemovedKey(std::string_view log) { return NodeKey("removed:").append(log); }
inline std::string EndKey(std::string_view log) { return LogPrefix(log) + 'e'; }
inline std::string HardStateKey(std::string_view log) { return LogPrefix(log) + 'h'; }
// After these prefixes comes a number: the index of the record, or the id of the quarantine.
inline std::string ControlPrefix(std::string_view log) { return LogPrefix(log) + 'c'; }
inline std::string QuarantineInfoPrefix(std::string_view log) { return LogPrefix(log) + 'q'; }
inline std::string SparePrefix(std::string_view log) { return LogPrefix(log) + 't'; }  // index too
inline std::string LogKey(std::string_view log, uint64_t index) {
  return WithNumber(LogPrefix(log), index);
}
inline std::string QuarantineKey(std::string_view log, uint64_t id, uint64_t index) {
  return WithNumber(WithNumber(LogPrefix(log), id), index);
}

// ---- The index ----

// Applied: how far the index has come. Unindexed: ranges of unreadable records. Statements: what
// records say about their package, such as its title. Places: the packages of each document.
inline std::string AppliedKey(std::string_view log) { return LogPrefix(log) + 'a'; }
inline std::string PositionsPrefix(std::string_view log) { return LogPrefix(log) + 'p'; }
inline std::string UnindexedPrefix(std::string_view log) { return LogPrefix(log) + 'u'; }
inline std::string ItemsPrefix(std::string_view log) { return LogPrefix(log) + 'i'; }
inline std::string StatementsPrefix(std::string_view log) { return LogPrefix(log) + 's'; }
inline std::string DeletionsPrefix(std::string_view log) { return LogPrefix(log) + 'd'; }
inline std::string PlacesPrefix(std::string_view log) { return LogPrefix(log) + 'n'; }
inline std::string SummariesPrefix(std::string_view log) { return LogPrefix(log) + 'k'; }
// Says that a package other than "-" has had a document of this name.
inline std::string PlaceKey(std::string_view log, std::string_view item, std::string_view package) {
  return WithText(WithText(PlacesPrefix(log), item), package);
}
inline std::string PositionKey(std::string_view log, std::string_view source, uint64_t position) {
  return WithNumber(WithText(PositionsPrefix(log), source), position);
}
inline std::string ItemKey(std::string_view log, std::string_view package, std::string_view item) {
  return WithText(WithText(ItemsPrefix(log), package), item);
}
// The keys of an item's versions begin with its own key. The newest version comes first.
inline std::string VersionKey(std::string item_key, uint64_t index) {
  return WithNumber(std::move(item_key), ~index);
}

// Reads the parts of a key, one after the other. After the first failure ok() is false, and every
// later part is zero or empty.
class Parser {
 public:
  explicit Parser(std::string_view key) : in_(key) {}
  std::string Log();
  std::string Str();
  uint64_t Number();
  bool ok() const { return in_.ok(); }
  bool AtEnd() const { return in_.AtEnd(); }

 private:
  ByteReader in_;
};

}  // namespace keys

std::string EncodeHardState(const HardState& state);
Result<HardState> DecodeHardState(std::string_view bytes);

// The end of a log, which the next append must continue.
struct LogEnd {
  uint64_t last_index = 0;
  Digest root{};  // the Merkle root of all records up to last_index
  bool operator==(const LogEnd&) const = default;
};
std::string EncodeLogEnd(const LogEnd& end);
Result<LogEnd> DecodeLogEnd(std::string_view bytes);

// Sets `out` to the encoded item version of a record. The fields of ItemRange::brief come first.
void EncodeItemVersion(const RecordView& record, const Digest& payload_sha256, std::string* out);
inline constexpr size_t kBriefVersionBytes = 11;
// Also accepts the first kBriefVersionBytes alone. `package`, `item` and `index` come from the key,
// and stay as they are. False: the bytes are malformed.
bool DecodeItemVersion(std::string_view bytes, ItemVersion* version);

// `id` is in the key and is not repeated.
std::string EncodeQuarantineInfo(const QuarantineInfo& info);
Result<QuarantineInfo> DecodeQuarantineInfo(std::string_view bytes);

}  // namespace kembar
