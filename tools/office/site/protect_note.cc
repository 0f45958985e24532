// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/protect_note.h"

#include <algorithm>

#include "replicator/base/json.h"
#include "tools/common/json/json.h"

namespace kembar::office {
namespace {

constexpr std::string_view kProtectLine = "Changed by kembarctl protect: ";
constexpr int kProtectNoteFormat = 1;

// Throws if a member is missing, or has another type.
std::optional<ProtectNote> ProtectNoteOf(const common::Json& json) {
  if (json.at("format") != kProtectNoteFormat) return std::nullopt;
  ProtectNote note;
  if (json.at("role") == "made") note.role = ProtectNote::Role::kMade;
  if (json.at("role") == "found") note.role = ProtectNote::Role::kFound;
  json.at("attributes").get_to(note.attributes);
  json.at("memberships").get_to(note.memberships);
  json.at("privileges").get_to(note.privileges);
  for (const auto& entry : json.at("settings").items()) {
    ProtectNote::Setting& setting = note.settings[entry.key()];
    entry.value().at("value").get_to(setting.value);
    const common::Json& before = entry.value().at("before");
    if (!before.is_null()) setting.before = before.get<std::string>();
  }
  return note;
}

}  // namespace

Result<ProtectNote> ParseProtectNote(const std::string& comment) {
  if (!comment.starts_with(kProtectLine)) return ProtectNote{.own_comment = comment};
  const size_t end = std::min(comment.find('\n'), comment.size());
  std::optional<ProtectNote> note;
  try {
    note = ProtectNoteOf(
        ParseJson<common::Json>(comment.substr(kProtectLine.size(), end - kProtectLine.size())));
  } catch (const common::Json::exception&) {
    note.reset();
  }
  if (!note) {
    return Status(
        Code::kInvalid,
        Msg("the comment of the role kembar is damaged, or a later release has written it"),
        Msg("use that release; or to forget what it says: {}", {"COMMENT ON ROLE kembar IS NULL"}));
  }
  if (end < comment.size()) note->own_comment = comment.substr(end + 1);
  return *note;
}

std::string ProtectNoteText(const ProtectNote& note) {
  common::Json settings = common::Json::object();
  for (const auto& [name, setting] : note.settings) {
    settings[name] = {{"value", setting.value}, {"before", common::OrNull(setting.before)}};
  }
  const char* const role = note.role == ProtectNote::Role::kMade    ? "made"
                           : note.role == ProtectNote::Role::kFound ? "found"
                                                                    : "unknown";
  const common::Json json = {{"format", kProtectNoteFormat},  {"role", role},
                             {"attributes", note.attributes}, {"memberships", note.memberships},
                             {"privileges", note.privileges}, {"settings", settings}};
  return std::string(kProtectLine) + common::Dump(json) +
         (note.own_comment.empty() ? "" : "\n" + note.own_comment);
}

}  // namespace kembar::office
