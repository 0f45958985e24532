// SPDX-License-Identifier: Apache-2.0
#include "replicator/base/msg.h"

#include <algorithm>
#include <cstring>
#include <ranges>

#include "replicator/base/bytes.h"

namespace kembar {

struct Msg::Rep {
  Kind kind;
  std::string text;
  std::vector<Msg> values;
};

namespace {

constexpr int kMsgDepthMax = 32;

// As the C library words them.
constexpr MsgPattern kSystemReasons[] = {MsgPattern("Operation not permitted"),
                                         MsgPattern("No such file or directory"),
                                         MsgPattern("Input/output error"),
                                         MsgPattern("No such device or address"),
                                         MsgPattern("Bad file descriptor"),
                                         MsgPattern("Resource temporarily unavailable"),
                                         MsgPattern("Cannot allocate memory"),
                                         MsgPattern("Permission denied"),
                                         MsgPattern("Device or resource busy"),
                                         MsgPattern("File exists"),
                                         MsgPattern("Invalid cross-device link"),
                                         MsgPattern("Not a directory"),
                                         MsgPattern("Is a directory"),
                                         MsgPattern("Invalid argument"),
                                         MsgPattern("Too many open files"),
                                         MsgPattern("File too large"),
                                         MsgPattern("No space left on device"),
                                         MsgPattern("Read-only file system"),
                                         MsgPattern("File name too long"),
                                         MsgPattern("Directory not empty"),
                                         MsgPattern("Too many levels of symbolic links"),
                                         MsgPattern("Address already in use"),
                                         MsgPattern("Cannot assign requested address"),
                                         MsgPattern("Connection refused"),
                                         MsgPattern("Connection timed out"),
                                         MsgPattern("Operation not supported"),
                                         MsgPattern("Disk quota exceeded"),
                                         MsgPattern("Stale file handle")};

std::vector<Msg> MessagesOf(std::initializer_list<Msg::Value> values) {
  return {std::from_range, std::views::transform(values, &Msg::Value::message)};
}

void EncodeMsg(const Msg& message, ByteWriter* out) {
  out->U8(static_cast<uint8_t>(message.kind()));
  out->Str(message.text());
  out->Varint(message.values().size());
  for (const Msg& value : message.values()) EncodeMsg(value, out);
}

std::optional<Msg> DecodeMsg(ByteReader* in, int depth) {
  const uint8_t kind = in->U8();
  std::string text(in->Str());
  const uint64_t count = in->Varint();
  if (!in->ok() || kind > static_cast<uint8_t>(Msg::Kind::kCapital) || depth > kMsgDepthMax)
    return std::nullopt;
  // With "{1}{1}" within "{1}{1}", a few bytes would stand for a huge text. No English pattern has
  // it.
  for (char digit = '1'; digit <= '9' && count > 0; ++digit) {
    if (text.find(std::string{'{', digit, '}'}) != text.npos) return std::nullopt;
  }
  std::vector<Msg> values;
  while (values.size() < count) {
    std::optional<Msg> value = DecodeMsg(in, depth + 1);
    if (!value) return std::nullopt;
    values.push_back(*std::move(value));
  }
  return Msg(static_cast<Msg::Kind>(kind), std::move(text), std::move(values));
}

}  // namespace

Msg::Msg(const char* pattern, std::initializer_list<Value> values)
    : Msg(MsgPattern(pattern), values) {}

Msg::Msg(MsgPattern msg_pattern, std::initializer_list<Value> values)
    : pattern_(msg_pattern.english),
      rep_(std::make_shared<const Rep>(Rep{Kind::kPattern, {}, MessagesOf(values)})) {}

Msg::Msg(Kind kind, std::string text, std::vector<Msg> values)
    : rep_(std::make_shared<const Rep>(Rep{kind, std::move(text), std::move(values)})) {}

Msg::Kind Msg::kind() const { return rep_ ? rep_->kind : Kind::kPattern; }

std::string_view Msg::text() const { return rep_ && pattern_.empty() ? rep_->text : pattern_; }

const std::vector<Msg>& Msg::values() const {
  static const std::vector<Msg> none;
  return rep_ ? rep_->values : none;
}

Msg Msg::Join(const std::vector<Msg>& parts, std::string_view between) {
  std::vector<Msg> all;
  for (const Msg& part : parts) {
    if (!all.empty()) all.emplace_back(Kind::kLayout, std::string(between));
    all.push_back(part);
  }
  return {Kind::kSequence, "", std::move(all)};
}

std::string Msg::English() const {
  return Render([](const Msg& part) { return std::string(part.text()); });
}

std::string Msg::Render(const std::function<std::string(const Msg&)>& text_of) const {
  std::vector<std::string> parts;
  parts.reserve(values().size());
  for (const Msg& value : values()) parts.push_back(value.Render(text_of));
  std::string whole = text_of(*this);
  if (kind() == Kind::kPattern) return Fill(whole, parts);
  for (const std::string& part : parts) whole += part;
  if (kind() == Kind::kCapital && !whole.empty() && whole[0] >= 'a' && whole[0] <= 'z') {
    whole[0] = static_cast<char>(whole[0] - 'a' + 'A');
  }
  return whole;
}

std::string Msg::Encode() const {
  std::string bytes;
  ByteWriter out(&bytes);
  EncodeMsg(*this, &out);
  return bytes;
}

std::optional<Msg> Msg::Decode(std::string_view bytes) {
  ByteReader in(bytes);
  std::optional<Msg> message = DecodeMsg(&in, 0);
  return in.AtEnd() ? message : std::nullopt;
}

Msg operator+(const Msg& first, const Msg& second) {
  if (first.empty() || second.empty()) return first.empty() ? second : first;
  std::vector<Msg> parts =
      first.kind() == Msg::Kind::kSequence ? first.values() : std::vector{first};
  parts.push_back(second);
  return {Msg::Kind::kSequence, "", std::move(parts)};
}

Msg operator+(const Msg& first, std::string_view layout) {
  return first + Msg(Msg::Kind::kLayout, std::string(layout));
}

Msg operator+(std::string_view layout, const Msg& second) {
  return Msg(Msg::Kind::kLayout, std::string(layout)) + second;
}

Msg AndMsg(const std::vector<std::string>& names) {
  Msg all;
  for (const std::string& name : names)
    all = all.empty() ? Msg::Plain(name) : Msg("{} and {}", {all, name});
  return all;
}

Msg ErrnoMsg(int error) {
  const std::string_view reason = std::strerror(error);
  const MsgPattern* const known = std::ranges::find(kSystemReasons, reason, &MsgPattern::english);
  return known == std::end(kSystemReasons) ? Msg::Plain(reason) : Msg(*known);
}

std::string Fill(std::string_view pattern, const std::vector<std::string>& values,
                 const NamedPlaces& named) {
  std::string filled;
  size_t next = 0;
  bool after_one = false;
  for (size_t close = pattern.find('}'); close != pattern.npos; close = pattern.find('}')) {
    const size_t open = std::min(pattern.rfind('{', close), close);
    const std::string_view placeholder = pattern.substr(open, close + 1 - open);
    const std::string_view name = placeholder.substr(1, placeholder.size() - 2);
    filled.append(pattern.substr(0, open));
    pattern.remove_prefix(close + 1);
    const size_t before = filled.size();
    const size_t number = name.size() == 1 ? static_cast<size_t>(name[0] - '1') : SIZE_MAX;
    if (const size_t bar = name.find('|'); bar != name.npos) {
      filled.append(after_one ? name.substr(0, bar) : name.substr(bar + 1));
      continue;
    }
    if (placeholder == "{}" && next < values.size()) {
      filled += values[next++];
    } else if (number < std::min<size_t>(values.size(), 9)) {
      filled += values[number];
    } else {
      filled += named && open != close ? named(name) : std::string(placeholder);
    }
    after_one = std::string_view(filled).substr(before) == "1";
  }
  return filled.append(pattern);
}

size_t PlacesIn(std::string_view pattern) {
  size_t count = 0;
  for (size_t at = pattern.find("{}"); at != pattern.npos; at = pattern.find("{}", at + 2)) ++count;
  return count;
}

}  // namespace kembar
