// SPDX-License-Identifier: Apache-2.0
#include "replicator/log/control.h"

#include <charconv>
#include <iterator>
#include <set>

#include "replicator/base/decimal.h"
#include "replicator/base/utf8.h"
#include "replicator/schema/limits.h"

namespace kembar {
namespace {

// A control record must have these keys. A missing key must never be read as "no" or "none".
constexpr std::string_view kRequiredKeys[] = {"log_uuid", "primary",       "sync_mirrors",
                                              "mode",     "solo_after_ms", "lossy"};

// Calls `each` with the key and the field of every line, in the order in which they are written.
template <class State, class Each>
void ForFields(State& state, const Each& each) {
  each("log_uuid", state.log_uuid);
  each("primary", state.primary);
  each("member", state.config.members);
  each("left_out", state.config.left_out);
  each("sync_mirrors", state.config.sync_mirrors);
  each("mode", state.config.mode);
  each("solo_after_ms", state.config.solo_after_ms);
  each("lossy", state.lossy);
  each("word", state.assurance);
  each("reason", state.reason);
  each("actor", state.actor);
  each("approved_by", state.approved_by);
  each("known", state.known);
  each("order", state.order);
}

// These characters are written as a backslash and a letter. A space is escaped only in a name,
// which ends at the first space. ValidateConfig refuses such names, but the codec does not need
// that.
constexpr std::string_view kSpecial = "\\\n\r ";
constexpr std::string_view kSpecialLetters = "\\nrs";

std::string Escape(std::string_view text, bool is_name = false) {
  std::string out;
  for (const char c : text) {
    const size_t at = c == ' ' && !is_name ? kSpecial.npos : kSpecial.find(c);
    out += at == kSpecial.npos ? std::string{c} : std::string{'\\', kSpecialLetters[at]};
  }
  return out;
}

// The values of a field's lines.
using Values = std::vector<std::string>;
Values ValuesOf(const std::string& text) { return {Escape(text)}; }
Values ValuesOf(const std::optional<std::string>& text) {
  return text ? ValuesOf(*text) : Values();
}
Values ValuesOf(uint32_t number) { return {std::to_string(number)}; }
Values ValuesOf(Mode mode) { return {std::string(ModeName(mode))}; }
Values ValuesOf(bool yes) { return {yes ? "true" : "false"}; }
// NAME DIRECTORY ADDRESS, with the directory in hexadecimal digits.
Values ValuesOf(const std::vector<Member>& members) {
  Values values;
  for (const Member& member : members) {
    char directory[17] = {};
    std::to_chars(directory, std::end(directory), member.directory, 16);
    values.push_back(Escape(member.name, /*is_name=*/true) + " " + directory + " " +
                     Escape(member.address));
  }
  return values;
}

// Each ReadValue returns false if the value is malformed.
bool ReadValue(std::string_view text, std::string* out) {
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\r') return false;
    if (text[i] != '\\') {
      *out += text[i];
      continue;
    }
    const size_t at = ++i < text.size() ? kSpecialLetters.find(text[i]) : text.npos;
    if (at == text.npos) return false;
    *out += kSpecial[at];
  }
  return true;
}

bool ReadValue(std::string_view text, std::optional<std::string>* out) {
  return ReadValue(text, &out->emplace());
}

bool ReadValue(std::string_view text, uint32_t* out) { return ReadNumber(text, out); }

bool ReadValue(std::string_view text, bool* out) {
  *out = text == "true";
  return *out || text == "false";
}

bool ReadValue(std::string_view text, Mode* out) {
  const std::optional<Mode> mode = ModeFromName(text);
  if (mode) *out = *mode;
  return mode.has_value();
}

bool ReadValue(std::string_view text, std::vector<Member>* out) {
  const auto word = [&text] {
    const std::string_view first = text.substr(0, text.find(' '));
    text.remove_prefix(std::min(first.size() + 1, text.size()));
    return first;
  };
  Member& member = out->emplace_back();
  return ReadValue(word(), &member.name) && ReadNumber(word(), &member.directory, 16) &&
         ReadValue(text, &member.address);
}

Status Corrupt(size_t line, const Msg& why, std::string_view key = {}) {
  const Msg text = Msg("control text line {}: {}", {line, why});
  return {Code::kCorrupt, key.empty() ? text : text + " " + Msg::Plain(key)};
}

}  // namespace

std::string_view ModeName(Mode mode) {
  switch (mode) {
    case Mode::kMaxProtection: return "max-protection";
    case Mode::kMaxAvailability: return "max-availability";
    case Mode::kMaxPerformance: return "max-performance";
  }
  return "unknown";
}

std::optional<Mode> ModeFromName(std::string_view name) {
  for (Mode mode : {Mode::kMaxProtection, Mode::kMaxAvailability, Mode::kMaxPerformance}) {
    if (name == ModeName(mode)) return mode;
  }
  return std::nullopt;
}

std::vector<Member> Config::Nodes() const {
  std::vector<Member> nodes = members;
  nodes.insert(nodes.end(), left_out.begin(), left_out.end());
  return nodes;
}

const Member* Config::Find(std::string_view name) const {
  const Member* member = FindNode(members, name);
  return member != nullptr ? member : FindNode(left_out, name);
}

uint32_t Config::MirrorsOfQuorum() const {
  auto mirrors = static_cast<uint32_t>(members.empty() ? 0 : members.size() - 1);
  return std::min(sync_mirrors, mirrors);
}

uint32_t Config::RequiredMirrors() const {
  return mode == Mode::kMaxPerformance ? 0 : MirrorsOfQuorum();
}

Status ValidateNodeName(std::string_view name) {
  const bool printable = std::all_of(name.begin(), name.end(), [](char c) {
    const auto byte = static_cast<unsigned char>(c);
    return byte > 0x20 && byte != 0x7f;
  });
  if (!name.empty() && name.size() <= kNameBytesMax && printable) return {};
  return {
      Code::kInvalid,
      Msg("node name \"{}\" is empty, longer than {} bytes, or has a space or control character",
          {Escape(name.substr(0, 80)), kNameBytesMax})};
}

Status ValidateConfig(const Config& config) {
  if (config.members.empty()) return {Code::kInvalid, Msg("no members")};
  if (config.members.size() + config.left_out.size() > kMembersMax) {
    return {Code::kInvalid, Msg("more than {} nodes", {kMembersMax})};
  }
  std::set<std::string> names;
  for (const Member& member : config.Nodes()) {
    RETURN_IF_ERROR(ValidateNodeName(member.name));
    if (member.address.size() > kNameBytesMax) {
      return {Code::kInvalid,
              Msg("the address of node {} is longer than {} bytes", {member.name, kNameBytesMax})};
    }
    if (!names.insert(member.name).second) {
      return {Code::kInvalid, Msg("node {} is named twice", {member.name})};
    }
  }
  return Status::Ok();
}

Status ValidateControl(const ControlState& state) {
  RETURN_IF_ERROR(ValidateConfig(state.config).Prepend(Msg("config")));
  const std::string order = state.order.value_or("");
  for (const std::string* text :
       {&state.log_uuid, &state.primary, &state.assurance, &state.reason, &state.actor,
        &state.approved_by, &state.known, &state.unknown, &order}) {
    if (text->size() <= kControlTextBytesMax) continue;
    return {Code::kInvalid, Msg("a text is longer than {} bytes", {kControlTextBytesMax})};
  }
  return {};
}

EpochEntry EntryOf(uint64_t epoch, uint64_t first_index, const ControlState& state) {
  return {epoch, first_index, state.lossy, state.lossy || !state.assurance.empty()};
}

std::string EncodeControl(const ControlState& state) {
  std::string out;
  ForFields(state, [&out](const std::string& key, const auto& field) {
    for (const std::string& value : ValuesOf(field)) out += key + "=" + value + "\n";
  });
  return out + state.unknown;
}

Result<ControlState> DecodeControl(std::string_view text) {
  ControlState state;
  std::set<std::string_view> seen;
  size_t line = 0;
  while (!text.empty()) {
    ++line;
    size_t end = text.find('\n');
    if (end == std::string_view::npos) return Corrupt(line, Msg("cut short"));
    std::string_view whole = text.substr(0, end);
    text.remove_prefix(end + 1);
    size_t equals = whole.find('=');
    if (equals == std::string_view::npos || equals == 0) return Corrupt(line, Msg("not key=value"));
    std::string_view key = whole.substr(0, equals);
    std::optional<bool> read;  // unset: this version does not know the key
    ForFields(state, [&](std::string_view name, auto& field) {
      if (name == key) read = ReadValue(whole.substr(equals + 1), &field);
    });
    if (!read.has_value()) state.unknown.append(whole).append("\n");
    if (read == false) return Corrupt(line, Msg("malformed"), key);
    const bool may_repeat = key == "member" || key == "left_out";
    if (!seen.insert(key).second && !may_repeat) return Corrupt(line, Msg("repeated"), key);
  }
  for (std::string_view key : kRequiredKeys) {
    if (!seen.contains(key)) return Corrupt(line + 1, Msg("missing"), key);
  }
  return state;
}

bool MayFollow(const RecordView& record, uint64_t epoch, int64_t time_us) {
  if (record.epoch < epoch || record.time_us < time_us || !ValidateRecord(record).ok()) {
    return false;
  }
  // Only the first record of an epoch begins it.
  if (IsControl(record.kind) != (record.epoch > epoch)) return false;
  if (!IsControl(record.kind)) return true;
  const Result<ControlState> state = DecodeControl(record.payload);
  return state.ok() && ValidateControl(*state).ok() && IsUtf8(record.payload);
}

}  // namespace kembar
