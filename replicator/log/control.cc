// SPDX-License-Identifier: Apache-2.0
// control.cc — see control.h.
#include "replicator/log/control.h"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <set>

#include "replicator/base/decimal.h"
#include "replicator/schema/limits.h"

namespace kembar {
namespace {

// A control record must have these keys. A missing key must never be read as "no" or "none".
constexpr std::string_view kRequiredKeys[] = {"log_uuid", "primary",       "sync_mirrors",
                                              "mode",     "solo_after_ms", "lossy"};

// Names end at the first space of a line, so a space inside a name is written as \s. ValidateConfig
// refuses such names, but the codec must not confuse them either.
std::string Escape(std::string_view text, bool is_name = false) {
  std::string out;
  for (char c : text) {
    switch (c) {
      case '\\': out += "\\\\"; break;
      case '\n': out += "\\n"; break;
      case '\r': out += "\\r"; break;
      case ' ': out += is_name ? "\\s" : " "; break;
      default: out += c;
    }
  }
  return out;
}

bool Unescape(std::string_view text, std::string* out) {
  out->clear();
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\r') return false;
    if (text[i] != '\\') {
      *out += text[i];
      continue;
    }
    if (++i == text.size()) return false;
    switch (text[i]) {
      case '\\': *out += '\\'; break;
      case 'n': *out += '\n'; break;
      case 'r': *out += '\r'; break;
      case 's': *out += ' '; break;
      default: return false;
    }
  }
  return true;
}

bool ReadBool(std::string_view text, bool* out) {
  *out = text == "true";
  return *out || text == "false";
}

bool ReadMode(std::string_view text, Mode* out) {
  std::optional<Mode> mode = ModeFromName(text);
  if (mode) *out = *mode;
  return mode.has_value();
}

// NAME DIRECTORY ADDRESS, with the directory in hexadecimal digits.
bool ReadMember(std::string_view text, std::vector<Member>* out) {
  const auto word = [&text] {
    const size_t space = std::min(text.find(' '), text.size());
    const std::string_view first = text.substr(0, space);
    text.remove_prefix(std::min(space + 1, text.size()));
    return first;
  };
  Member member;
  if (!Unescape(word(), &member.name)) return false;
  if (!ReadNumber(word(), &member.directory, 16)) return false;
  if (!Unescape(text, &member.address)) return false;
  out->push_back(std::move(member));
  return true;
}

// False when the value is malformed. Keys that this version does not know are ignored.
bool ReadField(std::string_view key, std::string_view value, ControlState* state) {
  if (key == "member") return ReadMember(value, &state->config.members);
  if (key == "left_out") return ReadMember(value, &state->config.left_out);
  if (key == "sync_mirrors") return ReadNumber(value, &state->config.sync_mirrors);
  if (key == "mode") return ReadMode(value, &state->config.mode);
  if (key == "solo_after_ms") return ReadNumber(value, &state->config.solo_after_ms);
  if (key == "lossy") return ReadBool(value, &state->lossy);
  if (key == "log_uuid") return Unescape(value, &state->log_uuid);
  if (key == "primary") return Unescape(value, &state->primary);
  if (key == "word") return Unescape(value, &state->word);
  if (key == "reason") return Unescape(value, &state->reason);
  if (key == "actor") return Unescape(value, &state->actor);
  if (key == "approved_by") return Unescape(value, &state->approved_by);
  if (key == "known") return Unescape(value, &state->known);
  return true;
}

bool MayRepeat(std::string_view key) { return key == "member" || key == "left_out"; }

Status Corrupt(size_t line, std::string_view why, std::string_view key = {}) {
  std::string text = "control text line " + std::to_string(line) + ": " + std::string(why);
  if (!key.empty()) text += " " + std::string(key);
  return {Code::kCorrupt, std::move(text)};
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
  return {Code::kInvalid, "node name \"" + Escape(name.substr(0, 80)) +
                              "\" is empty, too long, or has a space or control character"};
}

Status ValidateConfig(const Config& config) {
  if (config.members.empty()) return {Code::kInvalid, "no members"};
  if (config.members.size() + config.left_out.size() > kMembersMax) {
    return {Code::kInvalid, "more than " + std::to_string(kMembersMax) + " nodes"};
  }
  std::set<std::string> names;
  for (const Member& member : config.Nodes()) {
    RETURN_IF_ERROR(ValidateNodeName(member.name));
    if (member.address.size() > kNameBytesMax) {
      return {Code::kInvalid, "the address of node " + member.name + " is too long"};
    }
    if (!names.insert(member.name).second) {
      return {Code::kInvalid, "node " + member.name + " is named twice"};
    }
  }
  return Status::Ok();
}

Status ValidateControl(const ControlState& state) {
  RETURN_IF_ERROR(ValidateConfig(state.config).Prepend("config"));
  for (const std::string* text : {&state.log_uuid, &state.primary, &state.word, &state.reason,
                                  &state.actor, &state.approved_by, &state.known}) {
    if (text->size() <= kControlTextBytesMax) continue;
    return {Code::kInvalid,
            "a text is longer than " + std::to_string(kControlTextBytesMax) + " bytes"};
  }
  return {};
}

EpochEntry EntryOf(uint64_t epoch, uint64_t first_index, const ControlState& state) {
  return {epoch, first_index, state.lossy, state.lossy || !state.word.empty()};
}

std::string EncodeControl(const ControlState& state) {
  const Config& config = state.config;
  std::string out;
  auto line = [&out](std::string_view key, std::string_view value) {
    out.append(key).append("=").append(value).append("\n");
  };
  auto list = [&line](std::string_view key, const std::vector<Member>& members) {
    for (const Member& member : members) {
      char directory[17];
      const auto end = std::to_chars(directory, std::end(directory), member.directory, 16).ptr;
      line(key, Escape(member.name, /*is_name=*/true) + " " + std::string(directory, end) + " " +
                    Escape(member.address));
    }
  };
  line("log_uuid", Escape(state.log_uuid));
  line("primary", Escape(state.primary));
  list("member", config.members);
  list("left_out", config.left_out);
  line("sync_mirrors", std::to_string(config.sync_mirrors));
  line("mode", ModeName(config.mode));
  line("solo_after_ms", std::to_string(config.solo_after_ms));
  line("lossy", state.lossy ? "true" : "false");
  line("word", Escape(state.word));
  line("reason", Escape(state.reason));
  line("actor", Escape(state.actor));
  line("approved_by", Escape(state.approved_by));
  line("known", Escape(state.known));
  return out;
}

Result<ControlState> DecodeControl(std::string_view text) {
  ControlState state;
  std::set<std::string_view> seen;
  size_t line = 0;
  while (!text.empty()) {
    ++line;
    size_t end = text.find('\n');
    if (end == std::string_view::npos) return Corrupt(line, "cut short");
    std::string_view whole = text.substr(0, end);
    text.remove_prefix(end + 1);
    size_t equals = whole.find('=');
    if (equals == std::string_view::npos || equals == 0) return Corrupt(line, "not key=value");
    std::string_view key = whole.substr(0, equals);
    if (!ReadField(key, whole.substr(equals + 1), &state)) return Corrupt(line, "malformed", key);
    bool first_time = seen.insert(key).second;
    if (!first_time && !MayRepeat(key)) return Corrupt(line, "repeated", key);
  }
  for (std::string_view key : kRequiredKeys) {
    if (!seen.contains(key)) return Corrupt(line + 1, "missing", key);
  }
  return state;
}

}  // namespace kembar
