// SPDX-License-Identifier: Apache-2.0
// keys.h — the keys of RocksStore: the format on disk.
//
// Numbers are big-endian, so that key order is number order. Every key of a log begins with LOG:
// one byte with the length of the log's id, then the id. So the keys of two logs never mix. In STR,
// 0x00 is written as 0x00 0xff, and 0x00 0x01 ends the string. That keeps the order of strings, and
// "a" is not a prefix of "ab". Keys of the whole node begin with a zero byte, which is not the
// length of any log id.
//
//   family      key                                     value
//   log         LOG last index                          block of records (log_scan.h)
//   meta        0x00 name                               "format": decimal text,
//                                                       "node_uuid", "node_name": text,
//                                                       "born_us": decimal text, "peer:NAME":
//                                                       born_us, uuid, institution (with blanks);
//                                                       "removed:LOG": empty
//               LOG 'e'                                 last index and root (codec.h)
//               LOG 'h'                                 HardState
//               LOG 'c' index                           control record's frame
//               LOG 'q' id                              QuarantineInfo (codec.h)
//   quarantine  LOG id index                            frame
//
// The index is a database of its own (index.h).
//   items, many_items
//               LOG 'i' STR(package) STR(item) ~index   ItemVersion (codec.h)
//   newest, many_newest
//               LOG 'i' STR(package) STR(item)          ~index of the newest version, and the first
//                                                       bytes of its value (codec.h). If both
//                                                       families have one: the lower
//   positions   0x00 "format"                           decimal text; not there: rebuild the index
//               LOG 'a'                                 last indexed record, encoded as LOG 'e'
//               LOG 'p' STR(source) position            last index of that source's batch
//
// Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "replicator/base/bytes.h"
#include "replicator/schema/limits.h"

namespace kembar::keys {

// A log id has 1 to kLogIdBytesMax bytes. Nothing is ever stored under keys of other ids.
bool IsLogId(std::string_view log);

// Every key of `log`, in every family, begins with this.
std::string LogPrefix(std::string_view log);
// The first key after all keys that begin with `prefix`, which must contain a byte below 0xff.
std::string PrefixEnd(std::string_view prefix);

std::string LogKey(std::string_view log, uint64_t index);

std::string AppliedKey(std::string_view log);
// Keys of all positions in a log, and of those of one source.
std::string PositionsPrefix(std::string_view log);
std::string PositionsPrefix(std::string_view log, std::string_view source);
std::string PositionKey(std::string_view log, std::string_view source, uint64_t position);

// Keys of all items, of one package's items, and of those whose name begins with `item_prefix`.
std::string ItemsPrefix(std::string_view log);
std::string ItemsPrefix(std::string_view log, std::string_view package);
std::string ItemsPrefix(std::string_view log, std::string_view package,
                        std::string_view item_prefix);
std::string ItemKey(std::string_view log, std::string_view package, std::string_view item);
// Builds the same key from ItemsPrefix(log), and reuses the memory of that string.
std::string WithItem(std::string items_prefix, std::string_view package, std::string_view item);
// The keys of an item's versions begin with its own key. The newest version comes first.
std::string VersionKey(std::string item_key, uint64_t index);
std::string_view ItemKeyOf(std::string_view version_key);
// The record index of the version that has this key.
uint64_t IndexOf(std::string_view version_key);

std::string NodeKey(std::string_view name);
std::string RemovedKey(std::string_view log);
std::string EndKey(std::string_view log);
std::string HardStateKey(std::string_view log);
std::string ControlPrefix(std::string_view log);
std::string ControlKey(std::string_view log, uint64_t index);
std::string QuarantineInfoPrefix(std::string_view log);
std::string QuarantineInfoKey(std::string_view log, uint64_t id);
std::string QuarantinePrefix(std::string_view log, uint64_t id);
std::string QuarantineKey(std::string_view log, uint64_t id, uint64_t index);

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

}  // namespace kembar::keys
