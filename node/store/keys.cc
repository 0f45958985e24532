// SPDX-License-Identifier: Apache-2.0
// keys.cc — see keys.h.
#include "node/store/keys.h"

#include <utility>

#include "replicator/base/check.h"

namespace kembar::keys {
namespace {

constexpr char kZero = '\0';
constexpr char kEscapedZero = '\xff';
constexpr char kEndOfString = '\x01';

void AppendEscaped(std::string* out, std::string_view text) {
  for (size_t zero = text.find(kZero); zero != text.npos; zero = text.find(kZero)) {
    out->append(text.substr(0, zero + 1));
    out->push_back(kEscapedZero);
    text.remove_prefix(zero + 1);
  }
  out->append(text);
}

void AppendStr(std::string* out, std::string_view text) {
  AppendEscaped(out, text);
  out->push_back(kZero);
  out->push_back(kEndOfString);
}

std::string KindKey(std::string_view log, char kind) {
  std::string key = LogPrefix(log);
  key.push_back(kind);
  return key;
}

std::string WithNumber(std::string key, uint64_t number) {
  AppendBigEndian64(&key, number);
  return key;
}

}  // namespace

bool IsLogId(std::string_view log) { return !log.empty() && log.size() <= kLogIdBytesMax; }

std::string LogPrefix(std::string_view log) {
  // Ids come from outside. An impossible id must read as an unknown log: no key begins with this.
  if (!IsLogId(log)) return std::string(2, kZero);
  std::string key(1, static_cast<char>(log.size()));
  key.reserve(1 + log.size() + 24);
  key.append(log);
  return key;
}

std::string PrefixEnd(std::string_view prefix) {
  std::string end(prefix);
  while (!end.empty() && end.back() == '\xff') end.pop_back();
  CHECK(!end.empty());
  end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  return end;
}

std::string LogKey(std::string_view log, uint64_t index) {
  return WithNumber(LogPrefix(log), index);
}

std::string AppliedKey(std::string_view log) { return KindKey(log, 'a'); }
std::string PositionsPrefix(std::string_view log) { return KindKey(log, 'p'); }

std::string PositionsPrefix(std::string_view log, std::string_view source) {
  std::string key = PositionsPrefix(log);
  AppendStr(&key, source);
  return key;
}

std::string PositionKey(std::string_view log, std::string_view source, uint64_t position) {
  return WithNumber(PositionsPrefix(log, source), position);
}

std::string ItemsPrefix(std::string_view log) { return KindKey(log, 'i'); }

std::string ItemsPrefix(std::string_view log, std::string_view package) {
  std::string key = ItemsPrefix(log);
  AppendStr(&key, package);
  return key;
}

std::string ItemsPrefix(std::string_view log, std::string_view package,
                        std::string_view item_prefix) {
  std::string key = ItemsPrefix(log, package);
  AppendEscaped(&key, item_prefix);
  return key;
}

std::string ItemKey(std::string_view log, std::string_view package, std::string_view item) {
  return WithItem(ItemsPrefix(log), package, item);
}

std::string WithItem(std::string items_prefix, std::string_view package, std::string_view item) {
  AppendStr(&items_prefix, package);
  AppendStr(&items_prefix, item);
  return items_prefix;
}

std::string VersionKey(std::string item_key, uint64_t index) {
  return WithNumber(std::move(item_key), ~index);
}

std::string_view ItemKeyOf(std::string_view version_key) {
  return version_key.substr(0, version_key.size() - 8);
}

uint64_t IndexOf(std::string_view version_key) {
  return ~ReadBigEndian64(version_key.substr(version_key.size() - 8));
}

std::string NodeKey(std::string_view name) { return std::string(1, kZero).append(name); }
std::string RemovedKey(std::string_view log) { return NodeKey("removed:").append(log); }
std::string EndKey(std::string_view log) { return KindKey(log, 'e'); }
std::string HardStateKey(std::string_view log) { return KindKey(log, 'h'); }
std::string ControlPrefix(std::string_view log) { return KindKey(log, 'c'); }
std::string QuarantineInfoPrefix(std::string_view log) { return KindKey(log, 'q'); }

std::string ControlKey(std::string_view log, uint64_t index) {
  return WithNumber(ControlPrefix(log), index);
}

std::string QuarantineInfoKey(std::string_view log, uint64_t id) {
  return WithNumber(QuarantineInfoPrefix(log), id);
}

std::string QuarantinePrefix(std::string_view log, uint64_t id) {
  return WithNumber(LogPrefix(log), id);
}

std::string QuarantineKey(std::string_view log, uint64_t id, uint64_t index) {
  return WithNumber(QuarantinePrefix(log, id), index);
}

std::string Parser::Log() {
  const uint8_t size = in_.U8();
  if (size == 0) in_.Fail();
  return std::string(in_.Raw(size));
}

std::string Parser::Str() {
  std::string text;
  while (true) {
    text.append(in_.Raw(in_.rest().find(kZero)));  // fails if there is no zero
    const std::string_view mark = in_.Raw(2);
    if (mark.ends_with(kEndOfString)) return text;
    if (!mark.ends_with(kEscapedZero)) break;
    text.push_back(kZero);
  }
  in_.Fail();
  return {};
}

uint64_t Parser::Number() {
  const std::string_view number = in_.Raw(8);
  return in_.ok() ? ReadBigEndian64(number) : 0;
}

}  // namespace kembar::keys
